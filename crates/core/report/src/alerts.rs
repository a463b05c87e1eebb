//! What triage adds to a report: the incident's alerts, the reasons for its score, and who was told.

use engine::Timestamp;
use engine::state::incidents::EntryKind;
use serde_json::json;
use triage::Entity;

use crate::build::timeline_entry;
use crate::text::{Names, Text, count, name, quote, say, say_if_any, words};
use crate::timeline::{Kind, Milestone};
use crate::{BRIEF_LINES_MAX, Report, Section};

impl Report {
    pub(crate) fn add_alerts(&mut self) {
        let Some(alerts) = &self.incident.story else {
            return;
        };
        for row in &alerts.rows {
            for entity in row.subject.iter().chain(&row.entities) {
                match entity {
                    Entity::Host(host) if Some(entity) == row.subject.as_ref() => {
                        self.story.alerted_hosts.insert(host.clone())
                    }
                    Entity::Account(account) => self.story.alerted_accounts.insert(account.clone()),
                    _ => continue,
                };
            }
            let which = match row.alerts {
                1 => "alert".to_owned(),
                many => format!("first of {many} alerts"),
            };
            let text = format!(
                "{which} of {} ({}, {}): {}",
                row.product, row.severity, row.place, row.title
            );
            self.tables[Section::Timeline as usize].push(timeline_entry(
                Timestamp(row.first_ms),
                None,
                None,
                &text,
            ));
        }
        // The drawn timeline must keep room for the response.
        for row in alerts.gravest_rows().into_iter().take(BRIEF_LINES_MAX) {
            let text = say("The first alert {}{}.", [quote(&row.title), place(row)]);
            let mut milestone = Milestone::at(Timestamp(row.first_ms), Kind::Alert, text);
            if let Some(Entity::Host(host)) = &row.subject {
                milestone.hosts.insert(host.clone());
            }
            self.story.milestones.push(milestone);
        }
        for reason in &alerts.reasons {
            self.tables[Section::Score as usize].push(json!({
                "run": null, "step": "triage", "total": alerts.score, "points": reason.points,
                "fired": true, "rule": reason.text, "note": reason.text,
            }));
        }
    }

    pub(crate) fn alerts_in_words(&self) -> Option<Text> {
        let alerts = self.incident.story.as_ref()?;
        let gravest = *alerts.gravest_rows().first()?;
        let (first, last) = (self.when(alerts.first_ms), self.when(alerts.last_ms));
        let period = match alerts.first_ms / 1_000 == alerts.last_ms / 1_000 {
            true => say("at {}", [first]),
            false => say("from {} to {}", [first, last]),
        };
        Some(
            say(
                " The incident has {}, raised {}, and a score of {}.",
                [
                    count(alerts.alerts as usize, "alert", "alerts"),
                    period,
                    words(alerts.score.to_string()),
                ],
            ) + say(" The gravest is {}{}.", [quote(&gravest.title), place(gravest)]),
        )
    }

    pub(crate) fn calls_in_words(&self) -> Text {
        let (mut told, mut failed) = (Names::new(), Names::new());
        for entry in &self.incident.timeline {
            match entry.facts().kind {
                EntryKind::Notified(to) => told.insert(to),
                EntryKind::NotDelivered(to) => failed.insert(to),
                _ => continue,
            };
        }
        say_if_any("Cordon told {} of the incident. ", &told)
            + say_if_any("A message to {} was not delivered. ", &failed)
    }
}

fn place(row: &triage::StoryRow) -> Text {
    match row.subject {
        Some(_) => say(" about {}", [name(&row.place)]),
        None => Text::default(),
    }
}
