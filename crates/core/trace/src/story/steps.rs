//! Chooses the facts that are worth a step, and makes one step of many equal ones.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::{Certainty, DESTROYS_DATA, Step, becomes_root};

use super::wording::quoted;
use super::{Actor, Story, sentence};
use crate::facts::{Fact, WRITES, files, shell, step_id};
use crate::links::{Reason, Role};
use crate::{Lead, MINUTE, SECOND, moment};

/// Up to so many equal facts are steps of their own, and up to so many plain files of one actor.
const UNFOLDED_MAX: usize = 3;
const PLAIN_FILES_MAX: usize = 10;
/// More runs of one program without a sign are a loop, and become one step.
const PLAIN_RUNS_MAX: usize = 15;
/// The most requests that one step names.
const NAMED_MAX: usize = 5;
/// So many failed logins are not worth a step.
const TYPING_ERRORS_MAX: u64 = 2;
/// A longer pause ends a series of requests or of failed logins.
const PAUSE_MS: i64 = 10 * MINUTE;
/// Commands that say nothing by themselves.
const TRIVIAL: [&str; 7] = ["cd", "clear", "exit", "ll", "logout", "ls", "pwd"];

impl<'a> Story<'_, 'a> {
    pub(super) fn steps(&self, leads: &[Lead]) -> Vec<Step> {
        let (mut steps, mut equal) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for actor in &self.actors {
            let mut told = Vec::from_iter(
                actor
                    .facts
                    .iter()
                    .copied()
                    .filter(|fact| self.is_worth_telling(actor, fact)),
            );
            for (kinds, verb, count_max) in [
                (&WRITES[..], "wrote", PLAIN_FILES_MAX),
                (&[EventKind::FileRead], "read", UNFOLDED_MAX),
                (&[EventKind::FileDeleted], "deleted", UNFOLDED_MAX),
            ] {
                let is_plain_file = |fact: &&'a Fact| {
                    kinds.contains(&fact.kind)
                        && fact.signs.is_empty()
                        && self.graph.effects(*fact).is_empty()
                        && !self.is_start(fact)
                };
                let plain = Vec::from_iter(told.iter().copied().filter(is_plain_file));
                if plain.len() > count_max {
                    told.retain(|fact| !is_plain_file(fact));
                    steps.push(Step {
                        account: actor.account(),
                        ..self.folded(
                            &plain,
                            &format!("{verb} {} files: {}", plain.len(), examples(&plain)),
                        )
                    });
                }
            }
            let mut by_program = BTreeMap::<_, Vec<_>>::new();
            for command in told.iter().copied().filter(|fact| {
                fact.kind == EventKind::Command && fact.signs.is_empty() && !self.is_start(fact)
            }) {
                by_program.entry(command.event.path()).or_default().push(command);
            }
            for runs in by_program.values().filter(|runs| runs.len() > PLAIN_RUNS_MAX) {
                told.retain(|fact| runs.binary_search(fact).is_err());
                steps.push(Step {
                    account: actor.account(),
                    ..self.folded(
                        runs,
                        &format!("ran one program {} times: {}", occurrences(runs), examples(runs)),
                    )
                });
            }
            for fact in told {
                equal
                    .entry((
                        fact.host,
                        fact.user
                            .as_deref()
                            .filter(|_| fact.is_recorded() && fact.container.is_none())
                            .map(sentence)
                            .or_else(|| actor.account()),
                        self.words(fact),
                    ))
                    .or_default()
                    .push(fact);
            }
        }
        let mut series = BTreeMap::<_, Vec<_>>::new();
        for fact in self.trail.facts().filter(|fact| {
            (fact.is_request() || fact.kind == EventKind::FailedLogin) && !self.graph.is_innocent(fact)
        }) {
            let effects = self
                .graph
                .effects(fact)
                .iter()
                .filter(|(effect, _)| self.trail.has(*effect));
            let has_acted = effects.clone().next().is_some();
            match effects.clone().any(|(_, link)| link.reason == Reason::Proxied) {
                true => {}
                false if has_acted => steps.push(self.step(fact, &self.words(fact))),
                // A login or a request says more than its connection.
                false if fact.kind == EventKind::Incoming => {}
                false
                    if self.graph.cause(fact, Role::Means).is_some()
                        || (fact.is_write_request() && !fact.is_refused()) =>
                {
                    equal
                        .entry((fact.host, None, self.words(fact)))
                        .or_default()
                        .push(fact);
                }
                false => series
                    .entry((fact.host, fact.kind, &fact.peer))
                    .or_default()
                    .push(fact),
            }
        }
        for ((_, account, words), facts) in equal {
            let own = match occurrences(&facts) {
                count
                    if count > UNFOLDED_MAX as u64
                        || (count > 1 && self.graph.actor(facts[0]).fact().is_some_and(Fact::is_run)) =>
                {
                    vec![self.folded(&facts, &format!("{words}, {count} times"))]
                }
                _ => facts.iter().map(|fact| self.step(fact, &words)).collect(),
            };
            steps.extend(own.into_iter().map(|step| Step {
                account: account.clone(),
                ..step
            }));
        }
        let series = series
            .values()
            .flat_map(|facts| facts.chunk_by(|one, next| next.time_ms - one.time_ms < PAUSE_MS));
        steps.extend(series.filter_map(|facts| self.series(facts)));
        steps.extend(leads.iter().filter_map(|lead| self.alert(lead)));
        steps.sort_by(|one, other| one.time.cmp(&other.time));
        steps.dedup();
        steps.retain(|step| !self.facts.innocent.contains(&step.id));
        steps
    }

    pub(super) fn step(&self, fact: &'a Fact, text: &str) -> Step {
        let row = Columns::from(fact.row.clone());
        let cells = [
            ("user", row.user),
            ("as", row.target),
            ("address", row.remote_address),
            ("key", row.fingerprint),
            ("session", row.session),
            ("tty", row.tty),
            ("status", row.status),
            ("unit", row.service),
        ];
        let cells = String::from_iter(
            cells
                .into_iter()
                .filter_map(|(name, cell)| Some(format!(" {name}={}", cell?))),
        );
        let line = fact.line.map(|line| format!(":{line}")).unwrap_or_default();
        let typed = self.typed_line(fact);
        // A command stands for the files that it wrote.
        let parts = self.graph.acts(fact.into()).filter(|act| {
            fact.kind.has_command_line() && (act.written_file().is_some() || Some(*act) == typed)
        });
        let signs = BTreeSet::from_iter(parts.chain([fact]).flat_map(|part| &part.signs));
        // Migrations do this too, so it is no sign of an intruder. It only says what an intruder has done.
        let destroys_data = fact.command_line().is_some_and(shell::destroys_database);
        Step {
            connection: None,
            id: fact.step_id(&self.facts.hosts[fact.host]),
            time: moment(self.graph.time_ms(fact)),
            host: self.host_name(fact),
            account: None,
            text: sentence(text),
            certainty: self.certainty(fact),
            source: sentence(&format!("{}{line}", fact.source)),
            record: sentence(&format!("{}{cells}: {}", fact.kind, fact.text)),
            address: match fact.kind {
                EventKind::Connection => None,
                _ if fact.is_request() => self.graph.client(fact).map(sentence),
                _ => fact.peer.as_deref().map(sentence),
            },
            signs: signs
                .into_iter()
                .take(15)
                .map(<&str>::from)
                .chain(destroys_data.then_some(DESTROYS_DATA))
                .map(str::to_owned)
                .collect(),
            kind: Some(fact.kind),
            root: becomes_root(fact).or((fact.is_recorded()
                && fact.kind == EventKind::Command
                && fact.user.as_deref() == Some("root")
                && self
                    .graph
                    .commands_above(fact)
                    .any(|above| above.user != fact.user))
            .then_some(Certainty::Recorded)),
            command: typed.unwrap_or(fact).command_line().map(sentence),
            count: None,
            why: Some(self.why(fact)),
            processes: self.process_tree(fact),
        }
    }

    /// The line that was typed for a command of sudo. It also has the pipes and the redirections.
    pub(super) fn typed_line(&self, sudo: &'a Fact) -> Option<&'a Fact> {
        self.graph
            .acts(sudo.into())
            .find(|line| line.is_untimed() && sudo.kind == EventKind::Sudo)
    }

    /// Whether the trace starts from this fact.
    fn is_start(&self, fact: &'a Fact) -> bool {
        self.trail.path_to(fact.into()).len() == 1
    }

    /// The step has the time, the certainty and the links of the first fact.
    fn folded(&self, facts: &[&'a Fact], text: &str) -> Step {
        Step {
            count: Some(occurrences(facts)),
            ..self.step(facts[0], text)
        }
    }

    /// One step for the requests or the failed logins of one address.
    fn series(&self, facts: &[&'a Fact]) -> Option<Step> {
        let (first, from) = (facts[0], self.peer_words(facts[0]));
        if first.kind == EventKind::FailedLogin {
            // sshd notes the end of a failed connection besides each wrong password.
            let wrong = Vec::from_iter(facts.iter().copied().filter(|failure| !failure.has_given_up()));
            let facts = if wrong.is_empty() { facts } else { &wrong };
            let count = occurrences(facts);
            return (count > TYPING_ERRORS_MAX)
                .then(|| self.folded(facts, &format!("{from} failed {count} times to log in")));
        }
        Some(match occurrences(facts) {
            1 => self.step(first, &self.words(first)),
            count => self.folded(
                facts,
                &format!("{from} made {count} requests: {}", examples(facts)),
            ),
        })
    }

    /// Whether a fact says something that no other fact of the actor says.
    fn is_worth_telling(&self, actor: &Actor<'a>, fact: &'a Fact) -> bool {
        let link = self
            .graph
            .cause(fact, Role::Actor)
            .filter(|link| self.trail.has(link.cause));
        let cause = link.and_then(|link| link.cause.fact());
        let near = |kind| {
            self.facts
                .on(fact.host, kind, fact.around(2 * SECOND, 2 * SECOND))
                .filter(|other| self.trail.has(*other))
        };
        let is_trivial = || {
            !fact.text.contains('>')
                && shell::commands(&fact.text)
                    .iter()
                    .all(|command| TRIVIAL.contains(&command.name))
        };
        let is_told_by_command = |name: &str| {
            cause.is_some_and(|command| {
                command.kind.has_command_line()
                    && command.text.contains(name)
                    && !command.is_run()
                    && (fact.time_ms - self.graph.time_ms(command)).abs() <= 3 * SECOND
            })
        };
        match fact.kind {
            _ if fact.is_recorded() => {
                (fact.written_file().is_some() && self.is_start(fact)) || self.is_notable(fact)
            }
            EventKind::Login => actor.node == fact.into(),
            EventKind::History => {
                let is_logged = link.is_some_and(|link| link.reason == Reason::SameCommand)
                    || (!fact.is_untimed()
                        && near(EventKind::Sudo).any(|sudo| shell::is_same_command(&fact.text, &sudo.text)));
                !is_logged && !is_trivial() && !self.is_recorded_line(&actor.facts, fact)
            }
            // auditd also records sudo itself, the shell of a login, and all that their scripts start.
            EventKind::Command => {
                let parent_pid = fact.execution().and_then(|execution| execution.parent);
                // A process can run several programs in turn: `bash -c sh` becomes `sh`, which reads its commands.
                let parent = near(EventKind::Command).rfind(|other| *other < fact && other.pid == parent_pid);
                let is_child = parent.is_some_and(|parent| {
                    shell::words(&parent.text)
                        .skip(1)
                        .any(|word| !word.starts_with('-'))
                });
                let is_of_login = actor.node.login().is_some_and(|login| sets_up(login, fact));
                let is_of_sudo = near(EventKind::Sudo).any(|sudo| {
                    shell::commands(&sudo.text)
                        .first()
                        .is_some_and(|command| fact.text.contains(command.name))
                });
                !is_of_sudo && (!fact.signs.is_empty() || !(is_trivial() || is_child || is_of_login))
            }
            EventKind::Account => {
                fact.new_account().is_some()
                    || !is_told_by_command(fact.changed_account().unwrap_or_default())
            }
            EventKind::Connection => !near(EventKind::Command).any(|command| {
                command
                    .mentions
                    .iter()
                    .any(|word| fact.peer.as_ref() == Some(word))
            }),
            // The shell of an open login is no step, but whatever outlives the login is.
            EventKind::Process => {
                !fact.signs.is_empty()
                    || actor
                        .node
                        .login()
                        .is_none_or(|login| login.until_ms < fact.until_ms)
                    || self.is_start(fact)
            }
            EventKind::SecretFile => cause.is_none(),
            EventKind::FileChanged | EventKind::FileCreated => {
                let is_part = link.is_some_and(|link| link.reason == Reason::PartOfChange)
                    && (files::lists_accounts(&fact.text) || !files::grants_access(&fact.text));
                !is_part
                    && !is_told_by_command(files::file_name(&fact.text))
                    && !files::is_by_product(&fact.text)
            }
            _ => true,
        }
    }

    fn alert(&self, lead: &Lead) -> Option<Step> {
        let host = &self.facts.hosts[self.facts.host_named(lead.host.as_deref()?)?];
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
            connection: None,
            id: step_id(&[&host.name, &time, title]),
            time,
            host: host.name.clone(),
            account: None,
            text: sentence(&format!("alert: {title}{naming}")),
            certainty: Certainty::Recorded,
            source: "the alert".to_owned(),
            record: sentence(title),
            address: None,
            signs: Vec::new(),
            kind: None,
            root: None,
            command: None,
            count: None,
            why: None,
            processes: None,
        })
    }
}

fn occurrences(facts: &[&Fact]) -> u64 {
    facts.iter().map(|fact| fact.occurrences()).sum()
}

fn examples(facts: &[&Fact]) -> String {
    let mut seen = BTreeSet::new();
    let distinct = facts
        .iter()
        .filter(|fact| seen.insert(&fact.text))
        .take(NAMED_MAX);
    Vec::from_iter(distinct.map(|fact| quoted(values::first_chars(&fact.text, 60)))).join(", ")
}

/// Whether a command is a part of logging in: the profile of a shell, or what PAM runs as root, such as the message of the day.
fn sets_up(login: &Fact, command: &Fact) -> bool {
    let is_of_pam = login.pid.is_some()
        && command
            .execution()
            .is_some_and(|execution| execution.parent == login.pid)
        && command.user != login.user;
    is_of_pam || (login.has_terminal() && command.time_ms - login.time_ms < SECOND)
}
