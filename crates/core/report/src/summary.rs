//! The few sentences with which an incident's page and its report begin.

use std::collections::BTreeMap;

use catalogue::measure::{Kind, Subject};
use catalogue::trace::{Access, Certainty, Step, Traced, derived};
use engine::command::incidents::IncidentVerdict;
use engine::state::incidents::WayStatus;

use crate::text::{Names, Text, count, list, list_of, name, quote, say, say_if_any, words};
use crate::{
    MeasureLine, MeasureStatus, Overview, Response, WayLine, accounts, arguments, damage, measures, time,
};

impl Overview {
    /// Labels, each with its sentences. Empty if the incident was not traced.
    pub fn summary(&self) -> Vec<(&'static str, Text)> {
        let mut all = self.summary_of_attack();
        if !all.is_empty() && (self.attack.intrusion().is_some() || self.attack.response.is_some()) {
            if self.attack.response.is_some() || !self.measures.is_empty() {
                all.push(("What was done", self.done()));
            }
            all.push(("What remains", self.remains()));
        }
        all.extend(self.summary_of_certainty());
        all
    }

    /// The end of [`Overview::summary`].
    pub fn summary_of_certainty(&self) -> Option<(&'static str, Text)> {
        Some(("How sure this is", self.certainty(self.attack.story.as_ref()?)))
    }

    /// The start of [`Overview::summary`]: what the intruder did.
    pub fn summary_of_attack(&self) -> Vec<(&'static str, Text)> {
        let attack = &self.attack;
        let mut all = match (attack.intrusion(), &attack.story, &attack.unread) {
            (Some(story), ..) => vec![
                ("How it began", accounts::with_entry(story, entry)),
                ("Where it went", accounts::with_reach(story, reach)),
                ("What was taken", attack.loot(story)),
                ("What was damaged", damage::describe(story)),
            ],
            (None, Some(story), _) if accounts::has_stolen(story) => {
                vec![("The trace", say("It says: {}.", [quoted(&story.summary)]))]
            }
            (None, Some(story), _) => vec![(
                "The trace",
                say(
                    "It has not shown an intrusion. It says: {}.",
                    [quoted(&story.summary)],
                ),
            )],
            (None, None, Some(why)) => {
                vec![("The trace", say("Its story could not be read: {}.", [quote(why)]))]
            }
            (None, None, None) => return Vec::new(),
        };
        all.retain(|(_, text)| !text.is_empty());
        let candidates = Vec::from_iter(attack.story.iter().flat_map(derived::candidates));
        if !candidates.is_empty() {
            let listed = list_of(candidates.len(), candidates.iter().map(|text| quoted(text)));
            all.push((
                "Who else was there",
                say("{}: {}.", [words(derived::CANDIDATES_HEADING), listed]),
            ));
        }
        all
    }

    /// What says that the intruder is back, or can come back although that was to be prevented.
    pub fn alarms(&self) -> Vec<Text> {
        let response = self.attack.response.iter();
        let signs = response.clone().flat_map(|response| &response.returns);
        // A refused login must not hide something worse.
        let worst = signs
            .clone()
            .max_by_key(|sign| (!sign.is_refused_login(), sign.at_ms));
        let returns = worst.map(|sign| {
            let others = match signs.count() - 1 {
                0 => String::new(),
                more => format!(" The timeline has {more} more."),
            };
            let when = words(time::date_and_minute(sign.at_ms));
            say(
                "On {} there was a sign of a return: {}.",
                [when, quoted(&sign.text)],
            ) + words(others)
        });
        let broken = response
            .flat_map(|response| &response.ways)
            .filter(|way| way.is_broken())
            .map(|way| {
                let template = match way.status {
                    WayStatus::Lost => "The measure {} no longer holds on {}",
                    WayStatus::Failed => "The measure {} failed on {}",
                    WayStatus::Lifted => "The measure {} is no longer in force on {}",
                    _ => "The measure {} is not confirmed by {}",
                };
                say(
                    template,
                    [quote(&way.text_without_arguments()), list(way.places())],
                ) + say_if_any(" ({})", &way.errors)
                    + words(".")
            });
        let lost = self
            .other_measures()
            .filter(|line| line.status == MeasureStatus::Lost);
        broken.chain(measures::sentences(lost)).chain(returns).collect()
    }

