//! Tells a judgement about accounts. Nothing here decides who is the intruder.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::identity::{AccessKind, ActivityKind, Proof, Risk};
use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::{
    Addition, AtProviders, CHANGES_SETTINGS, DoubtfulAddition, Indicator, IndicatorKind, LISTED_MAX,
    READS_DATA, Recipient, SENDS_MAIL, Standing, Step, Traced, TracedAccount, Verdict, derived,
};

use super::ends;
use super::facts::{Account, Fact, Facts, received_ms};
use super::judgement::{Judgement, Path};
use super::visits::{Origin, Visit};
use crate::moment;
use crate::story::{STEPS_MAX, cut, sentence};

/// With these limits, the accounts fit into an output.
const ACCOUNTS_MAX: usize = 30;
const ADDITIONS_MAX: usize = 60;
const DOUBTS_MAX: usize = 30;
/// The most addresses, sessions and keys of one account.
const MARKS_MAX: usize = 8;

/// A record of the story, with what it means for the account that acted.
struct Told<'f> {
    fact: &'f Fact,
    path: Path,
    standing: Standing,
    /// It is a change that the intruder or the account's owner may have made.
    is_unplaced: bool,
}

/// `is_cut`: questions were left.
pub(super) fn tell<'f>(
    facts: &'f Facts<'_>,
    visits: &[Visit<'f>],
    judgement: &Judgement<'f>,
    is_cut: bool,
) -> Traced {
    let told = records_to_tell(facts, judgement);
    let (mut accounts, mut steps) = (accounts(facts, visits, judgement, &told), steps(&told));
    let mut limits = Vec::from_iter(is_cut.then(|| "not all questions to providers were asked".to_owned()));
    limits.extend(cut(&mut accounts, ACCOUNTS_MAX, "accounts"));
    let mut room = ADDITIONS_MAX;
    for account in &mut accounts {
        limits.extend(cut(
            &mut account.added,
            room,
            &format!("additions to {}", account.user),
        ));
        room -= account.added.len();
    }
    let mut room = DOUBTS_MAX;
    for account in &mut accounts {
        if let Some(doubts) = &mut account.doubts {
            limits.extend(cut(
                doubts,
                room,
                &format!("doubtful additions to {}", account.user),
            ));
            room -= doubts.len();
        }
    }
    let entry = told
        .iter()
        .find(|one| one.standing == Standing::Entered && one.fact.has_succeeded());
    steps.sort_by_key(|step| step.signs.is_empty());
    limits.extend(cut(&mut steps, STEPS_MAX, "steps at providers"));
    steps.extend(lures(facts, &accounts));
    steps.sort_by(|one, other| one.time.cmp(&other.time));
    let (trail_ends, again_ms) = ends::of(facts, judgement, &accounts, limits);
    let used = judgement.addresses().filter(|(address, _)| {
        judgement
            .hostile
            .values()
            .any(|(fact, _)| fact.record.address.as_deref() == Some(address))
    });
    let indicators = used
        .map(|(address, certainty)| Indicator::new(IndicatorKind::Address, address.to_owned(), certainty));
    let recipients = facts.inquiry.recipients().iter().map(|one| Recipient {
        mailbox: one.mailbox.clone(),
        received_at_ms: Some(received_ms(facts.inquiry, one.received_at_ms).unsigned_abs()),
    });
    let mut story = Traced {
        done: true,
        verdict: match entry {
            Some(_) => Verdict::Intrusion,
            None if accounts.is_empty() && trail_ends.is_empty() => Verdict::Explained,
            None => Verdict::Unknown,
        },
        entry: entry.map(step),
        steps,
        indicators: indicators.take(LISTED_MAX).collect(),
        trail_ends,
        providers: Some(AtProviders {
            questions: Vec::new(),
            accounts,
            recipients: recipients.collect(),
            again: again_ms.map(moment),
        }),
        ..crate::story::ask(Vec::new(), None)
    };
    story.summary = sentence(&summary(&story));
    story
}

