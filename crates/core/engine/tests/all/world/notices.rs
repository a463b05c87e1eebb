//! Notices with attributions, their questions, and precedents.

use std::fmt::Write as _;

use catalogue::signal::{Level, Signal};
use catalogue::trace::{Access, Attribution, Doubt, Origin, Response};
use engine::Actor;
use engine::command::notices::{Decision, NoticeCommand, Outcome, Question, Raised, Silence, Subject};
use engine::command::triage::{SettingsChange, TriageCommand};
use engine::id::RunId;
use engine::state::notices::{Notice, Status};

use super::{Words, World, agent, uuid};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn notices(&mut self, words: &Words<'_>) -> bool {
        let (plain, person) = (&words.plain, self.actor.clone());
        let id = || plain[0].parse::<u64>().expect("the number of a notice");
        let (actor, command) = match words.verb {
            "noticing" => {
                let mut change = SettingsChange {
                    is_on: Some(true),
                    ..SettingsChange::default()
                };
                change.notices.get_or_insert_default().is_on = true;
                self.ask(person, TriageCommand::Configure(change).into());
                return true;
            }
            // visit HOST ADDRESS RESPONSE DEED...: a signal, and the end of its trace
            "visit" => {
                let run = RunId(uuid(&format!("t{}", self.state.applied_index())));
                self.follow_signal(plain[0], run);
                (Actor::Leader, self.end_of_trace(run, plain))
            }
            // follow RUN HOST: a signal, whose trace is this run
            "follow" => {
                self.follow_signal(plain[1], RunId(uuid(plain[0])));
                return true;
            }
            // follow-again RUN NOTICE
            "follow-again" => {
                let notice = Subject::Notice(plain[1].parse().expect("the number of a notice"));
                (
                    Actor::Leader,
                    NoticeCommand::Follow(notice, RunId(uuid(plain[0]))),
                )
            }
            // conclude RUN HOST ADDRESS RESPONSE DEED...
            "conclude" => (
                Actor::Leader,
                self.end_of_trace(RunId(uuid(plain[0])), &plain[1..]),
            ),
            // verbs RUN: those of its records in the audit
            "verbs" => {
                let records = self.state.audit_before(u64::MAX, Some(RunId(uuid(plain[0]))));
                let mut verbs = Vec::from_iter(records.map(|record| record.verb.as_str()));
                verbs.reverse();
                let _ = writeln!(self.out, "  [{}]", verbs.join(" "));
                return true;
            }
            // notice NOTICE: its summary, whether it will be traced again, and whether it has a question
            "notice" => {
                let notice = self.state.notices().get(id()).expect("a notice");
                let summary = notice.traced.as_ref().map(|(_, summary)| summary);
                let (is_followed, is_asked) = (notice.trace_again_at.is_some(), notice.question.is_some());
                let _ = writeln!(self.out, "  {summary:?} followed={is_followed} asked={is_asked}");
                return true;
            }
            "question" => {
                let notice = self.state.notices().get(id()).expect("a notice");
                let question = Question {
                    run: RunId(uuid("ask")),
                    account: "ann".to_owned(),
                    address: None,
                    about: notice.in_question().cloned().map(Box::new),
                };
                (Actor::Leader, NoticeCommand::Ask(id(), question))
            }
            "reply" => (
                Actor::Leader,
                NoticeCommand::Answered(id(), Some(plain[1] == "yes")),
            ),
            "unconfirmed" => (Actor::Leader, NoticeCommand::Unconfirmed(id(), Silence::NoAnswer)),
            // opened NOTICE INCIDENT
            "opened" => (Actor::Leader, NoticeCommand::Opened(id(), plain[1].parse().ok())),
            "notice-dismiss" => (
                person,
                NoticeCommand::Decide(id(), Decision::Dismiss("ours".to_owned())),
            ),
            "notice-escalate" => (person, NoticeCommand::Decide(id(), Decision::Escalate)),
            "precedent-withdraw" => (person, NoticeCommand::Withdraw(id())),
            "notices" | "precedents" => {
                let notices = self.state.notices();
                let parts = if words.verb == "notices" {
                    Vec::from_iter(notices.all().map(|notice| status_of(notice).to_owned()))
                } else {
                    let all = notices.precedents(self.state.now());
                    Vec::from_iter(all.map(|(number, one)| format!("{number} used {}", one.uses)))
                };
                let _ = writeln!(self.out, "  [{}]", parts.join(" | "));
                return true;
            }
            _ => return false,
        };
        self.ask(actor, command.into());
        true
    }

    fn follow_signal(&mut self, host: &str, run: RunId) {
        let (host, number) = (agent(host), self.state.applied_index());
        let signal = Signal {
            rule: "new-login".to_owned(),
            title: String::new(),
            level: Level::High,
            time_ms: None,
            account: None,
            address: None,
            path: None,
            pid: None,
            container: None,
            likeness: number,
        };
        let raised = Raised {
            host: host.clone(),
            signals: vec![signal],
            left_out: 0,
        };
        self.ask(Actor::Leader, NoticeCommand::Raise(vec![raised]).into());
        self.ask(
            Actor::Leader,
            NoticeCommand::Follow(Subject::Host(host), run).into(),
        );
    }

    /// `plain` has the host, the address, the response and the deeds. After `+`, it has those of a further origin.
    fn end_of_trace(&self, run: RunId, plain: &[&str]) -> NoticeCommand {
        let origins = plain.split(|word| *word == "+");
        let attributions = Vec::from_iter(origins.map(|words| self.attribution(words)));
        NoticeCommand::Conclude {
            run,
            outcome: if attributions[0].response == Response::Page {
                Outcome::Intrusion
            } else {
                Outcome::UnknownVisitor
            },
            summary: format!("from {}", plain[1]),
            late_hosts: Default::default(),
            attributions,
        }
    }

    fn attribution(&self, plain: &[&str]) -> Attribution {
        let response: Response = serde_json::from_value(plain[2].into()).expect("a response");
        Attribution {
            origin: Some(Origin {
                access: Access::Login,
                account: Some("ann".to_owned()),
                credential: Some("SHA256:a".to_owned()),
                address: Some(plain[1].to_owned()),
                program: None,
            }),
            host: plain[0].to_owned(),
            began: self.state.now().to_string(),
            owner: Some("ann".to_owned()),
            doubts: vec![Doubt::NewAddress],
            deeds: plain[3..].iter().map(|deed| (*deed).to_owned()).collect(),
            is_grave: response >= Response::AskOrPage,
            response,
            precedent: None,
        }
    }
}

fn status_of(notice: &Notice) -> &'static str {
    match notice.status {
        Status::Unknown if notice.pages_at.is_some() => "will page",
        Status::Unknown => "listed",
        Status::Attributed => "attributed",
        Status::Dismissed { .. } => "dismissed",
        Status::Opening | Status::Incident(_) => "pages",
        Status::New | Status::Unread | Status::Explained => "other",
    }
}
