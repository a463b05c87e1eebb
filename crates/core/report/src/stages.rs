//! The steps of an attack that matter most, and the time at which it began.

use std::collections::BTreeSet;

use catalogue::table::timeline::EventKind;
use catalogue::trace::{
    CHANGES_SETTINGS, CLEARS_LOGS, COLLECTS_DATA, Certainty, READS_DATA, SENDS_MAIL, Standing, Step,
};

use crate::{Attack, time};

/// What a step means for the attack. A step with several meanings gets the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    Entry,
    /// The entry, if it is only inferred.
    ProbableEntry,
    /// The first step on another host, or in another account at a provider.
    Spread,
    /// A later login from the internet.
    Return,
    Upload,
    Collection,
    Foothold,
    Secrets,
    Settings,
    Mail,
    Damage,
    Hiding,
    /// The first step as root on a host.
    Root,
}

/// A step of the attack, with its time in milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct StagedStep<'a> {
    pub at_ms: u64,
    pub step: &'a Step,
    /// None: it is a minor step.
    pub stage: Option<Stage>,
}

/// The stages that a step's `signs` show.
#[rustfmt::skip]
const SIGNS: [(Stage, &[&str]); 8] = [
    (Stage::Upload, &["sends_files"]),
    (Stage::Collection, &[COLLECTS_DATA, READS_DATA]),
    (Stage::Foothold, &[
        "adds_access", "adds_startup", "opens_shared_account", "plants_backdoor", "runs_implant",
    ]),
    (Stage::Secrets, &["reads_secrets", "steals_credentials"]),
    (Stage::Settings, &[CHANGES_SETTINGS]),
    (Stage::Mail, &[SENDS_MAIL]),
    (Stage::Damage, &["deletes_backups"]),
    (Stage::Hiding, &[CLEARS_LOGS]),
];

impl Stage {
    pub fn in_words(self) -> &'static str {
        match self {
            Stage::Entry => "got in",
            Stage::ProbableEntry => "probably got in",
            Stage::Spread => "moved on",
            Stage::Return => "came back",
            Stage::Upload => "sent data",
            Stage::Collection => "collected data",
            Stage::Foothold => "left a way back",
            Stage::Secrets => "went for secrets",
            Stage::Settings => "changed settings",
            Stage::Mail => "sent mail",
            Stage::Damage => "deleted backups",
            Stage::Hiding => "erased logs",
            Stage::Root => "became root",
        }
    }

    pub(crate) fn is_shown_by(self, step: &Step) -> bool {
        let signs = SIGNS.iter().filter(|(stage, _)| *stage == self);
        signs
            .flat_map(|(_, signs)| *signs)
            .any(|sign| step.signs.iter().any(|own| own == sign))
    }
}

impl Attack {
    /// When the intruder first got into a host or an account, and how certain that is. None: it is not known.
    pub fn entry(&self) -> Option<(u64, Certainty)> {
        let story = self.intrusion()?;
        let on_host = (story.entry.as_ref().zip(story.visits.first()))
            .map(|(step, visit)| (&step.time, step.certainty.min(visit.certainty)));
        let entered = story
            .accounts()
            .iter()
            .filter(|account| account.standing == Standing::Entered);
        let all = on_host
            .into_iter()
            .chain(entered.map(|account| (&account.began, account.certainty)));
        all.map(|(at, certainty)| (time::parse_ms(at), certainty))
            .min_by_key(|(at_ms, _)| *at_ms)
    }

    /// [`Attack::distinct_steps`], each with its stage. Without an intrusion, no step has one.
    pub fn staged_steps(&self) -> Vec<StagedStep<'_>> {
        let (story, entry) = (self.intrusion(), self.entry());
        let (mut reached, mut rooted) = (BTreeSet::new(), BTreeSet::new());
        let steps = self.distinct_steps().into_iter().map(|(at_ms, step)| {
            let Some(story) = story else {
                return StagedStep {
                    at_ms,
                    step,
                    stage: None,
                };
            };
            // A step before the intruder's arrival, such as a refused login or a lure, is no arrival.
            let has_arrived = |began: &String| time::parse_ms(began) <= at_ms;
            let is_inside = match &step.connection {
                Some(connection) => story.accounts().iter().any(|account| {
                    (&account.connection, Some(&account.user)) == (connection, step.account.as_ref())
                        && account.standing == Standing::Entered
                        && has_arrived(&account.began)
                }),
                None => {
                    (story.visits.iter()).any(|visit| visit.host == step.host && has_arrived(&visit.began))
                }
            };
            let is_entry = reached.is_empty() && entry.is_some_and(|(entered_ms, _)| entered_ms == at_ms);
            let place = (&step.host, step.connection.as_ref().and(step.account.as_ref()));
            let is_first = (is_inside || is_entry) && reached.insert(place);
            let is_from_outside = step.row_kind() == Some(EventKind::Login)
                && (story.visits.iter()).any(|visit| {
                    visit.from_host.is_none() && visit.address.is_some() && visit.address == step.address
                });
            let is_first_as_root = step.as_root().is_some() && rooted.insert(&step.host);
            let stages = [
                (
                    Stage::Entry,
                    is_entry && entry == Some((at_ms, Certainty::Recorded)),
                ),
                (Stage::ProbableEntry, is_entry),
                (Stage::Spread, is_first && reached.len() > 1),
                (Stage::Return, is_from_outside && !is_first),
                (Stage::Root, is_first_as_root),
            ];
            let stages = stages
                .into_iter()
                .chain(SIGNS.map(|(stage, _)| (stage, stage.is_shown_by(step))));
            let stage = stages.filter_map(|(stage, holds)| holds.then_some(stage)).min();
            StagedStep { at_ms, step, stage }
        });
        steps.collect()
    }
}
