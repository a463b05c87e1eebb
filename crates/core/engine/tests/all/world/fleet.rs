//! The cluster's members, and the hosts.

use std::sync::Arc;

use engine::command::{
    HostStatus, NodeInfo, RenewIdentity, ReportedIsolation, SessionClosed, SessionOpened, ShownMachine,
};
use engine::id::NodeId;
use engine::{Actor, Command, Timestamp};

use super::{Words, World, agent, digest, uuid};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn fleet(&mut self, words: &Words<'_>) -> bool {
        let &Words {
            verb,
            ref plain,
            ref named,
            ..
        } = words;
        match verb {
            "bootstrap" => {
                let nodes = (1..=3)
                    .map(|n| NodeInfo {
                        node: NodeId(n),
                        name: format!("c{n}"),
                        peer_endpoint: format!("c{n}:7402"),
                        agent_endpoint: format!("c{n}:7401"),
                        operator_endpoint: format!("c{n}:7400"),
                        enroll_endpoint: format!("c{n}:7403"),
                    })
                    .collect();
                let cluster = uuid(named.get("id").unwrap_or(&"cluster"));
                self.ask(
                    Actor::Leader,
                    Command::Bootstrap {
                        admin: named.get("admin").map(|admin| (*admin).to_owned()),
                        policy: named.get("approvers").map(|approvers| {
                            Box::new(engine::access::PolicyChange::founding(
                                approvers.parse().expect("a number"),
                            ))
                        }),
                        cluster,
                        trust_domain: "cordon.test".into(),
                        nodes,
                    },
                );
            }
            "put-node" => {
                let at = |port: u32| format!("{}:{port}", plain[1]);
                let node = NodeInfo {
                    node: NodeId(plain[0].parse().expect("a node")),
                    name: plain[1].into(),
                    peer_endpoint: at(7402),
                    agent_endpoint: at(7401),
                    operator_endpoint: at(7400),
                    enroll_endpoint: at(7403),
                };
                self.ask(self.actor.clone(), Command::PutNode(node));
            }
            "node-leaves" => self.ask(
                self.actor.clone(),
                Command::NodeLeaves {
                    node: NodeId(plain[0].parse().expect("a node")),
                    lose_evidence: named.contains_key("lose"),
                },
            ),
            "remove-node" => self.ask(
                self.actor.clone(),
                Command::RemoveNode {
                    node: NodeId(plain[0].parse().expect("a node")),
                },
            ),
            "token" => {
                let command = Command::CreateToken {
                    rule: engine::command::JoinRule {
                        confirm_prefix: named.get("prefix").map(|prefix| (*prefix).to_owned()),
                        retire_after_ms: named.get("retire").map(|ms| ms.parse().expect("milliseconds")),
                        allows_replace: named.contains_key("replace"),
                    },
                    id: plain[0].into(),
                    hash: digest(plain[0]),
                    uses: words.number("uses", 1) as u32,
                    expires_at: Timestamp(self.now + words.number("ttl", 600) * 1000),
                    labels: named
                        .get("label")
                        .map(|l| ("role".to_owned(), (*l).to_owned()))
                        .into_iter()
                        .collect(),
                    agent: named.get("agent").map(|a| agent(a)),
                };
                self.ask(self.actor.clone(), command);
            }
            // replacement TOKEN AGENT
            "replacement" => {
                let command = Command::CreateReplacement {
                    id: plain[0].into(),
                    hash: digest(plain[0]),
                    expires_at: Timestamp(self.now + 600_000),
                    agent: agent(plain[1]),
                };
                self.ask(self.actor.clone(), command);
            }
            // come-back AGENT current=KEY next=KEY life=LIFE [mark=MARK] [issued=MS]
            "come-back" => {
                let renewal = RenewIdentity {
                    agent: agent(plain[0]),
                    current: digest(named["current"]),
                    next: digest(named["next"]),
                    machine: machine(words).expect("a life"),
                    issued_at: named
                        .get("issued")
                        .map(|ms| Timestamp(ms.parse().expect("a time"))),
                };
                self.ask(Actor::Node(NodeId(1)), Command::RenewIdentity(Box::new(renewal)));
            }
            // split AGENT [machine=NUMBER] [as=ID]
            "split" => {
                let command = Command::SplitAgent {
                    agent: agent(plain[0]),
                    machine: named.get("machine").map(|n| n.parse().expect("a number")),
                    becomes: named.get("as").map(|id| agent(id)),
                };
                self.ask(self.actor.clone(), command);
            }
            // pods AGENT NAMESPACE/POD... [critical=NAMESPACE/POD]
            "pods" => {
                let container = |pod: &&str| catalogue::container::Summary {
                    name: "app".into(),
                    pod: (*pod).into(),
                    is_critical: named.get("critical") == Some(pod),
                    ..Default::default()
                };
                let containers = plain[1..].iter().map(container).collect();
                self.report_status(
                    plain[0],
                    HostStatus {
                        accepts_passkeys: false,
                        containers,
                        ..HostStatus::default()
                    },
                );
            }
            "revoke-token" => self.ask(self.actor.clone(), Command::RevokeToken { id: plain[0].into() }),
            "enroll" => self.ask(
                Actor::Node(NodeId(1)),
                Command::Enroll {
                    token: digest(plain[0]),
                    key: digest(named["key"]),
                    hostname: (*named.get("host").unwrap_or(&"")).into(),
                    names_itself: named.contains_key("own"),
                },
            ),
            "renew" => self.ask(
                Actor::Node(NodeId(1)),
                Command::RenewKey {
                    agent: agent(plain[0]),
                    current: digest(named["current"]),
                    next: digest(named["next"]),
                },
            ),
            "confirm" => self.ask(
                self.actor.clone(),
                Command::ConfirmAgent {
                    agent: agent(plain[0]),
                    replaces: named.get("replace").map(|id| agent(id)),
                },
            ),
            "revoke-agent" => self.ask(
                self.actor.clone(),
                Command::RevokeAgent {
                    agent: agent(plain[0]),
                    reason: "stolen".into(),
                },
            ),
            "attach" => {
                let id = agent(plain[0]);
                let running = named.get("running").map(|at| self.key(at)).into_iter().collect();
                let node = NodeId(words.number("node", 1));
                let opened = SessionOpened {
                    key: named.get("key").map_or_else(
                        || self.state.agent(&id).map_or(digest("none"), |a| a.key),
                        |k| digest(k),
                    ),
                    agent: id,
                    session: words.number("session", 1),
                    version: "0.1.0".into(),
                    boot_id: (*named.get("boot").unwrap_or(&"boot")).into(),
                    facts: format!(r#"{{"os":"{}"}}"#, named.get("os").unwrap_or(&"linux")),
                    running,
                    status: named.get("isolated").map(|ms| HostStatus {
                        accepts_passkeys: false,
                        signatures: 0,
                        measures: None,
                        containers: vec![],
                        isolation: Some(ReportedIsolation {
                            left_ms: ms.parse().expect("milliseconds"),
                            allowed: vec![],
                            runs: vec![],
                        }),
                        problems: vec![],
                    }),
                    machine: machine(words),
                };
                self.ask(
                    Actor::Node(node),
                    Command::Sessions {
                        node,
                        opened: vec![opened],
                        closed: vec![],
                        facts: vec![],
                        statuses: vec![],
                    },
                );
            }
            "detach" => {
                let node = NodeId(words.number("node", 1));
                let closed = vec![SessionClosed {
                    agent: agent(plain[0]),
                    session: words.number("session", 1),
                }];
                self.ask(
                    Actor::Node(node),
                    Command::Sessions {
                        node,
                        opened: vec![],
                        closed,
                        facts: vec![],
                        statuses: vec![],
                    },
                );
            }
            // constant NAME [JSON]: without a value it is removed
            "constant" => {
                let value = plain.get(1).map(|text| Arc::from(*text));
                let name = plain[0].to_owned();
                self.ask(self.actor.clone(), Command::SetConstant { name, value });
            }
            // document KIND NAME [TEXT]: without a text it is removed
            "document" => {
                let set = engine::command::SetDocument {
                    actions: Vec::new(),
                    kind: plain[0].parse().expect("a kind"),
                    name: plain[1].to_owned(),
                    text: plain.get(2).map(|text| Arc::from(*text)),
                };
                self.ask(self.actor.clone(), Command::SetDocument(set));
            }
            // labels AGENT [NAME VALUE]... [old=1]: `old` is an entry of an earlier version
            "labels" => {
                let label = |pair: &[&str]| (pair[0].to_owned(), pair[1].to_owned());
                let command = Command::SetLabels {
                    agent: agent(plain[0]),
                    labels: plain[1..].chunks(2).map(label).collect(),
                    guards_device_uid: !named.contains_key("old"),
                };
                self.ask(self.actor.clone(), command);
            }
            _ => return false,
        }
        true
    }
}

/// The machine of a session, where its line names a life: life=LIFE [mark=MARK] [next=MARK] [hardware=ID] [system=ID].
fn machine(words: &Words<'_>) -> Option<ShownMachine> {
    let named = &words.named;
    let text = |name: &str| (*named.get(name).unwrap_or(&"")).to_owned();
    Some(ShownMachine {
        life: (*named.get("life")?).to_owned(),
        mark: named.get("mark").map(|mark| digest(mark)),
        next_mark: named.get("gives").map(|mark| digest(mark)),
        hardware: text("hardware"),
        system_id: text("system"),
        hostname: text("hostname"),
        address: text("address"),
    })
}
