//! The first page: what happened, what was done by whom, and what is still open, in sentences.

use catalogue::trace::Certainty;
use engine::command::incidents::IncidentVerdict;

use crate::deeds::Deed;
use crate::markup::Markup;
use crate::story::actor;
use crate::text::{
    Names, Text, count, list, list_of, name, quote, quote_if_any, say, say_if_any, with_quotation_marks,
    words,
};
use crate::{BRIEF_LINES_MAX, MILESTONES_MAX, Report, measures, time};

impl Report {
    /// With a story, the first page is about the attack, and the response follows on the next one.
    pub(crate) fn brief(&self, markup: Markup) -> String {
        let (facts, summary) = (markup.facts(&self.facts()), self.incident.summary());
        let paragraphs =
            |texts: &[Text]| String::from_iter(texts.iter().map(|text| markup.paragraph(&markup.line(text))));
        let happened = facts
            + &markup.heading("What happened")
            + &markup.summary(&summary, self.incident.attack.drawing());
        let (open, done) = (
            markup.heading("What is still open") + &self.open_list(markup),
            self.deeds(markup),
        );
        match self.incident.attack.intrusion() {
            Some(_) => [
                happened,
                paragraphs(&[self.ending()]),
                open,
                markup.new_page("The attack, step by step"),
                self.attack_steps(markup),
                markup.heading("The response"),
                paragraphs(&[self.beginning()]),
                done,
            ]
            .concat(),
            None => {
                let response = [
                    self.beginning(),
                    self.hosts() + words(" ") + self.accounts(),
                    self.ending(),
                ];
                happened + &paragraphs(&response) + &markup.heading("What was done") + &done + &open
            }
        }
    }

    fn attack_steps(&self, markup: Markup) -> String {
        let entered_ms = self.incident.attack.entry().map(|(at_ms, _)| at_ms);
        let rows = self.incident.attack.staged_steps().into_iter().map(|staged| {
            let step = staged.step;
            let after_ms = entered_ms.and_then(|entered_ms| staged.at_ms.checked_sub(entered_ms));
            let after = after_ms.filter(|ms| *ms >= 1_000).map(time::short_duration);
            let stage = staged
                .stage
                .map(|stage| markup.strong(&format!("{}:", stage.in_words())) + " ");
            markup.row(&[
                time::moment(staged.at_ms),
                after.map_or(String::new(), |after| format!("+{after}")),
                markup.text(&step.host),
                markup.text(step.account.as_deref().unwrap_or_default()),
                stage.unwrap_or_default() + &markup.text(&with_quotation_marks(&step.text)),
                step.certainty.as_str().to_owned(),
            ])
        });
        markup.table(
            &[
                "time (UTC)",
                "after entry",
                "host",
                "account",
                "step",
                "certainty",
            ]
            .map(str::to_owned),
            &String::from_iter(rows),
        )
    }

    /// How many deeds have a sentence in the brief. After a story they are beyond the first page, and have more room.
    pub(crate) fn listed_deeds(&self) -> usize {
        self.story
            .deeds
            .len()
            .min(match self.incident.attack.intrusion() {
                Some(_) => MILESTONES_MAX,
                None => BRIEF_LINES_MAX,
            })
    }

    fn deeds(&self, markup: Markup) -> String {
        let (listed, others) = self.story.deeds.split_at(self.listed_deeds());
        let sentence = |deed: &Deed| say("At {}: {}", [self.when(deed.at.0), deed.sentence()]);
        let mut done = Vec::from_iter(listed.iter().map(sentence));
        if !others.is_empty() {
            let more = words(others.len().to_string());
            done.push(say(
                "{} more are in the timeline and the table of changes.",
                [more],
            ));
        }
        // The summary of an intrusion says what is in force.
        if self.incident.attack.intrusion().is_none() {
            let mut lasting =
                measures::sentences(self.incident.other_measures().filter(|line| !line.is_open()));
            keep_first(&mut lasting, "The table of changes has {} more.");
            done.extend(lasting);
        }
        done.extend(self.incident.attack.accepted_ways());
        markup.list(&done) + &markup.paragraph(&markup.line(&self.other_work()))
    }

