//! Takes lines out of a file and puts them back. Other changes of the file stay.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;

use catalogue::measure::Kind;
use catalogue::removal::RemovedLine;
use host::confined::Fence;
use host::path::{bytes_of, path_of};
use host::place::{Found, Place, follow_trusted_links};
use host::table::ssh_keys::{fingerprint_of, paths_of};
use host::{ActionError, ExactPath};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Records, Removed, path_parameter, subject};
use crate::actions::users::Entry;
use crate::context::Context;

/// The largest file that is edited.
const EDITED_BYTES_MAX: u64 = 16 << 20;
/// The most lines that an output names.
pub(super) const LINES_SHOWN_MAX: usize = 10;

/// Which lines are meant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Wanted {
    /// Those with this text, without the blanks around each line. Several lines must follow each other.
    Text(String),
    /// Those with this key.
    Key { user: String, fingerprint: String },
}

/// The lines that were taken out of one file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Lines {
    /// Without links.
    path: Vec<u8>,
    wanted: Wanted,
    /// For a key: its account, whose other files must not get the key either.
    account: Option<Entry>,
    /// Each with its line break, and with the index that it has once all removed lines are back. So the order of the
    /// undos does not matter. Sorted.
    lines: Vec<(usize, Vec<u8>)>,
}

/// An open file with its lines.
pub(super) struct Text {
    pub place: Place,
    pub found: Found,
    lines: Vec<Vec<u8>>,
}

impl Text {
    /// None: there is no such file.
    pub fn open(fence: &Fence, path: &Path) -> Result<Option<Text>, ActionError> {
        let find = |path: &Path| match Place::open(fence, path) {
            Err(error) if error.code == "not_found" => Ok(None),
            Err(error) => Err(error),
            Ok(place) => Ok(place.find()?.map(|found| (place, found))),
        };
        let opened = match find(path)? {
            Some((place, link)) if link.target.is_some() => find(&follow_trusted_links(&place.path))?,
            opened => opened,
        };
        let Some((place, found)) = opened else {
            return Ok(None);
        };
        if found.target.is_some() {
            let message = format!(
                "{} is a link that a user can change: quarantine the link",
                path.display()
            );
            return Err(ActionError::new("symlink", message));
        }
        let mut content = Vec::new();
        (&found.file)
            .take(EDITED_BYTES_MAX + 1)
            .read_to_end(&mut content)
            .map_err(|error| ActionError::io(&format!("reading {}", path.display()), &error))?;
        if content.len() as u64 > EDITED_BYTES_MAX {
            let message = format!(
                "{} has more than {} MiB: quarantine it",
                path.display(),
                EDITED_BYTES_MAX >> 20
            );
            return Err(ActionError::new("too_large", message));
        }
        let lines = content
            .split_inclusive(|byte| *byte == b'\n')
            .map(<[u8]>::to_vec)
            .collect();
        Ok(Some(Text { place, found, lines }))
    }

    pub fn has(&self, wanted: &Wanted) -> bool {
        wanted.marks(&self.lines).contains(&true)
    }

    /// Whether a block of lines is out. Some of its lines, such as `fi`, may also stand elsewhere.
    fn lacks_block(&self, wanted: &Wanted) -> bool {
        matches!(wanted, Wanted::Text(text) if text.contains('\n')) && !self.has(wanted)
    }

    fn write(&self, lines: &[&[u8]]) -> Result<(), ActionError> {
        let mut content = Vec::new();
        for line in lines {
            // The file's last line may have had no break.
            if content.last().is_some_and(|last| *last != b'\n') {
                content.push(b'\n');
            }
            content.extend_from_slice(line);
        }
        self.place.rewrite(&self.found, &content)
    }
}

impl Records<Lines> {
    /// Takes the wanted lines out. None: the file has none, and none were taken out before.
    pub(super) fn take_out(
        &mut self,
        context: &Context,
        text: &Text,
        wanted: &Wanted,
        account: Option<&Entry>,
    ) -> Result<Option<Vec<RemovedLine>>, ActionError> {
        let (path, before) = (&bytes_of(&text.place.path), self.all.clone());
        let at = match self.position(|lines| lines.path == **path && lines.wanted == *wanted) {
            Some(at) => at,
            None if text.has(wanted) => {
                let kind = match wanted {
                    Wanted::Text(_) => Kind::Service,
                    Wanted::Key { .. } => Kind::Key,
                };
                let lines = Lines {
                    path: path.to_vec(),
                    wanted: wanted.clone(),
                    account: account.cloned(),
                    lines: Vec::new(),
                };
                self.add(kind, subject(kind, context), lines)?
            }
            None => return Ok(None),
        };
        let gaps = self.gaps(text);
        let record = &mut self.all[at].thing.lines;
        // After a crash, or if the intruder has put it back, a line is in the record already.
        let known: BTreeSet<Vec<u8>> = record.iter().map(|(_, line)| line.clone()).collect();
        let (mut kept, mut taken) = (Vec::new(), Vec::new());
        let indexes = (0..).filter(|index| !gaps.contains(index));
        let marked = text.lines.iter().zip(wanted.marks(&text.lines));
        for ((number, (line, is_wanted)), index) in (1..).zip(marked).zip(indexes) {
            if !is_wanted {
                kept.push(line.as_slice());
                continue;
            }
            record.extend((!known.contains(line)).then(|| (index, line.clone())));
            taken.extend((taken.len() < LINES_SHOWN_MAX).then(|| RemovedLine {
                path: ExactPath::new(path),
                line: number,
                modified_at_ms: text.found.attributes.modified_at_ms(),
            }));
        }
        record.sort();
        self.hold(at, context);
        self.save_then(before, || {
            if taken.is_empty() {
                Ok(())
            } else {
                text.write(&kept)
            }
        })?;
        Ok(Some(taken))
    }

