//! Answers each file of the story by its history.
//!
//! | the intruder | the plan |
//! |---|---|
//! | made it | quarantines it, and disables its unit |
//! | made it, and it does no harm | names it as a leftover |
//! | edited it | takes their lines out. Without known lines, people must mend it |
//! | moved it away | moves it back |
//! | destroyed it | asks people to restore it |

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::{Change, FilePath};
use catalogue::table::files::File;
use catalogue::table::startup::Startup;
use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::{Detail, Indicator, IndicatorKind};
use checks::remedy::Row;

use crate::draft::{Draft, item_on};
use crate::grounds::Grounds;
use crate::{host_of, named, of_kinds, rows_on, short};

pub(crate) const WRITTEN: [IndicatorKind; 2] = [IndicatorKind::File, IndicatorKind::ChangedFile];
/// How far the times of a file on disk may be from the moment at which the recorder saw it.
const TOLERANCE_S: i64 = 2;

/// How the file that a host has now compares with the one in the story.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Identity {
    Same,
    /// It is older than the intruder's write. So they wrote a namesake, in a root folder or a mount of their own.
    Older,
    /// Somebody has put another file in its place since.
    Newer,
}

impl<'a> Draft<'a> {
    pub(crate) fn answer_files(&mut self) {
        for file in of_kinds(self.story, &WRITTEN) {
            match file.detail {
                Some(Detail::Moved) => self.move_back(file),
                None if !self.is_mended(file) && self.identity_of(file) != Identity::Older => {
                    // After Cordon has taken a line out, the rest of the file is the team's.
                    if self.removed_line(host_of(file), &file.value).is_none() {
                        self.quarantine(file);
                    }
                    self.take_out_lines(file);
                }
                _ => {}
            }
        }
    }

    /// One sentence for each host that still has files of the intruder which do no harm.
    pub(crate) fn leftovers(&self) -> Vec<String> {
        let harmless = self.files_by_host(|file| {
            file.detail == Some(Detail::Harmless) && self.row_of(host_of(file), &file.value).is_some()
        });
        let sentences = harmless.iter().map(|(host, paths)| {
            format!(
                "On {host}, these files of the intruder neither run nor give access, and stay: {}.",
                named(paths)
            )
        });
        sentences.collect()
    }

