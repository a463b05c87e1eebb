//! Legal holds, and the deletion of evidence.

use std::fmt::Write as _;

use engine::command::{Custody, Kept, NewPack, RecordKey, RetentionCommand};
use engine::id::{NodeId, RunId};
use engine::{Actor, Command, Timestamp};

use super::{Words, World, agent, digest, uuid};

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
            "delete" => RetentionCommand::Delete {
                of: kept(plain[0]),
                reason,
            },
            // expire [SUBMITTED-FILE...]: what the leader finds, or what it had found earlier
            "expire" if plain.is_empty() => {
                RetentionCommand::Expire(self.state.expired_evidence(Timestamp(self.now), usize::MAX))
            }
            "expire" => RetentionCommand::Expire(
                plain
                    .iter()
                    .map(|name| RecordKey::Submitted(digest(name)))
                    .collect(),
            ),
            // moved FILE... [ago=MS]
            "moved" => RetentionCommand::Moved {
                files: plain.iter().copied().map(digest).collect(),
                stored_by: Timestamp(self.now - words.number("ago", 0)),
            },
            // shared [RUN/STEP/HOST FILE]... [pack=FILE lists=FILE,...]
            "shared" => RetentionCommand::Shared {
                pack: words.named.get("pack").map(|name| NewPack {
                    sha256: digest(name),
                    size_bytes: 9,
                    nodes: vec![NodeId(1), NodeId(2)],
                    lists: words.named["lists"].split(',').map(digest).collect(),
                }),
                records: Vec::from_iter(plain.chunks(2).map(|pair| Custody {
                    sha256: digest(pair[1]),
                    size_bytes: 3,
                    agent: agent(pair[0].rsplit('/').next().expect("a host")),
                    path: b"list.jsonl".to_vec(),
                    task: self.key(pair[0]).task,
                    collected_at: Timestamp(self.now),
                    changed_during_read: false,
                    metadata: None,
                    stored_at: None,
                    nodes: Vec::new(),
                })),
            },
            // copied FILE NODE
            "copied" => RetentionCommand::Copied {
                sha256: digest(plain[0]),
                nodes: vec![NodeId(plain[1].parse().expect("a node"))],
            },
            // removed FILE NODE [behind=ENTRIES]
            "removed" => RetentionCommand::Removed {
                node: NodeId(plain[1].parse().expect("a node")),
                files: vec![digest(plain[0])],
                seen_index: self.state.applied_index() - words.number("behind", 0),
            },
            // resume-retention [behind=ENTRIES]
            "resume-retention" => RetentionCommand::Resume {
                pause_index: self.state.retention_pause().expect("a pause").index - words.number("behind", 0),
                reason,
            },
            "level" => {
                let to = plain.first().map_or(2, |to| to.parse().expect("a level"));
                self.ask(Actor::Leader, Command::RaiseLevel { to });
                return true;
            }
            // files NAME...: prints how many records each has, or that it was deleted, and who must remove a copy
            "files" => {
                let describe = |name: &&str| {
                    let sha256 = digest(name);
                    let owes = |node: &NodeId| {
                        self.state
                            .removals_owed_by(*node, None)
                            .any(|owed| owed == sha256)
                    };
                    let owing = self.state.removals_owed().map(|(node, _)| node).filter(owes);
                    let records = match self.state.deletion_of(&sha256) {
                        Some(_) => "deleted".to_owned(),
                        None => self.state.custody_count(Kept::File(sha256)).to_string(),
                    };
                    owing.fold(format!("{name}:{records}"), |text, node| {
                        format!("{text}-{}", node.0)
                    })
                };
                let all = Vec::from_iter(plain.iter().map(describe));
                let _ = writeln!(self.out, "  {}", all.join(" "));
                return true;
            }
            _ => return false,
        };
        let actor = match command.is_by_person() {
            true => self.actor.clone(),
            false => Actor::Node(NodeId(1)),
        };
        self.ask(actor, Command::Retention(Box::new(command)));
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
