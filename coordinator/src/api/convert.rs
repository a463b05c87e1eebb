//! Converts state to the wire types of the operator API. Written by hand, so each side can change independently.

use std::collections::BTreeMap;

use engine::command::{Custody, SubmittedEvidence};
use engine::explain::{LeftOut, left_out, request_in_words};
use engine::id::{Digest, TaskKey};
use engine::planner::{ROLLBACK, rolled_back};
use engine::state::fleet::agents::Agent;
use engine::state::fleet::machines::Machine;
use engine::state::fleet::tokens::Token;
use engine::state::people::approvals::Approval;
use engine::state::runs::tasks::TaskCounts;
use engine::state::runs::{Run, TaskView};
use engine::{State, Timestamp};
use playbook::manifest::{Field, Kind, OnExpiry};
use proto::v1;

/// An agent, with the name of the node that holds its session.
pub fn agent(state: &State, agent: &Agent) -> v1::Agent {
    let node = agent
        .session
        .as_ref()
        .and_then(|session| state.node(session.node));
    v1::Agent {
        id: agent.id.to_string(),
        online: agent.is_online(),
        node_id: node.map(|node| node.name.clone()).unwrap_or_default(),
        labels: agent.labels.clone().into_iter().collect(),
        facts_json: agent.facts.to_string(),
        version: agent.version.clone(),
        enrolled_at_ms: agent.enrolled_at.0,
        last_attached_ms: time(agent.last_attached_at),
        key_sha256: agent.key.to_string(),
        tasks_open: agent.tasks_open(),
        alarm: agent
            .alarms(state.now())
            .into_iter()
            .chain(
                agent
                    .observed
                    .problems
                    .iter()
                    .map(|problem| problem.message.clone()),
            )
            .collect::<Vec<_>>()
            .join("; "),
        revoked: agent.revoked.is_some(),
        retired: agent.is_retired(),
        goodbye: agent.goodbye().map(super::signals::goodbye_to_wire),
        containers: Vec::new(),
        unconfirmed: agent.unconfirmed,
        copy_of: agent
            .copy_of
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default(),
        may_replace: (state.offline_namesake(agent)).map_or_else(String::new, |other| other.id.to_string()),
        replaced_at_ms: time(agent.replaced_at()),
        signatures: agent.observed.signatures,
        warnings: Vec::new(),
        isolation: agent
            .observed
            .isolation
            .as_ref()
            .map(|isolation| v1::HostIsolation {
                until_ms: isolation.until.0,
                allowed: isolation.allowed.clone(),
                run_ids: isolation.runs.clone(),
            }),
        problems: agent
            .observed
            .problems
            .iter()
            .map(|problem| v1::HostProblem {
                code: problem.code.clone(),
                message: problem.message.clone(),
            })
            .collect(),
        machines: match agent.machines.is_copied() {
            true => agent.machines.iter().map(machine).collect(),
            false => Vec::new(),
        },
    }
}

/// One of several machines that show an agent's identity.
pub fn machine(machine: &Machine) -> v1::AgentMachine {
    v1::AgentMachine {
        number: machine.number,
        hostname: machine.hostname.clone(),
        address: machine.address.clone(),
        seen_at_ms: machine.seen_at.0,
    }
}

/// A join token without its secret, which is not stored.
pub fn token(token: &Token) -> v1::EnrollToken {
    v1::EnrollToken {
        id: token.id.clone(),
        uses: token.uses,
        used: token.used(),
        expires_at_ms: token.expires_at.0,
        labels: token.labels.clone().into_iter().collect(),
        revoked: token.revoked,
        confirm_prefix: token.rule.confirm_prefix.clone().unwrap_or_default(),
        retire_after_ms: token.rule.retire_after_ms.unwrap_or(0),
        allows_replace: token.rule.allows_replace,
        created_by: token.created_by.clone(),
    }
}

/// The level of detail in a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// Everything.
    Full,
    /// Everything but the hosts of a run.
    WithoutTargets,
    /// Omits inputs and outputs, for listings.
    Listed,
}

