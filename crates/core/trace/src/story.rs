//! Makes the output of a round.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::EventKind;
use catalogue::trace::{
    Certainty, LISTED_MAX, Question, Source, Step, TEXT_CHARS_MAX, Traced, TrailEnd, Verdict,
};

use crate::actors::{Actor, Who};
use crate::classify::is_public;
use crate::fleet::{Fleet, HostId, moment};
use crate::origin::Origin;
use crate::verdict::Judgement;
use crate::{Lead, ROUNDS_MAX};

/// The most steps of a story.
const STEPS_MAX: usize = 1_000;
/// The most hosts that one sentence names, and the most gaps of one host.
const NAMED_MAX: usize = 5;
/// The most credentials. With the other lists, they fit into an output.
const CREDENTIALS_MAX: usize = 30;
const LIMIT: &str = "limit";

pub(crate) fn sentence(text: &str) -> String {
    values::shorten(text, TEXT_CHARS_MAX - 10).to_string()
}

pub(crate) fn ask(questions: Vec<Question>, search: Option<Question>) -> Traced {
    Traced {
        steps: Vec::new(),
        whole_list: None,
        done: false,
        questions,
        search,
        verdict: Verdict::Unknown,
        summary: "The trace goes on.".to_owned(),
        entry: None,
        hosts: Vec::new(),
        visits: Vec::new(),
        indicators: Vec::new(),
        credentials: Vec::new(),
        trail_ends: Vec::new(),
        sources: Vec::new(),
        truncated: false,
    }
}

/// For a trace that still has questions.
pub(crate) fn cut_short(mut told: Traced) -> Traced {
    told.trail_ends.truncate(LISTED_MAX - 1);
    told.trail_ends.push(end(
        None,
        LIMIT,
        &format!("Questions were left after {ROUNDS_MAX} rounds."),
    ));
    if told.verdict == Verdict::Explained {
        (told.verdict, told.summary) = (
            Verdict::Unknown,
            "The trace has ended before it could clear the alert.".to_owned(),
        );
    }
    told
}

