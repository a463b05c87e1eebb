//! Logins, sessions and programs.

use engine::access::{Account, Certificate, Invitation, Party};
use engine::command::{AccessCommand, CredentialCommand, SessionCommand};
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
            // invite PERSON CODE [lasts=MS] [replace=1]
            "invite" => CredentialCommand::Invite {
                invitation: Invitation {
                    person: id,
                    code: digest(plain[1]),
                    valid_ms: words.number("lasts", 3_600_000),
                },
                replaces: named.contains_key("replace"),
            },
            // accept-invitation CODE KEY [person=1]
            "accept-invitation" => CredentialCommand::AcceptInvitation {
                code: digest(plain[0]),
                key: digest(plain[1]),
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
            _ => return self.sessions(words),
        };
        let is_of_node = matches!(words.verb, "login" | "renew-program" | "accept-invitation");
        let actor = match is_of_node && !named.contains_key("person") {
            true => Actor::Node(NodeId(1)),
            false => self.actor.clone(),
        };
        self.ask(
            actor,
            Command::Access(Box::new(AccessCommand::Credential(command))),
        );
        true
    }

    fn sessions(&mut self, words: &Words<'_>) -> bool {
        let (plain, valid_ms) = (&words.plain, || words.number("lasts", 3_600_000));
        let command = match words.verb {
            // pair CODE [lasts=MS]
            "pair" => SessionCommand::Pair {
                device: "phone".to_owned(),
                code: digest(plain[0]),
                valid_ms: valid_ms(),
            },
            // redeem CODE KEY [person=1]
            "redeem" => SessionCommand::Redeem {
                code: digest(plain[0]),
                key: digest(plain[1]),
            },
            // sign-in SUBJECT KEY [lasts=MS] [person=1]
            "sign-in" => SessionCommand::Login {
                account: Account {
                    issuer: "idp".to_owned(),
                    subject: plain[0].to_owned(),
                },
                key: digest(plain[1]),
                valid_ms: valid_ms(),
            },
            // revoke-session [ID], sign-out ID
            "revoke-session" | "sign-out" => SessionCommand::End {
                id: plain.first().map(|id| id.parse().expect("a session's id")),
                is_sign_out: words.verb == "sign-out",
            },
            _ => return false,
        };
        let actor = match matches!(words.verb, "redeem" | "sign-in") && !words.named.contains_key("person") {
            true => Actor::Node(NodeId(1)),
            false => self.actor.clone(),
        };
        self.ask(actor, Command::Access(Box::new(AccessCommand::Session(command))));
        true
    }
}
