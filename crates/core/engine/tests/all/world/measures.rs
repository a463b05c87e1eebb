//! Stored measures, and the tasks that keep them up.

use std::fmt::Write as _;

use catalogue::contain::{ProposedWay, WayKind};
use catalogue::measure::Kind;
use engine::active::consequences::of_rollback;
use engine::command::attack::{AttackCommand, Examination};
use engine::command::incidents::IncidentId;
use engine::command::{Report, ReportBody};
use engine::id::{NodeId, RunId};
use engine::state::measures::ReadBack;
use engine::{Actor, Command, Timestamp};

use super::{Words, World, agent, uuid};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn measures(&mut self, words: &Words<'_>) -> bool {
        let plain = &words.plain;
        match words.verb {
            // handed HOST
            "handed" => {
                let all = self.state.assignments(&agent(plain[0]));
                let text = String::from_iter(
                    all.iter()
                        .map(|one| format!("{} {}\n", one.action, one.parameters)),
                );
                self.out += if text.is_empty() { "none\n" } else { &text };
            }
            // does HOST STATUS [code=CODE]: the outcome of its first assignment
            "does" => {
                let (agent, node) = (agent(plain[0]), NodeId(1));
                let key = self.state.assignments(&agent)[0].key;
                let reports = vec![Report {
                    agent,
                    key,
                    body: ReportBody::Ended(super::reports::outcome(words)),
                }];
                self.ask(Actor::Node(node), Command::Reports { node, reports });
            }
            // comes-back RUN
            "comes-back" => {
                let run = self.state.run(&RunId(uuid(plain[0]))).expect("a run");
                for one in of_rollback(&self.state, self.state.view_of(""), run) {
                    writeln!(self.out, "{}", one.text).expect("a string");
                }
            }
            // reads READING: of the first account behind a connection
            "reads" => {
                self.now += 1;
                let measures = self.state.measures().into_owned();
                let (key, measure) = measures
                    .behind_connections(Kind::Account)
                    .next()
                    .expect("a measure");
                let reading = serde_json::from_value(plain[0].into()).expect("a reading");
                let read = ReadBack {
                    key: key.clone(),
                    id: measure.id,
                    began: Timestamp(self.now),
                    reading,
                };
                self.ask(Actor::Leader, Command::ReadBack(Box::new(read)));
            }
            // relies-on ACCOUNT: INC-1 finds it disabled on a1
            "relies-on" => {
                let way = ProposedWay {
                    connection: None,
                    id: plain[0].to_owned(),
                    kind: WayKind::Credential,
                    text: String::new(),
                    hosts: vec!["a1".to_owned()],
                    closed_by: Vec::new(),
                    measure: Some((Kind::Account, plain[0].to_owned())),
                };
                let found = Examination {
                    at: Timestamp(self.now),
                    ways: vec![way],
                    ..Examination::default()
                };
                self.ask(
                    Actor::Leader,
                    AttackCommand::Examined(Box::new(found)).about(IncidentId(1)),
                );
            }
            _ => return false,
        }
        true
    }
}