    /// All that is still open besides the tasks, the most urgent first.
    pub fn unfinished(&self) -> Vec<Text> {
        let mut lines = self.alarms();
        lines.extend(
            self.is_uncontained()
                .then(|| words("No plan has closed the intruder's ways back in.")),
        );
        lines.extend(self.attack.unsettled_ways());
        lines.extend(self.left_out().map(|way| {
            let why = if way.is_inferred {
                ", because the need for it is only inferred"
            } else {
                ""
            };
            say(
                "The plan left out {} on {}{}.",
                [
                    quote(&way.text_without_arguments()),
                    list(way.places()),
                    words(why),
                ],
            )
        }));
        let to_lift = self
            .other_measures()
            .filter(|line| line.is_open() && line.status != MeasureStatus::Lost);
        lines.extend(measures::sentences(to_lift));
        if let more @ 1.. = self.measures_total.saturating_sub(self.measures.len()) {
            lines.push(say(
                "There is no room here for {}.",
                [count(more, "further measure", "further measures")],
            ));
        }
        lines
    }

    /// The items that were left out, unless the list of ways back says what that means.
    fn left_out(&self) -> impl Iterator<Item = &WayLine> {
        let items = self.attack.response.iter().flat_map(|response| &response.ways);
        items.filter(|item| {
            let ways = self.attack.ways_back.iter().filter(|way| way.kind.is_some());
            item.status == WayStatus::LeftOut
                && !ways
                    .flat_map(|way| &way.closed_by)
                    .any(|ids| ids.contains(&item.id))
        })
    }

    /// The measures that are no items of the plan.
    pub fn other_measures(&self) -> impl Iterator<Item = &MeasureLine> {
        self.measures.iter().filter(|line| {
            let mut ways = self.attack.response.iter().flat_map(|response| &response.ways);
            let is_same = |(kind, subject): &(Kind, String)| *kind == line.kind && *subject == line.subject;
            // A way lists only the hosts with its worst status, so a lost measure that it lacks is on another host.
            !ways.any(|way| {
                way.measure.as_ref().is_some_and(is_same)
                    && (line.status != MeasureStatus::Lost || way.places().contains(&line.place))
            })
        })
    }

    fn is_uncontained(&self) -> bool {
        let is_attack = !matches!(
            self.verdict,
            Some(IncidentVerdict::FalsePositive | IncidentVerdict::Benign | IncidentVerdict::Duplicate)
        );
        is_attack && self.attack.intrusion().is_some() && self.attack.response.is_none()
    }

    fn done(&self) -> Text {
        let mut text = self.attack.response.as_ref().map(closed).unwrap_or_default();
        let others = measures::sentences(
            self.other_measures()
                .filter(|line| line.status != MeasureStatus::Lost),
        );
        for sentence in others.iter().take(crate::NAMED_MAX) {
            text += sentence.clone() + words(" ");
        }
        if text.is_empty() {
            words("No measure of this incident is in force.")
        } else {
            text.trimmed()
        }
    }

    /// How much is still open, and how the watch stands.
    pub fn remains(&self) -> Text {
        let response = self.attack.response.as_ref();
        let ways = response.iter().flat_map(|response| &response.ways);
        let lost = self
            .other_measures()
            .filter(|line| line.status == MeasureStatus::Lost)
            .count();
        let lifted = ways.clone().filter(|way| way.status == WayStatus::Lifted).count();
        let mut text = Text::default();
        if response.is_some_and(|response| !response.returns.is_empty()) {
            text += words("There are signs that the intruder is back, or is trying to return. ");
        }
        if self.is_uncontained() {
            text += words("No plan has closed the intruder's ways back in. ");
        }
        for (number, one, many) in [
            (
                lifted,
                "measure was lifted or rolled back. ",
                "measures were lifted or rolled back. ",
            ),
            (
                lost + ways.clone().filter(|way| way.is_broken()).count() - lifted,
                "measure is not known to hold. ",
                "measures are not known to hold. ",
            ),
            (
                self.left_out().count(),
                "proposed measure was left out. ",
                "proposed measures were left out. ",
            ),
            (
                self.tasks.iter().filter(|task| task.done_by.is_none()).count(),
                "to-do is open. ",
                "to-dos are open. ",
            ),
        ] {
            if number > 0 {
                text += count(number, one, many);
            }
        }
        if text.is_empty() {
            text = words("No to-do is open. ");
        }
        (self.attack.describe_containment() + text + response.map(Response::watch).unwrap_or_default())
            .trimmed()
    }

