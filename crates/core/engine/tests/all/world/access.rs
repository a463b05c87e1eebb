//! People, the policy, revocations and the emergency stop.

use engine::Command;
use engine::access::{Certificate, Certificates, Party, Revocation, Scope};
use engine::command::{AccessCommand, RefusedCall, SignedPolicyChange};

use super::{Words, World, digest, uuid};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn access(&mut self, words: &Words<'_>) -> bool {
        let Words { plain, named, .. } = words;
        let operator = plain.first().copied().unwrap_or_default().to_owned();
        let roles = plain.iter().skip(1).map(|role| (*role).to_owned()).collect();
        let scope = named
            .get("site")
            .map(|site| Scope([("site".to_owned(), (*site).to_owned())].into()));
        let reason = named.get("reason").copied().unwrap_or("test").to_owned();
        let is_new = named.contains_key("new");
        let command = match words.verb {
            // introduce PERSON KEY SERIAL
            "introduce" => AccessCommand::Introduce(Certificate {
                party: Party::Operator,
                id: operator,
                key: digest(plain[1]),
                serial: plain[2].to_owned(),
                issued_at_ms: 0,
                expires_at_ms: None,
            }),
            // user-grant PERSON ROLE... [site=SITE] [new=1]
            "user-grant" => AccessCommand::Grant {
                operator,
                roles,
                scope,
                is_new,
            },
            "user-revoke" => AccessCommand::Withdraw { operator, roles },
            "user-scope" => AccessCommand::SetScope {
                operator,
                scope: scope.unwrap_or_default(),
            },
            // policy JSON
            "policy" => AccessCommand::SetPolicy {
                change: serde_json::from_str(plain[0]).expect("a change of the policy"),
                reason,
            },
            // signed-policy NAME JSON [cluster=NAME] [lasts=MS]
            "signed-policy" => AccessCommand::SetSignedPolicy(SignedPolicyChange {
                sha256: digest(plain[0]),
                cluster: uuid(named.get("cluster").unwrap_or(&"cluster")),
                expires_at: engine::Timestamp(self.now + words.number("lasts", 1_000)),
                change: serde_json::from_str(plain[1]).expect("a change of the policy"),
                reason,
            }),
            "withdraw" => AccessCommand::WithdrawRequest {
                approval: plain[0].parse().expect("an approval's id"),
                reason,
            },
            // revoke-operator ID [key=KEY | serial=SERIAL | before=MS] [new=1]
            "revoke-operator" | "revoke-coordinator" => {
                let party = if words.verb == "revoke-operator" {
                    Party::Operator
                } else {
                    Party::Coordinator
                };
                let certificates = match (named.get("key"), named.get("serial"), named.get("before")) {
                    (Some(key), ..) => Certificates::Key(digest(key)),
                    (_, Some(serial), _) => Certificates::Serial((*serial).to_owned()),
                    (.., Some(_)) => Certificates::IssuedBefore(words.number("before", 0)),
                    _ => Certificates::All,
                };
                AccessCommand::Revoke {
                    revocation: Revocation {
                        party,
                        id: operator,
                        certificates,
                        reason,
                    },
                    is_new,
                }
            }
            "stop-all" => AccessCommand::StopAll { reason },
            "lift-stop" => AccessCommand::LiftStop { reason },
            "read-evidence" => AccessCommand::ReadEvidence {
                sha256: digest(plain[0]),
            },
            // refused CALLER CALL [HOST]
            "refused" => {
                let call = RefusedCall {
                    caller: operator,
                    call: plain[1].to_owned(),
                    why: reason,
                    hosts: plain.iter().skip(2).map(|host| super::agent(host)).collect(),
                    count: 1,
                };
                self.ask(
                    engine::Actor::Leader,
                    Command::Access(Box::new(AccessCommand::Refused(vec![call]))),
                );
                return true;
            }
            _ => return self.credentials(words),
        };
        self.ask(self.actor.clone(), Command::Access(Box::new(command)));
        true
    }
}
