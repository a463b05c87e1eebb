//! The state of the fleet: the verdicts of its hosts, and the three answers of readiness.

use std::collections::BTreeMap;

use adhoc::standing::Standings;
use client::words::plural;
use maud::{Markup, html};

use super::{Now, READ_MAX};
use crate::{
    fleet::survey::Survey,
    link,
    pages::{hosts, readiness},
    ui::{self, Tone, chart},
};

pub(super) fn cards(survey: &Survey, standings: &Standings, now: &Now) -> Markup {
    let (all, gaps) = (
        html! { a href="hosts" { "All hosts" } },
        html! { a href="readiness" { "Close the gaps" } },
    );
    html! {
        div.columns.even {
            (ui::card_with("Your hosts", all, hosts(survey, standings, now)))
            (ui::card_with("If somebody broke in now", gaps, readiness::answers(&survey.coverage.readiness)))
        }
    }
}

fn hosts(survey: &Survey, standings: &Standings, now: &Now) -> Markup {
    if survey.hosts.is_empty() {
        return ui::empty(
            "No host has joined yet",
            html! { a href=(hosts::add::PATH) { "Add a host" } " with a single command." },
        );
    }
    let mut counts = BTreeMap::<_, u64>::new();
    for host in &survey.hosts {
        *counts.entry(standings.of(host)).or_default() += 1;
    }
    let shares = Vec::from_iter(
        counts
            .iter()
            .map(|(standing, count)| (Tone::of_standing(*standing), *count)),
    );
    let online = format!(
        "{} of {} online",
        now.health.status.agents_online,
        survey.hosts.len()
    );
    let measures = match now.active.measures.len() as u32 + now.active.left_out {
        count if count > READ_MAX => format!("More than {READ_MAX} measures"),
        count => plural(count, "measure"),
    };
    html! {
        (ui::warnings(&standings.gaps))
        div.tally {
            @for (standing, count) in &counts {
                a class=(Tone::of_standing(*standing).class()) href=(link::with("hosts", &[("verdict", standing.as_str())])) {
                    strong { (count) } " " span { (standing.words()) }
                }
            }
        }
        (chart::shares(&shares))
        p.meta { a href="hosts?sort=Offline+first" { (online) } a href="active" { (measures) " in force" } }
    }
}
