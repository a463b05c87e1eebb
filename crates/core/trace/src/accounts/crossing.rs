//! Joins the trace of accounts with that of hosts. Addresses cross in both directions, and keys from hosts to providers.

use catalogue::trace::Certainty::Inferred;
use catalogue::trace::{
    AtProviders, DoubtfulAddition, Exposure, IndicatorKind, LISTED_MAX, Standing, Traced, TracedAccount,
    Verdict,
};

use super::judgement::Path;
use super::{Inquiry, time_ms};
use crate::story::{distinct, end, list, sentence};
use crate::{Fleet, Lead, follow_on_hosts};

/// What an intrusion on hosts says about the records of providers.
#[derive(Default)]
pub(super) struct FromHosts {
    pub began_ms: Option<i64>,
    pub addresses: Vec<(String, Path)>,
    /// The access keys that the intruder has had within reach.
    pub keys: Vec<(String, Path)>,
}

impl FromHosts {
    pub fn of(story: &Traced) -> FromHosts {
        let addresses = story
            .indicators
            .iter()
            .filter(|one| one.kind == IndicatorKind::Address);
        let keys = story.credentials.iter().flat_map(|file| {
            let (verb, certainty) = match file.exposure {
                Exposure::Readable => ("could read", Inferred),
                Exposure::Read | Exposure::Used => ("read", file.certainty),
            };
            let path = Path::start(
                format!("the intruder {verb} {} on {}", file.place, file.host),
                certainty,
            );
            file.access_keys
                .iter()
                .flatten()
                .map(move |key| (key.clone(), path.clone()))
        });
        FromHosts {
            began_ms: story
                .entry
                .iter()
                .chain(&story.steps)
                .next()
                .and_then(|step| time_ms(&step.time)),
            addresses: addresses
                .map(|one| {
                    (
                        one.value.clone(),
                        Path::start(
                            format!("the intruder on the hosts used {}", one.value),
                            one.certainty,
                        ),
                    )
                })
                .collect(),
            keys: keys.collect(),
        }
    }
}

pub(crate) fn follow(inquiry: &Inquiry<'_>, fleet: Fleet, leads: &[Lead], must_finish: bool) -> Traced {
    let mut accounts = inquiry.follow(&FromHosts::default(), must_finish);
    if !accounts.done {
        return accounts;
    }
    let is_at_provider = |lead: &Lead| {
        lead.host.is_none()
            && lead.at_provider.as_ref().is_some_and(|named| {
                lead.addresses.is_empty()
                    || !inquiry
                        .resolve(named.user.as_ref(), named.key.as_ref())
                        .is_empty()
            })
    };
    let mut on_hosts = Vec::from_iter(leads.iter().filter(|lead| !is_at_provider(lead)).cloned());
    let starts_at_provider = inquiry.account_leads().next().is_some() || !inquiry.recipients().is_empty();
    let starts_on_hosts = !on_hosts.is_empty() || !starts_at_provider;
    let addresses = Vec::from_iter(accounts.indicators.iter().map(|one| one.value.clone()));
    on_hosts.extend((!addresses.is_empty()).then(|| Lead {
        addresses,
        ..Lead::default()
    }));
    if !starts_on_hosts && (on_hosts.is_empty() || fleet.hosts.is_empty()) {
        return accounts;
    }
    let hosts = follow_on_hosts(fleet, &on_hosts, must_finish);
    if !hosts.done {
        return hosts;
    }
    if hosts.verdict == Verdict::Intrusion {
        accounts = inquiry.follow(&FromHosts::of(&hosts), must_finish);
    }
    match (accounts.done, hosts.verdict, accounts.verdict) {
        (false, ..) => accounts,
        (true, Verdict::Explained | Verdict::Unknown, Verdict::Intrusion) => {
            with_unproven_hosts(accounts, hosts, starts_on_hosts)
        }
        (true, ..) => with_accounts(hosts, accounts),
    }
}

