//! A check of hosts: its form, and its findings with the gravest first.

use adhoc::library::Library;
use adhoc::{check, job::Job};
use axum::extract::State;
use catalogue::findings::{Finding, JUDGE, Verdict};
use checks::judge::{grouped, is_related};
use client::{Client, view::Run};
use maud::{Markup, html};

use crate::{
    error::Result,
    link,
    page::{Page, Section, SeeOther},
    params::Params,
    start::Proposal,
    state::Console,
    ui::{self, Tone, form},
};

/// The most findings of one implant, and the most buttons.
const PARTS_SHOWN: usize = 20;

pub(super) fn form(hosts: &Markup) -> Markup {
    form::post(
        "ask/check",
        html! {
            (hosts)
            (form::checkbox("Only what the baseline lacks", "since-baseline", false))
            button.primary { "Check" }
        },
    )
}

pub(super) async fn start(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let (chosen, mut flags) = super::choose(&mut console.client(), &form).await?;
    let library = Library::of(&mut console.client()).await?;
    let mut job = Job::library(library, check::PLAYBOOK)?;
    job.set_hosts(chosen.hosts);
    job.warnings.extend(chosen.warnings);
    if form.has("since-baseline") {
        job.set_input("since_baseline", true.into());
        flags += " --since-baseline";
    }
    super::begin(
        &console,
        Proposal::of_job("Check hosts", format!("cordon check{flags}"), &job),
        &form,
    )
    .await
}

pub(super) async fn show(client: &mut Client, run: &Run, query: &Params) -> Result<Page> {
    let page = |body| {
        Page::new(
            Section::Ask,
            "Findings",
            ui::shell(["cordon", "check", "--run", &run.id]),
            body,
        )
    };
    if run.ended_at_ms == 0 && check::step_of(run, JUDGE)?.ended_at_ms == 0 {
        let body = ui::empty(
            "The hosts are being checked.",
            html! { "The findings appear here when all have answered." },
        );
        return Ok(page(body).state(ui::status(run.status.as_str())));
    }
    let judged = check::load(client, run).await?;
    let tone = match judged.verdict {
        Verdict::Found => Tone::Bad,
        Verdict::Incomplete => Tone::Warn,
        Verdict::Clean => Tone::Good,
    };
    let groups = Vec::from_iter(grouped(&judged.findings));
    let listing: ui::Listing<'_, &[Finding]> = ui::Listing {
        path: &link::to("ask", &run.id),
        text: Some(("host, place or technique", |group| {
            let words = group.iter().flat_map(|one| {
                let found = &one.r#match;
                [
                    &one.host,
                    &found.title,
                    &found.technique,
                    &found.place,
                    &found.detail,
                ]
                .map(String::as_str)
            });
            Vec::from_iter(words).join(" ")
        })),
        usual: "Rank",
        orders: &[
            ("Host", |a, b| a[0].host.cmp(&b[0].host)),
            ("Title", |a, b| a[0].r#match.title.cmp(&b[0].r#match.title)),
        ],
    };
    let list = listing.show(
        groups,
        query,
        |shown| html! { @for group in shown { (implant(group)) } },
    )?;
    let body = html! {
        (ui::notice(tone, html! {
            p { strong { (check::sentence(&judged)) } }
            @for line in check::notes(run, &judged) { p { (ui::short(&line, 400)) } }
        }))
        (list)
        p.muted { "If all is as it should be, make it the baseline:" }
        (ui::command(&ui::shell(["cordon", "check", "--accept", &run.id])))
    };
    Ok(page(body).state(ui::badge(tone, judged.verdict.as_str())))
}

fn implant(group: &[Finding]) -> Markup {
    let (first, remedies) = (&group[0], checks::remedy::of_group(group));
    let rows = html! {
        @for finding in group.iter().take(PARTS_SHOWN) {
            @let found = &finding.r#match;
            tr {
                td.mono.long { (ui::short(&found.place, 200)) div.muted { (ui::short(&found.detail, 400)) } }
                td.wide.prose {
                    @if !is_related(finding) {
                        (ui::short(&found.title, 200)) " (" (ui::short(&found.technique, 9)) "). " (ui::short(&found.why, 400))
                        @if let Some(advice) = &found.advice { div { (ui::prose(&ui::short(advice, 400))) } }
                    }
                    div.muted { (check::signals(finding)) }
                }
            }
        }
    };
    let commands = checks::on_host::of_group(group);
    let body = html! {
        (ui::table(&["Where", "Why"], rows))
        div.actions { (super::remove::buttons(&first.host, remedies.iter().copied().take(PARTS_SHOWN))) }
        @if !commands.is_empty() { p { "To remove it, as root on " (first.host) " (no rollback):" } }
        @for command in commands.iter().take(PARTS_SHOWN) { (ui::command(&ui::short(command, catalogue::table::TEXT_BYTES_MAX))) }
        @if group.len().max(remedies.len()).max(commands.len()) > PARTS_SHOWN { p.muted { "There is more, which the command below prints." } }
    };
    let aside = html! { (ui::status(first.severity.as_str())) " " (ui::host(&first.host)) };
    ui::card_with(&ui::short(&first.r#match.title, 120), aside, body)
}
