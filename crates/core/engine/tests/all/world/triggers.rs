//! Events as a node takes them, and what triggers have counted.

use std::fmt::Write as _;

use engine::command::{
    ChangeHook, Command, Delivery, HookChange, HookCredential, HookFormat, HookSettings, Schedule,
};
use engine::events::{Source, match_triggers, read, read_any};
use engine::id::{NodeId, RequestId, TriggerId};
use engine::{Actor, Timestamp};

use super::{World, digest, short, uuid};

impl World {
    /// `events [stale] [webhook=NAME] JSON...`, a line of events: weighed, then committed. `stale`: by a node to which
    /// nothing has been said of what listens now.
    pub(super) fn events(&mut self, rest: &str) {
        let (stale, rest) = match rest.strip_prefix("stale ") {
            Some(rest) => (true, rest),
            None => (false, rest),
        };
        let (webhook, rest) = match rest
            .strip_prefix("webhook=")
            .and_then(|rest| rest.split_once(' '))
        {
            Some((name, rest)) => (Some(name), rest),
            None => (None, rest),
        };
        let mut events = Vec::new();
        for value in serde_json::Deserializer::from_str(rest).into_iter::<serde_json::Value>() {
            let text = value.expect("JSON").to_string();
            let event = match webhook {
                Some(name) => read_any(&text, Source::Webhook(name.to_owned())),
                None => read(&text, None),
            };
            match event {
                Ok(event) => events.push(event),
                Err(why) => {
                    let _ = writeln!(self.out, "  no event: {why}");
                }
            }
        }
        let matched_events = match_triggers(&self.state, Timestamp(self.now), &events);
        for (number, matched) in matched_events.matched.iter().enumerate() {
            for problem in &matched.problems {
                let _ = writeln!(self.out, "  event {number}: {problem}");
            }
        }
        let Some(mut command) = matched_events.command else {
            let _ = writeln!(self.out, "  nothing listens");
            return;
        };
        if stale {
            command.listeners -= 1;
        }
        self.ask(self.actor.clone(), Command::Events(Box::new(command)));
    }

    /// A person does `create` or `rotate` to the hook `edr`. Any other text is an event that the hook delivers.
    pub fn use_hook(&mut self, person: &str, text: &str) {
        let (name, credential) = ("edr".to_owned(), HookCredential::Token(digest(person)));
        let settings = HookSettings {
            format: HookFormat::Mapping(name.clone()),
            signature: None,
            events_per_second: 1,
            retry_window_ms: 0,
            secret_in_url: false,
        };
        let change = match text {
            "create" => HookChange::Create(settings, credential),
            "rotate" => HookChange::Rotate {
                credential,
                overlap_ms: 0,
            },
            event => {
                let events = [read(event, None).expect("an event")];
                let mut taken = match_triggers(&self.state, Timestamp(self.now), &events)
                    .command
                    .expect("a listener");
                taken.delivery = Some(Delivery {
                    hook: name,
                    key: digest(event),
                    request: RequestId(uuid("hook")),
                    events: 1,
                    remembered: Vec::new(),
                });
                return self.ask(Actor::Node(NodeId(1)), Command::Events(Box::new(taken)));
            }
        };
        self.ask(
            Actor::Operator(person.to_owned()),
            Command::Hook(Box::new(ChangeHook { name, change })),
        );
    }

    /// `schedule PLAYBOOK/N [due=MS] [next=MS]`, after the world's beginning.
    pub(super) fn schedule(&mut self, id: &str, due: Option<u64>, next: Option<u64>) {
        let trigger: TriggerId = id.parse().expect("PLAYBOOK/N");
        let version = self
            .state
            .triggers()
            .get(&trigger)
            .map_or(0, |trigger| trigger.version);
        let at = |ms: Option<u64>| ms.map(|ms| Timestamp(1_000_000 + ms));
        let times = Schedule {
            trigger,
            version,
            due: at(due),
            next: at(next),
        };
        self.ask(Actor::Leader, Command::Schedule(times));
    }

    pub(super) fn show_triggers(&mut self) {
        for trigger in self.state.triggers().iter() {
            let counts = &trigger.counts;
            let (seen, counted) = trigger.keys();
            let state = match &trigger.disabled {
                Some(held) => format!("held back by {} ({})", held.by, held.reason),
                None => "armed".to_owned(),
            };
            let others = [
                (counts.dropped, "dropped"),
                (counts.refused, "refused"),
                (counts.broken, "broken"),
                (counts.evicted, "evicted"),
                (counts.missed, "missed"),
            ];
            let others: String = others
                .iter()
                .filter(|(count, _)| *count > 0)
                .map(|(count, what)| format!(" {what} {count}"))
                .collect();
            let problem = trigger
                .problem
                .as_ref()
                .map_or(String::new(), |(_, why)| format!(" problem {why:?}"));
            let run = trigger
                .last_run
                .map_or(String::new(), |run| format!(" last {}", short(run)));
            let next = trigger
                .next_at
                .map_or(String::new(), |at| format!(" next {}", at.0 - 1_000_000));
            let _ = writeln!(
                self.out,
                "  {} v{} {state}: matched {} fired {} deduplicated {}{others} keys {seen}/{counted}{next}{run}{problem}",
                trigger.id, trigger.version, counts.matched, counts.fired, counts.deduplicated
            );
        }
    }
}
