//! `service.disable` and `service.enable` for a unit of systemd.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use catalogue::measure::Kind;
use catalogue::removal::{Restored, ServiceDisabled};
use host::confined::Fence;
use host::hashing::hash;
use host::place::refusal_at;
use host::process::{self, Process};
use host::systemd::{self, Unit};
use host::threads::URGENT;
use host::{ActionError, boot, unit_processes};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Records, Removed, restored, subject};
use crate::actions::users;
use crate::context::Context;

/// The largest file of a unit that is hashed.
const UNIT_BYTES_MAX: u64 = 16 << 20;

/// How long the processes outside of a unit may take to follow it.
const ENDED_WITHIN: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The most processes that an error names.
const NAMED_MAX: usize = 10;

/// A unit that Cordon has masked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Masked {
    name: String,
    /// The name that the task gave. systemd may no longer resolve an alias of a masked unit.
    given: String,
    was_active: bool,
    /// The pid and start time of what the unit had started. systemd no longer knows that once the unit is masked.
    #[serde(default)]
    processes: BTreeSet<(i32, u64)>,
    /// The boot to which `processes` belong.
    #[serde(default)]
    boot_id: String,
}

pub(super) async fn disable(
    context: &Context,
    given: &str,
    sha256: Option<String>,
) -> Result<ServiceDisabled, ActionError> {
    let mut records = Records::<Masked>::open(context).await?;
    let known = records.position(|masked| masked.given == given);
    let name = known.map_or(given, |at| &records.all[at].thing.name);
    let unit = systemd::unit(name, &context.cancel).await?;
    refuse_protected(context, given)?;
    refuse_protected(context, &unit.name)?;
    users::refuse_unit_of_protected(context, &unit.name).await?;
    // A unit whose file was deleted runs on.
    if unit.file.is_none() && !unit.is_active && !unit.is_masked {
        let message = format!("this host has no unit {given}. For a user's own unit, quarantine its file");
        return Err(ActionError::new("not_found", message));
    }
    if let Some(sha256) = sha256.filter(|_| !unit.is_masked) {
        check_file(context, &unit, sha256).await?;
    }
    let was_disabled = systemd::has_mask(&unit.name);
    let at = match records.position(|masked| masked.name == unit.name) {
        Some(at) => at,
        None if was_disabled => {
            let message =
                format!("{given} was masked in /etc/systemd/system.control on the host, not by Cordon");
            return Err(ActionError::new("disabled_locally", message));
        }
        None => {
            let masked = Masked {
                name: unit.name.clone(),
                given: given.to_owned(),
                // A unit that the host has masked cannot be started again.
                was_active: unit.is_active && !unit.is_masked,
                processes: BTreeSet::new(),
                boot_id: String::new(),
            };
            records.add(Kind::Service, subject(Kind::Service, context), masked)?
        }
    };
    let started = URGENT.run({
        let unit = unit.clone();
        move || unit_processes::of(&unit)
    });
    records.all[at].thing.add_processes(started.await??)?;
    records.hold(at, context);
    records.save()?;
    let disabled = async {
        systemd::mask_and_stop(&unit.name, &context.cancel).await?;
        let now = systemd::unit(&unit.name, &context.cancel).await?;
        if now.is_active || !now.is_masked {
            let message = format!("{given} still runs or is not masked: see `systemctl status` on the host");
            return Err(ActionError::new("not_applied", message));
        }
        records.all[at].thing.wait_until_ended().await
    };
    disabled.await.map_err(ActionError::uncertain)?;
    Ok(ServiceDisabled {
        unit: Some(unit.name),
        was_running: Some(unit.is_active),
        lines: None,
        was_disabled,
    })
}

