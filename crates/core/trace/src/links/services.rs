//! Which service runs under an account, and what is unusual for a service or a routine.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Event, EventKind};

use super::presence::AT_ONCE_MS;
use super::{Graph, Node, Reason, Role, Service};
use crate::facts::{ALWAYS, Fact, HostId, Sign, files, shell};
use crate::{DAY, SECOND, only};

/// These units start the work of others.
const LAUNCHERS: [&str; 7] = ["atd", "cron", "crond", "getty", "ssh", "sshd", "user"];

/// The unit of a fact, if what runs there is that unit's own work.
pub fn own_unit(fact: &Fact) -> Option<&str> {
    fact.unit.as_deref().filter(|unit| {
        !unit
            .split(['.', '@'])
            .next()
            .is_some_and(|name| LAUNCHERS.contains(&name))
    })
}

impl<'a> Graph<'a> {
    /// The service that ran under an account other than root at a time.
    pub fn service_of(&self, host: HostId, account: &'a str, time_ms: i64) -> Option<Node<'a>> {
        if account == "root" {
            return None;
        }
        let is_own = |fact: &&Fact| fact.user.as_deref() == Some(account) && fact.container.is_none();
        let processes = self.facts.on(host, EventKind::Process, ALWAYS).filter(is_own);
        let was_running = processes.clone().any(|process| {
            own_unit(process).is_some() && !process.is_hostile() && process.time_ms < time_ms - AT_ONCE_MS
        });
        let units = BTreeSet::from_iter(processes.clone().filter_map(own_unit));
        let units = Vec::from_iter(
            units
                .into_iter()
                .map(|unit| Node::Service(host, Service::Unit(unit))),
        );
        // An intruder may give the account of a service a key, and log in to it later.
        let mut earlier = [EventKind::AuthorizedKey, EventKind::Login]
            .into_iter()
            .flat_map(|kind| self.facts.on(host, kind, i64::MIN..=time_ms - SECOND));
        if !was_running
            && (earlier.any(|fact| is_own(&fact))
                || self.facts.logins_at(host, time_ms).any(|login| is_own(&login)))
        {
            return None;
        }
        let unit =
            only(&units).or_else(|| only(units.iter().filter(|unit| self.misconduct.contains_key(unit))));
        Some(
            unit.copied()
                .unwrap_or(Node::Service(host, Service::Account(account))),
        )
    }

    /// Whether it comes from a command line that root has configured for its service. A client can set such a line off,
    /// but cannot choose it. A hostile line counts all the same, because an intruder with root can write configuration too.
    pub fn is_configured(&self, fact: &'a Fact) -> bool {
        let is_marked = |command: &Fact| command.recorded.as_ref().is_some_and(|seen| seen.is_configured);
        fact.session.is_none()
            && !fact.is_hostile()
            && (is_marked(fact) || self.commands_above(fact).any(is_marked))
    }

    /// Whether a fact stands out from the work of a service or a routine. Only such facts inherit their suspicion.
    pub fn is_unusual(&self, fact: &'a Fact) -> bool {
        match &fact.event {
            Event::Login(_) => {
                !fact.is_usual() || self.unscheduled.contains(fact) || self.departs_from_routine(fact)
            }
            _ if fact.is_usual() || self.is_configured(fact) => false,
            Event::FileChanged(file) | Event::FileCreated(file) => {
                !fact.signs.is_empty() || files::is_code(file)
            }
            Event::Command(_) | Event::Connection { .. } | Event::Process { .. } => {
                let is_by_hand = |command: &shell::Command<'_>| {
                    command.is_interactive_shell() || command.is_network_client()
                };
                // Many services talk to the internet.
                fact.signs.iter().any(|sign| *sign != Sign::CallsOutside)
                    || fact.looks_around()
                    || shell::commands(&fact.text).iter().any(is_by_hand)
            }
            Event::FileRead(_) => !fact.signs.is_empty(),
            Event::History { .. } => !fact.signs.is_empty() || !fact.mentions.is_empty(),
            Event::SecretFile { was_read, .. } => {
                *was_read && !files::lists_accounts(&fact.text) && !files::is_host_key(&fact.text)
            }
            Event::Account { .. } | Event::LogCleared { .. } | Event::Su { .. } | Event::Sudo { .. } => true,
            _ => false,
        }
    }

