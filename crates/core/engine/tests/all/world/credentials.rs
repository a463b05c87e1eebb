//! Logins and programs.

use engine::access::{Account, Certificate, Party};
use engine::command::{AccessCommand, CredentialCommand};
use engine::id::NodeId;
use engine::{Actor, Command};

use super::{Words, World, digest};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn credentials(&mut self, words: &Words<'_>) -> bool {
        let Words { plain, named, .. } = words;
        let id = plain.first().copied().unwrap_or_default().to_owned();
        let account = || Account {
            issuer: named.get("issuer").copied().unwrap_or("idp").to_owned(),
            subject: plain[1].to_owned(),
        };
        let command = match words.verb {
            // link PERSON SUBJECT [new=1]
            "link" => CredentialCommand::Link {
                operator: id,
                account: account(),
                is_new: named.contains_key("new"),
            },
            "unlink" => CredentialCommand::Unlink { operator: id },
            // login PERSON SUBJECT KEY [issuer=ISSUER] [person=1]
            "login" => CredentialCommand::Login {
                operator: id,
                account: account(),
                key: digest(plain[2]),
            },
            // program ID KEY [replace=1]
            "program" => CredentialCommand::AddProgram {
                program: id,
                key: digest(plain[1]),
                replaces: named.contains_key("replace"),
            },
            // renew-program ID KEY NEXT [person=1]
            "renew-program" => CredentialCommand::RenewProgram {
                current: Certificate {
                    party: Party::Operator,
                    id,
                    key: digest(plain[1]),
                    serial: plain[1].to_owned(),
                    issued_at_ms: 0,
                    expires_at_ms: None,
                },
                next: digest(plain[2]),
            },
            _ => return false,
        };
        let actor = match matches!(words.verb, "login" | "renew-program") && !named.contains_key("person") {
            true => Actor::Node(NodeId(1)),
            false => self.actor.clone(),
        };
        self.ask(
            actor,
            Command::Access(Box::new(AccessCommand::Credential(command))),
        );
        true
    }
}