pub(crate) fn tell(fleet: &Fleet, leads: &[Lead], judgement: &Judgement) -> Traced {
    let intrusion = &judgement.intrusion;
    let is_hostile = judgement.verdict == Verdict::Intrusion || judgement.is_suspect;
    let mut told = Vec::from_iter(
        intrusion
            .actors
            .iter()
            .map(|(actor, certainty)| (actor, fleet.steps(actor, *certainty))),
    );
    told.sort_by_key(|(actor, _)| fleet.span(actor).0);
    // Whoever has only looked at a web page has not reached its host.
    let has_led_on = |actor: &Actor| {
        intrusion
            .actors
            .keys()
            .any(|other| matches!(fleet.origin(other), Origin::Actor(origin, _) if origin == *actor))
    };
    let inside = Vec::from_iter(told.iter().filter(|(actor, _)| {
        !matches!(actor.who, Who::Client(_)) || !fleet.signs(actor).is_empty() || has_led_on(actor)
    }));
    let mut hosts = Vec::new();
    for (actor, _) in &inside {
        hosts.extend((!hosts.contains(&actor.host)).then_some(actor.host));
    }
    let entry = inside.first().and_then(|(actor, steps)| {
        // Of a client's requests, the first that had an effect.
        let effect_ms = fleet
            .deeds(actor)
            .first()
            .map(|id| fleet.time_of(actor.host, *id))
            .filter(|_| matches!(actor.who, Who::Client(_)));
        let effective = effect_ms.and_then(|time_ms| {
            steps
                .iter()
                .rfind(|step| step.address.is_some() && step.time <= moment(time_ms + 1_000))
        });
        effective.or(steps.first()).cloned()
    });
    let mut steps = Vec::from_iter(
        told.iter()
            .flat_map(|(_, steps)| steps.clone())
            .chain(leads.iter().filter_map(|lead| alert(fleet, lead))),
    );
    steps.sort_by(|one, other| one.time.cmp(&other.time));
    steps.dedup();
    steps.retain(|step| !fleet.innocent.contains(&step.id));
    let (mut credentials, mut visits, mut indicators) = match is_hostile {
        true => (
            fleet.credentials(intrusion),
            fleet.visits(intrusion, inside.iter().map(|(actor, _)| *actor)),
            fleet.indicators(intrusion),
        ),
        false => Default::default(),
    };
    for (count, count_max, what) in [
        (steps.len(), STEPS_MAX, "steps"),
        (credentials.len(), CREDENTIALS_MAX, "credentials"),
        (visits.len(), LISTED_MAX, "visits"),
        (indicators.len(), LISTED_MAX, "indicators"),
    ] {
        if count > count_max {
            fleet.reach_limit(format!("only {count_max} of {count} {what} are listed"));
        }
    }
    steps.truncate(STEPS_MAX);
    visits.truncate(LISTED_MAX);
    indicators.truncate(LISTED_MAX);
    credentials.truncate(CREDENTIALS_MAX);
    let of_leads = leads
        .iter()
        .filter_map(|lead| fleet.with_id(lead.host.as_deref()?));
    let concerned = BTreeSet::from_iter(
        hosts
            .iter()
            .copied()
            .chain(of_leads)
            .chain(intrusion.lost.values().copied()),
    );
    let mut trail_ends = fleet.lost_trails(leads, judgement, inside.first().map(|(actor, _)| *actor));
    // What could hide an intruder on the hosts of the story keeps an alert from being explained.
    let is_blind = !trail_ends.is_empty()
        || concerned
            .iter()
            .any(|id| fleet.hosts[*id].failure.is_some() || fleet.lacks_logins(*id));
    trail_ends.extend(fleet.unread(&concerned));
    trail_ends.truncate(LISTED_MAX);
    let verdict = match judgement.verdict {
        Verdict::Explained if is_blind => Verdict::Unknown,
        verdict => verdict,
    };
    let sources = concerned.iter().map(|id| &fleet.hosts[*id]).flat_map(|host| {
        host.all(EventKind::Source).map(|(_, source)| Source {
            host: host.id.clone(),
            name: values::first_chars(&source.text, 40).to_owned(),
            since: moment(source.time_ms),
        })
    });
    Traced {
        done: true,
        summary: sentence(&summary(verdict, judgement, entry.as_ref())),
        verdict,
        entry: entry.filter(|_| is_hostile),
        hosts: (hosts.iter().filter(|_| is_hostile).take(LISTED_MAX))
            .map(|id| fleet.hosts[*id].id.clone())
            .collect(),
        visits,
        indicators,
        steps,
        credentials,
        trail_ends,
        sources: sources.take(2 * LISTED_MAX).collect(),
        ..ask(Vec::new(), None)
    }
}

fn summary(verdict: Verdict, judgement: &Judgement, first: Option<&Step>) -> String {
    let deeds = Vec::from_iter(judgement.signs.iter().map(|sign| sign.words())).join("; ");
    let in_container = || {
        judgement
            .intrusion
            .actors
            .keys()
            .find_map(crate::actors::Actor::container)
            .map(|name| format!("in the container {name}"))
    };
    let who = first.map(|step| {
        if let Some(name) = step.account.as_deref().and_then(crate::containers::name_in) {
            return format!("on {}, in the container {name}", step.host);
        }
        let account = step.account.iter().map(|account| format!(" as {account}"));
        let address = step.address.iter().map(|address| format!(" from {address}"));
        let job = step
            .address
            .is_none()
            .then(|| " through a job or a service".to_owned());
        format!(
            "on {}{}",
            step.host,
            String::from_iter(account.chain(address).chain(job))
        )
    });
    let who = who.or_else(in_container).unwrap_or_default();
    match verdict {
        Verdict::Intrusion => format!("An intruder came in {who}. They {deeds}."),
        Verdict::Explained => format!("Ordinary activity explains it: work {who}, which is usual there."),
        Verdict::Unknown if judgement.is_suspect && deeds.is_empty() => {
            format!(
                "It goes back to activity {who}, which is not known to be usual. Ask whether that was one of your team."
            )
        }
        Verdict::Unknown if judgement.is_suspect => {
            format!("It goes back to somebody {who}, who {deeds}. Ask whether that was one of your team.")
        }
        Verdict::Unknown if first.is_some() => {
            format!("Ordinary activity {who} explains a part of it. The rest was not found or not read.")
        }
        Verdict::Unknown => "No login, job or request was found that caused it.".to_owned(),
    }
}