    fn open_list(&self, markup: Markup) -> String {
        let (mut unfinished, mut open) = (self.incident.unfinished(), self.open_items());
        keep_first(&mut unfinished, "The incident's page has {} more.");
        keep_first(&mut open, "The table of what failed or is open has {} more.");
        match &[unfinished, open].concat()[..] {
            [] => {
                markup.paragraph("Nothing: no step failed, no to-do is open, and no measure is left to lift.")
            }
            all => markup.list(all),
        }
    }

    /// Whether the first page has room for all that is open.
    pub(crate) fn is_brief_complete(&self) -> bool {
        self.open_items().len() <= BRIEF_LINES_MAX
    }

    /// The accounts that alerts or the incident name, or that were restricted.
    pub(crate) fn all_accounts(&self) -> Names {
        &self.named_accounts() | &self.story.changed_accounts
    }

    /// A playbook or a person, at the start of a sentence.
    pub(crate) fn author(&self, id: &str) -> Text {
        let mut runs = self.incident.runs.iter();
        let run = id
            .strip_prefix("run/")
            .and_then(|id| runs.find(|run| run.id.to_string() == id));
        run.map_or_else(|| actor(id), |run| say("The playbook {}", [name(&run.playbook)]))
    }

    /// A time of day. It has a date unless that is the day of the detection.
    pub(crate) fn when(&self, at_ms: u64) -> Text {
        match time::date(at_ms) {
            date if date == time::date(self.detected_at_ms()) => words(time::clock(at_ms)),
            date => words(format!("{} on {date}", time::clock(at_ms))),
        }
    }

    fn detected_at_ms(&self) -> u64 {
        self.totals
            .detected_at
            .map_or(self.incident.opened_at_ms, |at| at.0)
    }

    fn after_detection(&self, at_ms: u64) -> u64 {
        at_ms.saturating_sub(self.detected_at_ms())
    }

    /// `5 hours after the entry`. None: the entry is not known, or came later.
    fn after_entry(&self, at_ms: u64) -> Option<String> {
        let (entered_ms, certainty) = self.incident.attack.entry()?;
        let entry = match certainty {
            Certainty::Recorded => "the entry",
            Certainty::Inferred => "the probable entry",
        };
        Some(format!(
            "{} after {entry}",
            time::duration(at_ms.checked_sub(entered_ms)?)
        ))
    }

    fn facts(&self) -> Vec<(&'static str, Text)> {
        let incident = &self.incident;
        let status = match incident.verdict {
            Some(verdict) => format!("closed, {}", verdict.as_str().replace('_', " ")),
            None => "open".to_owned(),
        };
        let priority = incident
            .priority
            .as_ref()
            .map(|priority| say(", {}", [name(priority)]));
        let contained = self.totals.contained_at.map(|at| {
            let after = time::duration(self.after_detection(at.0));
            match self.after_entry(at.0) {
                Some(after_entry) => format!("{after_entry}, {after} after the detection"),
                None => format!("after {after}"),
            }
        });
        let by = if self.totals.is_contained_by_others {
            ", by a run that is not attached"
        } else {
            ""
        };
        let mut facts = vec![
            ("Status", words(status)),
            (
                "Severity",
                words(incident.severity.as_str()) + priority.unwrap_or_default(),
            ),
            ("Category", name(&incident.category.replace('_', " "))),
        ];
        facts.extend(
            incident
                .attack
                .containment_in_words()
                .map(|state| ("Intrusion", words(state))),
        );
        let detected = self.after_entry(self.detected_at_ms());
        facts.extend(detected.map(|after| ("Detection", words(after))));
        facts.push((
            "First containment",
            words(contained.map_or("none recorded".to_owned(), |after| after + by)),
        ));
        facts.extend(incident.owner.as_ref().map(|owner| ("Owner", name(owner))));
        facts.extend(incident.ticket.as_ref().map(|ticket| ("Ticket", name(ticket))));
        facts
    }

