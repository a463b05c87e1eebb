//! A hunt for indicators: its form, and its matches with the rarest indicator first.

use std::collections::{BTreeMap, BTreeSet};

use adhoc::{
    hunt::{self, Conclusion, Host, Verdict, location},
    inputs::Inputs,
    job::Job,
    lists,
};
use axum::extract::State;
use catalogue::indicators::Match as Found;
use client::{Client, view::Run};
use indicators::List;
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

const COVERAGE_SHOWN: usize = 12;
const PLACES: [(&str, &str); 5] = [
    ("", "Files, processes, sockets and logs"),
    ("files", "Only files"),
    ("processes", "Only processes"),
    ("sockets", "Only sockets"),
    ("logs", "Only logs"),
];

/// A match, and the id of its host.
type Match<'a> = (&'a str, &'a Found);
/// A kind and a value, with their hosts and matches.
type Indicator<'a> = ((&'a str, &'a str), (BTreeSet<&'a str>, Vec<&'a Found>));

pub(super) fn form(query: &Params, hosts: &Markup) -> Markup {
    let hint = "Hashes, addresses, domains, URLs or paths: one on each line, or paste CSV, STIX or MISP.";
    form::post_files(
        "ask/hunt",
        html! {
            (form::field("Indicators", hint, html! {
                textarea.mono name="indicators" rows="6" spellcheck="false" { (query.text("indicators")) }
            }))
            (form::file("Or a file of indicators", "indicators"))
            (hosts)
            (form::select("Search", "only", "", &PLACES))
            (form::text("Folders", "root", "", "Empty: the usual folders of users, services and programs."))
            button.primary { "Hunt" }
        },
    )
}

pub(super) async fn start(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let (mut list, mut notes) = (List::default(), Vec::new());
    let (name, content) = match form.file("indicators")? {
        Some(file) => (file.name.as_str(), &file.content[..]),
        None => ("the list", form.required("indicators")?.as_bytes()),
    };
    let read = lists::add(&mut list, name, content, &[], &mut notes)?;
    let client = &mut *console.client();
    let (chosen, flags) = super::choose(client, &form).await?;
    let mut job = Job::library(adhoc::hunt::PLAYBOOK)?;
    let unread = lists::unread(client, &list, &chosen.hosts).await?;
    job.set_hosts(chosen.hosts);
    job.warnings.extend(chosen.warnings);
    if unread + read.left_out_total + read.private > 0 {
        job.warnings.extend(notes);
    }
    let roots = super::paths(&form, "root");
    let words = ["cordon", "hunt", "FILE"]
        .into_iter()
        .chain(roots.iter().flat_map(|root| ["--root", root]));
    let command = ui::shell(words) + &flags + &form.flags(&["only"]);
    job.set_input("search", form.words("only").into());
    job.set_input("roots", roots.into());
    job.set_input("indicators_unread", unread.into());
    let mut inputs = Inputs::from(job.inputs);
    inputs.set_indicators("indicators", &list)?;
    job.inputs = std::mem::take(&mut inputs.values);
    inputs.upload(client).await?;
    super::begin(
        &console,
        Proposal::of_job("Hunt for indicators", command, &job),
        &form,
    )
    .await
}

pub(super) async fn show(client: &mut Client, run: &Run, query: &Params) -> Result<Page> {
    let path = link::to("ask", &run.id);
    let hosts = hunt::load_all(client, run).await?;
    let conclusion = Conclusion::new(run, &hosts, false);
    let (tone, word) = match conclusion.verdict {
        Verdict::Found => (Tone::Bad, "found"),
        _ if run.ended_at_ms == 0 => (Tone::Plain, "no match so far"),
        Verdict::Incomplete => (Tone::Warn, "incomplete"),
        Verdict::NotFound => (Tone::Good, "not found"),
    };
    let of_hosts = hosts
        .iter()
        .map(|host| host.matches().iter().map(|found| (host.id.as_str(), found)));
    let matches: Vec<Match<'_>> = of_hosts.flatten().collect();
    let missing = Vec::from_iter(hosts.iter().filter(|host| !host.is_complete()));
    let shown = query.text("view");
    let content = match shown {
        "missing" => missing_table(&missing, &path, query)?,
        _ if matches.is_empty() => ui::empty(
            "No match so far.",
            html! { "Read above what was searched before you rely on that." },
        ),
        "matches" => match_table(&matches, &path, query)?,
        _ => indicator_table(&matches, &path, query)?,
    };
    let (first, rest) = conclusion
        .coverage
        .split_at(conclusion.coverage.len().min(COVERAGE_SHOWN));
    let not_listed = hosts.iter().map(Host::not_listed).fold(0, u64::saturating_add);
    let unsearched = format!("Not searched in full ({})", missing.len());
    let tab = |words, view| (words, link::with(&path, &[("view", view)]), shown == view);
    let body = html! {
        (ui::notice(tone, html! {
            p { strong { (conclusion.sentence) } }
            @for line in first { p { (ui::short(line, 400)) } }
            @if !rest.is_empty() { p { "And " (rest.len()) " more lines, which the command below prints." } }
            @if not_listed > 0 { p { (not_listed) " more matches were counted, but are not listed." } }
        }))
        (ui::tabs(&[tab("Rarest first", ""), tab("All matches", "matches"), tab(&unsearched, "missing")]))
        (content)
    };
    let state =
        html! { (ui::badge(tone, word)) @if run.ended_at_ms == 0 { (ui::status(run.status.as_str())) } };
    Ok(Page::new(
        Section::Ask,
        "Hunt",
        ui::shell(["cordon", "hunt", "--run", &run.id]),
        body,
    )
    .state(state))
}

