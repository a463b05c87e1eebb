//! One step of the attack, with the records behind it.

use catalogue::trace::{Certainty, TreeProcess};
use maud::{Markup, html};
use report::{Stage, StagedStep};

use super::{Entry, Side};
use crate::ui::{self, Tone, form};

/// Deeper processes are not indented further.
const TREE_LEVELS_MAX: usize = 32;

/// `target` takes the form that marks the step as innocent.
pub(super) fn entry(StagedStep { at_ms, step, stage }: StagedStep<'_>, target: &str) -> Entry {
    let (account, label) = (
        step.account.as_deref().unwrap_or_default(),
        stage.map(Stage::in_words),
    );
    let body = html! {
        p {
            strong { (ui::places(step.connection.as_ref(), std::slice::from_ref(&step.host))) }
            @if !account.is_empty() { " " strong { (ui::short(account, 80)) } }
            " " (ui::prose(&ui::short(&step.text, 600)))
            @if step.certainty == Certainty::Inferred { " " span.label { "inferred" } }
        }
        details {
            summary { "Source" }
            div.stack {
                pre tabindex="0" { (ui::short(&step.source, 400)) "\n" (ui::short(&step.record, 400)) }
                @if let Some(processes) = step.processes.as_ref().filter(|processes| !processes.is_empty()) {
                    div.tree { h3 { "Processes" } (process_tree(processes, 0)) }
                }
                @if let Some(links) = step.why.as_ref().filter(|links| !links.is_empty()) {
                    div { h3 { "Why it is in the story" } ol { @for link in links { li { (ui::prose(&ui::short(link, 400))) } } } }
                }
                (form::button(target, "", "Mark as innocent", &[("innocent", &step.id)]))
            }
        }
    };
    let texts = [
        &step.host,
        account,
        &step.text,
        step.certainty.as_str(),
        &step.source,
        &step.record,
    ];
    Entry {
        at_ms,
        side: Side::Attack,
        label,
        places: vec![step.connection.as_ref().unwrap_or(&step.host).clone()],
        text: texts.join(" "),
        body,
    }
}

/// Nested lists. The descendants of a process are the deeper ones that follow it.
fn process_tree(mut processes: &[TreeProcess], level: usize) -> Markup {
    let branches = std::iter::from_fn(|| {
        let (process, rest) = processes.split_first()?;
        let deeper = rest
            .iter()
            .take_while(|other| other.depth > process.depth && level < TREE_LEVELS_MAX);
        let descendants;
        (descendants, processes) = rest.split_at(deeper.count());
        Some((process, descendants))
    });
    html! {
        ul {
            @for (process, descendants) in branches {
                li {
                    code { (ui::short(&process.program, 200)) } " " span.muted { (process.pid) }
                    @if process.is_actor { " " (ui::badge(Tone::Warn, "this step")) }
                    @if !descendants.is_empty() { (process_tree(descendants, level + 1)) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_tree_nests_by_depth_and_escapes_programs() {
        let processes =
            [(0, "nginx"), (1, "sh"), (2, "<id>"), (1, "curl")].map(|(depth, program)| TreeProcess {
                depth,
                pid: 7,
                program: program.to_owned(),
                is_actor: false,
            });
        let html = process_tree(&processes, 0).into_string();
        assert_eq!(
            html.replace("<code>", "")
                .replace(r#"</code> <span class="muted">7</span>"#, ""),
            "<ul><li>nginx<ul><li>sh<ul><li>&lt;id&gt;</li></ul></li><li>curl</li></ul></li></ul>"
        );
    }
}