fn alert(fleet: &Fleet, lead: &Lead) -> Option<Step> {
    let host = &fleet.hosts[fleet.with_id(lead.host.as_deref()?)?];
    let others = Vec::from_iter(
        lead.addresses
            .iter()
            .filter(|address| !host.addresses.contains(*address))
            .map(String::as_str),
    );
    let naming = if others.is_empty() {
        String::new()
    } else {
        format!(" ({})", others.join(", "))
    };
    let (time, title) = (moment(lead.time_ms?), lead.title.as_ref()?);
    Some(Step {
        id: crate::host::step_id(&[&host.id, &time, title]),
        record: sentence(title),
        signs: Vec::new(),
        command: None,
        count: None,
        why: None,
        kind: None,
        root: None,
        time,
        host: host.id.clone(),
        account: None,
        text: sentence(&format!("alert: {title}{naming}")),
        certainty: Certainty::Recorded,
        source: "the alert".to_owned(),
        address: None,
    })
}

fn end(host: Option<&str>, code: &str, text: &str) -> TrailEnd {
    let is_code = code.len() <= 32
        && code.starts_with(|letter: char| letter.is_ascii_lowercase())
        && code
            .chars()
            .all(|letter| letter.is_ascii_lowercase() || letter == '_');
    TrailEnd {
        host: host.map(str::to_owned),
        code: if is_code { code } else { "unread" }.to_owned(),
        text: values::shorten(text, TEXT_CHARS_MAX / 2).to_string(),
    }
}

impl Fleet {
    /// Where the walk back has found no origin.
    fn lost_trails(&self, leads: &[Lead], judgement: &Judgement, first: Option<&Actor>) -> Vec<TrailEnd> {
        let unknown = leads
            .iter()
            .filter_map(|lead| lead.host.as_ref())
            .filter(|id| self.with_id(id).is_none());
        let mut ends = Vec::from_iter(BTreeSet::from_iter(unknown).into_iter().map(|id| {
            end(
                None,
                "no_agent",
                &format!("{id} has no agent, or is outside your scope."),
            )
        }));
        for (actor, id) in &judgement.intrusion.lost {
            let (host, time_ms) = (&self.hosts[*id], self.span(actor).0);
            if let Who::Job(run) = actor.who {
                let job = values::first_chars(&host.rows[run].text, 80);
                let text = format!("The program of `{job}` was changed lately, and nothing shows by whom.");
                ends.push(end(Some(&host.id), "no_origin", &text));
                continue;
            }
            let (code, why) = match &host.failure {
                Some(code) => (code.as_str(), "which has not answered"),
                None if host
                    .all(EventKind::Source)
                    .all(|(_, source)| source.time_ms > time_ms) =>
                {
                    ("logs_too_short", "whose logs do not reach back so far")
                }
                None => (
                    "no_origin",
                    "where no login, job or request was found that made it",
                ),
            };
            let target = &self.hosts[actor.host].id;
            ends.push(end(
                Some(&host.id),
                code,
                &format!(
                    "The login to {target} at {} came from {}, {why}.",
                    moment(time_ms),
                    host.id
                ),
            ));
        }
        let is_hostile = judgement.verdict == Verdict::Intrusion || judgement.is_suspect;
        if let Some(actor) = first.filter(|actor| is_hostile && !judgement.intrusion.lost.contains_key(actor))
        {
            let host = &self.hosts[actor.host];
            let text = match &actor.who {
                Who::Session(login) => (host.rows[*login]
                    .remote_address
                    .as_ref()
                    .filter(|address| !is_public(address)))
                .map(|address| {
                    (
                        "no_agent",
                        format!(
                            "{address} is inside the network, and has no agent or is outside your scope."
                        ),
                    )
                }),
                Who::Job(run) if host.rows[*run].kind == EventKind::Service => Some((
                    "no_origin",
                    "Nothing shows why the service did this. Look at what it runs and fetches.".to_owned(),
                )),
                Who::Job(_) => Some((
                    "no_origin",
                    "Nothing shows who has set up or changed the job.".to_owned(),
                )),
                Who::Service(account) if crate::containers::name_in(account).is_some() => Some((
                    "no_origin",
                    format!(
                        "Nothing on the host shows how the {account} was entered. Read its log. In Kubernetes, also read the cluster's audit log."
                    ),
                )),
                Who::Service(account) => Some((
                    "no_origin",
                    format!("No request or login shows what made the service of {account} do this."),
                )),
                Who::Client(_) => None,
            };
            ends.extend(text.map(|(code, text)| end(Some(&host.id), code, &text)));
        }
        ends
    }