pub(super) async fn enable(context: &Context, given: &str) -> Result<Restored, ActionError> {
    let mut records = Records::<Masked>::open(context).await?;
    let unit = systemd::unit(given, &context.cancel).await?;
    let Some(at) = records.position(|masked| masked.given == given || masked.name == unit.name) else {
        if unit.is_masked {
            records.ledger.check_nothing_lost()?;
        }
        return match (unit.is_masked, unit.file) {
            (true, _) if !context.is_undo => Err(ActionError::new(
                "disabled_locally",
                format!("{given} was masked on the host itself, not by Cordon: unmask it there"),
            )),
            (false, None) if !context.is_undo => Err(ActionError::new(
                "not_found",
                format!("this host has no unit {given}"),
            )),
            _ => Ok(restored(&BTreeSet::new())),
        };
    };
    let held_by = records.release(at, context);
    if held_by.is_empty() {
        let Masked { name, was_active, .. } = records.all.remove(at).thing;
        systemd::unmask(&name, &context.cancel)
            .await
            .map_err(ActionError::uncertain)?;
        // A unit whose file is gone, or that the host has masked meanwhile, has nothing to start.
        let now = systemd::unit(&name, &context.cancel)
            .await
            .map_err(ActionError::uncertain)?;
        if was_active && now.file.is_some() && !now.is_masked {
            systemd::start(&name, &context.cancel)
                .await
                .map_err(ActionError::uncertain)?;
        }
    }
    records.save().map_err(ActionError::uncertain)?;
    Ok(restored(&held_by))
}

fn refuse_protected(context: &Context, name: &str) -> Result<(), ActionError> {
    let own = systemd::service_of(process::own_pid());
    if context.environment.protected.has_unit(name) || own.as_deref() == Some(name) {
        let message = format!(
            "{name} is protected: the agent, the network or a local login needs it, or it is in `protected_units` of agent.toml"
        );
        return Err(ActionError::new("protected", message));
    }
    Ok(())
}

async fn check_file(context: &Context, unit: &Unit, sha256: String) -> Result<(), ActionError> {
    let (file, name, context) = (unit.file.clone(), unit.name.clone(), context.clone());
    let check = move || {
        // systemd follows every link to a unit's file, so the file at the end counts.
        let file = file.and_then(|file| file.canonicalize().ok());
        let file = file.ok_or_else(|| refusal_at(Path::new(&name), "changed"))?;
        let hashed = Fence::new(&context.environment.roots)
            .open_file(&file)
            .and_then(|opened| hash(&opened.file, &opened.stat, UNIT_BYTES_MAX, &context.cancel));
        match hashed {
            Ok(hashed) if hashed.sha256 == sha256 => Ok(()),
            Ok(_) => Err(refusal_at(&file, "changed")),
            Err(refusal) => Err(refusal_at(&file, refusal)),
        }
    };
    URGENT.run(check).await?
}

impl Masked {
    fn add_processes(&mut self, mut processes: Vec<Process>) -> Result<(), ActionError> {
        processes.extend(self.running());
        self.processes = processes.iter().map(|one| (one.pid, one.start_ticks)).collect();
        self.boot_id = boot::boot_id().map_err(|error| ActionError::io("reading the boot id", &error))?;
        Ok(())
    }

    fn running(&self) -> Vec<Process> {
        let is_this_boot = boot::boot_id().is_ok_and(|now| now == self.boot_id);
        let read = |&(pid, start_ticks): &(i32, u64)| {
            process::read(pid)
                .filter(|found| is_this_boot && found.start_ticks == start_ticks && !found.has_ended())
        };
        self.processes.iter().filter_map(read).collect()
    }

    async fn wait_until_ended(&self) -> Result<(), ActionError> {
        let deadline = Instant::now() + ENDED_WITHIN;
        while !self.running().is_empty() && Instant::now() < deadline {
            tokio::time::sleep(LOOK_EVERY).await;
        }
        let running = self.running();
        if running.is_empty() {
            return Ok(());
        }
        let named = running
            .iter()
            .take(NAMED_MAX)
            .map(|one| format!("{} (pid {})", one.name, one.pid));
        let message = format!(
            "{} is stopped and masked, but what it seems to have started in a session or a container still runs: {}; \
             {} in all. Look at them, and end them with `cordon kill`",
            self.name,
            Vec::from_iter(named).join(", "),
            running.len()
        );
        Err(ActionError::new("still_running", message))
    }
}

impl Removed for Masked {
    const LEDGER: &'static str = "units";

    fn inverse(&self, _: &str) -> Value {
        json!({"unit": self.given})
    }

    fn observe(&self, _: &Path, _: &Fence) -> Option<bool> {
        Some(systemd::has_mask(&self.name) && !systemd::is_invoked(&self.name) && self.running().is_empty())
    }
}
