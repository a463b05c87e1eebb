//! Prints findings, implant by implant.

use adhoc::check;
use catalogue::findings::{Finding, Judged, Match, Verdict};
use checks::{
    judge::{grouped, is_related},
    on_host, remedy,
};
use client::view::Run;
use serde::Serialize;

use crate::{
    error::Result,
    exit_codes,
    output::{Format, Output, clean, print_stderr},
};

/// The most implants on a terminal, unless the output is wide.
const SHOWN_MAX: usize = 30;

#[derive(Serialize)]
struct Answer<'a> {
    run_id: &'a str,
    #[serde(flatten)]
    judged: &'a Judged,
    commands: Vec<Command<'a>>,
    host_commands: Vec<Command<'a>>,
    left_out: &'a [String],
}

#[derive(Serialize)]
struct Command<'a> {
    group: &'a str,
    host: &'a str,
    command: String,
}

pub(super) fn show(out: Output, run: &Run, judged: &Judged) -> Result<u8> {
    let groups = Vec::from_iter(grouped(&judged.findings));
    let mut end = check::notes(run, judged);
    end.push(check::sentence(judged));
    if matches!(out.format, Format::Csv | Format::Jsonl) {
        out.many(&judged.findings)?;
        for line in &end {
            print_stderr(clean(line));
        }
    } else {
        let shown = if out.terminal && !out.wide {
            SHOWN_MAX
        } else {
            groups.len()
        };
        let mut lines = Vec::from_iter(groups.iter().take(shown).flat_map(|group| describe(group)));
        if groups.len() > shown {
            lines.push(format!(
                "And {} more: cordon check --run {} -o wide",
                groups.len() - shown,
                run.id
            ));
        }
        if judged.with_baseline < judged.checked || !groups.is_empty() {
            end.push(format!(
                "If all is as it should be, make it the baseline: cordon check --accept {}",
                run.id
            ));
        }
        let answer = Answer {
            run_id: &run.id,
            judged,
            commands: groups.iter().flat_map(|group| commands(group)).collect(),
            host_commands: groups.iter().flat_map(|group| host_commands(group)).collect(),
            left_out: &run.left_out,
        };
        out.one(
            &String::from_iter(lines.iter().chain(&end).map(|line| clean(line) + "\n")),
            &answer,
        )?;
    }
    Ok(match judged.verdict {
        Verdict::Found => exit_codes::FOUND,
        Verdict::Incomplete => exit_codes::INCOMPLETE,
        Verdict::Clean => exit_codes::OK,
    })
}

fn describe(group: &[Finding]) -> Vec<String> {
    let mut lines = vec![format!(
        "{} on {}",
        group[0].severity.as_str().to_uppercase(),
        group[0].host
    )];
    for finding in group {
        let Match {
            title,
            technique,
            check,
            place,
            detail,
            why,
            advice,
            ..
        } = &finding.r#match;
        if is_related(finding) {
            lines.push(format!("  Related: {place}  {detail}"));
            continue;
        }
        lines.push(format!("  {title} ({technique}, {check})"));
        lines.push(format!("    where    {place}"));
        lines.extend((!detail.is_empty()).then(|| format!("    what     {detail}")));
        lines.push(format!("    why      {why}"));
        lines.push(format!("    signals  {}", check::signals(finding)));
        lines.extend(advice.iter().map(|advice| format!("    note     {advice}")));
    }
    let commands = Vec::from_iter(commands(group).map(|one| format!("    {}", one.command)));
    lines.extend((!commands.is_empty()).then(|| "  To remove it:".to_owned()));
    lines.extend(commands);
    let commands = Vec::from_iter(host_commands(group).map(|one| format!("      {}", one.command)));
    lines.extend(
        (!commands.is_empty())
            .then(|| format!("  To remove it, as root on {} (no rollback):", group[0].host)),
    );
    lines.extend(commands);
    lines.push(String::new());
    lines
}

fn commands(group: &[Finding]) -> impl Iterator<Item = Command<'_>> {
    remedy::of_group(group).into_iter().map(|one| Command {
        group: &group[0].group,
        host: &group[0].host,
        command: remedy::command(&group[0].host, one),
    })
}

fn host_commands(group: &[Finding]) -> impl Iterator<Item = Command<'_>> {
    on_host::of_group(group).into_iter().map(|command| Command {
        group: &group[0].group,
        host: &group[0].host,
        command: command.to_owned(),
    })
}