    /// Whether a host may have had logins that the trace has not seen.
    fn lacks_logins(&self, id: HostId) -> bool {
        let of_logins = ["auth.log", "secure", "wtmp", "journal", "kind login", "kind sudo"];
        self.hosts[id]
            .gaps
            .iter()
            .any(|(place, _)| of_logins.iter().any(|part| place.contains(part)))
    }

    /// The hosts that have not answered, what the hosts of the story could not read, and the limits that were reached.
    fn unread(&self, concerned: &BTreeSet<HostId>) -> Vec<TrailEnd> {
        let mut silent = BTreeMap::<_, Vec<_>>::new();
        for host in &self.hosts {
            host.failure
                .iter()
                .for_each(|code| silent.entry(code).or_default().push(host.id.as_str()));
        }
        let names = |hosts: &[&str]| match hosts
            .split_at_checked(NAMED_MAX)
            .filter(|(_, rest)| !rest.is_empty())
        {
            Some((first, rest)) => format!("{} and {} more", first.join(", "), rest.len()),
            None => hosts.join(", "),
        };
        let mut ends = Vec::from_iter(silent.iter().map(|(code, hosts)| {
            end(
                None,
                code,
                &format!(
                    "No answer from {} ({code}), so the story may lack what happened there.",
                    names(hosts)
                ),
            )
        }));
        ends.extend(
            self.limits
                .borrow()
                .iter()
                .map(|what| end(None, LIMIT, &format!("A limit was reached: {what}."))),
        );
        for host in concerned.iter().map(|id| &self.hosts[*id]) {
            let gaps = host.gaps.iter().take(NAMED_MAX);
            ends.extend(gaps.map(|(place, code)| {
                end(
                    Some(&host.id),
                    code,
                    &format!("Not read on {}: {place} ({code}).", host.id),
                )
            }));
            if host.gaps.len() > NAMED_MAX {
                ends.push(end(
                    Some(&host.id),
                    "unread",
                    &format!(
                        "Not read on {}: {} further places.",
                        host.id,
                        host.gaps.len() - NAMED_MAX
                    ),
                ));
            }
        }
        let others = self
            .hosts
            .iter()
            .enumerate()
            .filter(|(id, host)| !concerned.contains(id) && !host.gaps.is_empty());
        let others = Vec::from_iter(others.map(|(_, host)| host.id.as_str()));
        ends.extend((!others.is_empty()).then(|| {
            end(
                None,
                "unread",
                &format!("Some logs could not be searched on {}.", names(&others)),
            )
        }));
        ends
    }
}