    fn certainty(&self, story: &Traced) -> Text {
        let steps = self.attack.steps();
        let inferred = steps
            .iter()
            .filter(|(_, step)| step.certainty == Certainty::Inferred)
            .count();
        let mut text = match (steps.len(), inferred) {
            (0, _) => words("No step is known."),
            (_, 0) => words("Logs record every known step."),
            (all, _) => words(format!(
                "Logs record {} of the {all} known steps, and the rest is inferred.",
                all - inferred
            )),
        };
        let of_response = self
            .attack
            .response
            .iter()
            // A newer proposal names its own gaps.
            .filter(|_| self.attack.proposal.is_none())
            .flat_map(|response| response.gaps.iter().chain(&response.look_gaps))
            .chain(self.attack.proposal.iter().flat_map(|proposal| &proposal.gaps));
        let gaps = std::collections::BTreeSet::from_iter(derived::gaps(story).chain(of_response));
        if !gaps.is_empty() {
            text += say(
                " The picture has gaps: {}.",
                [list_of(gaps.len(), gaps.iter().take(3).map(|gap| quoted(gap)))],
            );
        }
        if self.attack.is_corrected {
            text += words(
                " People have corrected the incident since the last trace, so these sentences may be out of date.",
            );
        }
        text + say_if_any(
            " Logs or shell histories were erased on {}.",
            &hosts_with(story, Step::clears_logs),
        ) + words(" What left no record is not known.")
    }
}

impl Response {
    /// How the watch for a return stands.
    pub fn watch(&self) -> Text {
        let looked = self.looked_at_ms.map(time::date_and_minute);
        words(match (self.watch_until_ms.map(time::date), looked) {
            (None, _) => "The watch for a return has ended.".to_owned(),
            (Some(until), None) => {
                format!("Cordon watches for a return until {until}, and has not read the logs yet.")
            }
            (Some(until), Some(looked)) => {
                format!("Cordon watches for a return until {until}, and last read the logs on {looked}.")
            }
        })
    }
}

fn entry(story: &Traced) -> Text {
    let Some((step, visit)) = story.entry.as_ref().zip(story.visits.first()) else {
        return words("It is not known how the intruder got in.");
    };
    let account = Names::from_iter(visit.account.clone());
    // The login itself was then a colleague's own.
    let is_by_code = visit.access == Access::Login && step.command.is_some() && visit.address.is_some();
    let way = match visit.access {
        Access::Login if is_by_code => words(", through code") + say_if_any(" that {} ran", &account),
        Access::Login => words(", by logging in") + say_if_any(" as {}", &account),
        Access::Request => words(", through its web server"),
        Access::Job => words(", through a scheduled job"),
        Access::Service => words(", through a service") + say_if_any(" that runs as {}", &account),
    };
    let (when, from) = (
        time::date_and_minute(time::parse_ms(&step.time)),
        Names::from_iter(visit.address.clone().filter(|_| !is_by_code)),
    );
    let verb = if step.certainty.min(visit.certainty) == Certainty::Recorded {
        "got"
    } else {
        "probably got"
    };
    say(
        "On {}, an intruder {} into {}{}{}.",
        [
            words(when),
            words(verb),
            name(&visit.host),
            say_if_any(" from {}", &from),
            way,
        ],
    )
}

