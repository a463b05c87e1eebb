//! Weighs one trail: where it began, and what it did.
//!
//! Neither a new origin nor an admin's work makes an intrusion, because people travel and admins add accounts. An origin
//! that is not known gets the same benefit of the doubt as a usual one, so fewer records never make a verdict graver.

use std::collections::BTreeSet;

use catalogue::table::timeline::EventKind;
use values::roles::is_package_manager;

use crate::DAY;
use crate::facts::files::file_name;
use crate::facts::{ALWAYS, Fact, Familiarity, Harm, Sign};
use crate::links::{Graph, Node, Reason, Role, Sender, Service};
use crate::walk::Trail;

/// The weight of signs that shows an intruder after a new login or through a service, and from any other origin.
const PROOF_IF_NEW: usize = 3;
const PROOF_OTHERWISE: usize = 5;
/// An older change of a job's program would have set off an alert earlier.
const CHANGE_AGE_MS: i64 = 8 * DAY;
/// What somebody does who sets a host up.
const SETUP: &[Sign] = &[Sign::AddsAccess, Sign::AddsStartup];

const ELEVATORS: [&str; 5] = ["doas", "ksu", "pkexec", "su", "sudo"];

pub struct Evidence {
    /// Of the trail's least familiar beginning.
    pub origin: Familiarity,
    pub signs: BTreeSet<Sign>,
    /// It has a new login from the internet, even if that is not its origin.
    has_outsider: bool,
    /// Something keeps it from being ordinary, and is no sign.
    has_doubt: bool,
}

impl Evidence {
    pub fn of<'a>(graph: &Graph<'a>, trail: &Trail<'a>) -> Evidence {
        let mut evidence = Evidence {
            origin: Familiarity::Usual,
            signs: BTreeSet::new(),
            has_outsider: trail
                .logins()
                .any(|login| login.is_new() && is_from_outside(graph, login) && !graph.is_innocent(login)),
            has_doubt: false,
        };
        let roots = trail.roots(graph);
        // A person who gives somebody a key vouches for them. A job or a service does not.
        let is_vouched_for = |login: &'a Fact| {
            graph.cause(login, Role::Means).is_some_and(|link| {
                graph.origin(link.cause).login().is_some_and(|person| {
                    graph
                        .facts
                        .source_of(person)
                        .is_none_or(|source| graph.facts.hosts[source].failure.is_some())
                })
            })
        };
        let strangers = trail
            .logins()
            .filter(|login| graph.facts.source_of(login).is_none() && !is_vouched_for(login));
        for root in roots.iter().copied().chain(strangers.map(Node::Fact)) {
            evidence.origin = evidence.origin.max(weigh_origin(graph, trail, root));
        }
        for fact in trail.facts().filter(|fact| !graph.is_innocent(fact)) {
            evidence.has_doubt = evidence.has_doubt || raises_doubt(graph, fact);
            if counts(graph, fact) {
                evidence.signs.extend(
                    fact.signs
                        .iter()
                        .copied()
                        .chain(misuse(graph, fact))
                        .chain(controls_service(graph, fact))
                        .chain(gains_root(graph, fact)),
                );
            }
        }
        let accounts = BTreeSet::from_iter(trail.logins().map(|login| &login.user));
        let has_odd_hop = trail.logins().any(|login| {
            graph.facts.source_of(login).is_some() && (graph.is_unusual(login) || graph.is_of_stranger(login))
        });
        evidence
            .signs
            .extend((accounts.len() > 1 && has_odd_hop).then_some(Sign::UsesSeveralAccounts));
        evidence.signs.extend(
            trail
                .logins()
                .any(|login| is_in_two_places(graph, login))
                .then_some(Sign::IsInTwoPlaces),
        );
        evidence.signs.extend(
            trail
                .logins()
                .any(|login| is_to_idle_account(graph, login))
                .then_some(Sign::UsesIdleAccount),
        );
        evidence.signs.extend(
            trail
                .logins()
                .any(|login| uses_backdoor(graph, login))
                .then_some(Sign::PlantsBackdoor),
        );
        evidence.signs.extend(
            trail
                .logins()
                .any(|login| {
                    login.has_terminal() && !graph.is_innocent(login) && is_of_program(graph, login.into())
                })
                .then_some(Sign::BorrowsAccount),
        );
        evidence.has_doubt |= roots.is_empty();
        evidence
    }

    /// The kinds of harm that its deeds do, if they are not the team's.
    pub fn harms(&self) -> BTreeSet<Harm> {
        let mut harms = BTreeSet::from_iter(self.signs.iter().filter_map(|sign| sign.harm()));
        // New code that calls out gives somebody else control, if it is kept out of sight or starts by itself.
        let has = |sign| self.signs.contains(&sign);
        if has(Sign::CallsHome) && (has(Sign::RunsTemporary) || has(Sign::AddsStartup)) {
            harms.insert(Harm::Control);
        }
        harms
    }

    /// Whether it did what admins rarely do.
    pub fn is_hostile(&self) -> bool {
        self.signs.iter().any(|sign| sign.is_hostile()) || self.is_grave()
    }

    /// Whether it came a new way, and did what admins rarely do.
    pub fn is_suspect(&self) -> bool {
        self.is_intrusion() || (self.is_hostile() && self.origin == Familiarity::New)
    }

    /// The team may handle keys, logs and data in any way, so no number of such deeds shows an intruder. Something must
    /// also show that a stranger was in control, or that somebody has taken rights which they were not given.
    pub fn is_intrusion(&self) -> bool {
        let has = |sign| self.signs.contains(&sign);
        let is_of_program = has(Sign::CallsHome) || has(Sign::MisusesAccount) || has(Sign::MisusesService);
        let has_foreign_code = (has(Sign::RunsTemporary) && has(Sign::CallsHome))
            || (has(Sign::StealsCredentials) && is_of_program);
        let is_foreign = self.origin == Familiarity::New || self.has_outsider || has_foreign_code;
        self.is_grave() && (is_foreign || self.signs.iter().any(|sign| sign.takes_control()))
    }

    /// Whether its deeds add up to those of an intruder.
    pub fn is_grave(&self) -> bool {
        // Sending files is counted as the connection that it is.
        let daily = self
            .signs
            .iter()
            .filter(|sign| sign.weight() == 0 && **sign != Sign::SendsFiles)
            .count();
        // One task often has two kinds of daily work, such as a dump and its upload. Daily work alone proves nothing.
        let daily = daily.saturating_sub(1).max(daily.min(1));
        let proof = if self.origin == Familiarity::New {
            PROOF_IF_NEW
        } else {
            PROOF_OTHERWISE
        };
        let weight: usize = self.signs.iter().map(|sign| sign.weight()).sum();
        match self.signs.iter().any(|sign| sign.is_hostile()) {
            true => weight + daily >= proof,
            false => weight > 0 && weight + daily >= proof + usize::from(weight == 1),
        }
    }

    pub fn is_ordinary(&self) -> bool {
        let has = |sign| self.signs.contains(&sign);
        // No single task needs both of each pair.
        let is_mixed = (has(Sign::ReadsSecrets) && (has(Sign::CallsOutside) || has(Sign::AddsAccess)))
            || (has(Sign::CollectsData) && SETUP.iter().copied().any(has));
        self.origin == Familiarity::Usual
            && !self.has_doubt
            && !is_mixed
            && self.signs.iter().all(|sign| sign.weight() == 0)
    }
}

