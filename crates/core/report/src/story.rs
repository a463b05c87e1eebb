//! Collects the facts for the first page and the drawn timeline, run by run.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::Asset;
use engine::Timestamp;
use engine::state::{Approval, ApprovalStatus, AuditRecord, StepStatus, TaskStatus};
use serde_json::Value;

use crate::deeds::{self, Deed, is_change, is_dry_run};
use crate::record::{Role, StepRecord};
use crate::rows::parsed;
use crate::text::{Names, Text, count, list, list_of, name, quote, quote_if_any, say, words};
use crate::timeline::{Kind, Milestone};
use crate::{NAMED_MAX, RunRecord};

#[derive(Debug, Default)]
pub(crate) struct Story {
    /// The runs that triggers started, each with its time and its cause.
    pub alerts: Vec<(Timestamp, Text)>,
    /// What the first run that came to a conclusion concluded, without the subject of the sentence.
    pub conclusion: Text,
    /// Its playbook, and whether a trigger started it.
    pub concluded_by: (String, bool),
    pub deeds: Vec<Deed>,
    pub milestones: Vec<Milestone>,
    /// The hosts and accounts in the events that started runs.
    pub alerted_hosts: Names,
    pub alerted_accounts: Names,
    /// The accounts and mailboxes that were restricted.
    pub changed_accounts: Names,
    /// Tasks that may have changed something: they are under way, or their outcome is unknown.
    pub uncertain_changes: usize,
    pub messages: usize,
    /// Where those messages went.
    pub recipients: Names,
    pub files: usize,
    /// What failed or has not ended, by playbook, step and kind of problem.
    pub problems: BTreeMap<[String; 3], Problem>,
}

/// The same problem on some targets: `{subject} on {targets} {predicate}.`
#[derive(Debug)]
pub(crate) struct Problem {
    pub subject: Text,
    pub targets: Names,
    /// That of the first one.
    pub predicate: Text,
    pub runs: BTreeSet<usize>,
}

impl Story {
    pub fn add_run(&mut self, run: &RunRecord) {
        let deeds_before = self.deeds.len();
        for (number, step) in (0..).zip(&run.steps) {
            if is_change(step) {
                self.add_deeds(run, number, step);
                let counts = step.counts;
                self.uncertain_changes += (counts.unknown + counts.assigned + counts.running) as usize;
            } else if step.action == engine::NOTIFY {
                self.add_messages(step);
            }
            if let (StepStatus::Failed | StepStatus::Unknown, Some(at)) = (step.status, step.ended_at)
                && !run.waited_in_vain(step)
            {
                let text = say(
                    "The step {} of {} did not succeed.",
                    [name(&step.name), name(&run.playbook)],
                );
                self.milestones.push(Milestone::at(at, Kind::Problem, text));
            }
        }
        self.files += run.files.len();
        let has_deeds = self.deeds[deeds_before..].iter().any(|deed| !deed.is_undo);
        self.add_start(run, has_deeds);
        run.approvals
            .iter()
            .for_each(|approval| self.add_approval(run, approval));
        let interventions = run.interventions.iter();
        self.milestones
            .extend(interventions.map(|record| intervention(run, record)));
        if self.conclusion.is_empty() {
            self.concluded_by = (run.playbook.clone(), run.started_by.starts_with("trigger/"));
            self.conclusion = conclusion(run);
        }
    }

    /// The hosts that were changed.
    pub fn changed_hosts(&self) -> Names {
        self.deeds.iter().flat_map(|deed| deed.hosts.clone()).collect()
    }

    /// Notes the hosts and accounts that an event names.
    pub fn add_event(&mut self, event: &Value) {
        let evidences = event["evidences"].as_array().into_iter().flatten();
        for part in evidences.chain([event]) {
            let first = |paths: [&str; 2]| {
                let mut texts = paths.into_iter().filter_map(|path| part.pointer(path)?.as_str());
                texts.find(|text| !text.is_empty()).map(str::to_owned)
            };
            self.alerted_hosts
                .extend(first(["/device/hostname", "/device/uid"]));
            self.alerted_accounts
                .extend(first(["/user/name", "/actor/user/name"]));
        }
    }

    /// Puts the deeds in the order of their times, and merges those that follow each other.
    pub fn finish(&mut self) {
        let mut all = std::mem::take(&mut self.deeds);
        all.sort_by_key(|deed| deed.at);
        all.into_iter()
            .for_each(|deed| deeds::push(&mut self.deeds, deed));
        self.alerts.sort_by_key(|(at, _)| *at);
    }

    /// A line in a log tells nobody.
    fn add_messages(&mut self, step: &StepRecord) {
        for task in step
            .tasks
            .iter()
            .filter(|task| task.status == TaskStatus::Succeeded)
        {
            let parameters = parsed(&task.parameters.clone().or_else(|| step.parameters.clone()));
            if let Some(to) = parameters["to"]
                .as_str()
                .filter(|to| to.split(':').next() != Some("log"))
            {
                self.messages += 1;
                self.recipients.insert(to.to_owned());
            }
        }
    }

