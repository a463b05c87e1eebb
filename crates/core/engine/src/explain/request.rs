//! An approval request in one sentence: who wants to do what to which hosts, who may answer, and until when.
//!
//! Notifications use the sentence, and a channel has more readers than the request. So it has no parameter of a task,
//! except the name of a device.

use super::format::{either, plural};
use crate::sources::parsed;
use crate::state::people::approvals::{Approval, Quorum};
use crate::state::{Run, State};

/// A sentence names at most this many hosts, and as many people.
const NAMED_MAX: usize = 5;
/// The longest name of a device that is shown, in bytes.
const DEVICE_BYTES_MAX: usize = 100;

/// The sentence. It is not escaped for terminals.
pub fn request_in_words(state: &State, approval: &Approval) -> String {
    let (requester, run) = (state.requester_of(approval), state.run(&approval.run));
    let what = match (&approval.change, run) {
        (Some(request), _) if approval.is_review() => match request.run().and_then(|id| state.run(&id)) {
            Some(run) => {
                let hosts = run.targets.values().flatten().map(|host| host.as_str());
                let playbook = &run.manifest().playbook;
                format!(
                    "{requester} {} to run {playbook}{}",
                    request.text,
                    on(hosts.collect())
                )
            }
            None => format!("{requester} {}", request.text),
        },
        (Some(request), _) => format!("{requester} wants to {}", request.text),
        (None, Some(run)) if state.is_unattended(run) && run.undoes(approval.step).is_none() => {
            format!("a trigger of {requester} {}", wish(run, approval))
        }
        (None, Some(run)) => format!("{requester} {}", wish(run, approval)),
        (None, None) => "a run waited".to_owned(),
    };
    if approval.status.is_end() {
        return format!("{what}; the request is over: {}.", approval.status.as_str());
    }
    let (verb, until) = match run {
        _ if approval.is_review() => ("review it", String::new()),
        Some(run) if run.paused_at.is_some() => {
            ("answer", ", with no deadline while the run is paused".to_owned())
        }
        _ => {
            let time = approval.expires_at.to_string();
            let (date, clock) = time.split_once('T').unwrap_or_default();
            let verb = if approval.question.is_some() {
                "answer"
            } else {
                "approve"
            };
            (verb, format!(" by {date} {clock:.5} UTC"))
        }
    };
    if state.adopter_of(approval).is_some() {
        let others = either(&Vec::from_iter(approval.barred_requesters().take(NAMED_MAX)));
        return format!(
            "{what}; {others} had a hand in it, so {requester} must adopt it by approving first, and then the others \
             must {verb}{until}.{}",
            reach(state, approval)
        );
    }
    let (who, lacking) = answerers(state, approval);
    format!(
        "{what}; {who} must {verb}{until}{lacking}.{}",
        reach(state, approval)
    )
}

/// What else an answer to a shared request covers. It names no hosts, because they may be outside of the reader's scope.
fn reach(state: &State, approval: &Approval) -> String {
    let Some(run) = state.run(&approval.run).filter(|_| approval.shared.is_some()) else {
        return String::new();
    };
    let (playbook, count) = (
        &run.manifest().playbook,
        state.requests_shared_with(approval).count(),
    );
    let time = catalogue::format_duration(state.answer_stands_ms(approval));
    match approval.question {
        Some(_) => format!(
            " The answer counts for all runs that wait with this question (now {count}), and for those that reach it in the next {time}."
        ),
        None if run.lifts_only_run_limits(approval) => format!(
            " The policy's limit on the hosts of one run has stopped {playbook}. An approval lets this step pass it in all runs that \
             wait (now {count}), and in further runs for {time}. The caps per hour and on isolated hosts still apply. \
             A denial fails the step in all runs that wait."
        ),
        None => format!(
            " The policy's caps have stopped {playbook}. An approval lets this step pass them in all runs that wait (now {count}), \
             and in any number of further runs for {time}, however many hosts they have. A denial fails the step in all runs that wait."
        ),
    }
}