/// The maximum number of excluded hosts listed per step and reason.
const LEFT_OUT_MAX: usize = 100;
/// The maximum number of child runs listed per run.
const CHILDREN_MAX: usize = 200;

/// A run's current state, including its waits. `now` is cluster time.
pub fn run(state: &State, run: &Run, reader: &str, detail: Detail, now: Timestamp) -> v1::Run {
    let full = detail != Detail::Listed;
    let steps = run
        .shown_steps()
        .map(|number| step(run, number, full, |json| shown_to(state, reader, json)))
        .collect();
    v1::Run {
        id: run.id.to_string(),
        playbook: run.manifest().playbook.clone(),
        version: run.manifest().version,
        status: run.status_name().into(),
        requester: run.requester.clone(),
        created_at_ms: run.created_at.0,
        ended_at_ms: time(run.ended_at),
        steps,
        inputs_json: if full {
            run.inputs.to_string()
        } else {
            String::new()
        },
        outputs_json: run
            .outputs
            .as_ref()
            .filter(|_| full)
            .map(|outputs| shown_to(state, reader, &outputs.to_string()))
            .unwrap_or_default(),
        verdict: verdict_of(run),
        reason: run.reason.clone(),
        revision: run.revision,
        manifest_sha256: run.manifest_hash.to_string(),
        plan_sha256: hash(run.plan_hash),
        targets: if detail == Detail::Full {
            targets(run)
        } else {
            Vec::new()
        },
        left_out: run.left_out.clone(),
        waits: state
            .approvals_waiting_below(run.id)
            .into_iter()
            .map(|waits| approval(state, waits, Detail::Listed, now))
            .collect(),
        rollback: run.rollback_status().into(),
        not_undone: run.not_undone(),
        subject: report::subject_of(run),
        continues_run_id: run
            .continuation
            .as_ref()
            .map(|kept| kept.of.to_string())
            .unwrap_or_default(),
        continued_by_run_id: run.continued_by.map(|id| id.to_string()).unwrap_or_default(),
        judged_as: state
            .verdict_on_run(run.id)
            .map_or("", |verdict| verdict.as_str())
            .into(),
        trigger: run.trigger.as_ref().map(|trigger| v1::SetOff {
            trigger_id: trigger.by.to_string(),
            at_ms: trigger.at.0,
            sha256: trigger.sha256.to_string(),
            text: trigger
                .text
                .as_deref()
                .filter(|_| full)
                .unwrap_or_default()
                .to_owned(),
        }),
        event_json: text_of(&run.event, full),
        group_json: text_of(&run.group, full),
        parent: run.parent.and_then(|parent| {
            let key = parent.attempt;
            Some(v1::ParentRun {
                run_id: key.task.run.to_string(),
                step: state.run(&key.task.run)?.declared(key.task.step).name.clone(),
                item: key.task.item,
                attempt: key.attempt,
                depth: parent.depth,
            })
        }),
        children: match full {
            true => children(state, run),
            false => Vec::new(),
        },
        children_total: state.started_by(run.id).count() as u32,
    }
}

/// A playbook may give any text as its verdict, and lists must stay small.
fn verdict_of(run: &Run) -> String {
    let verdict = run
        .outputs
        .as_ref()
        .and_then(|outputs| outputs["verdict"].as_str());
    values::shorten(verdict.unwrap_or_default(), 40).into_owned()
}

/// JSON, unless it is null or not asked for.
fn text_of(value: &serde_json::Value, wanted: bool) -> String {
    match value.is_null() || !wanted {
        true => String::new(),
        false => value.to_string(),
    }
}

/// The first runs that the steps of this one began.
pub fn children(state: &State, run: &Run) -> Vec<v1::ChildRun> {
    let first = state.started_by(run.id).take(CHILDREN_MAX);
    first.map(|(attempt, it)| child(run, attempt, it)).collect()
}

