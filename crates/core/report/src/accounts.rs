//! The sentences of an incident's summary that are about accounts at providers.

use std::collections::BTreeSet;

use catalogue::trace::{Certainty, READS_DATA, SENDS_MAIL, Standing, Traced, TracedAccount};

use crate::summary::probably;
use crate::text::{Names, Text, list_of, name, quote, say, say_if_any, words};
use crate::time;

pub(crate) fn has_stolen(story: &Traced) -> bool {
    with_standing(story, Standing::Stolen).next().is_some()
}

/// The takeover of the first account, unless the intruder was on a host before.
pub(crate) fn with_entry(story: &Traced, on_hosts: fn(&Traced) -> Text) -> Text {
    let first = with_standing(story, Standing::Entered).next();
    let Some(first) = first.filter(|first| story.visits.iter().all(|visit| first.began < visit.began)) else {
        return on_hosts(story);
    };
    let began_ms = time::parse_ms(&first.began);
    let mut recipients = story.providers.iter().flat_map(|found| &found.recipients);
    let was_lured = recipients.any(|one| one.mailbox == first.user && one.received_at_ms <= Some(began_ms));
    let text = say(
        "On {}, an intruder {}got into the account {}{}{}.",
        [
            words(time::date_and_minute(began_ms)),
            probably(first.certainty == Certainty::Inferred),
            named(first),
            say_if_any(" from {}", &Names::from_iter(first.addresses.first().cloned())),
            words(if was_lured {
                ", after its owner had received the malicious mail"
            } else {
                ""
            }),
        ],
    );
    if story.hosts.is_empty() {
        text
    } else {
        text + words(" ") + on_hosts(story)
    }
}

pub(crate) fn with_reach(story: &Traced, on_hosts: fn(&Traced) -> Text) -> Text {
    let is_on_hosts = !story.hosts.is_empty() || story.accounts().is_empty();
    let mut text = if is_on_hosts {
        on_hosts(story) + words(" ")
    } else {
        Text::default()
    };
    for (standing, template) in [
        (Standing::Entered, "The intruder {}acted as {}. "),
        (Standing::Changed, "They {}created or changed {}. "),
        (Standing::Stolen, "A credential was {}stolen from {}. "),
    ] {
        for certainty in [Certainty::Recorded, Certainty::Inferred] {
            let all = Vec::from_iter(
                with_standing(story, standing)
                    .filter(|one| one.certainty == certainty)
                    .map(named),
            );
            if !all.is_empty() {
                text += say(
                    template,
                    [
                        probably(certainty == Certainty::Inferred),
                        list_of(all.len(), all.into_iter()),
                    ],
                );
            }
        }
    }
    let added = story
        .accounts()
        .iter()
        .filter(|one| one.standing != Standing::Doubtful)
        .flat_map(|one| &one.added);
    let kinds = Vec::from_iter(added.filter(|one| !one.is_owners).map(|one| one.access.kind));
    let counted = Vec::from_iter(BTreeSet::from_iter(&kinds).into_iter().map(|kind| {
        match kinds.iter().filter(|own| *own == kind).count() {
            1 => words(format!("a {}", kind.in_words())),
            number => words(format!("{number} {}s", kind.in_words())),
        }
    }));
    if !counted.is_empty() {
        text += say("They added {}.", [list_of(counted.len(), counted.into_iter())]);
    }
    text.trimmed()
}

/// What was read or sent. It ends with a blank, unless it is empty.
pub(crate) fn loot(story: &Traced) -> Text {
    let steps = story.steps.iter().filter(|step| {
        step.connection.is_some()
            && step
                .signs
                .iter()
                .any(|sign| sign == READS_DATA || sign == SENDS_MAIL)
    });
    match steps.clone().count() {
        0 => Text::default(),
        total => say(
            "The providers have logged: {}. ",
            [list_of(
                total,
                steps.map(|step| quote(&step.text.replace('"', "'"))),
            )],
        ),
    }
}

fn with_standing(story: &Traced, standing: Standing) -> impl Iterator<Item = &TracedAccount> {
    story
        .accounts()
        .iter()
        .filter(move |account| account.standing == standing)
}

fn named(account: &TracedAccount) -> Text {
    say("{} at {}", [name(&account.user), name(&account.connection)])
}