/// A takeover of an account proves nothing about a host, so what the hosts show is named, and not blamed.
fn with_unproven_hosts(mut story: Traced, hosts: Traced, starts_on_hosts: bool) -> Traced {
    if hosts.verdict == Verdict::Unknown && (starts_on_hosts || !hosts.hosts.is_empty()) {
        let names = if hosts.hosts.is_empty() {
            "the hosts".to_owned()
        } else {
            list(hosts.hosts)
        };
        story.trail_ends.push(end(
            None,
            "unexplained",
            &format!(
                "It is not known whether the intruder also reached {names}. {}",
                hosts.summary
            ),
        ));
    }
    story.trail_ends.extend(hosts.trail_ends);
    story.trail_ends.truncate(LISTED_MAX);
    story
}

fn with_accounts(mut story: Traced, mut accounts: Traced) -> Traced {
    let gravest = accounts.accounts().iter().map(|account| account.standing).max();
    let is_doubt = gravest == Some(Standing::Doubtful);
    if story.verdict == Verdict::Intrusion && is_doubt {
        // The steps of an intrusion are the intruder's. The plan still offers the items of these accounts.
        accounts.steps.clear();
        story.trail_ends.push(end(None, "unexplained", &accounts.summary));
    } else if !accounts.accounts().is_empty() {
        story.summary = sentence(&format!("{} {}", story.summary, accounts.summary));
    }
    if story.verdict == Verdict::Explained {
        story.verdict = accounts.verdict;
    }
    if !accounts.steps.is_empty() {
        story.steps.extend(accounts.steps);
        story.steps.sort_by(|one, other| one.time.cmp(&other.time));
        story.indicators = distinct([story.indicators, accounts.indicators].concat());
    }
    story.trail_ends.extend(accounts.trail_ends);
    story.providers = accounts
        .providers
        .filter(|found| *found != AtProviders::default());
    story
}

/// Adds the accounts of an earlier story that a later one lacks, because logs have expired or were not read.
pub(crate) fn merge(earlier: Option<AtProviders>, later: Option<AtProviders>) -> Option<AtProviders> {
    let Some(earlier) = earlier else { return later };
    let mut later = later.unwrap_or_default();
    if later.recipients.is_empty() {
        later.recipients = earlier.recipients;
    }
    for old in earlier
        .accounts
        .into_iter()
        .filter(|old| old.standing != Standing::Doubtful || old.doubts.is_some())
    {
        match later
            .accounts
            .iter_mut()
            .find(|new| (&new.connection, &new.user) == (&old.connection, &old.user))
        {
            Some(new) if new.standing == Standing::Doubtful && old.standing != Standing::Doubtful => {
                let newer = std::mem::replace(new, old);
                add_doubts(new, newer.doubts);
            }
            Some(new) if old.standing == Standing::Doubtful => add_doubts(new, old.doubts),
            Some(new) => {
                // Without the first records, the later trace may lack the sign-in.
                new.has_password |= old.has_password && old.began < new.began;
                new.is_created |= old.is_created;
                new.is_federated = new.is_federated.or(old.is_federated);
                (new.standing, new.began) =
                    (new.standing.max(old.standing), old.began.min(new.began.clone()));
                new.added.extend(old.added);
                new.added.sort();
                new.added.dedup();
                add_doubts(new, old.doubts);
                new.keys.extend(Vec::from_iter(
                    old.keys.into_iter().filter(|key| !new.keys.contains(key)),
                ));
            }
            None => later.accounts.push(old),
        }
    }
    later.accounts.sort_by(|one, other| one.began.cmp(&other.began));
    Some(later)
}

/// A doubt stays until a later record says who has made that addition.
fn add_doubts(account: &mut TracedAccount, others: Option<Vec<DoubtfulAddition>>) {
    let mut all = Vec::from_iter(account.doubts.take().into_iter().chain(others).flatten());
    all.sort();
    all.dedup_by(|one, other| one.step == other.step);
    all.retain(|doubt| {
        account
            .added
            .iter()
            .all(|added| (&added.time, &added.access) != (&doubt.time, &doubt.access))
    });
    account.doubts = (!all.is_empty()).then_some(all);
}