    fn beginning(&self) -> Text {
        let (incident, story) = (&self.incident, &self.story);
        let detected_ms = self.detected_at_ms();
        let mut text = words(format!(
            "The response began on {} at {} UTC.",
            time::date(detected_ms),
            time::clock(detected_ms)
        ));
        if let Some((at, alert)) = story.alerts.first() {
            text = match at.0 == detected_ms {
                true => words(format!("On {} at {} UTC, ", time::date(at.0), time::clock(at.0))),
                false => text + say(" At {}, ", [self.when(at.0)]),
            } + alert.clone();
        }
        if let more @ 1.. = story.alerts.len().saturating_sub(1) {
            text += say(" Triggers started {}.", [count(more, "more run", "more runs")]);
        }
        if !story.conclusion.is_empty() && incident.attack.intrusion().is_none() {
            let subject = match (&story.concluded_by, &story.alerts[..]) {
                // The sentence before has just named it.
                ((_, true), [_]) => words("It"),
                ((playbook, _), _) => say("The playbook {}", [name(playbook)]),
            };
            text += say(" {} {}", [subject, story.conclusion.clone()]);
        }
        if let Some(opening) = incident.timeline.first() {
            text += say(
                " {} opened the incident at {}.",
                [self.author(&opening.by), self.when(opening.at_ms)],
            );
        }
        text + self.alerts_in_words().unwrap_or_default()
            + quote_if_any(" Its description: {}.", &incident.description)
    }

    fn hosts(&self) -> Text {
        let (alerted, changed) = (&self.story.alerted_hosts, self.story.changed_hosts());
        let listed = self.incident.hosts.iter().map(ToString::to_string);
        let others = Vec::from_iter(listed.filter(|host| !alerted.contains(host) && !changed.contains(host)));
        let total = others.len() + self.incident.hosts_total - self.incident.hosts.len();
        let mut text = say_if_any("The alerts came from {}. ", alerted)
            + say_if_any("Changes were made on {}. ", &changed);
        let others = list_of(total, others.iter().map(|host| name(host)));
        match (total, text.is_empty()) {
            (0, true) => return words("No host is named."),
            (0, false) => {}
            (_, true) => text += say("The incident covers {}. ", [others]),
            (_, false) => text += say("The incident also covers {}. ", [others]),
        }
        text.trimmed()
    }

    fn named_accounts(&self) -> Names {
        let observed = self
            .incident
            .observables
            .iter()
            .filter(|seen| seen.kind == "user-account");
        let observed = observed.map(|seen| seen.value.clone());
        observed
            .chain(self.story.alerted_accounts.iter().cloned())
            .collect()
    }

    fn accounts(&self) -> Text {
        let changed = &self.story.changed_accounts;
        let others = &self.named_accounts() - changed;
        match (changed.is_empty(), others.is_empty()) {
            (true, true) => words("No account is named."),
            (true, false) => say("Accounts that it names: {}.", [list(&others)]),
            (false, _) => {
                say("Accounts that were acted on: {}.", [list(changed)])
                    + say_if_any(" Other accounts that it names: {}.", &others)
            }
        }
    }

    fn ending(&self) -> Text {
        let incident = &self.incident;
        let (Some(verdict), Some(at_ms), Some(by)) =
            (incident.verdict, incident.closed_at_ms, &incident.closed_by)
        else {
            return words("The incident is still open, and has no verdict yet.");
        };
        let meaning = match verdict {
            IncidentVerdict::TruePositive => "it was a real attack",
            IncidentVerdict::FalsePositive => "it was a false alarm",
            IncidentVerdict::Benign => "the activity was real, and permitted",
            IncidentVerdict::Duplicate => "another incident covers it",
            IncidentVerdict::Inconclusive => "nobody could tell whether it was an attack",
        };
        let after_entry = self
            .after_entry(at_ms)
            .map_or(String::new(), |after| after + " and ");
        let after = words(after_entry + &time::duration(self.after_detection(at_ms)));
        say(
            "The incident was closed at {}, {} after the response began. ",
            [self.when(at_ms), after],
        ) + say("{} gave the verdict: {}.", [self.author(by), words(meaning)])
            + quote_if_any(
                " Reason: {}.",
                incident.verdict_reason.as_deref().unwrap_or_default(),
            )
    }

