//! The form with the items of a plan, and with the one confirmation that starts it.

use std::collections::BTreeSet;

use catalogue::contain::{Item, Proposal};
use catalogue::trace::Certainty;
use client::{view, words::plural};
use maud::{Markup, html};
use report::plan::{ItemGroup, group_items};

use crate::{
    error::Result,
    start,
    ui::{self, Tone, form},
};

/// The watch that the form offers first.
pub(super) const WATCH: &str = "30d";

/// `plan` is that of the default items. None: there is nothing to start.
pub(super) fn show(
    address: &str,
    sha256: &str,
    proposal: &Proposal,
    lacking: &[String],
    plan: Option<&Result<view::Plan>>,
) -> Markup {
    let (chosen, others): (Vec<_>, Vec<_>) = proposal.items.iter().partition(|item| item.is_default());
    let items =
        |items: &[&Item]| html! { div.plan-items { @for one in group_items(items) { (group(&one)) } } };
    let sentences = |lines: &[String]| {
        html! { ul.sentences { @for line in lines { li { (ui::prose(&ui::short(line, 1000))) } } } }
    };
    let unclosed = (proposal.ways.iter()).filter(|way| way.measure.is_none() && way.closed_by.is_empty());
    let unclosed = Vec::from_iter(
        unclosed.map(|way| format!("{}, on {}", way.text, client::words::named(way.places()))),
    );
    html! {
        form.overview.plan method="post" action=(address) {
            div.stack {
                @if !lacking.is_empty() {
                    (ui::notice(Tone::Warn, html! { p { "The story has grown since this plan. Examine again to cover " (client::words::named(lacking)) "." } }))
                }
                (ui::card_with("In the plan", html! { span.muted { "as of " (ui::ago(proposal.traced_at_ms)) } }, html! {
                    @if proposal.items.is_empty() { p.muted { "Cordon has found nothing to remove or to block. If something has changed since, examine again." } }
                    @else if chosen.is_empty() { p.muted { "No item is certain enough to be chosen for you." } } @else { (items(&chosen)) }
                }))
                @if !others.is_empty() { (ui::card("Left out, unless you tick it", items(&others))) }
                @if !unclosed.is_empty() { div.card { (ui::folded(format!("{} back that no plan can close", plural(unclosed.len() as u32, "way")), sentences(&unclosed))) } }
                @if !proposal.gaps.is_empty() { (ui::card("Not covered", sentences(&proposal.gaps))) }
                @if !proposal.leftovers.is_empty() { div.card { (ui::folded("Harmless leftovers".to_owned(), sentences(&proposal.leftovers))) } }
                @if !proposal.tasks.is_empty() {
                    div.card { (ui::folded(format!("{} for people", plural(proposal.tasks.len() as u32, "to-do")), sentences(&proposal.tasks))) }
                }
            }
            @if let Some(plan) = plan { (ui::card("Start", html! { (form::hidden("proposal", sha256)) (confirmation(proposal, plan)) })) }
        }
    }
}

/// The items of a group keep their own boxes, one click away.
fn group(group: &ItemGroup<'_>) -> Markup {
    if let [only] = group.items[..] {
        return item(only);
    }
    let title = format!("{}, on {}", group.text, client::words::named(&group.places));
    html! {
        div.plan-item {
            (ui::folded(values::shorten(&title, 600).into_owned(), html! { @for one in &group.items { (item(one)) } }))
            @if let Some(breaks) = &group.items[0].breaks { p { (ui::badge(Tone::Warn, "breaks")) " " (ui::short(breaks, 600)) } }
        }
    }
}

fn item(item: &Item) -> Markup {
    html! {
        div.plan-item {
            label.check {
                input type="checkbox" name="item" value=(item.id) checked[item.is_default()];
                strong { (ui::short(&item.text, 600)) }
            }
            p.muted { "On " (ui::places(item.provider(), &item.hosts)) @if item.certainty == Certainty::Inferred { ", inferred" } "." }
            details.muted {
                summary { "Why?" }
                p { (ui::short(&item.why, 600)) }
            }
            @if let Some(breaks) = &item.breaks { p { (ui::badge(Tone::Warn, "breaks")) " " (ui::short(breaks, 600)) } }
        }
    }
}

fn confirmation(proposal: &Proposal, plan: &Result<view::Plan>) -> Markup {
    let periods = [("7d", "7 days"), (WATCH, "30 days"), ("90d", "90 days")];
    let some = |ids: &[String]| html! { @if !ids.is_empty() { (ui::hosts(ids)) } };
    html! {
        div.form {
            @if !proposal.gaps.is_empty() {
                (ui::notice(Tone::Warn, html! { p { "The plan has " (plural(proposal.gaps.len() as u32, "gap")) ": see “Not covered”." } }))
            }
            @match plan {
                Ok(plan) => {
                    (ui::warnings(&plan.warnings.texts()))
                    (ui::facts(&[
                        ("Acts on", html! { @if !plan.touched.is_empty() { (plural(plan.touched.len() as u32, "host")) ": " (ui::hosts(&plan.touched)) } }),
                        ("Critical", some(&plan.critical)),
                        ("Offline", some(&plan.offline)),
                        ("Approval", approval(plan)),
                        ("Evidence", html! { @if !proposal.hosts.is_empty() { "Logs and files are kept first." } }),
                        ("Undo", html! { "One rollback. Ended processes and sessions, and what is deleted at a provider, do not come back." }),
                    ]))
                }
                Err(error) => { (error.notice()) }
            }
            (form::select("Watch for a return, and keep blocks, for", "watch", WATCH, &periods))
            @if let Ok(plan) = plan { (start::confirmation_fields(plan)) }
            div.actions {
                @if plan.is_ok() { button.primary { "Start the plan" } }
                button name="review" value="true" formnovalidate { "See its steps first" }
            }
        }
    }
}

/// People answer once for all steps, so equal demands are told once.
fn approval(plan: &view::Plan) -> Markup {
    let gates = plan
        .steps
        .iter()
        .flat_map(|step| step.gate.iter().chain(&step.policy_gate));
    let demands = BTreeSet::from_iter(
        (gates.filter(|gate| gate.waits != Some(0))).map(|gate| (gate.quorum, &gate.people)),
    );
    html! {
        @if demands.is_empty() { "None is needed, unless a host demands signatures." }
        @for (quorum, people) in demands {
            @if people.is_empty() { div { "It needs " (quorum) ", and nobody can give one." } }
            @else { div { (quorum) " of " (client::words::named(people)) } }
        }
    }
}