fn indicator_table(matches: &[Match<'_>], path: &str, query: &Params) -> Result<Markup> {
    let mut groups: BTreeMap<_, (BTreeSet<&str>, Vec<&Found>)> = BTreeMap::new();
    for (host, found) in matches {
        let (hosts, places) = groups
            .entry((found.kind.as_str(), found.indicator.as_str()))
            .or_default();
        hosts.insert(*host);
        places.push(*found);
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, (hosts, places))| (hosts.len(), places.len()));
    let listing: ui::Listing<'_, Indicator<'_>> = ui::Listing {
        path,
        text: Some(("indicator", |((kind, indicator), _)| {
            format!("{kind} {indicator}")
        })),
        usual: "Rarest",
        orders: &[
            ("Most hosts", |(_, (a, _)), (_, (b, _))| b.len().cmp(&a.len())),
            ("Indicator", |(a, _), (b, _)| a.cmp(b)),
        ],
    };
    let rows = |shown: &[Indicator<'_>]| {
        html! {
            @for ((kind, indicator), (hosts, places)) in shown {
                tr {
                    td data-label="Hosts" { (hosts.len()) }
                    td data-label="Matches" { (places.len()) }
                    td.long.prose { span.muted { (ui::short(kind, 16)) } " " span.mono { (ui::short(indicator, 160)) } }
                    td.mono.long { (place(places[0])) }
                    td.nowrap { (ui::few_hosts(hosts.iter().copied(), hosts.len())) }
                }
            }
        }
    };
    listing.show(groups, query, |shown| {
        ui::table(
            &["Hosts", "Matches", "Indicator", "First match", "On"],
            rows(shown),
        )
    })
}

fn match_table(matches: &[Match<'_>], path: &str, query: &Params) -> Result<Markup> {
    let listing: ui::Listing<'_, Match<'_>> = ui::Listing {
        path,
        text: Some(("host, indicator or place", |(host, found)| {
            format!("{host} {} {}", found.indicator, location(found))
        })),
        usual: "Host",
        orders: &[
            ("Indicator", |a, b| a.1.indicator.cmp(&b.1.indicator)),
            ("Place", |a, b| place(a.1).cmp(&place(b.1))),
        ],
    };
    let rows = |shown: &[Match<'_>]| {
        html! {
            @for (host, found) in shown {
                tr { td { (ui::host(host)) } td.mono.long { (ui::short(&found.indicator, 160)) } td.mono.long.prose { (place(found)) } }
            }
        }
    };
    listing.show(matches.to_vec(), query, |shown| {
        ui::table(&["Host", "Indicator", "Where"], rows(shown))
    })
}

fn place(found: &Found) -> String {
    ui::short(&format!("{} {}", found.found_in.as_str(), location(found)), 240)
}

fn missing_table(missing: &[&Host], path: &str, query: &Params) -> Result<Markup> {
    if missing.is_empty() {
        return Ok(ui::empty(
            "Every host was searched in full.",
            html! { "The other tabs have the matches." },
        ));
    }
    let (shown, links) = ui::window(missing, path, query)?;
    let rows = html! {
        @for host in shown { tr { td { (ui::host(&host.id)) } td.wide { (ui::short(&host.gaps.join("; "), 400)) } } }
    };
    Ok(html! { (ui::table(&["Host", "Not searched"], rows)) (links) })
}