/// A run that a step of this one began.
fn child(run: &Run, of: engine::id::AttemptKey, child: &Run) -> v1::ChildRun {
    v1::ChildRun {
        run_id: child.id.to_string(),
        step: run.declared(of.task.step).name.clone(),
        item: of.task.item,
        attempt: of.attempt,
        playbook: child.manifest().playbook.clone(),
        version: child.manifest().version,
        status: child.status_name().into(),
        verdict: verdict_of(child),
    }
}

/// The frozen targets of a run.
pub fn targets(run: &Run) -> Vec<v1::TargetSet> {
    let set = |(name, agents): (&String, &engine::host_set::HostSet)| v1::TargetSet {
        name: name.clone(),
        agent_ids: agents.iter().map(ToString::to_string).collect(),
    };
    run.targets.iter().map(set).collect()
}

/// The JSON of a run's result, as `reader` may see it.
fn shown_to(state: &State, reader: &str, json: &str) -> String {
    if report::arguments::are_hidden_from(state, reader) {
        report::arguments::hide_in_json(json)
    } else {
        json.to_owned()
    }
}

fn step(run: &Run, number: u16, full: bool, show: impl Fn(&str) -> String) -> v1::Step {
    let state = &run.steps[usize::from(number)];
    let (kind, action) = run.kind(number);
    let about = run.about(number);
    let output = state.output.as_ref().filter(|_| full);
    v1::Step {
        custom_action_json: custom_action_json(Some(run.declared(number)).filter(|_| full)),
        name: run.declared(number).name.clone(),
        number: Some(number.into()),
        kind: kind.into(),
        action: action.unwrap_or_default().into(),
        status: state.status.as_str().into(),
        tasks: Some(counts(&state.counts)),
        output_json: output.map(|output| show(output)).unwrap_or_default(),
        reason: state.reason.clone(),
        started_at_ms: time(state.started_at),
        ended_at_ms: time(state.ended_at),
        finally: run.is_finally(number) && about.is_none(),
        about: about.map(|of| run.declared(of).name.clone()).unwrap_or_default(),
        left_out: left_out(run, number).into_iter().map(left_out_to_wire).collect(),
    }
}

/// Hosts that a step leaves out.
pub(crate) fn left_out_to_wire(left_out: LeftOut) -> v1::LeftOut {
    let LeftOut { reason, hosts } = left_out;
    v1::LeftOut {
        reason,
        hosts: hosts.len() as u32,
        agent_ids: hosts.iter().take(LEFT_OUT_MAX).map(ToString::to_string).collect(),
    }
}

/// Task counts. The wire format counts assigned tasks as running.
fn counts(counts: &TaskCounts) -> v1::TaskCounts {
    v1::TaskCounts {
        total: counts.total(),
        waiting: counts.waiting,
        gated: counts.gated,
        running: counts.assigned + counts.running,
        succeeded: counts.succeeded,
        failed: counts.failed,
        skipped: counts.skipped,
        cancelled: counts.cancelled,
        expired: counts.expired,
        unknown: counts.unknown,
    }
}

/// A task.
pub fn task(state: &State, run: &Run, reader: &str, view: &TaskView<'_>) -> v1::Task {
    let error = view.error();
    v1::Task {
        step: view.step_name.into(),
        item: view.item,
        agent_id: view.agent.map(ToString::to_string).unwrap_or_default(),
        status: view.status().into(),
        attempts: view.attempts(),
        token: view.task.token,
        output_json: shown_to(state, reader, view.output().unwrap_or_default()),
        error_code: error.map(|error| error.code.clone()).unwrap_or_default(),
        error_message: error.map(|error| error.message.clone()).unwrap_or_default(),
        started_at_ms: time(view.task.started_at),
        ended_at_ms: time(view.task.ended_at),
        item_json: shown_to(state, reader, view.item_json().unwrap_or_default()),
        action: view.action.into(),
        impact: view.impact.as_str().into(),
        run_ids: match run.begins_run(view.step) {
            true => {
                let task = TaskKey {
                    run: run.id,
                    step: view.step,
                    item: view.item,
                };
                state
                    .started_by_tasks(task, task)
                    .map(|(_, child)| child.id.to_string())
                    .collect()
            }
            false => Vec::new(),
        },
    }
}