fn is_from_outside(graph: &Graph<'_>, login: &Fact) -> bool {
    login
        .peer
        .as_deref()
        .is_some_and(|address| graph.facts.is_outside(address))
}

/// How familiar a beginning is.
fn weigh_origin<'a>(graph: &Graph<'a>, trail: &Trail<'a>, root: Node<'a>) -> Familiarity {
    let facts = graph.facts;
    let is_new = match root {
        Node::Service(..) if may_be_own_work(graph, trail, root) => false,
        // Without a process, it may be the account of a person whose login is not recorded.
        Node::Service(host, Service::Account(account)) => facts
            .on(host, EventKind::Process, ALWAYS)
            .any(|process| process.user.as_deref() == Some(account) && !process.is_hostile()),
        // A unit that runs nothing but an implant was installed for it, by somebody who may be usual.
        Node::Service(host, Service::Unit(unit)) => {
            let mut own = facts
                .on(host, EventKind::Process, ALWAYS)
                .filter(|process| process.unit.as_deref() == Some(unit))
                .peekable();
            own.peek().is_none() || own.any(|process| !process.is_hostile())
        }
        Node::Service(_, Service::Container(_)) => true,
        Node::Fact(fact) if fact.is_request() => graph
            .effects(fact)
            .iter()
            .any(|(effect, link)| link.certainty.is_some() && trail.has(*effect)),
        Node::Fact(fact) => fact.kind == EventKind::Login && fact.is_new() && facts.source_of(fact).is_none(),
    };
    match (is_new, graph.has_usual_origin(root)) {
        (true, _) => Familiarity::New,
        (_, true) => Familiarity::Usual,
        _ => Familiarity::Unknown,
    }
}