    fn add_start(&mut self, run: &RunRecord, has_deeds: bool) {
        let playbook = name(&run.playbook);
        let (kind, text) = match run.started_by.split_once('/') {
            Some(("trigger", _)) => {
                run.events().for_each(|event| self.add_event(event));
                let cause = cause(run);
                let alert = say("{} started the playbook {}.", [cause.clone(), playbook.clone()]);
                self.alerts.push((run.started_at, alert));
                (
                    Kind::Alert,
                    say("The playbook {} ran, started by {}.", [playbook, cause]),
                )
            }
            // Its deeds say more.
            Some(("operator", _)) if has_deeds && is_one_change(run) => return,
            Some(("operator", person)) => (Kind::Run, say("{} ran {}.", [name(person), playbook])),
            _ => (Kind::Run, say("Another run started the playbook {}.", [playbook])),
        };
        let own_steps = run.steps.iter().filter(|step| step.role != Role::Undo);
        let until = own_steps.filter_map(|step| step.ended_at).max();
        self.milestones
            .push(Milestone::at(run.started_at, kind, text).until(until));
    }

    fn add_deeds(&mut self, run: &RunRecord, number: u16, step: &StepRecord) {
        let rollback = run.interventions.iter().rfind(|record| {
            step.role == Role::Undo
                && matches!(&*record.verb, "run.rollback" | "run.cancel")
                && Some(record.at) <= step.started_at
        });
        let by = match rollback.and_then(|record| record.actor.strip_prefix("operator/")) {
            Some(person) => name(person),
            None => doer(run),
        };
        let asset = step.declared_action().and_then(catalogue::Action::restricts);
        let approvals = run.approvals.iter();
        let approvals = approvals.filter(|one| one.step == number && one.status == ApprovalStatus::Approved);
        let approvals = Vec::from_iter(approvals);
        let (mut deeds, mut known) = (Vec::new(), 0);
        for task in step
            .tasks
            .iter()
            .filter(|task| task.status == TaskStatus::Succeeded)
        {
            known += 1;
            if is_dry_run(step, task) {
                continue;
            }
            let mut deed = Deed::of_task(by.clone(), step, task);
            let own = approvals
                .iter()
                .filter(|one| one.each_item().any(|item| item == task.number));
            deed.approvers = own
                .flat_map(|one| &one.answers)
                .map(|answer| answer.operator.clone())
                .collect();
            if let Some(rollback) = rollback {
                deed.reason = reason_in(rollback);
            } else if let Some(typed) = run.inputs["reason"].as_str()
                && !deed.is_undo
                && (deed.reason.is_empty() || deed.reason.ends_with(typed))
            {
                // Not every action takes a reason, and a playbook may put the run's id before it.
                typed.clone_into(&mut deed.reason);
            }
            if matches!(asset, Some(Asset::Account | Asset::Mailbox)) {
                self.changed_accounts.extend(deed.objects.iter().cloned());
            }
            deeds.push(deed);
        }
        if let unknown @ 1.. = (step.counts.succeeded as usize).saturating_sub(known) {
            let mut deed = Deed::of_step(by, step);
            deed.caveat = say(
                " The details of {} are not recorded.",
                [count(unknown, "task", "tasks")],
            );
            deeds.push(deed);
        }
        deeds.sort_by_key(|deed| deed.at);
        let mut merged = Vec::new();
        deeds.into_iter().for_each(|deed| deeds::push(&mut merged, deed));
        self.deeds.append(&mut merged);
    }

    fn add_approval(&mut self, run: &RunRecord, approval: &Approval) {
        let Some(step) = run.steps.get(usize::from(approval.step)) else {
            return;
        };
        let people = |yes: bool| {
            let answers = approval.answers.iter().filter(|answer| answer.yes == yes);
            list(&Names::from_iter(answers.map(|answer| answer.operator.clone())))
        };
        let request = match &approval.question {
            Some(question) if !question.text.is_empty() => say("the question {}", [quote(&question.text)]),
            Some(_) => say("the question of the step {}", [name(&step.name)]),
            None => say("the step {} of {}", [name(&step.name), name(&run.playbook)]),
        };
        let text = match approval.status {
            ApprovalStatus::Approved if !approval.answers.is_empty() => {
                say("{} approved {}.", [people(true), request])
            }
            ApprovalStatus::Approved => say("Without an answer, {} counted as approved.", [request]),
            ApprovalStatus::Answered => say("{} answered {}.", [people(true), request]),
            ApprovalStatus::Denied if !people(false).is_empty() => {
                say("{} denied {}.", [people(false), request])
            }
            ApprovalStatus::Denied | ApprovalStatus::Cancelled => {
                say("The request about {} was taken back.", [request])
            }
            ApprovalStatus::Expired => say("Not enough people answered in time about {}.", [request]),
            ApprovalStatus::Waiting => say("People were asked about {}.", [request]),
        };
        let reasons = approval.answers.iter().take(NAMED_MAX);
        let text = reasons.fold(text, |text, answer| {
            text + quote_if_any(" Reason: {}.", &answer.reason)
        });
        let milestone = Milestone::at(approval.created_at, Kind::People, text);
        self.milestones.push(milestone.until(approval.ended_at));
    }
}