fn custom_action_json(step: Option<&playbook::manifest::Step>) -> String {
    step.and_then(|step| Some(step.custom_action()?.to_json()))
        .unwrap_or_default()
}

/// The maximum number of an approval's tasks in one reply.
const APPROVAL_TASKS_MAX: usize = 1_000;
/// The size limit for those tasks' parameters.
const APPROVAL_BYTES_MAX: usize = 1 << 20;

/// A request for people's approval, or a question; without its tasks.
pub fn approval(state: &State, approval: &Approval, detail: Detail, now: Timestamp) -> v1::Approval {
    let run = state.run(&approval.run);
    let declared = run.map(|run| run.declared(approval.step));
    let shared = run.and_then(|run| run.steps[usize::from(approval.step)].shared.as_ref());
    let question = approval.question.as_ref();
    let escalates = declared
        .and_then(|step| step.gate.as_ref())
        .filter(|_| approval.is_of_gate())
        .is_some_and(|gate| gate.on_expiry == OnExpiry::Escalate && !approval.escalated);
    let change = approval.change.as_deref();
    let full = detail == Detail::Full;
    let output = run.and_then(|run| run.steps[usize::from(approval.step)].output.as_ref());
    v1::Approval {
        id: approval.id.0,
        custom_action_json: custom_action_json(declared.filter(|_| full)),
        kind: match (question, change) {
            (Some(_), _) => "question",
            (_, Some(_)) if approval.is_review() => "review",
            (_, Some(_)) => "change",
            _ => "gate",
        }
        .into(),
        sentence: request_in_words(state, approval),
        can_answer: state
            .adopter_of(approval)
            .map(str::to_owned)
            .into_iter()
            .chain(state.who_can_answer(approval))
            .collect(),
        publishers: approval.barred_publishers().cloned().collect(),
        needs: needs(approval),
        document_text: change
            .filter(|_| full)
            .and_then(|change| change.document_text())
            .unwrap_or_default()
            .to_owned(),
        status: approval.status.as_str().into(),
        run_id: run
            .map(|run| run.id)
            .or_else(|| change?.run())
            .map(|id| id.to_string())
            .unwrap_or_default(),
        playbook: run.map(|run| run.manifest().playbook.clone()).unwrap_or_default(),
        version: run.map_or(0, |run| run.manifest().version),
        requester: run
            .map(|run| &run.requester)
            .or(change.map(|change| &change.requester))
            .cloned()
            .unwrap_or_default(),
        step: declared.map(|step| step.name.clone()).unwrap_or_default(),
        action: match run {
            Some(run) if run.undoes_runs(approval.step) => ROLLBACK,
            Some(run) => run.kind(approval.step).1.unwrap_or_default(),
            None => "",
        }
        .into(),
        impact: shared.map_or("", |shared| shared.impact.as_str()).into(),
        binding: approval.binding.to_string(),
        roles: approval.roles.clone(),
        quorum: approval.quorum,
        missing: approval.missing(),
        not_requester: approval.barred.is_some(),
        created_at_ms: approval.created_at.0,
        expires_at_ms: if approval.is_review() {
            0
        } else {
            approval.expires_at.0
        },
        ended_at_ms: time(approval.ended_at),
        escalated: approval.escalated,
        needs_signatures: approval.needs_signatures,
        together_with: state
            .requests_staged_with(approval)
            .iter()
            .map(|id| id.0)
            .collect(),
        incident_ids: (state.line_of(approval.run).into_iter().filter(|_| full))
            .flat_map(|run| state.incidents().of_run(run))
            .map(|incident| incident.id.to_string())
            .collect::<std::collections::BTreeSet<_>>()
            .into_iter()
            .collect(),
        on_expiry: if escalates { "escalate" } else { "reject" }.into(),
        note: approval.note.clone(),
        answers: approval.answers.iter().map(answer).collect(),
        tasks_total: approval.tasks(),
        signatures: 0,
        hosts_refusing_passkeys: Vec::new(),
        tasks: Vec::new(),
        text: question
            .map(|question| &question.text)
            .or(change.map(|change| &change.text))
            .cloned()
            .unwrap_or_default(),
        form: match declared.map(|step| &step.kind) {
            Some(Kind::Ask { form, .. }) if full => {
                form_fields(form, question.map_or("{}", |question| &question.defaults))
            }
            _ => Vec::new(),
        },
        output_json: output
            .filter(|_| full && question.is_some())
            .map(|output| output.to_string())
            .unwrap_or_default(),
        now_ms: now.max(state.now()).0,
        on_hosts: shared.is_some_and(|shared| !shared.is_call()),
        plan_sha256: hash(run.and_then(|run| run.plan_hash)),
        barred: approval.barred.clone().unwrap_or_default(),
        paused_at_ms: run
            .and_then(|run| run.paused_at)
            .filter(|_| !approval.status.is_end())
            .map_or(0, |at| at.max(approval.created_at).0),
    }
}

