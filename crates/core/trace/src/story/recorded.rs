//! Tells what the recorder saw. It sees every helper that a program starts and every file that it opens, and few of
//! these are steps.

use catalogue::table::timeline::{EventKind, RECORD};
use catalogue::trace::{Step, TreeProcess};

use super::{Story, sentence};
use crate::SECOND;
use crate::facts::files::{self, file_name};
use crate::facts::{ALWAYS, Fact, HostId, Sign, shell};
use crate::links::Role;

/// What the profiles of distributions run at each login and logout.
const OF_PROFILES: [&str; 7] = [
    "clear_console",
    "dircolors",
    "grepconf.sh",
    "id -u",
    "lesspipe",
    "locale-check",
    "mesg n",
];
/// The most ancestors and descendants that a tree shows.
const ANCESTORS_MAX: usize = 12;
const DESCENDANTS_MAX: usize = 12;

impl<'a> Story<'_, 'a> {
    /// Whether a recorded fact says something that no other step says.
    pub(super) fn is_notable(&self, fact: &'a Fact) -> bool {
        let command = self
            .graph
            .commands_above(fact)
            .next()
            .filter(|command| self.trail.has(*command));
        let is_named = |word: &str| {
            command.is_some_and(|command| {
                fact.time_ms - command.time_ms <= 3 * SECOND && command.text.contains(word)
            })
        };
        let is_requested = self.graph.cause(fact, Role::Request).is_some();
        let is_plain = !self.graph.is_unusual(fact) && !is_requested;
        match fact.kind {
            EventKind::Command => self.is_notable_command(fact, command),
            EventKind::Connection => {
                self.graph.acts(fact.into()).next().is_none()
                    && !fact.is_usual()
                    && (!fact.signs.is_empty() && fact.is_by_shell()
                        || !fact.peer.as_deref().is_some_and(is_named))
            }
            _ if self.graph.is_part_of_change(fact) => fact.is_hostile(),
            _ if files::is_by_product(&fact.text) => false,
            _ if is_plain && (fact.is_usual() || files::is_bookkeeping(&fact.text)) => false,
            // Each program reads its settings, and each interpreter its script.
            EventKind::FileRead
                if is_plain
                    && !fact.processes()[0].program.ends_with("/sftp-server")
                    && (fact.text.starts_with("/etc/")
                        || fact.text.contains("/.")
                        || files::is_startup(&fact.text)
                        || self.is_run_script(fact)) =>
            {
                false
            }
            EventKind::FileRead | EventKind::FileDeleted => {
                fact.signs.contains(&Sign::CollectsData) || !is_named(file_name(&fact.text))
            }
            // A file that runs or gives rights is a step besides the download or the script that made it.
            _ => {
                fact.is_suspicious()
                    || fact.is_by_shell()
                    || !is_named(file_name(&fact.text))
                    || (!is_plain && command.is_some_and(|command| self.logged_by_sudo(command).is_none()))
            }
        }
    }

    /// Whether the recorder has a program of a line of the shell history, with its true time.
    pub(super) fn is_recorded_line(&self, facts: &[&'a Fact], line: &Fact) -> bool {
        shell::commands(&line.text).iter().any(|part| {
            let has_name = |other: &Fact| shell::words(&other.text).next().map(file_name) == Some(part.name);
            facts
                .iter()
                .any(|other| other.is_recorded() && other.kind == EventKind::Command && has_name(other))
        })
    }

    /// The ancestors of the process behind a fact, that process, and the first commands beneath it.
    pub(super) fn process_tree(&self, fact: &'a Fact) -> Option<Vec<TreeProcess>> {
        let mut near = self.facts.on(
            fact.host,
            EventKind::Command,
            fact.around(60 * SECOND, 2 * SECOND),
        );
        let fact = if fact.is_recorded() {
            fact
        } else {
            near.rfind(|command| command.is_recorded() && command.pid == fact.pid)?
        };
        let line = |depth: usize, pid: i32, program: &str| TreeProcess {
            depth: depth as u64,
            pid: pid.clamp(0, 1 << 22),
            program: sentence(program),
            is_actor: fact.pid == Some(pid),
        };
        let ancestors = fact.processes().iter().take(ANCESTORS_MAX).rev().enumerate();
        let mut tree =
            Vec::from_iter(ancestors.map(|(depth, process)| line(depth, process.key.pid, &process.program)));
        let (length_max, mut open) = (tree.len() + DESCENDANTS_MAX, vec![(fact, tree.len() - 1)]);
        while let Some((command, depth)) = open.pop().filter(|_| tree.len() < length_max) {
            if command != fact {
                tree.push(TreeProcess {
                    is_actor: false,
                    ..line(depth, command.pid?, command.event.path()?)
                });
            }
            let children = Vec::from_iter(
                self.graph
                    .acts(command.into())
                    .filter(|act| act.kind == EventKind::Command),
            );
            open.extend(children.into_iter().rev().map(|child| (child, depth + 1)));
        }
        Some(tree)
    }

    /// The outside address to which a shell above a fact is connected. Its commands may come from there.
    pub(super) fn controller(&self, fact: &'a Fact) -> Option<&'a str> {
        let shells = self
            .graph
            .commands_above(fact)
            .filter(|above| above.is_by_shell() && !above.text.starts_with('-'));
        let mut connections = shells.flat_map(|shell| {
            self.graph
                .acts(shell.into())
                .filter(move |act| act.kind == EventKind::Connection && act.pid == shell.pid && *act < fact)
        });
        connections.find_map(|connection| self.facts.outside_addresses(connection).next())
    }

    /// That a host's record was edited or deleted is a step, whoever did it.
    pub(super) fn tampering(&self, host: HostId) -> impl Iterator<Item = Step> {
        let all = self
            .facts
            .on(host, EventKind::LogCleared, ALWAYS)
            .filter(|fact| fact.source == RECORD && !fact.is_marked_innocent);
        all.filter(|fact| !self.trail.has(*fact))
            .map(|fact| self.step(fact, &self.words(fact)))
    }

    fn is_notable_command(&self, command: &'a Fact, parent: Option<&'a Fact>) -> bool {
        let login = self.graph.actor(command).login();
        let is_greeting = self.graph.commands_above(command).chain([command]).any(|above| {
            above.text.contains("/etc/update-motd.d >")
                || OF_PROFILES
                    .iter()
                    .any(|start| file_name(&above.text).starts_with(start))
        });
        if (command.signs.is_empty() && (is_greeting || command.text.starts_with('-')))
            || self.logged_by_sudo(command).is_some()
            || self.is_wrapper(command)
        {
            return false;
        }
        let Some(parent) = parent else {
            // The steps of the login and of the job stand for their shells. PAM runs the message of the day as root.
            let is_of_login =
                login.is_some_and(|login| login.user != command.user || !command.text.contains(' '));
            let is_of_job = self.graph.actor(command).fact().is_some_and(|job| {
                job.kind == EventKind::Job && self.trail.has(job) && command.text.contains(&job.text)
            });
            return !is_of_job && (!is_of_login || !command.signs.is_empty());
        };
        let is_at_once = command.time_ms - parent.time_ms <= 3 * SECOND;
        let is_repeated = is_at_once
            && !self.is_wrapper(parent)
            && shell::words(&command.text)
                .next()
                .is_some_and(|name| shell::words(&parent.text).any(|word| word == name));
        if is_repeated {
            // A line of several commands is one step, and each of its parts that matters is another.
            let has_parts = shell::commands(&parent.text).len() > 1;
            let matters = !command.signs.is_empty()
                || self
                    .graph
                    .acts(command.into())
                    .any(|act| act.kind == EventKind::Connection || !act.signs.is_empty());
            return has_parts
                && matters
                && self
                    .graph
                    .actor(command)
                    .fact()
                    .is_none_or(|actor| !actor.is_run());
        }
        // Whatever a packaged program starts is a part of that program.
        let is_helper = self.graph.commands_above(command).any(|above| {
            let is_tool = above.event.path().is_some_and(|path| {
                files::is_packaged(path)
                    && !self.is_wrapper(above)
                    && file_name(path) != "sudo"
                    && file_name(path) != "su"
                    && values::script::Language::of_interpreter(path).is_none()
            });
            (is_tool && command.time_ms - above.time_ms <= 3 * SECOND && !above.is_suspicious())
                || above.event.path().is_some_and(shell::is_builder)
        });
        let is_of_pam = login
            .zip(self.graph.commands_above(command).last())
            .is_some_and(|(login, top)| login.user != top.user);
        !command.signs.is_empty() || !(is_helper || is_of_pam || command.is_usual())
    }

    fn is_run_script(&self, read: &Fact) -> bool {
        let mut near = self
            .facts
            .on(read.host, EventKind::Command, read.around(SECOND, 0));
        near.any(|command| command.programs().contains(&read.text.as_str()))
    }

    /// Whether a command, such as `env` or `bash -c`, only starts the command at its end.
    fn is_wrapper(&self, command: &'a Fact) -> bool {
        let mut children = self
            .graph
            .acts(command.into())
            .filter(|act| act.kind == EventKind::Command);
        command.event.path().is_some_and(files::is_packaged)
            && children.any(|child| {
                command
                    .text
                    .strip_suffix(&child.text)
                    .is_some_and(|start| start.ends_with(' ') && !start.contains([';', '|', '&', '>']))
            })
    }

    /// The step of sudo that tells the same command.
    fn logged_by_sudo(&self, command: &Fact) -> Option<&'a Fact> {
        let near = self.facts.on(
            command.host,
            EventKind::Sudo,
            command.around(2 * SECOND, 2 * SECOND),
        );
        let has_sudo = command
            .processes()
            .iter()
            .take(2)
            .any(|process| file_name(&process.program) == "sudo");
        near.filter(|sudo| has_sudo && self.trail.has(*sudo))
            .find(|sudo| {
                sudo.pid
                    .is_none_or(|pid| command.processes().iter().any(|process| process.key.pid == pid))
            })
    }
}