/// The story of an intrusion has no visit on a doubt, and `ends` names those visits. It does have the unplaced changes.
fn records_to_tell<'f>(facts: &Facts<'_>, judgement: &Judgement<'f>) -> Vec<Told<'f>> {
    let hostile = judgement.hostile.values().map(|(fact, path)| Told {
        fact,
        path: path.clone(),
        standing: Standing::Entered,
        is_unplaced: false,
    });
    let stolen = judgement.stolen.iter().map(|(fact, path)| Told {
        fact,
        path: path.clone(),
        standing: Standing::Stolen,
        is_unplaced: false,
    });
    let unplaced = judgement.unplaced.values().map(|fact| Told {
        fact,
        path: Path::start(
            "the account made this change while it was suspected, and from no usual address",
            Inferred,
        ),
        standing: Standing::Doubtful,
        is_unplaced: true,
    });
    let mut told = Vec::from_iter(hostile.chain(stolen).chain(unplaced));
    for (visit, why) in judgement.doubtful.iter().filter(|_| judgement.has_only_doubts()) {
        let recent = visit
            .facts
            .iter()
            .filter(|fact| fact.time_ms >= facts.horizon_ms && !judgement.is_unplaced(fact));
        let own = recent
            .filter(|fact| (visit.origin != Origin::Usual && visit.address.is_some()) || fact.is_lasting());
        told.extend(own.map(|fact| Told {
            fact,
            path: Path::start(why, Inferred),
            standing: Standing::Doubtful,
            is_unplaced: false,
        }));
    }
    told.sort_by_key(|one| (one.fact.time_ms, one.fact.record.kind));
    told
}

