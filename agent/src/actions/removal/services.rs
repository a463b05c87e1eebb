//! `service.disable` and `service.enable` for a service of Windows.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use catalogue::measure::Kind;
use catalogue::removal::{Restored, ServiceDisabled, service_of_unit};
use host::ActionError;
use host::confined::Fence;
use host::process::{self, Process};
use host::services::{DISABLED, Service, of_process, stays_disabled};
use host::threads::URGENT;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Records, Removed, restored, subject};
use crate::context::Context;

const STOPPED_WITHIN: Duration = Duration::from_secs(30);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A service that Cordon has disabled.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Masked {
    /// In lower case.
    name: String,
    /// When it started before.
    start: u32,
    was_active: bool,
    /// The id and the start of each process that it had. Windows does not end them when the service stops.
    processes: BTreeSet<(i32, u64)>,
}

impl Masked {
    /// Those of its processes that run.
    fn survivors(&self, all: &[Process]) -> BTreeSet<(i32, u64)> {
        let running = all.iter().filter(|one| !one.has_ended());
        &BTreeSet::from_iter(running.map(|one| (one.pid, one.start_ticks))) & &self.processes
    }

    /// Adds the descendants of its processes. A child keeps the id of a parent that has ended.
    fn follow_children(&mut self, all: &[Process]) {
        let mut parents = Vec::from_iter(self.processes.iter().copied());
        while let Some((pid, start_ticks)) = parents.pop() {
            // The children of a later process with this id are not the service's.
            let later = all
                .iter()
                .find(|one| one.pid == pid && one.start_ticks > start_ticks);
            let life = start_ticks..later.map_or(u64::MAX, |one| one.start_ticks);
            let children = all
                .iter()
                .filter(|one| one.ppid == pid && life.contains(&one.start_ticks));
            parents.extend(
                children
                    .map(|one| (one.pid, one.start_ticks))
                    .filter(|child| self.processes.insert(*child)),
            );
        }
    }
}

pub(super) async fn disable(
    context: &Context,
    unit: &str,
    sha256: Option<String>,
) -> Result<ServiceDisabled, ActionError> {
    if sha256.is_some() {
        return Err(ActionError::new(
            "unsupported",
            "a service of Windows has no unit file: leave `sha256` out",
        ));
    }
    let (name, unit, context) = (name_of(unit)?, unit.to_owned(), context.clone());
    let mut records = Records::<Masked>::open(&context).await?;
    let work = move || {
        let service = Service::open(&name)
            .map_err(failed)?
            .ok_or_else(|| not_found(&name))?;
        let before = service.state().map_err(failed)?;
        if before.is_driver || context.environment.protected.has_service(&name) {
            let message = format!(
                "{name} is protected: it is a driver, the agent or Windows needs it, or it is in `protected_units` of agent.toml"
            );
            return Err(ActionError::new("protected", message));
        }
        let was_disabled = before.start == DISABLED && stays_disabled(&name);
        let pid = before.pid.cast_signed();
        // A process that other services share goes on, and its children may be theirs.
        let is_alone = of_process(pid).map_err(failed)?.len() == 1;
        let earlier = records.all.clone();
        let at = match records.position(|masked| masked.name == name) {
            Some(at) => at,
            None => records.add(
                Kind::Service,
                subject(Kind::Service, &context),
                Masked {
                    name,
                    start: before.start,
                    was_active: before.is_active,
                    processes: BTreeSet::new(),
                },
            )?,
        };
        records.hold(at, &context);
        let (masked, all) = (&mut records.all[at].thing, all_processes()?);
        masked.processes = masked.survivors(&all);
        let own = all.iter().find(|one| is_alone && one.pid == pid);
        masked.processes.extend(own.map(|own| (pid, own.start_ticks)));
        masked.follow_children(&all);
        records.save_then(earlier, || service.set_start(DISABLED).map_err(failed))?;
        let stopped = stop(&service, &mut records.all[at].thing, &context);
        stopped.and(records.save()).map_err(ActionError::uncertain)?;
        Ok(ServiceDisabled {
            unit: Some(unit),
            was_running: Some(before.is_active),
            lines: None,
            was_disabled,
        })
    };
    URGENT.run(work).await?
}

