//! One playbook: its graph, its text and its versions.

use axum::extract::{Path, State};
use client::{Api, Client, ErrorKind, view};
use maud::{Markup, html};
use playbook::Compiled;
use proto::v1::{GetPlaybookRequest, ListPlaybooksRequest, ListTriggersRequest};
use similar::TextDiff;

use super::{editor, figures, inputs};
use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section},
    pages::{alerts, incidents},
    params::Params,
    state::Console,
    ui::{self, Tone},
};

/// In place of a version: the playbook of this name in the library.
pub(super) const LIBRARY: &str = "library";
const TEXT_CHARS_MAX: usize = 48_000;

/// The text of one version.
pub(super) struct Source {
    pub name: String,
    /// A number, or [`LIBRARY`].
    pub version: String,
    pub yaml: String,
    actions: playbook::CustomActions,
}

impl Source {
    /// Without a version: the newest published one, or else that of the library.
    pub async fn fetch(client: &mut Client, name: &str, query: &Params) -> Result<Source> {
        if query.text("version") == LIBRARY {
            return Source::of_library(client, name).await;
        }
        match Source::published(client, name, query.number("version")?).await {
            Err(missing) if missing.0.kind == ErrorKind::NotFound && !query.has("version") => {
                match Source::of_library(client, name).await {
                    Err(error) if error.0.kind == ErrorKind::NotFound => Err(missing),
                    found => found,
                }
            }
            published => published,
        }
    }

    async fn of_library(client: &mut Client, name: &str) -> Result<Source> {
        Ok(Source {
            name: name.to_owned(),
            version: LIBRARY.to_owned(),
            yaml: adhoc::library::source(client, name).await?.yaml().to_owned(),
            actions: playbook::CustomActions::default(),
        })
    }

    async fn published(client: &mut Client, name: &str, version: u32) -> Result<Source> {
        let found = client
            .call(
                Api::get_playbook,
                &GetPlaybookRequest {
                    name: name.to_owned(),
                    version,
                },
            )
            .await?;
        Ok(Source {
            name: found.name,
            version: found.version.to_string(),
            actions: adhoc::custom_actions::for_playbook(client, &found.playbook_yaml).await?,
            yaml: found.playbook_yaml,
        })
    }

    pub fn compile(&self) -> Result<Compiled> {
        playbook::compile_with(&self.yaml, &self.actions).map_err(|problems| {
            Error::invalid(
                format!("the playbook does not compile:\n{problems}"),
                "use the `cordon` of the cluster's version",
            )
        })
    }

    /// As commands name it.
    pub fn argument(&self) -> String {
        match self.version.as_str() {
            LIBRARY => format!("library:{}", self.name),
            version => format!("published:{}@{version}", self.name),
        }
    }
}

pub(super) async fn show(
    State(console): State<Console>,
    Path(name): Path<String>,
    query: Params,
) -> Result<Page> {
    let client = &mut *console.client();
    let source = Source::fetch(client, &name, &query).await?;
    let (view, argument) = (query.text("view"), source.argument());
    let (content, command) = match view {
        "start" => {
            let incidents = incidents::choice(client, query.text("incident")).await?;
            (
                inputs::form(&source, &source.compile()?.manifest, &query, &incidents),
                format!("run start {argument}"),
            )
        }
        "text" => (
            ui::card("Text", text(&source.yaml, |_| None)),
            format!("playbook show {argument}"),
        ),
        "edit" => (
            editor::open(client, &source).await?,
            format!("playbook show {argument}"),
        ),
        "versions" if source.version != LIBRARY => (
            versions(client, &source, &query).await?,
            format!("playbook history {name}"),
        ),
        "figures" => figures::show(client, &source, &query).await?,
        _ => (
            overview(client, &source).await?,
            format!("playbook graph {argument}"),
        ),
    };
    let address = |view| {
        link::with(
            &link::playbook(&name),
            &[("version", query.text("version")), ("view", view)],
        )
    };
    let mut tabs = vec![
        ("Graph", ""),
        ("Text", "text"),
        ("Edit", "edit"),
        ("Versions", "versions"),
        ("Figures", "figures"),
        ("Start", "start"),
    ];
    tabs.retain(|(_, view)| *view != "versions" || source.version != LIBRARY);
    let tabs = Vec::from_iter(
        tabs.into_iter()
            .map(|(words, name)| (words, address(name), view == name)),
    );
    let state = match source.version.as_str() {
        LIBRARY => ui::badge(Tone::Plain, LIBRARY),
        version => ui::badge(Tone::Plain, &format!("version {version}")),
    };
    let body = html! { (ui::tabs(&tabs)) (content) };
    let start = html! { a.button href=(link::with("runs", &[("playbook", &name)])) { "Runs" } @if view != "start" { a.button.primary href=(address("start")) { "Start" } } };
    Ok(Page::new(
        Section::Playbooks,
        &source.name,
        format!("cordon {command}"),
        body,
    )
    .state(state)
    .actions(start))
}