/// Whether a service did something for a client from which the team logs in.
fn is_for_team<'a>(graph: &Graph<'a>, fact: &'a Fact) -> bool {
    match graph.sender(graph.commands_above(fact).last().unwrap_or(fact)) {
        Some(Sender::Outside(_, client)) => graph.facts.is_of_team(&client.ip().to_string()),
        Some(Sender::Connection(connection)) => graph.has_usual_origin(connection),
        _ => false,
    }
}

/// Whether a service's part of a trail may be an update or a build. The team has asked for it, or nobody has, it has
/// left nothing hostile behind, and the record is too young to call it new.
fn may_be_own_work<'a>(graph: &Graph<'a>, trail: &Trail<'a>, service: Node<'a>) -> bool {
    let has_left_implant = trail
        .facts()
        .any(|fact| fact.is_hostile() && (!fact.is_recorded() || fact.written_file().is_some()));
    let mut acts = graph
        .acts(service)
        .filter(|act| trail.has(*act) && act.is_recorded())
        .peekable();
    acts.peek().is_some()
        && acts.all(|act| {
            is_for_team(graph, act)
                || !(has_left_implant || act.is_new() || graph.cause(act, Role::Request).is_some())
        })
}

/// Whether the signs of a fact count against whoever caused it.
fn counts<'a>(graph: &Graph<'a>, fact: &'a Fact) -> bool {
    // useradd copies a profile into each new home, and the scripts of packages add jobs, units and accounts.
    let is_of_package = || {
        let mut above = graph
            .lineage(fact.into())
            .filter_map(Node::fact)
            .flat_map(Fact::processes);
        let is_setup = |sign: &Sign| SETUP.contains(sign) || *sign == Sign::ReadsSecrets;
        !fact.signs.is_empty()
            && fact.signs.iter().all(is_setup)
            && above.any(|process| is_package_manager(&process.program))
    };
    let is_by_product = !fact.is_hostile() && (graph.is_part_of_change(fact) || is_of_package());
    (!fact.is_usual() || fact.is_request())
        && !fact.is_unconfirmed
        && !is_by_product
        && !graph.is_touched_up(fact)
        && !graph.is_configured(fact)
}

/// Whether a fact keeps its trail from being ordinary, although the trail's origin is usual.
fn raises_doubt<'a>(graph: &Graph<'a>, fact: &'a Fact) -> bool {
    let actor = graph.actor(fact);
    let is_automatic = actor.login().is_none();
    // Nobody watches a job or a deployment, so nobody vouches for new work of theirs. Deployments do set things up.
    let is_new_work = |sign: &Sign| is_automatic || (is_of_program(graph, actor) && !SETUP.contains(sign));
    let has_unknown_change = graph
        .candidates(fact, Role::Means)
        .filter_map(Node::fact)
        .any(|change| {
            graph.facts.alerted_ms - change.time_ms < CHANGE_AGE_MS && !graph.has_usual_origin(change)
        });
    let may_have_done_harm = graph.effects(fact).iter().any(|(effect, _)| {
        effect.is_hostile()
            || (effect.kind == EventKind::Login && effect.is_new() && is_from_outside(graph, effect))
    });
    fact.is_unconfirmed
        || may_have_done_harm
// Where only wtmp is left, the commands and the other logins are missing.
|| (fact.kind == EventKind::Login && fact.login_method().is_none())
        || fact.signs.iter().any(|sign| sign.is_hostile() || (counts(graph, fact) && is_new_work(sign)))
        // Who has started a server says nothing about what runs in it now.
        || (is_automatic && (has_unknown_change || fact.kind == EventKind::Process))
}

fn is_of_program(graph: &Graph<'_>, actor: Node<'_>) -> bool {
    actor.login().is_some_and(|login| {
        login
            .user
            .as_deref()
            .is_some_and(|account| graph.facts.is_program_account(login.host, account))
    })
}

/// A program's account, a job or a service does what it was not made for.
fn misuse<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Sign> {
    let actor = graph.actor(graph.cause(fact, Role::Actor)?.cause);
    let has = |signs: &[Sign]| fact.signs.iter().any(|sign| signs.contains(sign));
    match actor {
        Node::Fact(login) if login.kind == EventKind::Login => {
            let is_of_outsider = graph
                .origin(login)
                .login()
                .is_some_and(|first| first.is_new() && is_from_outside(graph, first));
            let takes_data =
                is_of_outsider && has(&[Sign::CollectsData, Sign::ReadsSecrets, Sign::SendsFiles]);
            let sign = if fact.is_hostile() {
                Sign::MisusesAccount
            } else {
                Sign::BorrowsAccount
            };
            ((fact.is_hostile() || takes_data) && is_of_program(graph, actor)).then_some(sign)
        }
        Node::Fact(run) => {
            (run.is_run() && run.is_usual() && (fact.is_hostile() || has(&[Sign::OpensSharedAccount])))
                .then_some(Sign::MisusesService)
        }
        Node::Service(host, _) => {
            // Tools that manage a host run as root, or use sudo every day.
            let is_manager = fact
                .user
                .as_deref()
                .is_none_or(|account| account == "root" || graph.facts.is_program_account(host, account));
            // Applications schedule their own jobs, so a job must also do something suspicious.
            let oversteps = has(&[Sign::AddsAccess])
                || (has(SETUP) && fact.is_suspicious())
                || (fact.kind == EventKind::Sudo && fact.is_new());
            ((oversteps && !is_manager && !is_for_team(graph, fact))
                || (fact.kind == EventKind::Login && fact.is_new()))
            .then_some(Sign::MisusesService)
        }
    }
}