fn reach(story: &Traced) -> Text {
    let is_all_inferred = story
        .hosts
        .iter()
        .all(|host| derived::is_inferred_host(story, host));
    let hosts = story.hosts.iter().map(|host| {
        let visits = story.visits.iter().filter(|visit| visit.host == *host);
        probably(!is_all_inferred && derived::is_inferred_host(story, host))
            + name(host)
            + say_if_any(
                " (as {})",
                &visits.filter_map(|visit| visit.account.clone()).collect(),
            )
    });
    let with_root =
        |certainty| Names::from_iter(derived::hosts_with_root(story, certainty).into_iter().cloned());
    say(
        "The intruder {}reached {}.",
        [probably(is_all_inferred), list_of(story.hosts.len(), hosts)],
    ) + say_if_any(
        " They ran commands as root on {}.",
        &with_root(Certainty::Recorded),
    ) + say_if_any(" They were probably root on {}.", &with_root(Certainty::Inferred))
}

pub(crate) fn probably(is_inferred: bool) -> Text {
    words(if is_inferred { "probably " } else { "" })
}

fn hosts_with(story: &Traced, has_sign: fn(&Step) -> bool) -> Names {
    let steps = story.steps.iter().filter(|step| has_sign(step));
    steps.map(|step| step.host.clone()).collect()
}

/// Counts only what still holds.
fn closed(response: &Response) -> Text {
    let (mut kinds, mut hosts) = (BTreeMap::<_, usize>::new(), Names::new());
    let (mut passwords, mut moves) = (0, 0);
    for way in response.ways.iter().filter(|way| way.status == WayStatus::Closed) {
        hosts.extend(way.places().iter().cloned());
        let counter = match way
            .measure
            .as_ref()
            .map(|(kind, subject)| kind.parse_subject(subject))
        {
            Some(Subject::Password { .. }) => &mut passwords,
            Some(Subject::Move { .. }) => &mut moves,
            _ => kinds
                .entry((
                    way.measure.as_ref().map(|(kind, _)| *kind),
                    way.connection.is_some() && way.measure.is_none(),
                ))
                .or_default(),
        };
        *counter += 1;
    }
    let deeds = kinds.iter().map(|((kind, is_at_provider), number)| match kind {
        None if *is_at_provider => count(
            *number,
            "revocation of sessions or credentials is done",
            "revocations of sessions or credentials are done",
        ),
        Some(Kind::Access) => count(
            *number,
            "rule, role or consent is turned off",
            "rules, roles or consents are turned off",
        ),
        Some(Kind::Resource) => count(*number, "access key is disabled", "access keys are disabled"),
        Some(Kind::Account) => count(*number, "account is disabled", "accounts are disabled"),
        Some(Kind::Service) => count(
            *number,
            "job or setting is removed",
            "jobs or settings are removed",
        ),
        Some(Kind::Key) => count(*number, "SSH key is revoked", "SSH keys are revoked"),
        Some(Kind::File) => count(*number, "file is in quarantine", "files are in quarantine"),
        Some(Kind::Block) => count(*number, "address is blocked", "addresses are blocked"),
        Some(Kind::Isolation) => count(*number, "isolation is in force", "isolations are in force"),
        _ => count(*number, "process has ended", "processes have ended"),
    });
    let mut deeds = Vec::from_iter(deeds);
    if passwords > 0 {
        deeds.push(count(passwords, "password is locked", "passwords are locked"));
    }
    if moves > 0 {
        deeds.push(count(
            moves,
            "file is back in its place",
            "files are back in their places",
        ));
    }
    let came_back = response.returned_at_ms.map_or(String::new(), |at_ms| {
        format!(
            "After the first plan, the intruder logged in again on {}. ",
            time::date_and_minute(at_ms)
        )
    });
    words(format!(
        "{came_back}The latest plan to end the intrusion ran on {}. ",
        time::date_and_minute(response.at_ms)
    )) + match deeds.len() {
        0 => words("No planned measure is in force on all its hosts. "),
        total => say(
            "As verified on {}, {}. ",
            [list(&hosts), list_of(total, deeds.into_iter())],
        ),
    }
}

/// A whole sentence within another, without arguments.
fn quoted(sentence: &str) -> Text {
    quote(&arguments::hide_in_sentence(sentence.trim_end_matches('.')))
}