    /// Ends the orders for these lines, in the file `only` or in all files. Returns the runs that are left, or None if
    /// there is no record.
    pub(super) fn put_back(
        &mut self,
        context: &Context,
        only: Option<&Path>,
        wanted: &Wanted,
    ) -> Result<Option<BTreeSet<String>>, ActionError> {
        let fence = Fence::new(&context.environment.roots);
        let mut left: Option<BTreeSet<String>> = None;
        for at in (0..self.all.len()).rev() {
            let removed = &self.all[at].thing;
            if removed.wanted != *wanted || only.is_some_and(|path| *bytes_of(path) != removed.path) {
                continue;
            }
            let held_by = self.release(at, context);
            if held_by.is_empty() {
                let removed = self.all.remove(at).thing;
                self.insert(&fence, &removed)?;
            }
            self.save().map_err(ActionError::uncertain)?;
            left.get_or_insert_default().extend(held_by);
        }
        if left.is_none() {
            self.ledger.check_nothing_lost()?;
        }
        Ok(left)
    }

    fn insert(&self, fence: &Fence, removed: &Lines) -> Result<(), ActionError> {
        let path = &path_of(&removed.path);
        let text = Text::open(fence, path)?.ok_or_else(|| {
            ActionError::new(
                "not_found",
                format!("{} is gone: restore or create it, and retry", path.display()),
            )
        })?;
        let gaps = self.gaps(&text);
        let mut lines: Vec<&[u8]> = text.lines.iter().map(Vec::as_slice).collect();
        let present: BTreeSet<&[u8]> = lines.iter().map(|line| line.trim_ascii()).collect();
        let lacks_block = text.lacks_block(&removed.wanted);
        for (index, line) in removed
            .lines
            .iter()
            .filter(|(_, line)| lacks_block || !present.contains(line.trim_ascii()))
        {
            let at = index - gaps.range(..index).count();
            lines.insert(at.min(lines.len()), line);
        }
        match lines.len() == text.lines.len() {
            true => text.place.discard_unfinished(),
            false => text.write(&lines),
        }
    }

    /// The indexes of the lines that are out of this file. After a crash, a recorded line may still be in it.
    fn gaps(&self, text: &Text) -> BTreeSet<usize> {
        let (path, present) = (&bytes_of(&text.place.path), BTreeSet::from_iter(&text.lines));
        let of_file = self.all.iter().filter(|record| record.thing.path == **path);
        of_file
            .flat_map(|record| {
                let (lacks_block, present) = (text.lacks_block(&record.thing.wanted), &present);
                (record.thing.lines.iter()).filter(move |(_, line)| lacks_block || !present.contains(line))
            })
            .map(|(index, _)| *index)
            .collect()
    }
}

impl Wanted {
    /// For each line, whether it is meant.
    fn marks(&self, lines: &[Vec<u8>]) -> Vec<bool> {
        let block = match self {
            Wanted::Text(text) => Vec::from_iter(text.split('\n').map(str::trim)),
            Wanted::Key { fingerprint, .. } => {
                return Vec::from_iter(
                    lines
                        .iter()
                        .map(|line| fingerprint_of(line).as_ref() == Some(fingerprint)),
                );
            }
        };
        // Outputs show bytes that are not UTF-8 in one of these two ways.
        let fits = |(line, text): (&Vec<u8>, &&str)| {
            String::from_utf8_lossy(line).trim() == *text || ExactPath::new(line).path.trim() == *text
        };
        let mut marks = vec![false; lines.len()];
        for (at, window) in lines.windows(block.len()).enumerate() {
            if window.iter().zip(&block).all(fits) {
                marks[at..at + block.len()].fill(true);
            }
        }
        marks
    }
}

impl Removed for Lines {
    const LEDGER: &'static str = super::LINES_FOLDER;

    fn inverse(&self, subject: &str) -> Value {
        match &self.wanted {
            Wanted::Text(text) => {
                let given = subject.strip_suffix(&format!(": {text}"));
                let path = path_parameter(given, &self.path);
                match super::cron::is_command_file(Path::new(&path.path)) {
                    true => json!({"path": path, "text": text}),
                    false => json!({"path": path, "text": text, "secrets": true}),
                }
            }
            Wanted::Key { user, fingerprint } => json!({"user": user, "fingerprint": fingerprint}),
        }
    }

    fn observe(&self, _: &Path, fence: &Fence) -> Option<bool> {
        let mut paths = BTreeSet::from([path_of(&self.path).into_owned()]);
        if let Some(account) = &self.account {
            paths.extend(paths_of(&account.name, account.uid, &account.home).0);
        }
        // A file that cannot be read may have the lines.
        Some(paths.iter().all(|path| {
            Text::open(fence, path).is_ok_and(|text| text.is_none_or(|text| !text.has(&self.wanted)))
        }))
    }
}
