//! The history of each file that the intruder has touched: who made it, who wrote it, and under which names.
//!
//! That history chooses the remedy. A plan removes what they made, moves back what they moved, and takes only their
//! lines from what they edited.

use std::collections::BTreeMap;
use std::path::Path;

use catalogue::table::timeline::EventKind;
use catalogue::trace::{Detail, Indicator, IndicatorKind};
use values::path::is_temporary;
use values::roles::{is_dependency, is_served};

use super::{Story, recorded_if, sentence};
use crate::SECOND;
use crate::facts::shell::{self, Write};
use crate::facts::{Fact, HostId, WRITES, files};
use crate::links::{Role, how_written};

/// A file's host, and its path there.
type Place<'a> = (HostId, &'a str);

/// What has become of one file.
#[derive(Clone, Copy)]
struct History<'a> {
    state: State<'a>,
    /// The intruder's last change that stands out, or else their last change.
    change: &'a Fact,
}

#[derive(Clone, Copy)]
enum State<'a> {
    /// All of its content is the intruder's. It was born at this fact.
    Made(&'a Fact),
    /// It is the team's, and the intruder has changed its content.
    Edited,
    /// It is the team's, and belongs at this path.
    Moved(&'a str),
    /// It was the team's, and the intruder has deleted it, or changed it and renamed it.
    Destroyed,
}

/// The histories so far, while the changes are read in their order.
#[derive(Default)]
struct Histories<'a> {
    present: BTreeMap<Place<'a>, History<'a>>,
    /// The last deletion or renaming of each path, with the history that the file had then.
    gone: BTreeMap<Place<'a>, (&'a Fact, Option<History<'a>>)>,
}

