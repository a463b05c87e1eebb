//! What the providers must still be asked, so that a judgement rests on all that they know.

use std::collections::BTreeSet;

use catalogue::identity::{AccessKind, ActivityKind};
use catalogue::trace::{ProviderQuestion, is_global_name};

use super::facts::{Account, Facts, canonical_name};
use super::judgement::Judgement;
use super::visits::Origin;
use crate::moment;

/// The most questions of one round. They must fit into an output.
const ROUND_MAX: usize = 100;
/// The most questions of one trace.
pub(super) const QUESTIONS_MAX: usize = 1_000;

#[derive(Clone, Copy)]
enum Whom<'a> {
    All,
    /// With the providers that the intruder has entered. One search of a mail system's log can take minutes.
    Directories,
    TenantOf(&'a Account),
}

struct Round<'a> {
    entered: BTreeSet<&'a String>,
    facts: &'a Facts<'a>,
    asked: BTreeSet<ProviderQuestion>,
    questions: Vec<ProviderQuestion>,
}

/// Also returns whether [`QUESTIONS_MAX`] has cut them.
pub(super) fn next_round(facts: &Facts<'_>, judgement: &Judgement<'_>) -> (Vec<ProviderQuestion>, bool) {
    let (inquiry, answers) = (facts.inquiry, &facts.inquiry.providers.answers);
    // All questions are about the same time, which a task may have spelt differently.
    let asked = answers
        .iter()
        .map(|(question, _)| ProviderQuestion {
            since: moment(inquiry.since_ms),
            until: moment(inquiry.now_ms),
            ..question.clone()
        })
        .collect();
    let mut round = Round {
        entered: judgement
            .hostile
            .values()
            .map(|(fact, _)| &fact.account.connection)
            .collect(),
        facts,
        asked,
        questions: Vec::new(),
    };
    for (_, named) in inquiry.account_leads() {
        round.ask(Whom::All, named.user.as_deref(), named.key.as_deref(), None);
        // A short-lived key has no habits, but its owner has.
        for account in inquiry.resolve(named.user.as_ref(), named.key.as_ref()) {
            round.ask_about(&account);
        }
    }
    for (key, _) in &facts.from_hosts.keys {
        round.ask(Whom::All, None, Some(key), None);
    }
    for (fact, _) in judgement
        .hostile
        .values()
        .filter(|(fact, _)| fact.has_succeeded())
    {
        round.ask_about(&fact.account);
        if fact.is_lasting() || fact.record.kind == ActivityKind::Assumed {
            round.ask_about(&fact.object());
            let made = fact
                .record
                .access
                .as_ref()
                .filter(|access| matches!(access.kind, AccessKind::Key | AccessKind::Token));
            if let Some(key) = made.and_then(|access| access.id.as_deref()) {
                round.ask(
                    Whom::TenantOf(&fact.account),
                    Some(&fact.object().user),
                    Some(key),
                    None,
                );
            }
        }
    }
    for (fact, _) in &judgement.stolen {
        round.ask_about(&fact.account);
    }
    for fact in judgement.unplaced.values().filter(|fact| fact.is_lasting()) {
        round.ask_about(&fact.object());
    }
    // The answer shows the intruder's other victims, or that the address is the company's.
    let doubted = judgement
        .doubtful
        .iter()
        .filter(|(visit, _)| visit.origin != Origin::Usual);
    let given = inquiry
        .leads
        .iter()
        .filter(|lead| lead.is_given_address())
        .flat_map(|lead| &lead.addresses);
    let tries = judgement.stolen.iter().filter(|(fact, _)| !fact.has_succeeded());
    let tried_from = tries.filter_map(|(fact, _)| fact.record.address.as_ref());
    let others = doubted
        .clone()
        .filter_map(|(visit, _)| visit.address)
        .chain(tried_from)
        .chain(given)
        .map(String::as_str);
    for address in judgement.addresses().map(|(address, _)| address).chain(others) {
        round.ask(Whom::Directories, None, None, Some(address));
    }
    let suspected = doubted.map(|(visit, _)| visit).chain(&judgement.unfamiliar);
    suspected.for_each(|visit| round.ask_about(&visit.facts[0].account));
    for recipient in inquiry.recipients() {
        let (before, name) = (round.questions.len(), Some(&recipient.mailbox));
        round.ask(Whom::Directories, name.map(String::as_str), None, None);
        if round.questions.len() == before && inquiry.resolve(name, None).is_empty() {
            round.ask(Whom::All, name.map(String::as_str), None, None);
        }
    }
    let room = QUESTIONS_MAX.saturating_sub(answers.len());
    let is_cut = round.questions.len() > room;
    round.questions.truncate(room.min(ROUND_MAX));
    (round.questions, is_cut)
}

impl Round<'_> {
    fn ask_about(&mut self, account: &Account) {
        self.ask(
            if is_global_name(&account.user) {
                Whom::All
            } else {
                Whom::TenantOf(account)
            },
            Some(&account.user),
            None,
            None,
        );
    }

    fn ask(&mut self, whom: Whom<'_>, user: Option<&str>, key: Option<&str>, address: Option<&str>) {
        let inquiry = self.facts.inquiry;
        for connection in &inquiry.providers.connections {
            let question = ProviderQuestion {
                connection: connection.clone(),
                user: user.filter(|user| !user.is_empty()).map(canonical_name),
                key: key.map(str::to_owned),
                address: address.map(str::to_owned),
                since: moment(inquiry.since_ms),
                until: moment(inquiry.now_ms),
            };
            let leads_to = |account: &Account| {
                let mut own = inquiry
                    .answered()
                    .filter(|(asked, _)| asked.connection == *connection);
                own.any(|(asked, answer)| *inquiry.main_connection(asked, answer) == account.connection)
            };
            let directories = &inquiry.providers.directories;
            let is_meant = || match whom {
                Whom::All => true,
                Whom::Directories => {
                    directories.contains(connection)
                        || self.entered.contains(connection)
                        || inquiry
                            .providers
                            .connections
                            .iter()
                            .all(|one| !directories.contains(one))
                }
                Whom::TenantOf(account) => leads_to(account),
            };
            if !self.asked.contains(&question) && is_meant() {
                self.asked.insert(question.clone());
                self.questions.push(question);
            }
        }
    }
}