/// A client has planted a page that was called, or has made a service do more than to store a file.
fn controls_service<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Sign> {
    let is_called = graph
        .effects(fact)
        .iter()
        .any(|(call, link)| call.is_request() && link.certainty.is_some());
    if is_called && fact.is_hostile() && graph.actor(fact).is_service() {
        return Some(Sign::ControlsService);
    }
    let request = [fact]
        .into_iter()
        .chain(graph.commands_above(fact))
        .find_map(|act| graph.cause(act, Role::Request))?;
    match request.reason {
        _ if is_called => Some(Sign::ControlsService),
        Reason::Serves if graph.has_usual_origin(request.cause) => None,
        Reason::Serves
            if fact.kind != EventKind::FileCreated && (fact.is_hostile() || fact.looks_around()) =>
        {
            Some(Sign::ControlsService)
        }
        Reason::Serves
            if request
                .cause
                .fact()
                .is_some_and(|call| graph.cause(call, Role::Means).is_some()) =>
        {
            Some(Sign::ControlsService)
        }
        // Applications call other servers and pack files for their clients.
        Reason::Serves
            if !fact.is_new()
                && fact
                    .signs
                    .iter()
                    .all(|sign| matches!(sign, Sign::CallsOutside | Sign::CollectsData)) =>
        {
            None
        }
        Reason::CallsPlantedPage | Reason::LooksLikeExploit => Some(Sign::ControlsService),
        Reason::Uploads => None,
        _ => (!fact.signs.is_empty() || fact.kind == EventKind::Login).then_some(Sign::MisusesService),
    }
}

/// A process of root comes from one of another account, which ran no program that is meant for that.
fn gains_root<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Sign> {
    let is_root = |fact: &Fact| fact.user.as_deref() == Some("root");
    let parent = graph
        .commands_above(fact)
        .next()
        .filter(|parent| is_root(fact) && !is_root(parent))?;
    let mut programs = fact.processes().iter().chain(parent.processes());
    (fact.kind == EventKind::Command
        && fact.is_by_shell()
        && !programs.any(|process| ELEVATORS.contains(&file_name(&process.program))))
    .then_some(Sign::GainsRoot)
}

/// Whether a login uses a key that a stranger has added to the account of root or of a program.
fn uses_backdoor(graph: &Graph<'_>, login: &Fact) -> bool {
    let change = graph.cause(login, Role::Means).and_then(|link| link.cause.fact());
    is_from_outside(graph, login)
        && change.is_some_and(|change| {
            change.signs.contains(&Sign::OpensSharedAccount) && graph.is_of_stranger(change)
        })
}

/// Whether nobody has used the account of a new login before, and nobody has just prepared it for a newcomer.
fn is_to_idle_account(graph: &Graph<'_>, login: &Fact) -> bool {
    let mut earlier = graph
        .facts
        .everywhere(EventKind::Login)
        .filter(|other| other.user == login.user && *other < login);
    login.is_new()
        && is_from_outside(graph, login)
        && graph.causes(login).is_empty()
        && earlier.next().is_none()
}

/// Whether the owner of an account was at work from their usual place during a new login.
fn is_in_two_places<'a>(graph: &Graph<'a>, login: &'a Fact) -> bool {
    let is_direct = |login: &Fact| graph.facts.source_of(login).is_none();
    let mut owners = graph
        .facts
        .everywhere(EventKind::Login)
        .filter(|other| other.user == login.user && other.is_usual() && is_direct(other));
    // A terminal that was left open at the desk says nothing.
    let is_active = |other: &'a Fact| {
        graph
            .acts(other.into())
            .flat_map(|act| graph.acts(act.into()).chain([act]))
            .chain([other])
            .any(|act| act.has_terminal() && (login.time_ms..=login.until_ms).contains(&act.time_ms))
    };
    login.is_new() && is_direct(login) && login.user.as_deref() != Some("root") && owners.any(is_active)
}
