//! Roles, and what people answer.

use engine::Command;
use engine::command::{AnswerContent, GiveAnswer};
use engine::id::ApprovalId;

use super::{Words, World, digest};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn people(&mut self, words: &Words<'_>) -> bool {
        let &Words {
            verb,
            ref plain,
            ref named,
            ..
        } = words;
        match verb {
            "grant" | "revoke-role" => {
                let (operator, role) = (plain[0].to_owned(), plain[1].to_owned());
                let command = match verb {
                    "grant" => Command::GrantRole { operator, role },
                    _ => Command::RevokeRole { operator, role },
                };
                self.ask(self.actor.clone(), command);
            }
            // approve ID [reason=WORD] [binding=old] [signed=MS]; deny ID; go-ahead ID; answer ID JSON
            "approve" | "deny" | "answer" | "go-ahead" => {
                let approval: ApprovalId = plain[0].parse().expect("an approval's id");
                let known = self.state.approval(approval).map(|a| a.binding);
                let binding = match named.get("binding") {
                    Some(other) => digest(other),
                    None => known.unwrap_or_default(),
                };
                let said = match verb {
                    "approve" => AnswerContent::Approve,
                    "deny" => AnswerContent::Deny,
                    "go-ahead" => AnswerContent::GoAhead,
                    _ => AnswerContent::Fill(serde_json::from_str(plain[1]).expect("JSON")),
                };
                let reason = named
                    .get("reason")
                    .map_or("seen", |reason| reason.trim_matches('"'));
                self.ask(
                    self.actor.clone(),
                    Command::Answer(Box::new(GiveAnswer {
                        approval,
                        binding,
                        said,
                        signature: named
                            .get("signed")
                            .map(|ms| self.sign(approval, ms.parse().expect("ms"))),
                        reason: reason.into(),
                    })),
                );
            }
            _ => return false,
        }
        true
    }
}