fn wish(run: &Run, approval: &Approval) -> String {
    let (step, playbook) = (approval.step, &run.manifest().playbook);
    if approval.question.is_some() {
        return format!("has a question in step {} of {playbook}", run.declared(step).name);
    }
    let action = run.kind(step).1.unwrap_or_default();
    let devices = devices(run, approval, action);
    let agents = approval.each_item().filter_map(|item| run.agent_of(step, item));
    let hosts = agents
        .map(|host| host.as_str())
        .chain(devices.iter().map(String::as_str));
    let place = match (on(hosts.collect()), approval.tasks()) {
        (place, tasks) if place.is_empty() && tasks > 1 => format!(" {tasks} times"),
        (place, _) => place,
    };
    match (run.undoes(step), run.begins_run(step)) {
        (Some(_), _) if run.undoes_runs(step) => format!("wants to roll back the playbook {action}{place}"),
        (Some(of), _) => format!(
            "wants to undo step {} with {action}{place}",
            run.declared(of).name
        ),
        (None, true) => format!("wants to start the playbook {action}{place}"),
        (None, false) => format!("wants to run {action}{place}"),
    }
}

/// The hosts that the tasks change over a connection. Events may have chosen the names, so only plain ones are shown.
fn devices(run: &Run, approval: &Approval, action: &str) -> Vec<String> {
    let state = &run.steps[usize::from(approval.step)];
    let shared = state.shared.as_ref().filter(|shared| shared.is_call());
    let action = run.declared(approval.step).action_named(action).filter(|action| {
        action.device_parameter().is_some() || action.custom().is_some_and(|custom| custom.acts_on.is_some())
    });
    let Some((shared, action)) = shared.zip(action) else {
        return Vec::new();
    };
    let name = |item: u32| {
        let task = state.tasks.get(item as usize)?;
        let parameters = parsed(task.parameters.as_ref().or(shared.parameters.as_ref())?);
        let name = action
            .custom()
            .map(|custom| custom.object_in(&parameters))
            .or_else(|| action.device_in(&parameters))?;
        let is_plain = name.len() <= DEVICE_BYTES_MAX
            && name.chars().all(|c| {
                c.is_ascii_alphanumeric()
                    || "-_.".contains(c)
                    || ("/@:".contains(c) && action.custom().is_some())
            });
        Some(if is_plain {
            name
        } else {
            format!("the device of task {item}")
        })
    };
    approval.each_item().filter_map(name).collect()
}

/// ` on a, b and c`. Empty without hosts.
fn on(mut hosts: Vec<&str>) -> String {
    // They mostly come sorted, so this is one pass even over a whole fleet.
    hosts.sort_unstable();
    hosts.dedup();
    let mut names: Vec<String> = hosts
        .iter()
        .take(NAMED_MAX)
        .map(|host| (*host).to_owned())
        .collect();
    if hosts.len() > NAMED_MAX {
        names.push(plural((hosts.len() - NAMED_MAX) as u32, "more host"));
    }
    match names.as_slice() {
        [] => String::new(),
        [one] => format!(" on {one}"),
        [all @ .., last] => format!(" on {} and {last}", all.join(", ")),
    }
}

/// Whose answers are missing, and a clause that says so if too few people can give them.
fn answerers(state: &State, approval: &Approval) -> (String, &'static str) {
    let quorums = approval.quorums();
    let able = state.who_can_answer(approval);
    let mut groups: Vec<(u32, Vec<&String>, &Quorum)> = Vec::new();
    for quorum in &quorums {
        let counts = |person: &&String| state.roles().first_held(person, &quorum.roles).is_some();
        let (missing, people) = (
            quorum.missing(&approval.answers),
            able.iter().filter(counts).collect::<Vec<_>>(),
        );
        // The same people count for the gate and for the policy.
        match groups.iter_mut().find(|(_, same, _)| *same == people) {
            Some((most, ..)) => *most = missing.max(*most),
            None => groups.extend((missing > 0).then_some((missing, people, quorum))),
        }
    }
    let is_lacking = groups
        .iter()
        .any(|(missing, people, _)| people.len() < *missing as usize);
    let each = groups.iter().map(
        |(missing, people, quorum)| match (*missing as usize, people.len()) {
            (1, 1..=NAMED_MAX) => either(people),
            (missing, known @ ..=NAMED_MAX) if missing <= known => {
                let names: Vec<&str> = people.iter().map(|person| person.as_str()).collect();
                let (last, others) = names.split_last().unwrap_or((&"", &[]));
                let some = if missing < known {
                    format!("{missing} of ")
                } else {
                    String::new()
                };
                format!("{some}{} and {last}", others.join(", "))
            }
            (1, _) => format!("somebody with the role {}", either(&quorum.roles)),
            (missing, _) => format!("{missing} people with the role {}", either(&quorum.roles)),
        },
    );
    let lacking = if is_lacking {
        ", but too few people can"
    } else {
        ""
    };
    (each.collect::<Vec<_>>().join(", and also "), lacking)
}
