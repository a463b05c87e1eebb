//! Removes the intruder's files, lines, units and processes. The remedies are those of `cordon check`.

use catalogue::contain::Item;
use catalogue::findings::{Remedy, Removal, Severity};
use catalogue::measure::{Kind, Subject};
use catalogue::table::startup::Startup;
use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::derived::command_of;
use catalogue::trace::{Indicator, IndicatorKind};
use checks::judge::{grouped, is_sign};
use checks::remedy::Row;

use crate::draft::Draft;
use crate::grounds::Grounds;
use crate::{host_of, of_kinds, rows, rows_on, short};

pub(crate) const WRITTEN: [IndicatorKind; 2] = [IndicatorKind::File, IndicatorKind::ChangedFile];

impl Draft<'_> {
    /// A finding is certain if hardly anybody but an intruder causes it, or if the trace leads to its file too.
    pub(crate) fn remove_findings(&mut self) {
        for group in grouped(&self.survey.findings) {
            let (first, remedies) = (&group[0], checks::remedy::of_group(group));
            let (host, found) = (first.host.as_str(), &first.r#match);
            let is_traced = |remedy: &Remedy| {
                of_kinds(self.story, &WRITTEN)
                    .any(|file| host_of(file) == host && remedy.path.as_ref() == Some(&file.value))
            };
            let certainty = match first.severity {
                Severity::High => Recorded,
                _ if remedies.iter().copied().any(is_traced) => self.trusted(Recorded),
                _ => Inferred,
            };
            let doubtful = group
                .iter()
                .flat_map(|one| {
                    one.if_hostile
                        .iter()
                        .flatten()
                        .map(move |remedy| (is_sign(one), remedy))
                })
                .filter_map(|(is_sign, remedy)| match is_traced(remedy) {
                    true if is_sign => Some((remedy, self.trusted(Recorded))),
                    is_traced => (is_traced || first.severity > Severity::Low).then_some((remedy, Inferred)),
                });
            let all = Vec::from_iter(remedies.iter().map(|remedy| (*remedy, certainty)).chain(doubtful));
            let why = format!("A check found: {}.", found.title.trim_end_matches('.'));
            for (remedy, certainty) in all {
                // The item for the whole fleet already has this key.
                let known = remedy
                    .fingerprint
                    .as_ref()
                    .and_then(|key| self.certainty_of_key(host, key));
                if known < Some(certainty) {
                    self.add_remedy(host, remedy, certainty, &why);
                }
            }
            let needs_people = group
                .iter()
                .any(|one| one.r#match.on_host.is_some() || one.r#match.reinstall.is_some());
            if first.severity == Severity::High && (remedies.is_empty() || needs_people) {
                self.add_task(format!(
                    "Clean {} on {host} by hand, as `cordon check {host}` says. {why}",
                    short(&found.place)
                ));
            }
        }
    }

    pub(crate) fn remove_files(&mut self) {
        for file in of_kinds(self.story, &WRITTEN) {
            // After Cordon has taken a line out, the rest of the file is the team's.
            if self.removed_line(host_of(file), &file.value).is_none() {
                self.quarantine(file);
            }
            self.take_out_lines(file);
            self.take_out_appended_lines(file);
        }
    }

    /// The measure with which Cordon has taken a line out of a file.
    pub(crate) fn removed_line(&self, host: &str, file: &str) -> Option<&(Kind, String)> {
        let mut measures = rows_on(&self.survey.measures, host).iter();
        measures.find(|(kind, subject)| matches!(kind.parse_subject(subject), Subject::Line { path, .. } if path == file))
    }

    fn quarantine(&mut self, file: &Indicator) {
        let (host, grounds) = (host_of(file), Grounds::of_indicator(file));
        let units = rows_on(&self.survey.startup, host)
            .iter()
            .filter(|row| row.path == file.value);
        // Without its line, a row's remedy is about the whole unit.
        let units = units
            .flat_map(|row| {
                Row::Startup(Startup {
                    text: None,
                    ..row.clone()
                })
                .remedies()
            })
            .filter(|remedy| remedy.unit.is_some());
        let files = (rows_on(&self.survey.files, host).iter()).filter(|row| row.path == file.value);
        let whole = Vec::from_iter(files.flat_map(|row| Row::File(row.clone()).remedies()));
        for remedy in units.filter(|_| !whole.is_empty()).chain(whole.clone()) {
            match (file.kind, self.trusted(grounds.last_link)) {
                (IndicatorKind::File, Recorded) => {
                    self.add_traced_remedy(host, &remedy, grounds, "The intruder created it.");
                }
                (IndicatorKind::File, Inferred) => self.add_traced_remedy(
                    host,
                    &remedy,
                    grounds,
                    "It was written while the intruder was there.",
                ),
                _ => self.add_remedy(
                    host,
                    &remedy,
                    Inferred,
                    "It changed while the intruder was there, and no record says how.",
                ),
            }
        }
    }

    /// The table `startup` lacks an application's files. For those, only the intruder's command tells the line.
    fn take_out_appended_lines(&mut self, file: &Indicator) {
        let (host, path, survey) = (host_of(file), &file.value, self.survey);
        let is_unlisted = rows_on(&survey.files, host).iter().any(|row| row.path == *path)
            && rows_on(&survey.startup, host).iter().all(|row| row.path != *path);
        let steps = (self.story.steps.iter()).filter(|step| is_unlisted && step.host == host);
        for line in steps.filter_map(|step| appended_line(command_of(step)?, path)) {
            let remedy = Remedy {
                path: Some(path.clone()),
                text: Some(line.to_owned()),
                ..Remedy::new(Removal::DisableService)
            };
            let subjects = Kind::Service.subjects(&checks::remedy::parameters(&remedy).into());
            if rows_on(&survey.measures, host)
                .iter()
                .all(|(_, subject)| !subjects.contains(subject))
            {
                self.add_traced_remedy(
                    host,
                    &remedy,
                    Grounds::of_indicator(file),
                    "The intruder's command appends this line.",
                );
            }
        }
    }

    fn take_out_lines(&mut self, file: &Indicator) {
        let host = host_of(file);
        for row in rows_on(&self.survey.startup, host)
            .iter()
            .filter(|row| row.path == file.value)
        {
            if let Some((grounds, why)) = row
                .text
                .as_deref()
                .and_then(|line| self.suspicion_of_line(file, line))
            {
                let remedies = Row::Startup(row.clone()).remedies();
                for remedy in remedies.iter().filter(|remedy| remedy.text.is_some()) {
                    self.add_traced_remedy(host, remedy, grounds, &why);
                }
            }
        }
    }

    /// Why a line of a file that the intruder has written is theirs.
    pub(crate) fn suspicion_of_line(&self, file: &Indicator, line: &str) -> Option<(Grounds, String)> {
        let host = host_of(file);
        let named = of_kinds(self.story, &[IndicatorKind::Address, IndicatorKind::File]);
        let named =
            named.filter(|one| one.host.as_deref().is_none_or(|own| own == host) && names(line, &one.value));
        let named = named.map(|one| {
            (
                Grounds::of_indicator(one),
                format!(
                    "The intruder wrote the file, and this line names {}.",
                    short(&one.value)
                ),
            )
        });
        let echoes = ['\'', '"'].map(|quote| format!("echo {quote}{}{quote}", line.trim()));
        let typed = self.story.steps.iter().filter(|step| {
            step.host == host
                && command_of(step).is_some_and(|command| echoes.iter().any(|echo| command.contains(echo)))
        });
        let typed = typed.map(|step| {
            // A step has no last link. That of the file stands for it, unless only a shell history has the command.
            let of_file = file
                .last_link
                .filter(|_| step.row_kind() != Some(EventKind::History));
            let grounds = Grounds {
                last_link: step.certainty.max(of_file.unwrap_or(Inferred)),
                path: step.certainty,
            };
            (grounds, "The intruder typed this line.".to_owned())
        });
        named.chain(typed).max_by_key(|(grounds, _)| *grounds)
    }

    /// The sessions of an account are not ended as a whole, because the team's own may have started an application.
    pub(crate) fn end_processes(&mut self) {
        for (host, process) in rows(&self.survey.processes) {
            let suspicions = self
                .story
                .indicators
                .iter()
                .filter(|one| host_of(one) == host)
                .filter_map(|one| {
                    let why = match one.kind {
                        // The time of a boot, and so of each start, varies by a second from one reading to the next.
                        IndicatorKind::Process
                            if one.value == process.pid.to_string()
                                && one.start_time?.abs_diff(process.start_time) <= 1 =>
                        {
                            "It belongs to a session of the intruder, or they started it."
                        }
                        IndicatorKind::Account if one.value == process.user => {
                            "It runs under an account that the intruder created."
                        }
                        IndicatorKind::File
                            if one.value == process.exe
                                || process.foreign_program.as_ref() == Some(&one.value) =>
                        {
                            "It runs a file that the intruder created."
                        }
                        _ => return None,
                    };
                    Some((Grounds::of_indicator(one), why))
                });
            if let Some((grounds, why)) = suspicions.max()
                && let Some(remedy) = Row::of_process(process).remedies().first()
                && let Some(item) = self.item_or_task(
                    host,
                    remedy,
                    self.trusted(grounds.last_link),
                    &grounds.qualify(why),
                )
            {
                self.add_traced(Item {
                    text: format!(
                        "End process {} ({}, as {})",
                        process.pid,
                        short(&process.name),
                        short(&process.user)
                    ),
                    ..item
                });
            }
        }
    }
}

/// Whether a line has a whole address or path, and not only a part of a longer one.
fn names(line: &str, value: &str) -> bool {
    let continues = |letter: char| letter.is_alphanumeric() || ".-_".contains(letter);
    line.match_indices(value)
        .any(|(at, _)| !line[..at].ends_with(continues) && !line[at + value.len()..].starts_with(continues))
}

/// The line of `echo 'LINE' >>PATH` or `echo 'LINE' | tee -a PATH`, if the shell writes it as it stands.
fn appended_line<'a>(command: &'a str, path: &str) -> Option<&'a str> {
    command.split("echo ").skip(1).find_map(|arguments| {
        let quote = arguments
            .chars()
            .next()
            .filter(|first| ['\'', '"'].contains(first))?;
        let (line, rest) = arguments[1..].split_once(quote)?;
        let mut operators = [">>", "| tee -a ", "| sudo tee -a "].into_iter();
        let target = operators.find_map(|operator| rest.trim_start().strip_prefix(operator))?;
        let is_expanded = line.contains('\\') || (quote == '"' && line.contains(['$', '`']));
        let is_exact = !is_expanded && !line.contains(values::HIDDEN) && !line.trim().is_empty();
        (is_exact && target.trim_start().split([' ', ';', '\'', '"']).next() == Some(path))
            .then(|| line.trim())
    })
}
