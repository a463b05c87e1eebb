//! The archive: what the leader chooses, and that all of it can be recalled.

use std::fmt::Write as _;

use engine::command::{ArchiveCommand, Selection};
use engine::id::RunId;
use engine::state::archive::{Batch, Item};
use engine::{Actor, Command, State, Timestamp};

use super::{Words, World, short, uuid};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn archive(&mut self, words: &Words<'_>) -> bool {
        let command = match words.verb {
            // archive: moves what the leader chooses
            "archive" if words.plain.is_empty() => {
                let Some(selection) = engine::archive::select(&self.state, Timestamp(self.now)) else {
                    let _ = writeln!(self.out, "  nothing");
                    return true;
                };
                ArchiveCommand::Move(selection)
            }
            // archive RUN... [behind=ENTRIES]: what a leader chose earlier
            "archive" => ArchiveCommand::Move(Selection {
                seen_index: self.state.applied_index() - words.number("behind", 0),
                runs: words.plain.iter().map(|name| RunId(uuid(name))).collect(),
                ..Selection::default()
            }),
            "archive-expire" => ArchiveCommand::Expire(words.plain[0].parse().expect("a number")),
            _ => return false,
        };
        self.ask(Actor::Leader, Command::Archive(Box::new(command)));
        true
    }

    /// Prints a batch, and checks that its stored form brings back what the state had.
    pub(super) fn show_batch(&mut self, batch: &Batch, before: &State) {
        let (mut recalled, mut names) = (self.state.clone(), Vec::new());
        for item in &batch.items {
            let stored = Item::decode(&item.encode()).expect("an item can be read again");
            recalled.recall(stored).expect("an item can be recalled");
            match item {
                Item::Tree(tree) => names.extend(tree.runs.iter().map(|run| short(run.id))),
                Item::Incident(incident) => names.push(incident.id.to_string()),
                Item::Audit(_) | Item::Manifest(..) => {}
            }
        }
        assert!(recalled.runs_newest_first().eq(before.runs_newest_first()));
        assert_eq!(recalled.incidents(), before.incidents());
        names.sort();
        let _ = writeln!(self.out, "  batch {}: {}", batch.number, names.join(" "));
    }
}