fn accounts(
    facts: &Facts<'_>,
    visits: &[Visit<'_>],
    judgement: &Judgement<'_>,
    told: &[Told<'_>],
) -> Vec<TracedAccount> {
    let mut records = BTreeMap::<Account, Vec<(Standing, &Told<'_>)>>::new();
    for one in told
        .iter()
        .filter(|one| one.fact.has_succeeded() || one.standing == Standing::Stolen)
    {
        records
            .entry(one.fact.account.clone())
            .or_default()
            .push((one.standing, one));
        let standing = match one.fact.record.kind {
            _ if one.fact.object() == one.fact.account => continue,
            ActivityKind::Assumed => one.standing,
            ActivityKind::Added | ActivityKind::PasswordChanged => one.standing.min(Standing::Changed),
            _ => continue,
        };
        records
            .entry(one.fact.object())
            .or_default()
            .push((standing, one));
    }
    // What the owners and their admins did.
    let usual = visits.iter().filter(|visit| visit.origin == Origin::Usual);
    let is_told = BTreeSet::from_iter(told.iter().map(|one| &one.fact.id));
    let vouched_for = facts.all.iter().filter(|fact| facts.is_innocent(fact));
    let by_admins = visits.iter().filter(|visit| {
        !judgement
            .doubtful
            .iter()
            .any(|(doubted, _)| std::ptr::eq(*doubted, *visit))
    });
    let resets = by_admins
        .flat_map(Visit::successes)
        .filter(|fact| fact.record.kind == ActivityKind::PasswordChanged && fact.object() != fact.account);
    let mut rightful = Vec::from_iter(
        usual
            .flat_map(Visit::successes)
            .chain(vouched_for)
            .chain(resets)
            .filter(|fact| !is_told.contains(&fact.id)),
    );
    rightful.sort_by_key(|fact| std::cmp::Reverse(fact.time_ms));
    let mut all = Vec::from_iter(
        records
            .iter()
            .filter_map(|(account, records)| describe(account, records, &rightful)),
    );
    for account in &mut all {
        account.addresses.retain(|own| {
            account.standing == Standing::Doubtful || judgement.addresses().any(|(address, _)| address == own)
        });
        account
            .usual_addresses
            .retain(|usual| !account.addresses.contains(usual));
    }
    all.sort_by(|one, other| one.began.cmp(&other.began));
    all
}

/// `records` are in order, and `rightful` has the newest first.
fn describe(
    account: &Account,
    records: &[(Standing, &Told<'_>)],
    rightful: &[&Fact],
) -> Option<TracedAccount> {
    let (standing, gravest) = records
        .iter()
        .rev()
        .max_by_key(|(standing, one)| (*standing, one.path.certainty, !one.is_unplaced))?;
    // Unplaced changes say nothing about the intruder, so they describe only an account that has no other records.
    let placed = records
        .iter()
        .filter(|(_, one)| !one.is_unplaced || gravest.is_unplaced);
    let all = placed.map(|(_, one)| one.fact);
    let unplaced = records
        .iter()
        .map(|(_, one)| *one)
        .filter(|one| one.is_unplaced && one.fact.object() == *account);
    let (acts, changes) = (
        all.clone().filter(|fact| fact.account == *account),
        all.clone().filter(|fact| fact.object() == *account),
    );
    // A statement can come long after the intruder has left.
    let (first, last) = (
        all.clone().next()?,
        all.clone()
            .rfind(|fact| !fact.record.is_statement())
            .or(all.clone().next_back())?,
    );
    let is_reset = |fact: &&Fact| fact.record.kind == ActivityKind::PasswordChanged;
    let creates_account = |fact: &Fact| {
        fact.is_lasting()
            && fact
                .record
                .access
                .as_ref()
                .is_some_and(|access| access.kind == AccessKind::Account)
    };
    // Nobody can trust a password that the intruder may have set.
    let maybe_set = unplaced
        .clone()
        .map(|one| one.fact)
        .filter(|fact| is_reset(fact) || creates_account(fact));
    let with_password = acts
        .clone()
        .filter(|fact| fact.shows_password())
        .chain(changes.clone().filter(is_reset))
        .chain(maybe_set);
    let is_by_federation = |fact: &Fact| fact.record.proof == Some(Proof::Federation);
    let has_federation = changes.clone().any(is_by_federation);
    // A session that was assumed with a key can open the console too. The way back is then that key.
    let is_assumed_with_key = changes
        .clone()
        .any(|fact| fact.record.kind == ActivityKind::Assumed && !is_by_federation(fact));
    let stated = acts.clone().filter(|fact| {
        fact.record.risk == Some(Risk::Stolen) && fact.record.key.is_none() && !has_federation
    });
    let used_ms = with_password.map(|fact| fact.time_ms).max();
    let password_ms = used_ms.or(stated.map(|fact| fact.time_ms).max());
    // Without a sign-in, an alert may have been given to the mail system, while the directory logs the reset.
    let has_this_password =
        |other: Account| other == *account || (used_ms.is_none() && other.person() == account.person());
    let resets = rightful
        .iter()
        .copied()
        .filter(is_reset)
        .filter(|fact| has_this_password(fact.object()));
    let rightful_changes = rightful
        .iter()
        .copied()
        .filter(|fact| fact.is_lasting() && fact.object() == *account);
    let addition = |fact: &Fact, is_owners| {
        let access = fact
            .record
            .access
            .clone()
            .filter(|_| fact.record.kind == ActivityKind::Added)?;
        Some(Addition {
            is_owners,
            time: moment(fact.time_ms),
            access,
        })
    };
    let is_created = changes.clone().any(creates_account);
    let mut added = Vec::from_iter(
        changes
            .filter(|_| !gravest.is_unplaced)
            .filter_map(|fact| addition(fact, false)),
    );
    let doubts = Vec::from_iter(unplaced.filter_map(doubtful_addition));
    // The owner's additions shortly before the intrusion could be mistaken for the intruder's by their time.
    let recent = rightful_changes.filter(|fact| fact.time_ms + crate::HOUR >= first.time_ms);
    added.extend(recent.filter_map(|fact| addition(fact, true)));
    added.retain(|one| one.access.kind != AccessKind::Account);
    let habits = rightful
        .iter()
        .filter(|fact| fact.account.person() == account.person());
    let actor = &gravest.fact.account;
    let why = if actor == account {
        gravest.path.links.last()?.0.clone()
    } else if gravest.is_unplaced {
        format!(
            "it was changed from the account {}, by its owner or by an intruder",
            actor.user
        )
    } else {
        format!("it was changed or assumed from the account {}", actor.user)
    };
    let addresses = all
        .filter(|_| !gravest.is_unplaced)
        .filter_map(|fact| fact.record.address.as_ref());
    Some(TracedAccount {
        connection: account.connection.clone(),
        user: account.user.clone(),
        standing: *standing,
        certainty: gravest.path.certainty,
        why: sentence(&why),
        began: moment(first.time_ms),
        ended: moment(last.time_ms),
        has_password: password_ms > resets.map(|fact| fact.time_ms).max(),
        is_created,
        is_federated: (has_federation && !is_assumed_with_key).then_some(true),
        addresses: first_distinct(addresses),
        sessions: first_distinct(acts.clone().filter_map(|fact| fact.record.session.as_ref())),
        keys: first_distinct(acts.filter_map(|fact| fact.record.key.as_ref())),
        usual_addresses: first_distinct(habits.filter_map(|fact| fact.record.address.as_ref())),
        added,
        doubts: (!doubts.is_empty()).then_some(doubts),
    })
}

/// None: it adds nothing to an existing account.
fn doubtful_addition(one: &Told<'_>) -> Option<DoubtfulAddition> {
    let Fact {
        id,
        account,
        time_ms,
        record,
        ..
    } = one.fact;
    let access = record
        .access
        .clone()
        .filter(|_| record.kind == ActivityKind::Added)?;
    (access.kind != AccessKind::Account).then(|| DoubtfulAddition {
        time: moment(*time_ms),
        step: id.clone(),
        user: account.user.clone(),
        text: sentence(&words_of(one.fact)),
        access,
    })
}

fn first_distinct<'f>(all: impl Iterator<Item = &'f String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    all.filter(|one| seen.insert(*one))
        .take(MARKS_MAX)
        .cloned()
        .collect()
}

/// Equal records become one step. Each addition and each unplaced change keeps its own, so that it can be marked as innocent.
fn steps(told: &[Told<'_>]) -> Vec<Step> {
    let (mut steps, mut known) = (Vec::<Step>::new(), BTreeMap::new());
    for one in told {
        let Fact {
            account, record, id, ..
        } = one.fact;
        let at = *known
            .entry((
                account,
                &record.address,
                &record.text,
                (one.fact.is_lasting() || one.is_unplaced).then_some(id),
            ))
            .or_insert(steps.len());
        match steps.get_mut(at) {
            Some(first) => *first.count.get_or_insert(1) += 1,
            None => steps.push(step(one)),
        }
    }
    for step in &mut steps {
        if let Some(count) = step.count {
            step.text = sentence(&format!("{} ({count} times)", step.text));
        }
    }
    steps
}

/// What a record says, with its target and its address.
fn words_of(fact: &Fact) -> String {
    let record = &fact.record;
    let mut text = values::shorten(&record.text, 240).replace('`', "'");
    let target = record
        .target
        .iter()
        .filter(|name| fact.object() != fact.account && !record.text.contains(*name));
    text.extend(target.map(|name| format!(" for {name}")));
    text.extend(record.address.iter().map(|address| format!(", from {address}")));
    text
}

fn step(
    Told {
        fact,
        path,
        is_unplaced,
        ..
    }: &Told<'_>,
) -> Step {
    let record = &fact.record;
    let sign = match record.kind {
        ActivityKind::SignIn | ActivityKind::Assumed => Some("enters_account"),
        ActivityKind::Added | ActivityKind::PasswordChanged => Some("adds_access"),
        ActivityKind::Read => Some(READS_DATA),
        ActivityKind::Sent => Some(SENDS_MAIL),
        ActivityKind::Changed => Some(CHANGES_SETTINGS),
        ActivityKind::Refused | ActivityKind::Other => None,
    };
    let mut text = words_of(fact);
    if *is_unplaced {
        text += if record.address.is_none() {
            ", from an unknown address (it may have been the owner)"
        } else {
            " (it may have been the owner)"
        };
    }
    let links = path
        .links
        .iter()
        .map(|(link, certainty)| sentence(&format!("{link} ({})", certainty.as_str())));
    Step {
        certainty: path.certainty,
        source: match fact.alert {
            Some(_) => "the alert".to_owned(),
            None => sentence(&format!("{}: {}", fact.account.connection, record.id)),
        },
        record: sentence(&record.text),
        address: record.address.clone(),
        signs: Vec::from_iter(sign.map(str::to_owned)),
        why: Some(links.take(LISTED_MAX).collect()),
        ..step_at(&fact.account, fact.id.clone(), fact.time_ms, &text)
    }
}

/// One step for each person of the story who had received the mail.
fn lures(facts: &Facts<'_>, accounts: &[TracedAccount]) -> Vec<Step> {
    let mut seen = BTreeSet::new();
    let lured = accounts.iter().filter_map(|one| {
        facts
            .lured_ms
            .get_key_value(&Account::new(&one.connection, &one.user))
    });
    let steps = lured
        .filter(|(account, _)| seen.insert(account.person()))
        .map(|(account, at_ms)| Step {
            source: "the reported mail".to_owned(),
            ..step_at(
                account,
                crate::facts::step_id(&["mail", &account.user]),
                *at_ms,
                "its owner received the malicious mail",
            )
        });
    steps.collect()
}

fn step_at(account: &Account, id: String, time_ms: i64, text: &str) -> Step {
    Step {
        id,
        time: moment(time_ms),
        host: account.connection.replace(['_', '.'], "-"),
        connection: Some(account.connection.clone()),
        account: Some(sentence(&account.user)),
        text: sentence(text),
        certainty: Recorded,
        source: String::new(),
        record: String::new(),
        address: None,
        signs: Vec::new(),
        kind: None,
        root: None,
        command: None,
        count: None,
        why: Some(Vec::new()),
        processes: None,
    }
}

fn summary(story: &Traced) -> String {
    let Some(first) = story
        .accounts()
        .iter()
        .rev()
        .max_by_key(|account| account.standing)
    else {
        return match (derived::candidates(story).next(), story.verdict) {
            (_, Verdict::Explained) => "The accounts were used only from their owners' usual addresses, networks or devices.",
            (Some(_), _) => "An account was used from an address that is not known to be usual, as on a journey. Nothing was added from there.",
            (None, _) => "No record that was read shows a takeover of an account, but not all could be read or judged.",
        }
        .to_owned();
    };
    let (name, why) = (first.in_words(), &first.why);
    match (first.standing, first.certainty) {
        (Standing::Entered | Standing::Changed, Recorded) => {
            format!("An intruder took over the account {name}: {why}.")
        }
        (Standing::Entered | Standing::Changed, Inferred) => {
            format!("An intruder probably took over the account {name}: {why}.")
        }
        (Standing::Stolen, Recorded) => format!(
            "A credential of {name} is stolen: {why}. No record shows that a stranger got in with it."
        ),
        (Standing::Stolen, Inferred) => format!(
            "A credential of {name} is probably stolen: {why}. No record shows that a stranger got in with it."
        ),
        (Standing::Doubtful, _) => {
            format!("Ask the owner of the account {name} whether this was their doing: {why}.")
        }
    }
}
