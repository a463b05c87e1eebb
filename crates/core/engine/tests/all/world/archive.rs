//! The archive: what the leader chooses, and that all of it can be recalled.

use std::fmt::Write as _;

use engine::command::{ArchiveCommand, CustodyRecord, RetentionCommand, ReturnedCustody, Selection};
use engine::id::{NodeId, RunId};
use engine::state::history::archive::{Batch, Item};
use engine::{Actor, Command, State, Timestamp};

use super::{Words, World, digest, short, uuid};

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
            // return PART FILE: the records of that file, whether they are still in the archive or not
            "return" => {
                let part = &self.custody_parts[words.plain[0].parse::<usize>().expect("a number") - 1];
                let is_wanted = |record: &CustodyRecord| record.sha256() == digest(words.plain[1]);
                let records = (0..).zip(part.records.iter().cloned());
                let returned = ReturnedCustody {
                    records: records.filter(|(_, record)| is_wanted(record)).collect(),
                    ..self.state.custody_in(part.clone(), is_wanted)
                };
                let command = Command::Retention(Box::new(RetentionCommand::Return(returned)));
                self.ask(Actor::Node(NodeId(1)), command);
                return true;
            }
            "old-parts" => {
                let parts = Vec::from_iter(self.state.old_custody_parts(Timestamp(self.now)));
                let _ = writeln!(self.out, "  {parts:?}");
                return true;
            }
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
                Item::Custody(part) => {
                    names.push(format!("custody:{}", part.records.len()));
                    self.custody_parts.push(part.clone());
                }
                Item::Audit(_) | Item::Manifest(..) => {}
            }
        }
        assert!(recalled.runs_newest_first().eq(before.runs_newest_first()));
        assert_eq!(recalled.incidents(), before.incidents());
        assert!(self.state.held().eq(before.held()));
        assert_eq!(recalled.evidence().count(), before.evidence().count());
        assert_eq!(recalled.handed_in().count(), before.handed_in().count());
        names.sort();
        let _ = writeln!(self.out, "  batch {}: {}", batch.number, names.join(" "));
    }
}