    /// Whether an unusual fact of a service speaks for a takeover by itself. The recorder also sees each `curl` and `chmod`
    /// of a service's own work, and a young record cannot tell that they are usual.
    pub fn is_telling(&self, fact: &'a Fact) -> bool {
        let mut requests = self
            .commands_above(fact)
            .chain([fact])
            .flat_map(|act| self.causes(act))
            .filter(|link| link.reason.role() == Role::Request);
        let is_for_bystander = fact.served().is_some()
            && requests.any(|link| link.certainty.is_none() || self.has_usual_origin(link.cause));
        let oversteps = fact
            .signs
            .iter()
            .any(|sign| matches!(sign, Sign::AddsAccess | Sign::AddsStartup | Sign::ReadsSecrets));
        !fact.is_recorded()
            || fact.is_hostile()
            || (!is_for_bystander
                && (fact.is_new()
                    || fact.is_suspicious()
                    || fact.looks_around()
                    || oversteps
                    || fact.written_file().is_some()))
    }

    /// Whether a usual login did something that its like never did.
    pub fn departs_from_routine(&self, login: &'a Fact) -> bool {
        let is_by_hand = || {
            login.has_terminal()
                && login
                    .user
                    .as_deref()
                    .is_some_and(|account| self.facts.is_program_account(login.host, account))
        };
        self.acts(login.into()).any(|act| {
            act.kind != EventKind::Login
                && (act.is_new()
                    || (!act.signs.is_empty() && !act.is_usual() && act.kind != EventKind::Command)
                    || act.is_hostile())
        }) || self
            .signed_acts(login.into())
            .any(|act| act.is_new() || act.is_suspicious() || act.written_file().is_some())
            || is_by_hand()
    }

    /// The facts that show that somebody has taken a service over. A new script alone may be an update.
    pub fn takeover_signs(&self, service: Node<'a>) -> impl Iterator<Item = &'a Fact> + use<'_, 'a> {
        let files = self
            .acts(service)
            .chain(self.signed_acts(service))
            .filter(|fact| {
                let is_called = || {
                    self.effects(*fact)
                        .iter()
                        .any(|(effect, link)| effect.is_request() && link.certainty.is_some())
                };
                let is_dropped = |file| files::is_program(file) && values::path::is_temporary(&fact.text);
                fact.written_file().is_some_and(|file| {
                    fact.signs.iter().any(|sign| *sign != Sign::BringsProgram)
                        || is_dropped(file)
                        || is_called()
                        || self
                            .cause(fact, Role::Request)
                            .is_some_and(|link| link.reason != Reason::Serves)
                })
            });
        files
            .chain(self.misconduct.get(&service).into_iter().flatten().copied())
            .filter(|fact| self.is_telling(fact))
    }

    /// The services of a host that showed signs of a takeover in the day before a time, or that still run such a process.
    pub(super) fn odd_services(&self, host: HostId, time_ms: i64) -> Vec<Node<'a>> {
        let services = self
            .effects
            .range(Node::Service(host, Service::Unit(""))..)
            .map(|(node, _)| *node)
            .take_while(|node| node.host() == host);
        services
            .filter(|service| self.takeover_signs(*service).any(|fact| is_recent(fact, time_ms)))
            .collect()
    }
}

pub fn is_recent(fact: &Fact, time_ms: i64) -> bool {
    (fact.time_ms - 3 * SECOND..=fact.until_ms + DAY).contains(&time_ms)
}
