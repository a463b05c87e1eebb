//! Reads the histories of shells.

use std::collections::VecDeque;
use std::path::Path;

use catalogue::table::timeline::{Event, EventKind, Record};

use super::Selection;
use super::logs::{Source, emptied};
use crate::formats::records::{history, mentions};
use crate::table::system::disk::{self, present};
use crate::table::system::text_log::{self, Prefilter};
use crate::table::system::users;
use crate::table::text;

const HISTORIES: [&str; 5] = [
    ".bash_history",
    ".zsh_history",
    ".ash_history",
    ".sh_history",
    FISH,
];
const FISH: &str = ".local/share/fish/fish_history";
/// The most wanted lines of one history, from its end.
const HISTORY_LINES_MAX: usize = 1_000;

pub(super) fn read(selection: &mut Selection<'_>) {
    if !selection.wants_any(&[EventKind::History, EventKind::LogCleared]) {
        return;
    }
    let query = selection.query;
    let mut homes = users::homes(query, &mut selection.gaps);
    // Of accounts that share a home, its owner is named.
    homes.sort_by_key(|home| (home.folder.clone(), !home.is_owner));
    homes.dedup_by_key(|home| home.folder.clone());
    for (home, folder) in homes
        .iter()
        .filter_map(|home| Some((home, home.folder.as_ref()?)))
    {
        let nodes = HISTORIES.map(|name| disk::find(query, folder, name, &mut selection.gaps));
        for node in nodes.into_iter().flatten() {
            let (written_ms, user) = (selection.changed_ms(&node.stat), Some(home.user.clone()));
            if node.stat.st_size == 0
                || query.fence.resolve(&node.path).as_deref() == Ok(Path::new("/dev/null"))
            {
                selection.add(emptied(&node.path, written_ms, user));
                continue;
            }
            // A copy of a disk has new ctimes, and a history is matched with the logouts by this time.
            let written_ms = node
                .stat
                .st_mtime
                .saturating_mul(1000)
                .saturating_add(999)
                .min(written_ms);
            let is_wanted = selection.wants(EventKind::History)
                && query.wants("user", &*home.user)
                && written_ms >= selection.since_ms();
            let opened = is_wanted.then(|| node.open(query, Some(home.uid)));
            let Some((path, opened)) =
                opened.and_then(|opened| present(opened, &node.path, &mut selection.gaps))
            else {
                continue;
            };
            let (mut parser, mut last) = (history::Parser::default(), VecDeque::new());
            let mut fish = node
                .path
                .ends_with("fish_history")
                .then(history::FishParser::default);
            let read = text_log::lines(query, &opened, |bytes, number| {
                let line = text(bytes);
                let parsed = match &mut fish {
                    Some(fish) => fish.parse(&line),
                    None => parser
                        .parse(&line)
                        .map(|(time_ms, command)| (time_ms, command.to_owned())),
                };
                if let Some((time_ms, command)) = parsed
                    && may_be_wanted(selection, time_ms, &command)
                {
                    last.push_back((time_ms, command, number));
                    if last.len() > HISTORY_LINES_MAX {
                        last.pop_front();
                        selection.gaps.add(&path, "too_many");
                    }
                }
                &Prefilter::All
            });
            present(read, &path, &mut selection.gaps);
            for (time_ms, text, number) in last {
                let is_untimed = time_ms.is_none();
                selection.add(Source(&path, number).of(Record {
                    user: user.clone(),
                    text,
                    ..Record::new(time_ms.unwrap_or(written_ms), Event::History { is_untimed })
                }));
            }
        }
    }
}

/// Only the lines that can become rows count towards the limit, so a search covers a whole history.
fn may_be_wanted(selection: &Selection<'_>, time_ms: Option<i64>, command: &str) -> bool {
    let has_any = |terms: Vec<&str>| {
        mentions::of_command(command)
            .iter()
            .any(|named| terms.contains(&named.as_str()))
    };
    time_ms.is_none_or(|time_ms| selection.has_time(time_ms))
        && selection.sought("mentions").is_none_or(has_any)
}