    fn other_work(&self) -> Text {
        let story = &self.story;
        let mut text = match (story.uncertain_changes, story.deeds.is_empty()) {
            (0, true) => words("No change by the runs of this incident is recorded. "),
            (0, false) => Text::default(),
            (tasks, _) => say(
                "It is not known whether {} took effect. ",
                [count(tasks, "change", "changes")],
            ),
        };
        if story.files > 0 {
            text += say(
                "Cordon collected {} as evidence. ",
                [count(story.files, "file", "files")],
            );
        }
        if story.messages > 0 {
            text += say(
                "The playbooks sent {} to people, at {}. ",
                [
                    count(story.messages, "message", "messages"),
                    list(&story.recipients),
                ],
            );
        }
        text += self.calls_in_words();
        let finished = self
            .incident
            .tasks
            .iter()
            .filter_map(|task| Some((task, task.done_by.as_ref()?)));
        for (task, by) in finished.take(BRIEF_LINES_MAX) {
            text += say("{} finished the to-do {}. ", [self.author(by), quote(&task.text)]);
        }
        if self.incident.offered_total > 0 {
            let runs = count(self.incident.offered_total, "other run", "other runs");
            text += say(
                "This leaves out {} on the same hosts, which nobody has attached to the incident. ",
                [runs],
            );
        }
        text.trimmed()
    }

    fn open_items(&self) -> Vec<Text> {
        let incident = &self.incident;
        let tasks = incident.tasks.iter().filter(|task| task.done_by.is_none());
        let mut lines = Vec::from_iter(tasks.map(|task| {
            say(
                "Open to-do: {}.",
                [quote(&with_quotation_marks(task.text.trim_end_matches('.')))],
            )
        }));
        lines.extend(
            incident
                .unreviewed
                .iter()
                .map(|line| say("A review is due: {}.", [quote(line)])),
        );
        lines.extend(
            incident
                .ticket_error
                .iter()
                .map(|why| say("The ticket is not up to date: {}.", [quote(why)])),
        );
        if let lost @ 1.. = self.totals.lost_runs {
            lines.push(say(
                "This report lacks {} that the cluster no longer has.",
                [count(lost, "run", "runs")],
            ));
        }
        // The hosts say what has become of a containment's items, also after a second try.
        let is_verified = |playbook: &str| {
            playbook == "contain"
                && incident
                    .runs
                    .iter()
                    .rfind(|run| run.playbook == playbook)
                    .map(|run| run.id)
                    == incident.attack.response.as_ref().map(|response| response.run)
        };
        let problems = self
            .story
            .problems
            .iter()
            .filter(|([playbook, ..], _)| !is_verified(playbook));
        lines.extend(problems.map(|(_, problem)| {
            let targets = say_if_any(" on {}", &problem.targets);
            say(
                "{}{} {}.",
                [problem.subject.clone(), targets, problem.predicate.clone()],
            ) + match problem.runs.len() {
                ..=1 => Text::default(),
                runs => words(format!(" {runs} runs have this problem.")),
            }
        }));
        lines
    }
}

fn keep_first(lines: &mut Vec<Text>, rest: &'static str) {
    if let more @ 1.. = lines.len().saturating_sub(BRIEF_LINES_MAX) {
        lines.truncate(BRIEF_LINES_MAX);
        lines.push(say(rest, [words(more.to_string())]));
    }
}
