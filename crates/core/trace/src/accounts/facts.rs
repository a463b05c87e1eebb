//! The records of all providers, each once. An alert about an account is one more record.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::identity::{ActivityKind, ActivityRecord, Proof, Risk};
use catalogue::trace::{Certainty, is_global_name};

use super::crossing::FromHosts;
use super::{AccountLead, Inquiry, time_ms};
use crate::facts::step_id;
use crate::{DAY, Lead, moment, only};

/// How long an intruder may have been at work before an alert, or before a mail whose time is not known.
const BEFORE_ALERT_MS: i64 = 3 * DAY;
/// The time under suspicion if no start has a time.
const RECENT_MS: i64 = 7 * DAY;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Account {
    pub connection: String,
    pub user: String,
}

/// Equal for the accounts of one person. The connection is empty for a mail address.
pub(super) type Person<'f> = (&'f str, &'f str);

pub(super) struct Fact {
    /// That of its step.
    pub id: String,
    pub account: Account,
    pub time_ms: i64,
    pub record: ActivityRecord,
    /// Set for an alert: how certain it is that the alert means this account, and not its namesake at another provider.
    pub alert: Option<Certainty>,
}

pub(super) struct Facts<'a> {
    pub inquiry: &'a Inquiry<'a>,
    pub from_hosts: &'a FromHosts,
    /// In the order of their times.
    pub all: Vec<Fact>,
    /// What came earlier shows the owners' habits.
    pub horizon_ms: i64,
    /// When each account received the malicious mail.
    pub lured_ms: BTreeMap<Account, i64>,
}

impl Account {
    pub fn new(connection: &str, user: &str) -> Account {
        Account {
            connection: connection.to_owned(),
            user: canonical_name(user),
        }
    }

    pub fn person(&self) -> Person<'_> {
        (
            if is_global_name(&self.user) {
                ""
            } else {
                &self.connection
            },
            &self.user,
        )
    }
}

impl std::fmt::Display for Account {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} at {}", values::shorten(&self.user, 100), self.connection)
    }
}

impl Fact {
    /// The account that it changes.
    pub fn object(&self) -> Account {
        Account::new(
            &self.account.connection,
            self.record.target.as_ref().unwrap_or(&self.account.user),
        )
    }

    pub fn has_succeeded(&self) -> bool {
        self.record.kind != ActivityKind::Refused
    }

    /// Whether it would let its author in again.
    pub fn is_lasting(&self) -> bool {
        matches!(
            self.record.kind,
            ActivityKind::Added | ActivityKind::PasswordChanged
        )
    }

    /// Whether it has changed something, which people may have to undo.
    pub fn is_change(&self) -> bool {
        self.is_lasting() || self.record.kind == ActivityKind::Changed
    }

    /// Whether its client knew the account's password, whether or not it got in.
    pub fn shows_password(&self) -> bool {
        match self.record.proof {
            Some(Proof::Password) => true,
            Some(Proof::Federation) => false,
            None => self.record.kind == ActivityKind::SignIn,
        }
    }

    pub fn is_dangerous(&self) -> bool {
        self.is_lasting()
            && self
                .record
                .access
                .as_ref()
                .is_some_and(|access| access.is_dangerous == Some(true))
    }
}

