//! Legal holds.

use std::fmt::Write as _;

use engine::Command;
use engine::command::{Kept, RetentionCommand};
use engine::id::RunId;

use super::{Words, World, digest, uuid};

impl World {
    /// Whether the verb was one of these. A thing is written `incident:1`, `run:NAME` or `file:NAME`.
    pub(super) fn retention(&mut self, words: &Words<'_>) -> bool {
        let plain = &words.plain;
        let reason = words.named.get("reason").copied().unwrap_or("test").to_owned();
        let command = match words.verb {
            // hold THING [COVERED...]
            "hold" => RetentionCommand::AddHold {
                on: kept(plain[0]),
                covers: plain[1..].iter().copied().map(kept).collect(),
                reason,
            },
            "unhold" => RetentionCommand::RemoveHold {
                on: kept(plain[0]),
                reason,
            },
            // held THING...: prints those that a hold covers
            "held" => {
                let held = plain.iter().copied().filter(|thing| match kept(thing) {
                    Kept::Incident(id) => self.state.is_incident_held(id),
                    Kept::Run(id) => self.state.is_run_held(&id),
                    file @ Kept::File(_) => self.state.hold_over(file).is_some(),
                });
                let _ = writeln!(self.out, "  [{}]", Vec::from_iter(held).join(" "));
                return true;
            }
            "held-runs" => {
                let runs = self.state.runs_newest_first();
                let held = runs.filter(|run| self.state.is_run_held(&run.id));
                let _ = writeln!(self.out, "  {}", held.count());
                return true;
            }
            _ => return false,
        };
        self.ask(self.actor.clone(), Command::Retention(Box::new(command)));
        true
    }
}

fn kept(word: &str) -> Kept {
    match word.split_once(':') {
        Some(("incident", number)) => Kept::Incident(number.parse().expect("a number")),
        Some(("run", name)) => Kept::Run(RunId(uuid(name))),
        Some(("file", name)) => Kept::File(digest(name)),
        _ => panic!("{word} is not KIND:NAME"),
    }
}