/// The words with which a `decide` or a form explains its result.
pub(crate) fn reason_of(output: &Value) -> Option<&str> {
    ["why", "reason"].iter().find_map(|field| output[field].as_str())
}

/// A person, an operator's id or a run, at the start of a sentence.
pub(crate) fn actor(id: &str) -> Text {
    id.strip_prefix("operator/").map_or_else(|| words("Cordon"), name)
}

/// Who makes a run's changes. A person who orders a single change makes it.
fn doer(run: &RunRecord) -> Text {
    match run.started_by.strip_prefix("operator/") {
        Some(person) if is_one_change(run) => name(person),
        Some(person) => say(
            "The playbook {}, started by {},",
            [name(&run.playbook), name(person)],
        ),
        None => say("The playbook {}", [name(&run.playbook)]),
    }
}

fn is_one_change(run: &RunRecord) -> bool {
    let mut own = run.steps.iter().filter(|step| step.role != Role::Undo);
    own.clone().filter(|step| is_change(step)).count() == 1 && own.all(|step| step.role != Role::Bookkeeping)
}

/// What set a trigger off.
fn cause(run: &RunRecord) -> Text {
    let (event, group) = (&*run.event, &*run.group);
    let text = |path: &str| event.pointer(path).and_then(Value::as_str);
    if let Some(events) = group["count"].as_u64() {
        let key = group["key"]
            .as_str()
            .map_or_else(|| group["key"].to_string(), str::to_owned);
        return say(
            "{} about {}",
            [count(events as usize, "event", "events"), name(&key)],
        );
    }
    if let Some(title) = text("/finding_info/title").or(text("/message")) {
        return say("the alert {}", [quote(title)]);
    }
    match (text("/raw/name"), text("/reporter")) {
        (_, Some(reporter)) => say("a report by {}", [name(reporter)]),
        (Some(file), None) => say("the submitted file {}", [name(file)]),
        _ if text("/scheduled_at").is_some() => words("its schedule"),
        _ => words("an alert"),
    }
}

/// The last verdict or reason among a run's decisions, and the notes of the rules that raised its score.
fn conclusion(run: &RunRecord) -> Text {
    let decisions = run
        .steps
        .iter()
        .filter(|step| matches!(step.role, Role::Decision(_)));
    let outputs = Vec::from_iter(decisions.map(|step| parsed(&step.output)));
    let verdict = outputs.iter().rev().find_map(|output| output["verdict"].as_str());
    let mut reasons = Vec::from_iter(outputs.iter().rev().find_map(reason_of).map(str::to_owned));
    for step in &run.steps {
        let Role::Score(rules) = &step.role else { continue };
        let output = parsed(&step.output);
        let fired = output["fired"].as_array().into_iter().flatten();
        let fired = fired.filter_map(|one| rules.get((one["rule"].as_u64()? as usize).checked_sub(1)?));
        reasons.extend(
            fired
                .filter(|rule| rule.add > 0)
                .filter_map(|rule| rule.note.clone()),
        );
    }
    let has_reasons = !reasons.is_empty();
    let reasons = list_of(reasons.len(), reasons.iter().map(|reason| quote(reason)));
    match verdict.map(|verdict| name(&verdict.replace('_', " "))) {
        Some(verdict) if has_reasons => {
            say("gave the verdict {}, and these reasons: {}.", [verdict, reasons])
        }
        Some(verdict) => say("gave the verdict {}.", [verdict]),
        None if has_reasons => say("found: {}.", [reasons]),
        None => Text::default(),
    }
}

fn intervention(run: &RunRecord, record: &AuditRecord) -> Milestone {
    let template = match record.verb.as_str() {
        "run.cancel" => "{} cancelled a run of {}.",
        "run.pause" => "{} paused a run of {}.",
        "run.resume" => "{} resumed a run of {}.",
        "run.retry" => "{} retried a run of {}.",
        "run.rollback" => "{} ordered the rollback of a run of {}.",
        "run.timeout" => "{} ended a run of {} at its time limit.",
        _ => "{} settled the outcome of a task of {}.",
    };
    let text = say(template, [actor(&record.actor), name(&run.playbook)]);
    Milestone::at(
        record.at,
        Kind::People,
        text + quote_if_any(" Reason: {}.", &reason_in(record)),
    )
}

fn reason_in(record: &AuditRecord) -> String {
    let detail = parsed(&Some(record.detail.as_str().into()));
    detail["reason"].as_str().unwrap_or_default().to_owned()
}