impl<'a> Facts<'a> {
    pub fn new(inquiry: &'a Inquiry<'a>, from_hosts: &'a FromHosts) -> Facts<'a> {
        let mut all = Vec::new();
        for (question, answer) in inquiry.answered() {
            let connection = inquiry.main_connection(question, answer);
            all.extend(
                answer
                    .records
                    .iter()
                    .filter_map(|record| read(connection, record.clone())),
            );
        }
        complete_addresses(&mut all);
        let alerts = inquiry
            .account_leads()
            .flat_map(|(lead, named)| of_alert(inquiry, lead, named, &all));
        all.extend(Vec::from_iter(alerts));
        all.sort_by(|one, other| {
            (one.time_ms, one.record.kind, &one.id).cmp(&(other.time_ms, other.record.kind, &other.id))
        });
        // A provider can confirm a theft later, in a new version of the same record or alert.
        all.dedup_by(|copy, kept| {
            let is_same = copy.id == kept.id;
            if is_same {
                kept.record.risk = kept.record.risk.max(copy.record.risk);
            }
            is_same
        });

        let mut lured_ms = BTreeMap::new();
        for one in inquiry.recipients() {
            let at_ms = received_ms(inquiry, one.received_at_ms);
            lured_ms.extend(
                inquiry
                    .resolve(Some(&one.mailbox), None)
                    .into_iter()
                    .map(|account| (account, at_ms)),
            );
        }
        let of_alerts = inquiry
            .account_leads()
            .filter_map(|(lead, _)| Some(lead.time_ms? - BEFORE_ALERT_MS));
        let starts = of_alerts
            .chain(lured_ms.values().copied())
            .chain(from_hosts.began_ms);
        Facts {
            horizon_ms: starts.min().unwrap_or(inquiry.now_ms - RECENT_MS),
            inquiry,
            from_hosts,
            all,
            lured_ms,
        }
    }

    pub fn is_innocent(&self, fact: &Fact) -> bool {
        self.inquiry.innocent.contains(&fact.id)
    }
}

pub(super) fn received_ms(inquiry: &Inquiry<'_>, known_ms: Option<u64>) -> i64 {
    known_ms
        .filter(|ms| *ms > 0)
        .map_or(inquiry.now_ms - BEFORE_ALERT_MS, u64::cast_signed)
}

pub(super) fn canonical_name(user: &str) -> String {
    if is_global_name(user) {
        user.to_lowercase()
    } else {
        user.to_owned()
    }
}

fn read(connection: &str, mut record: ActivityRecord) -> Option<Fact> {
    record.address = record.client_address();
    // One entry of a log can yield several records, as when it adds two roles.
    let added = record
        .access
        .as_ref()
        .and_then(|access| access.id.as_deref())
        .unwrap_or_default();
    Some(Fact {
        id: step_id(&[connection, &record.id, &record.text, added]),
        account: Account::new(connection, &record.user),
        time_ms: time_ms(&record.time)?,
        record,
        alert: None,
    })
}

/// A record without an address gets that of its session, if the session has only one.
fn complete_addresses(all: &mut [Fact]) {
    let session = |fact: &Fact| Some((fact.account.user.clone(), fact.record.session.clone()?));
    let mut addresses = BTreeMap::<_, BTreeSet<_>>::new();
    for (session, address) in all
        .iter()
        .filter_map(|fact| session(fact).zip(fact.record.address.clone()))
    {
        addresses.entry(session).or_default().insert(address);
    }
    for fact in all.iter_mut().filter(|fact| fact.record.address.is_none()) {
        fact.record.address = session(fact).and_then(|session| only(addresses.get(&session)?).cloned());
    }
}

/// An alert does not name its connection. Of the namesakes, it means those with records from its address, or else those
/// at which people sign in.
fn of_alert(inquiry: &Inquiry<'_>, lead: &Lead, named: &AccountLead, logged: &[Fact]) -> Vec<Fact> {
    let (Some(title), Some(at_ms)) = (&lead.title, lead.time_ms) else {
        return Vec::new();
    };
    let known = inquiry.resolve(named.user.as_ref(), named.key.as_ref());
    let with = |is_wanted: &dyn Fn(&ActivityRecord) -> bool| {
        let facts = logged
            .iter()
            .filter(|fact| known.contains(&fact.account) && is_wanted(&fact.record));
        Some(BTreeSet::from_iter(facts.map(|fact| &fact.account))).filter(|accounts| !accounts.is_empty())
    };
    let is_from_there = |record: &ActivityRecord| record.address.is_some() && record.address == named.address;
    let is_sign_in = |record: &ActivityRecord| record.kind == ActivityKind::SignIn;
    let visited =
        with(&|record| is_from_there(record) && is_sign_in(record)).or_else(|| with(&is_from_there));
    let is_visited = visited.is_some();
    let meant = visited
        .or_else(|| with(&is_sign_in))
        .unwrap_or_else(|| known.iter().collect());
    let certainty = if is_visited || meant.len() == 1 {
        Certainty::Recorded
    } else {
        Certainty::Inferred
    };
    let facts = meant.into_iter().filter_map(|account| {
        let record = ActivityRecord {
            id: format!("{} {at_ms}", account.user),
            time: moment(at_ms),
            kind: ActivityKind::Other,
            user: account.user.clone(),
            text: format!("alert: {title}"),
            address: named.address.clone(),
            key: named.key.clone(),
            risk: Some(if named.is_stolen {
                Risk::Stolen
            } else {
                Risk::Risky
            }),
            network: None,
            device: None,
            session: None,
            proof: None,
            target: None,
            access: None,
        };
        Some(Fact {
            alert: Some(certainty),
            ..read(&account.connection, record)?
        })
    });
    facts.collect()
}
