//! The ways back of an incident, and its watch. Each item disables the account that has the item's id as its name.

use std::fmt::Write as _;

use catalogue::contain::{ProposedWay, WayKind};
use catalogue::measure::Kind;
use engine::command::attack::{AttackCommand, Examination, Look, Response, Watch, Way};
use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::{Actor, Timestamp};

use super::{Words, World, agent, uuid};

const INCIDENT: IncidentId = IncidentId(1);

impl World {
    /// Whether the verb was one of these.
    pub(super) fn ways(&mut self, words: &Words<'_>) -> bool {
        let (plain, now) = (&words.plain, Timestamp(self.now));
        let host = words.named.get("on").copied().unwrap_or("a1");
        let item = |id: &str, is_chosen| Way {
            id: id.to_owned(),
            hosts: [agent(host)].into(),
            measure: Some((Kind::Account, id.to_owned())),
            is_chosen,
            ..Way::default()
        };
        let command = match words.verb {
            // examined WAY[:ITEM]... [on=HOST] [unread=HOST] [automatic=1]: the items are alternatives
            "examined" => {
                let ways = Vec::from_iter(plain.iter().map(|word| way(word, host)));
                let items = ways.iter().flat_map(|way| way.closed_by.iter().flatten());
                let unread = words.named.get("unread").map(|host| (*host).to_owned());
                AttackCommand::Examined(Box::new(Examination {
                    at: now,
                    hosts: [agent(host)].into(),
                    items: items.map(|id| item(id, false)).collect(),
                    ways,
                    gaps: unread.iter().cloned().collect(),
                    unread_hosts: unread.into_iter().collect(),
                    is_automatic: words.named.contains_key("automatic"),
                    ..Examination::default()
                }))
            }
            // carried-out RUN ITEM...
            "carried-out" => {
                self.now += 1;
                let response = Response {
                    run: RunId(uuid(plain[0])),
                    at: Timestamp(self.now),
                    ways: plain[1..].iter().map(|id| item(id, true)).collect(),
                    gaps: Vec::new(),
                    watch: Watch {
                        from: now,
                        until: now.plus_ms(86_400_000),
                        ..Watch::default()
                    },
                };
                AttackCommand::Contained(Box::new(response), Vec::new())
            }
            // sighted SIGN... [tries=COUNT]: the tries are refused logins
            "sighted" => {
                self.now += 1;
                let tries = (0..words.number("tries", 0)).map(|number| format!("try{number}"));
                AttackCommand::Looked(Look {
                    began: now,
                    returns: tries
                        .clone()
                        .chain(plain.iter().map(|sign| (*sign).to_owned()))
                        .collect(),
                    refused_logins: tries.collect(),
                    seen_ms: [(host.to_owned(), now.0.cast_signed())].into(),
                    ..Look::default()
                })
            }
            // As the leader's loop does.
            "report-blind-spots" => {
                let incident = self.state.incidents().get(INCIDENT).expect("an incident");
                AttackCommand::Blind(self.state.blind_spots(incident, now))
            }
            "containment" => {
                let incident = self.state.incidents().get(INCIDENT).expect("an incident");
                let state = self
                    .state
                    .containment(incident, now)
                    .map_or("none", |state| state.as_str());
                let ways = self.state.ways_back(incident, now).into_iter();
                let ways = String::from_iter(ways.map(|way| format!(" {}:{}", way.id, way.status.as_str())));
                writeln!(self.out, "{state}{ways}").expect("a string");
                return true;
            }
            // Each entry of the watch but that of a recovery is a page.
            "watch-entries" => {
                let incident = self.state.incidents().get(INCIDENT).expect("an incident");
                let entries = incident.timeline.iter().filter(|entry| entry.by == "watch");
                writeln!(self.out, "{} {}", entries.count(), incident.status()).expect("a string");
                return true;
            }
            _ => return false,
        };
        self.ask(Actor::Leader, command.about(INCIDENT));
        true
    }
}

fn way(word: &str, host: &str) -> ProposedWay {
    let mut parts = word.split(':').map(str::to_owned);
    let id = parts.next().expect("an id");
    ProposedWay {
        connection: None,
        kind: if id == "entry" {
            WayKind::Entry
        } else {
            WayKind::Credential
        },
        text: id.clone(),
        id,
        hosts: vec![host.to_owned()],
        closed_by: parts.map(|item| vec![item]).collect(),
        measure: None,
    }
}