fn needs(approval: &Approval) -> Vec<v1::ApprovalNeed> {
    let Some(needs) = &approval.needs else {
        return Vec::new();
    };
    let of_gate = needs.gate.iter().map(|gate| ("gate", gate));
    let all = of_gate.chain([("policy", &needs.policy)]);
    all.map(|(source, quorum)| v1::ApprovalNeed {
        source: source.into(),
        roles: quorum.roles.clone(),
        quorum: quorum.people,
        missing: quorum.missing(&approval.answers),
    })
    .collect()
}

fn answer(answer: &engine::state::Answer) -> v1::ApprovalAnswer {
    v1::ApprovalAnswer {
        operator_id: answer.operator.clone(),
        role: answer.role.clone(),
        yes: answer.yes,
        signed: answer.signature.is_some(),
        reason: answer.reason.clone(),
        at_ms: answer.at.0,
    }
}

/// The tasks of an approval from this item on, as many as one answer holds: at least one, if there is any.
pub(crate) fn approval_tasks(
    state: &State,
    approval: &Approval,
    from_item: u32,
    limit: usize,
) -> Vec<v1::ApprovalTask> {
    let Some(run) = state.run(&approval.run) else {
        return Vec::new();
    };
    let step = &run.steps[usize::from(approval.step)];
    let shared = step.shared.as_ref().and_then(|shared| shared.parameters.as_ref());
    let mut size = 0;
    approval
        .each_item()
        .skip_while(|item| *item < from_item)
        .filter_map(|item| Some((item, step.tasks.get(item as usize)?)))
        .take(limit.min(APPROVAL_TASKS_MAX))
        .map(|(item, task)| {
            let agent = run.agent_of(approval.step, item);
            let known = agent.and_then(|id| state.agent(id));
            let parameters = task.parameters.as_ref().or(shared).map(|text| text.to_string());
            let parameters = parameters.or_else(|| rolled_back(state, run, approval.step, item));
            v1::ApprovalTask {
                item,
                attempt: task.attempt + 1,
                agent_id: agent.map(ToString::to_string).unwrap_or_default(),
                item_json: task.item.as_deref().unwrap_or_default().into(),
                parameters_json: parameters.unwrap_or_default(),
                online: known.is_some_and(Agent::is_online),
                labels: known
                    .map(|agent| agent.labels.clone().into_iter().collect())
                    .unwrap_or_default(),
            }
        })
        .take_while(|task| {
            size += task.parameters_json.len() + task.item_json.len() + 128;
            size <= APPROVAL_BYTES_MAX || size == task.parameters_json.len() + task.item_json.len() + 128
        })
        .collect()
}