impl<'a> Story<'_, 'a> {
    pub(super) fn files(&self) -> Vec<Indicator> {
        let is_concerned = |host| self.actors.iter().any(|actor| actor.node.host() == host);
        let mut histories = Histories::default();
        for host in (0..self.facts.hosts.len()).filter(|host| is_concerned(*host)) {
            let kinds = [
                EventKind::FileChanged,
                EventKind::FileCreated,
                EventKind::FileDeleted,
            ];
            let mut changes = self.facts.timed(host, &kinds, i64::MIN..=i64::MAX);
            // A rename is two facts of one moment, and the old name must go first.
            changes.sort_by_key(|change| (change.time_ms, change.moved_from().is_some()));
            for change in changes {
                self.add_change(&mut histories, change);
            }
        }
        let all = histories.present.into_iter();
        all.filter_map(|((_, path), history)| self.indicator_of(path, history))
            .collect()
    }

    fn add_change(&self, histories: &mut Histories<'a>, change: &'a Fact) {
        let place = (change.host, change.host_path().unwrap_or_default());
        let before = histories.present.remove(&place);
        let is_theirs = self.trail.has(change) && !self.graph.is_innocent(change);
        let state = match (change.kind, is_theirs, before.map(|known| known.state)) {
            (EventKind::FileDeleted, _, state) => {
                histories
                    .gone
                    .insert((change.host, &change.text), (change, before));
                let was_teams = !matches!(state, Some(State::Made(_)));
                (is_theirs && was_teams).then_some(State::Destroyed)
            }
            (_, true, state) => Some(self.state_after_write(histories, change, state)),
            (_, false, state) => {
                let kept = self.state_after_other_write(change, state);
                if let Some((state, before)) = kept.zip(before) {
                    histories.present.insert(place, History { state, ..before });
                }
                return;
            }
        };
        let earlier = before.map(|known| known.change).filter(|earlier| {
            WRITES.contains(&change.kind) && self.graph.is_unusual(earlier) && !self.graph.is_unusual(change)
        });
        if let Some(state) = state {
            let change = earlier.unwrap_or(change);
            histories.present.insert(place, History { state, change });
        }
    }

    fn state_after_write(
        &self,
        histories: &mut Histories<'a>,
        write: &'a Fact,
        before: Option<State<'a>>,
    ) -> State<'a> {
        if let Some(source) = write.moved_from() {
            return self.state_after_rename(histories, write, source, before);
        }
        // An editor deletes or renames the team's file, and then writes it anew.
        let removal = histories.gone.get(&(write.host, write.text.as_str()));
        let is_rewritten = removal.is_some_and(|(removal, _)| removal.pid == write.pid);
        match (before, write.kind) {
            (Some(State::Made(birth)), EventKind::FileChanged) => State::Made(birth),
            (Some(State::Moved(_)), EventKind::FileChanged) => State::Destroyed,
            (Some(State::Destroyed), _) if is_rewritten => State::Edited,
            (_, EventKind::FileCreated) => State::Made(write),
            _ => State::Edited,
        }
    }

    fn state_after_rename(
        &self,
        histories: &mut Histories<'a>,
        rename: &'a Fact,
        source: &'a str,
        replaced: Option<State<'a>>,
    ) -> State<'a> {
        let removal = histories.gone.get(&(rename.host, source)).copied();
        let removal = removal.filter(|(removal, history)| {
            let is_scratch =
                matches!(history, Some(History { state: State::Made(birth), .. }) if birth.pid == rename.pid);
            removal.time_ms == rename.time_ms && !is_scratch
        });
        let Some((removal, history)) = removal else {
            // The program wrote a scratch file first. `sed -i` and `crontab` edit in this way, beside the file. `rsync`
            // copies in this way, and a web server brings an upload from another folder.
            let is_from_afar = Path::new(source).parent() != Path::new(&rename.text).parent();
            let is_copy = (is_from_afar || self.is_filled_by_command(rename)) && !self.was_known(rename);
            let is_own = is_copy || matches!(replaced, Some(State::Made(_)));
            return if is_own {
                State::Made(rename)
            } else {
                State::Edited
            };
        };
        let old_path = removal.host_path().unwrap_or(source);
        // The file was not destroyed after all.
        histories.present.remove(&(rename.host, old_path));
        let is_free = matches!(replaced, Some(State::Made(_)))
            || histories.gone.contains_key(&(rename.host, &rename.text));
        match history.map(|known| known.state) {
            Some(State::Made(_)) if self.was_known(rename) && !is_free => State::Edited,
            Some(State::Moved(home)) if Some(home) == rename.host_path() => State::Edited,
            Some(state @ (State::Made(_) | State::Moved(_))) => state,
            Some(State::Edited | State::Destroyed) => State::Destroyed,
            // The question that has its creation may not have been asked, and the team keeps nothing there.
            None if is_temporary(source) => State::Edited,
            None => State::Moved(old_path),
        }
    }

    /// None: the intruder's file was replaced.
    fn state_after_other_write(&self, write: &'a Fact, before: Option<State<'a>>) -> Option<State<'a>> {
        // The times on a disk also change with a file's mode, and name no writer.
        if !write.is_recorded() || !self.graph.has_usual_origin(write) {
            return before.filter(|state| !matches!(state, State::Destroyed));
        }
        let is_replaced = write.kind == EventKind::FileCreated && write.moved_from().is_none();
        match before? {
            State::Made(_) | State::Edited if !is_replaced => Some(State::Edited),
            _ => None,
        }
    }

    /// Whether anybody had used the path of a write before.
    fn was_known(&self, write: &'a Fact) -> bool {
        let kinds = [EventKind::Command, EventKind::FileChanged, EventKind::FileRead];
        let earlier = self.facts.timed(write.host, &kinds, i64::MIN..=write.time_ms - 1);
        let reads_it = |fact: &Fact| {
            fact.command_line()
                .is_some_and(|line| shell::reads(line, &write.text))
        };
        // The command that makes the write names the path too.
        let mut others = earlier
            .into_iter()
            .filter(|fact| fact.pid != write.pid && !fact.is_by_shell());
        others.any(|fact| fact.event.path() == write.event.path() || reads_it(fact))
    }

    fn is_filled_by_command(&self, write: &'a Fact) -> bool {
        self.naming_command(write)
            .is_some_and(|command| how_written(&command.text, &write.text) == Some(Write::Fills))
    }

    /// None: the file is a by-product, or keys and accounts stand for it, which are followed one by one.
    fn indicator_of(&self, path: &'a str, History { state, change }: History<'a>) -> Option<Indicator> {
        let is_of_new_home = self.graph.is_part_of_change(change) && path.contains("/.");
        if is_of_new_home || path.contains("/authorized_keys") || files::lists_accounts(&change.text) {
            return None;
        }
        let is_theirs = self.is_intruders_work(change);
        let is_product = files::is_by_product(path)
            || files::is_bookkeeping(&change.text)
            || is_dependency(path)
            || self.graph.is_part_of_change(change);
        let is_deliberate = is_theirs && !is_product && self.is_done_by_hand(change);
        // A package manager writes thousands of files. One that the intruder has then called or run is no part of that bulk.
        let is_bulk = is_product && change.signs.is_empty() && !self.is_run(change);
        let is_way_back = self.graph.is_unusual(change) && !is_bulk;
        let (kind, detail, is_proven) = match state {
            State::Made(birth) if is_way_back || (is_deliberate && self.is_in_use(change)) => {
                // Without the recorder, an edit also looks like a new file.
                let is_seen = is_theirs && change.is_recorded();
                (
                    IndicatorKind::File,
                    None,
                    is_seen || self.has_created(birth) || self.has_created(change),
                )
            }
            State::Made(_) if is_deliberate => (IndicatorKind::File, Some(Detail::Harmless), true),
            // The recorder sees that a file is opened for writing, and a database is also opened so to be read.
            State::Edited
                if is_way_back
                    || (is_deliberate && !is_temporary(&change.text) && !files::is_database(path)) =>
            {
                (
                    IndicatorKind::ChangedFile,
                    None,
                    is_theirs && change.is_recorded(),
                )
            }
            State::Moved(_) if is_theirs && !is_product => {
                (IndicatorKind::ChangedFile, Some(Detail::Moved), true)
            }
            State::Destroyed if is_deliberate && !is_temporary(&change.text) => {
                (IndicatorKind::ChangedFile, Some(Detail::Destroyed), true)
            }
            _ => return None,
        };
        let dated = match state {
            State::Made(birth) => birth,
            _ => change,
        };
        Some(Indicator {
            detail,
            moved_from: match state {
                State::Moved(home) => Some(sentence(home)),
                _ => None,
            },
            start_time: self.second_on_host(dated).filter(|_| dated.is_recorded()),
            ..self.indicator(change, kind, path, recorded_if(is_proven))
        })
    }

    /// Whether a shell, a file transfer or a command did it. A server also writes and deletes its own files for an intruder.
    fn is_done_by_hand(&self, change: &'a Fact) -> bool {
        let login = self.graph.actor(change).login();
        let top = self.graph.commands_above(change).last();
        // PAM runs the message of the day and other helpers as root.
        let is_of_pam = login.is_some_and(|login| top.is_none_or(|top| top.user != login.user));
        change.is_recorded() && !is_of_pam && top.is_some()
    }

    /// Whether a file that is no code is served, is run all the same, or is named by something that starts.
    fn is_in_use(&self, file: &'a Fact) -> bool {
        is_served(&file.text) || self.is_run(file) || self.facts.mentioning(&file.text).next().is_some()
    }

    /// Whether a command or a request has run the file.
    fn is_run(&self, file: &'a Fact) -> bool {
        let mut effects = self.graph.effects(file).iter();
        effects.any(|(_, link)| link.reason.role() == Role::Means)
    }

    /// Whether a log shows that the intruder has made all of a file that stands out. A colleague's build also fills files.
    pub(super) fn has_created(&self, file: &'a Fact) -> bool {
        let mut acts = [file].into_iter().chain(self.graph.commands_above(file));
        let is_uploaded = acts.any(|act| self.graph.cause(act, Role::Request).is_some())
            && self.graph.effects(file).iter().any(|(call, _)| call.is_request());
        let is_filled = self.is_filled_by_command(file) || (file.is_by_shell() && self.is_logged(file));
        // The team's own lines also add jobs and units. There, only its content can make a file the intruder's.
        let has_telling_signs = if self.is_in_shared_work(file) {
            file.is_hostile() || self.facts.outside_addresses(file).next().is_some()
        } else {
            !file.signs.is_empty()
        };
        let stands_out = has_telling_signs || self.is_intruders_work(file);
        file.kind == EventKind::FileCreated && (is_uploaded || (is_filled && stands_out))
    }

    /// The time of a fact by the clock of its host, in seconds since 1970.
    pub(super) fn second_on_host(&self, fact: &Fact) -> Option<u64> {
        u64::try_from((fact.time_ms + self.facts.hosts[fact.host].clock_offset_ms) / SECOND).ok()
    }
}
