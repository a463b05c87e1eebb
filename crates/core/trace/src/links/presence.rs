//! Who had the rights of an account at a time.

use catalogue::table::timeline::{Event, EventKind};

use super::services::is_recent;
use super::{Graph, Node};
use crate::facts::{Fact, HostId, Sign, shell};
use crate::{MINUTE, SECOND};

/// How long after the start of a command its effects come at once.
pub const AT_ONCE_MS: i64 = 5 * SECOND;

/// Whether a command or a job can do things that its text does not show.
pub fn is_opaque(fact: &Fact) -> bool {
    shell::is_opaque(&fact.text)
}

impl<'a> Graph<'a> {
    /// The open logins to an account, and those that have opened a shell of it.
    pub(super) fn logins_as(&self, host: HostId, account: &str, time_ms: i64) -> Vec<&'a Fact> {
        let has_shell = |login: &'a Fact| {
            self.acts(login.into()).any(|act| {
                act.time_ms <= time_ms + SECOND && act.acts_as() == Some(account) && act.opens_shell()
            })
        };
        self.facts
            .logins_at(host, time_ms)
            .filter(|login| login.user.as_deref() == Some(account) || has_shell(login))
            .collect()
    }

    /// All that could act as an account without leaving a record: logins, scripts, jobs and services.
    pub(super) fn able(&self, host: HostId, account: &'a str, time_ms: i64) -> Vec<Node<'a>> {
        let facts = self.facts;
        let mut able = self.logins_as(host, account, time_ms);
        let is_running = |script: &'a Fact| match self.actor(script).login() {
            Some(login) => time_ms <= (login.until_ms + SECOND).min(script.time_ms + MINUTE),
            // cron does not log the end of a job. One that runs seldom may run long.
            None if script.kind == EventKind::Job && account != "root" => {
                time_ms - script.time_ms <= AT_ONCE_MS.max(facts.period_ms(script).unwrap_or(0) / 60)
            }
            None => time_ms - script.time_ms <= AT_ONCE_MS,
        };
        let scripts = facts.timed(
            host,
            &[EventKind::Job, EventKind::Sudo],
            time_ms - 30 * MINUTE..=time_ms + SECOND,
        );
        able.extend(scripts.into_iter().rev().filter(|script| {
            script.acts_as() == Some(account)
                && is_running(script)
                && is_opaque(script)
                && !script.opens_shell()
        }));
        let processes = facts.on(host, EventKind::Process, i64::MIN..=time_ms + 2 * SECOND);
        able.extend(processes.filter(|process| {
            (process.is_hostile() || process.signs.contains(&Sign::CallsHome))
                && process.acts_as() == Some(account)
                && !self.actor(*process).is_service()
        }));
        let mut able = Vec::from_iter(able.into_iter().map(Node::Fact));
        if account == "root" {
            let is_root = |fact: &&Fact| {
                let is_on_host = fact.container.is_none()
                    || matches!(
                        fact.event,
                        Event::Process {
                            has_escaped: true,
                            ..
                        }
                    );
                fact.host == host && is_on_host && fact.acts_as() == Some(account) && is_recent(fact, time_ms)
            };
            able.extend(
                self.misconduct
                    .iter()
                    .filter(|(_, facts)| facts.iter().any(is_root))
                    .map(|(service, _)| *service),
            );
            // systemd notes a unit that runs only once when it has ended.
            let runs = facts.on(
                host,
                EventKind::Service,
                time_ms - 2 * SECOND..=time_ms + 3 * SECOND,
            );
            able.extend(
                runs.filter(|run| run.is_run() && facts.period_ms(run).is_some())
                    .map(Node::Fact),
            );
        }
        if let Some(service) = self.service_of(host, account, time_ms) {
            // The log does not say under which account a unit has run, and a timer often shares that of a server.
            let runs = facts
                .on(host, EventKind::Service, time_ms..=time_ms + SECOND)
                .filter(|run| run.is_run() && facts.period_ms(run).is_some());
            able.extend([service].into_iter().chain(runs.map(Node::Fact)));
        }
        self.one_of_each_actor(able)
    }

    /// Whether something else that is unusual was on a host during a login. It may have become root by a flaw.
    pub(super) fn has_odd_company(&self, login: &'a Fact) -> bool {
        let until_end = |kind| {
            self.facts
                .on(login.host, kind, i64::MIN..=login.until_ms)
                .filter(|other| other.until_ms >= login.time_ms && self.actor(*other) != login.into())
        };
        until_end(EventKind::Login).any(|other| !other.is_usual())
            || until_end(EventKind::Process).any(Fact::is_hostile)
            || !self.odd_services(login.host, login.until_ms).is_empty()
    }

    pub(super) fn one_of_each_actor(&self, mut nodes: Vec<Node<'a>>) -> Vec<Node<'a>> {
        let mut actors = std::collections::BTreeSet::new();
        nodes.retain(|node| {
            !node.fact().is_some_and(|fact| fact.is_unconfirmed) && actors.insert(self.actor(*node))
        });
        nodes
    }

    /// Whether a shell history shows all that a login did as an account. What it lacks was then hardly its work.
    pub fn is_fully_logged(&self, login: &'a Fact, account: &str) -> bool {
        let lines = self
            .acts(login.into())
            .flat_map(|act| self.acts(act.into()).chain([act]));
        let mut lines =
            lines.filter(|act| act.kind == EventKind::History && act.user.as_deref() == Some(account));
        lines.clone().next().is_some() && lines.all(|line| !line.is_hostile() && !is_opaque(line))
    }
}