fn form_fields(form: &BTreeMap<String, Field>, defaults: &str) -> Vec<v1::FormField> {
    // The leader serialised this from JSON values, so it always parses.
    let defaults: serde_json::Value = serde_json::from_str(defaults).unwrap_or_default();
    form.iter()
        .map(|(name, field)| v1::FormField {
            name: name.clone(),
            r#type: playbook::type_name(&field.input.kind),
            default_json: defaults.get(name).map(ToString::to_string).unwrap_or_default(),
        })
        .collect()
}

/// A custody record.
pub fn evidence(state: &State, custody: &Custody) -> v1::EvidenceRecord {
    let step = state
        .run(&custody.task.run)
        .and_then(|run| run.name_in_key(custody.task.step));
    let name = |node: &engine::id::NodeId| state.holder_name(*node);
    v1::EvidenceRecord {
        sha256: custody.sha256.to_string(),
        size_bytes: custody.size_bytes,
        agent_id: custody.agent.to_string(),
        path: path_for_people(&custody.path),
        path_bytes: custody.path.clone().into(),
        run_id: custody.task.run.to_string(),
        step: step.unwrap_or_default(),
        item: custody.task.item,
        collected_at_ms: custody.collected_at.0,
        changed_during_read: custody.changed_during_read,
        metadata: custody.metadata.map(|file| v1::FileMetadata {
            uid: file.uid,
            gid: file.gid,
            mode: file.mode,
            inode: file.inode,
            accessed_ms: file.accessed_ms,
            modified_ms: file.modified_ms,
            changed_ms: file.changed_ms,
            created_ms: file.created_ms,
        }),
        quarantined: state.is_quarantined(&custody.sha256),
        nodes: custody.nodes.iter().map(name).collect(),
        ..v1::EvidenceRecord::default()
    }
}

/// The custody record of a file that an operator submitted.
pub fn handed_in(state: &State, record: &SubmittedEvidence) -> v1::EvidenceRecord {
    let name = |node: &engine::id::NodeId| state.holder_name(*node);
    v1::EvidenceRecord {
        sha256: record.sha256.to_string(),
        size_bytes: record.size_bytes,
        path: path_for_people(record.file.as_bytes()),
        path_bytes: record.file.clone().into_bytes().into(),
        collected_at_ms: record.received_at.0,
        nodes: record.nodes.iter().map(name).collect(),
        operator: record.operator.clone(),
        submission: record.submission.clone(),
        media: record.media.clone(),
        quarantined: state.is_quarantined(&record.sha256),
        ..v1::EvidenceRecord::default()
    }
}

/// A hash as hex; empty where there is none.
pub fn hash(hash: Option<Digest>) -> String {
    hash.map(|hash| hash.to_string()).unwrap_or_default()
}

fn time(at: Option<Timestamp>) -> u64 {
    at.map_or(0, |at| at.0)
}

/// A host's path as text, with invalid UTF-8 and control characters escaped.
pub(crate) fn path_for_people(path: &[u8]) -> String {
    let mut text = String::with_capacity(path.len());
    for chunk in path.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c {
                '\\' => text.push_str("\\\\"),
                c if c.is_control() => text.extend(c.escape_default()),
                c => text.push(c),
            }
        }
        for byte in chunk.invalid() {
            text.push_str(&format!("\\x{byte:02x}"));
        }
    }
    values::path::for_people(&text).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_escaped_where_they_could_mislead() {
        assert_eq!(path_for_people("/home/ä/note.txt".as_bytes()), "/home/ä/note.txt");
        assert_eq!(path_for_people(b"/tmp/\xff\xfe"), "/tmp/\\xff\\xfe");
        assert_eq!(path_for_people(b"/a\x1b[2J\n\\"), "/a\\u{1b}[2J\\n\\\\");
    }

    #[test]
    fn what_is_handed_out_counts_as_running() {
        let sum = counts(&TaskCounts {
            waiting: 1,
            assigned: 2,
            running: 3,
            succeeded: 4,
            ..Default::default()
        });
        assert_eq!(
            (sum.total, sum.waiting, sum.running, sum.succeeded),
            (10, 1, 5, 4)
        );
    }
}