async fn overview(client: &mut Client, source: &Source) -> Result<Markup> {
    let compiled = source.compile()?;
    let mut triggers: Vec<view::Trigger> = Vec::new();
    if source.version != LIBRARY {
        let request = ListTriggersRequest {
            playbook: source.name.clone(),
        };
        triggers = view::list(&client.call(Api::list_triggers, &request).await?.triggers);
    }
    Ok(html! {
        @if let Some(description) = compiled.manifest.info["description"].as_str() { p.lead { (ui::short(description, 1000)) } }
        (ui::card("Steps", ui::graph::draw(&compiled.manifest, None)))
        @if !triggers.is_empty() { (ui::card("Triggers of the newest version", alerts::trigger_table(&triggers, &Params::default())?)) }
    })
}

async fn versions(client: &mut Client, source: &Source, query: &Params) -> Result<Markup> {
    let all = client
        .call(
            Api::list_playbooks,
            &ListPlaybooksRequest {
                name: source.name.clone(),
                with_library: false,
            },
        )
        .await?
        .playbooks;
    let path = link::playbook(&source.name);
    let (shown, links) = ui::window(&all, &path, query)?;
    let rows = html! {
        @for one in shown {
            @let version = one.version.to_string();
            tr {
                td.nowrap {
                    a href=(link::with(&path, &[("version", &version), ("view", "versions")])) { "Version " (version) }
                    @if version == source.version { " " (ui::badge(Tone::Busy, "shown")) }
                }
                td { (ui::time(one.published_at_ms)) }
                td { (one.published_by) }
                td.wide { (ui::short(&one.note, 300)) }
            }
        }
    };
    let at = all
        .iter()
        .position(|one| one.version.to_string() == source.version);
    let changes = match at.and_then(|at| all.get(at + 1)) {
        Some(older) => {
            let before = Source::published(client, &source.name, older.version).await?.yaml;
            let diff = TextDiff::from_lines(&before, &source.yaml)
                .unified_diff()
                .to_string();
            let tone = |line: &str| match line.bytes().next()? {
                b'+' => Some(Tone::Good),
                b'-' => Some(Tone::Bad),
                _ => None,
            };
            ui::card(
                &format!("Changes from version {} to {}", older.version, source.version),
                text(&diff, tone),
            )
        }
        None => html! {},
    };
    Ok(html! { (ui::table(&["Version", "Published", "By", "Note"], rows)) (links) (changes) })
}

fn text(text: &str, tone: impl Fn(&str) -> Option<Tone>) -> Markup {
    let shown = values::first_chars(text, TEXT_CHARS_MAX);
    html! {
        pre.whole.unwrapped tabindex="0" {
            @for line in shown.lines() {
                @if let Some(tone) = tone(line) { span class={ "changed " (tone.class()) } { (line) } } @else { (line) }
                "\n"
            }
        }
        @if shown.len() < text.len() { p.muted { (text.len() - shown.len()) " more bytes are left out. The command shows them." } }
    }
}
