//! Each host's verdict from the newest checks.

use std::{collections::BTreeMap, sync::Arc};

use catalogue::findings::{CHECK, HostVerdict, JUDGE, Judged};
use client::{
    Api, Client, Result,
    view::{Run, StepStatus},
};
use parking_lot::Mutex;
use proto::v1;

use crate::check::{self, regular, words};

/// An older check says too little about today. The longest period of a regular check is a week.
pub const DAYS_READ: u64 = 8;
/// The newest runs among which checks are looked for.
const RUNS_READ: u32 = 300;
/// The newest regular checks and other checks that count. Checks of single hosts must not push the fleet's check out.
const REGULAR_MAX: usize = 2;
const OTHERS_MAX: usize = 16;
const KEPT_MAX: usize = 2 * (REGULAR_MAX + OTHERS_MAX);

/// What one check says about one host.
#[derive(Clone, Debug)]
pub struct Checked {
    pub verdict: HostVerdict,
    pub reason: String,
    pub run_id: String,
    pub at_ms: u64,
}

/// By host.
pub type Verdicts = BTreeMap<String, Checked>;
/// The verdicts of the checks that were read, by run. A judgement never changes.
pub type KeptChecks = Mutex<BTreeMap<String, Arc<Verdicts>>>;

/// The verdicts of all hosts, or at least that of one.
pub async fn newest(client: &mut Client, kept: &KeptChecks, host: Option<&str>) -> Result<Verdicts> {
    let request = v1::ListRunsRequest {
        hosts: host.map(str::to_owned).into_iter().collect(),
        limit: RUNS_READ,
        since_ms: program::now_ms().saturating_sub(DAYS_READ * 86_400_000),
        ..v1::ListRunsRequest::default()
    };
    let runs = client.call(Api::list_runs, &request).await?.runs;
    let (regular, others): (Vec<_>, Vec<_>) =
        (runs.iter().filter(|run| has_judged(run))).partition(|run| run.playbook == regular::PLAYBOOK);
    let mut runs = Vec::from_iter(regular.into_iter().take(REGULAR_MAX));
    runs.extend(others.into_iter().take(OTHERS_MAX));
    runs.sort_by_key(|run| run.created_at_ms);
    let mut verdicts = Verdicts::new();
    for run in runs {
        let newer = load(client, kept, &run.id).await?;
        add_newer(&mut verdicts, &newer);
    }
    Ok(verdicts)
}

/// A check that could not see everything does not clear what an earlier one has found.
fn add_newer(verdicts: &mut Verdicts, newer: &Verdicts) {
    for (host, new) in newer {
        let has_findings = verdicts
            .get(host)
            .is_some_and(|old| old.verdict <= HostVerdict::Suspicious);
        if !has_findings || new.verdict != HostVerdict::Incomplete {
            verdicts.insert(host.clone(), new.clone());
        }
    }
}

fn has_judged(run: &v1::Run) -> bool {
    let mut steps = run.steps.iter();
    steps.any(|step| step.action == JUDGE && StepStatus::of(&step.status) == StepStatus::Succeeded)
}

async fn load(client: &mut Client, kept: &KeptChecks, id: &str) -> Result<Arc<Verdicts>> {
    if let Some(verdicts) = kept.lock().get(id) {
        return Ok(verdicts.clone());
    }
    let request = v1::GetRunRequest {
        id: id.to_owned(),
        without_targets: false,
    };
    let run = Run::new(&client.call(Api::get_run, &request).await?);
    let verdicts = Arc::new(of_run(&run, &check::load(client, &run).await?));
    let mut kept = kept.lock();
    if kept.len() >= KEPT_MAX {
        kept.pop_first();
    }
    kept.insert(run.id, verdicts.clone());
    Ok(verdicts)
}

fn of_run(run: &Run, judged: &Judged) -> Verdicts {
    let checked = |verdict, reason: &str| Checked {
        verdict,
        reason: reason.to_owned(),
        run_id: run.id.clone(),
        at_ms: run.created_at_ms,
    };
    let ranked = judged.hosts.as_deref().unwrap_or_default();
    let mut verdicts = Verdicts::new();
    // The ranking has room for about a hundred hosts. The others are no graver than its last.
    if let (Some(last), Some(sentence)) = (ranked.last(), words::further_hosts(judged)) {
        let other = match last.verdict {
            HostVerdict::NothingFound => checked(last.verdict, "no sign of an intruder"),
            _ => checked(
                HostVerdict::Incomplete,
                &format!("The check does not rank this host. {sentence}"),
            ),
        };
        verdicts.extend(asked_hosts(run).iter().map(|host| (host.clone(), other.clone())));
    }
    verdicts.extend(
        ranked
            .iter()
            .map(|one| (one.host.clone(), checked(one.verdict, &one.reason))),
    );
    // Other playbooks may check only some tables or containers. They can find something, but cannot clear a host.
    let is_whole = [check::PLAYBOOK, regular::PLAYBOOK].contains(&run.playbook.as_str())
        || check::step_of(run, catalogue::CONTAIN_PROPOSE.name).is_ok();
    if !is_whole || judged.only_containers == Some(true) {
        verdicts.retain(|_, one| one.verdict <= HostVerdict::Suspicious);
    }
    verdicts
}

/// Empty unless the run has asked all its hosts.
fn asked_hosts(run: &Run) -> &[String] {
    match (&run.targets[..], check::step_of(run, CHECK)) {
        ([set], Ok(step))
            if step.left_out.is_empty()
                && (step.tasks.total - step.tasks.skipped) as usize == set.agent_ids.len() =>
        {
            &set.agent_ids
        }
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_check_does_not_clear_an_earlier_finding() {
        use HostVerdict::{Compromised, Incomplete, NothingFound};
        let of = |verdict| {
            let checked = Checked {
                verdict,
                reason: String::new(),
                run_id: String::new(),
                at_ms: 0,
            };
            Verdicts::from([("a".to_owned(), checked)])
        };
        for (old, new, expected) in [
            (Compromised, Incomplete, Compromised),
            (Compromised, NothingFound, NothingFound),
            (NothingFound, Incomplete, Incomplete),
        ] {
            let mut verdicts = of(old);
            add_newer(&mut verdicts, &of(new));
            assert_eq!(verdicts["a"].verdict, expected);
        }
    }
}