pub(super) async fn enable(context: &Context, unit: &str) -> Result<Restored, ActionError> {
    let (name, context) = (name_of(unit)?, context.clone());
    let mut records = Records::<Masked>::open(&context).await?;
    let work = move || {
        let service = Service::open(&name).map_err(failed)?;
        let Some(at) = records.position(|masked| masked.name == name) else {
            records.ledger.check_nothing_lost()?;
            if !context.is_undo
                && service
                    .ok_or_else(|| not_found(&name))?
                    .state()
                    .map_err(failed)?
                    .start
                    == DISABLED
            {
                let message =
                    format!("{name} was disabled on the host itself, not by Cordon: enable it there");
                return Err(ActionError::new("disabled_locally", message));
            }
            return Ok(restored(&BTreeSet::new()));
        };
        let held_by = records.release(at, &context);
        if held_by.is_empty() {
            let Masked {
                start, was_active, ..
            } = records.all.remove(at).thing;
            // A service that was deleted meanwhile has nothing to put back.
            if let Some(service) = service {
                service.set_start(start).map_err(failed)?;
                if was_active && start != DISABLED {
                    service.start().map_err(|error| failed(error).uncertain())?;
                }
            }
        }
        records.save().map_err(ActionError::uncertain)?;
        Ok(restored(&held_by))
    };
    URGENT.run(work).await?
}

/// A service refuses the request while it starts, so a refused one is repeated.
fn stop(service: &Service, masked: &mut Masked, context: &Context) -> Result<(), ActionError> {
    let deadline = Instant::now() + STOPPED_WITHIN.min(context.timeout / 2);
    let mut asked = service.stop();
    loop {
        let now = service.state().map_err(failed)?;
        let all = all_processes()?;
        masked.follow_children(&all);
        let is_late = Instant::now() >= deadline || context.cancel.is_cancelled();
        if now.start != DISABLED {
            return Err(ActionError::new(
                "not_applied",
                "something on the host has enabled the service again",
            ));
        } else if !now.is_active {
            let survivors = Vec::from_iter(masked.survivors(&all).iter().map(|(pid, _)| pid.to_string()));
            if survivors.is_empty() {
                return Ok(());
            } else if is_late {
                let message = format!(
                    "the service is disabled and has stopped, but has left processes behind: end {} with `cordon kill`",
                    survivors.join(", ")
                );
                return Err(ActionError::new("still_running", message));
            }
        } else if is_late {
            let why = asked.err().map(|error| format!(" ({error})")).unwrap_or_default();
            let pid = now.pid;
            let advice = match &of_process(pid.cast_signed()).map_err(failed)?[..] {
                [] | [_] => format!("end process {pid} with `cordon kill`"),
                all => format!(
                    "restart the host, because process {pid} runs all of {}",
                    all.join(", ")
                ),
            };
            let message = format!("the service is disabled, but does not stop{why}: {advice}");
            return Err(ActionError::new("still_running", message));
        }
        std::thread::sleep(LOOK_EVERY);
        asked = asked.or_else(|_| service.stop());
    }
}

fn all_processes() -> Result<Vec<Process>, ActionError> {
    process::all()
        .map(Vec::from_iter)
        .map_err(|error| ActionError::io("listing processes", &error))
}

fn name_of(unit: &str) -> Result<String, ActionError> {
    service_of_unit(unit)
        .map(|name| name.to_ascii_lowercase())
        .ok_or_else(|| not_found(unit))
}

fn not_found(name: &str) -> ActionError {
    ActionError::new("not_found", format!("this host has no service {name}"))
}

fn failed(error: io::Error) -> ActionError {
    ActionError::io("asking the manager of services", &error)
}

impl Removed for Masked {
    const LEDGER: &'static str = "services";

    fn inverse(&self, subject: &str) -> Value {
        json!({"unit": subject})
    }

    fn observe(&self, _: &Path, _: &Fence) -> Option<bool> {
        let state = Service::open(&self.name)
            .transpose()?
            .and_then(|service| service.state());
        Some(
            state.is_ok_and(|state| state.start == DISABLED && !state.is_active)
                && stays_disabled(&self.name)
                && all_processes().is_ok_and(|all| self.survivors(&all).is_empty()),
        )
    }
}