    pub(crate) fn files_by_host(
        &self,
        is_wanted: impl Fn(&Indicator) -> bool,
    ) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
        let mut all = BTreeMap::<_, BTreeSet<_>>::new();
        for file in of_kinds(self.story, &WRITTEN).filter(|file| is_wanted(file)) {
            all.entry(host_of(file)).or_default().insert(file.value.as_str());
        }
        all
    }

    pub(crate) fn row_of(&self, host: &str, path: &str) -> Option<&'a File> {
        rows_on(&self.survey.files, host)
            .iter()
            .find(|row| row.path == path)
    }

    /// Whether the host has answered, and the file is gone or is again as its package or the team had it.
    pub(crate) fn is_mended(&self, file: &Indicator) -> bool {
        let host = host_of(file);
        let Some(row) = self.row_of(host, &file.value) else {
            return self.survey.files.contains_key(host);
        };
        let is_original = match file.detail {
            // The package was installed again.
            Some(Detail::Moved) => (file.moved_from.as_ref().and_then(|home| self.row_of(host, home)))
                .is_some_and(|home| home.provenance == Some("packaged")),
            _ => {
                let is_back = self.moved_file_of(host, &file.value).is_some()
                    && self.identity_of(file) == Identity::Older;
                let is_packaged = row.provenance == Some("packaged") && row.target.is_none();
                is_back || (is_packaged && !self.is_of_intruders_package(file, row))
            }
        };
        // systemd masks a unit with a link to /dev/null.
        is_original || row.r#type == "directory" || row.target.as_deref() == Some("/dev/null")
    }

    /// A package vouches for nothing if the intruder has installed it. Its file was then born at their write.
    fn is_of_intruders_package(&self, file: &Indicator, row: &File) -> bool {
        let mut steps = self.story.steps.iter().filter(|step| step.host == host_of(file));
        let is_born_then = (row.btime.zip(file.start_time))
            .is_some_and(|(birth_s, seen_s)| (birth_s - seen_s.cast_signed()).abs() <= TOLERANCE_S);
        row.package.is_some() && is_born_then && steps.any(|step| step.row_kind() == Some(EventKind::Package))
    }

    /// A path can lead to another file than the one that the recorder saw. Its times on disk show that.
    pub(crate) fn identity_of(&self, file: &Indicator) -> Identity {
        let Some((row, seen_s)) = self.row_of(host_of(file), &file.value).zip(file.start_time) else {
            return Identity::Same;
        };
        let seen_s = seen_s.cast_signed();
        let birth_s = row.btime.filter(|_| file.kind == IndicatorKind::File);
        if birth_s.unwrap_or(row.ctime) < seen_s - TOLERANCE_S {
            Identity::Older
        } else if birth_s.is_some_and(|birth_s| birth_s > seen_s + TOLERANCE_S) {
            Identity::Newer
        } else {
            Identity::Same
        }
    }

    pub(crate) fn is_same_file(&self, file: &Indicator) -> bool {
        self.identity_of(file) == Identity::Same
    }

    /// The team's file that the intruder has moved away from this path.
    pub(crate) fn moved_file_of(&self, host: &str, path: &str) -> Option<&'a Indicator> {
        of_kinds(self.story, &WRITTEN)
            .find(|file| host_of(file) == host && file.moved_from.as_deref() == Some(path))
    }

    fn quarantine(&mut self, file: &Indicator) {
        let (host, mut grounds) = (host_of(file), Grounds::of_indicator(file));
        let Some(row) = self.row_of(host, &file.value) else {
            return;
        };
        let is_of_package = self.is_of_intruders_package(file, row);
        let whole = Row::File(File {
            provenance: if is_of_package {
                Some("unowned")
            } else {
                row.provenance
            },
            ..row.clone()
        })
        .remedies();
        if whole.is_empty() || self.moved_file_of(host, &file.value).is_some() {
            return;
        }
        let entries = rows_on(&self.survey.startup, host)
            .iter()
            .filter(|row| row.path == file.value);
        // Without its line, a row's remedy is about the whole unit.
        let units = entries.flat_map(|row| {
            Row::Startup(Startup {
                text: None,
                ..row.clone()
            })
            .remedies()
        });
        if !self.is_same_file(file) {
            grounds = Grounds::INFERRED;
        }
        for remedy in units.filter(|remedy| remedy.unit.is_some()).chain(whole) {
            let why = match (file.kind, self.trusted(grounds.last_link)) {
                _ if is_of_package => "It came with a package that the intruder installed.",
                (IndicatorKind::File, Recorded) => "The intruder created it.",
                (IndicatorKind::File, Inferred) => "It was written while the intruder was there.",
                (_, Recorded) => "The intruder edited it, and the rest of it is the team's.",
                (_, Inferred) => "It changed while the intruder was there, and no record says how.",
            };
            if file.kind == IndicatorKind::File {
                self.add_traced_remedy(host, &remedy, grounds, why);
            } else {
                self.add_remedy(host, &remedy, Inferred, why);
            }
        }
    }

    /// Whatever the intruder has put in the file's place goes first. A host needs that path, so it goes only together with the move.
    fn move_back(&mut self, file: &Indicator) {
        let (host, grounds) = (host_of(file), Grounds::of_indicator(file));
        let (Some(row), Some(home)) = (self.row_of(host, &file.value), &file.moved_from) else {
            return;
        };
        let can_move = self.survey.with_narrow_measures.contains(host) && row.path_base64.is_none();
        let Some(sha256) = row.sha256.clone().filter(|_| can_move && !self.is_mended(file)) else {
            return;
        };
        let certainty = self.trusted(grounds.last_link);
        if let Some(occupant) = self.row_of(host, home) {
            let made = self.indicator(&[IndicatorKind::File], host, home);
            let (path, secrets) = (FilePath::Text(home.clone()), true);
            let change = match (
                made.filter(|made| self.is_same_file(made)),
                &occupant.target,
                &occupant.sha256,
            ) {
                (Some(_), Some(target), _) => Change::Links {
                    path,
                    target: target.clone(),
                    secrets,
                },
                (Some(_), None, Some(sha256)) => Change::Files {
                    path,
                    sha256: sha256.clone(),
                    secrets,
                },
                _ => return,
            };
            // A check may have proposed the same with other parameters.
            self.items
                .retain(|item| item.hosts != [host] || item.change.path() != change.path());
            let why = grounds
                .qualify("The intruder put it in the place of the team's file, which the plan moves back.");
            self.add_traced(item_on(
                host,
                change,
                format!("Quarantine {}", short(home)),
                &why,
                certainty,
            ));
        }
        let change = Change::Moves {
            path: FilePath::Text(row.path.clone()),
            sha256,
            to: FilePath::Text(home.clone()),
            secrets: true,
        };
        let text = format!("Move {} back to {}", short(&row.path), short(home));
        let why = grounds.qualify("It is the team's file, and the intruder renamed it.");
        self.add_traced(item_on(host, change, text, &why, certainty));
    }
}
