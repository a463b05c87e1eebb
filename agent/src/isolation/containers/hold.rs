//! Keeps a holder in the network of each isolated container, and says which isolations a restart has undone.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use catalogue::measure::Kind;
use host::ActionError;
use host::containers::{self, Network};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{Entry, LEDGER};
use crate::containers::{not_listed, survey};
use crate::isolation::hold::NOT_HELD;
use crate::isolation::state::Saved;
use crate::isolation::tampering::DISTURBED;
use crate::ledger::Ledger;
use crate::status::{HostStatus, Measure};

const CHECK_EVERY: Duration = Duration::from_secs(3);
/// The problem codes in the host's status.
const PROBLEM: &str = "container_not_held";
const TAMPERED: &str = "container_isolation_disturbed";

static CHANGED: Notify = Notify::const_new();

/// The holder in one container's network. It keeps that namespace alive, so it must end with the container.
struct Holder {
    names: String,
    status: HostStatus,
    task: JoinHandle<()>,
    _stop: DropGuard,
}

/// Says that the ledger has changed.
pub(super) fn wake() {
    CHANGED.notify_one();
}

/// Never returns.
pub(in crate::isolation) async fn hold(state_dir: &Path, status: &HostStatus) {
    let mut holders = BTreeMap::new();
    loop {
        let before = holders.len();
        let failure = reconcile(state_dir, &mut holders).await.err();
        let with = |code| {
            holders
                .values()
                .find(|holder| holder.status.has_problem(code))
                .map(|holder| &holder.names)
        };
        match (failure, with(NOT_HELD)) {
            (Some(error), _) => status.raise(
                PROBLEM,
                format!("The isolations of containers cannot be held: {error}"),
            ),
            (_, Some(names)) => status.raise(
                PROBLEM,
                format!("The isolation of {names} cannot be held: isolate its host"),
            ),
            (None, None) => status.clear(PROBLEM),
        }
        match with(DISTURBED) {
            Some(names) => status.raise(TAMPERED, format!("A program changed the rules that isolate {names}. They are back, but consider isolating its host")),
            None => status.clear(TAMPERED),
        }
        if holders.len() != before {
            status.note_change();
        }
        tokio::select! {
            () = CHANGED.notified() => {}
            () = tokio::time::sleep(CHECK_EVERY) => {}
        }
    }
}

async fn reconcile(state_dir: &Path, holders: &mut BTreeMap<PathBuf, Holder>) -> Result<(), ActionError> {
    if Ledger::peek::<Vec<Entry>>(state_dir, LEDGER)?.is_empty() {
        return Ok(());
    }
    let ledger = Ledger::open(state_dir, LEDGER).await?;
    let (entries, all, mut kept): (Vec<Entry>, _, _) = (ledger.read()?, survey().await?, Vec::new());
    for entry in &entries {
        let (folder, network) = (entry.folder(state_dir), entry.network(&all));
        let failed = |error| ActionError::io(&format!("updating {}", folder.display()), &error);
        let holder = holders
            .remove(&folder)
            .filter(|holder| !holder.task.is_finished());
        match (Saved::load(&folder), network) {
            // The holder itself reports a damaged record, and removes one whose lease has run out.
            (Ok(Some(_)) | Err(_), Some(network)) => {
                holders.insert(
                    folder.clone(),
                    holder.unwrap_or_else(|| Holder::start(entry, folder.clone(), network)),
                );
            }
            // It is shown as lost until its lease ends.
            (Ok(Some(mut saved)), None) if !saved.lease.left().is_zero() && !entry.names.is_empty() => {
                if !saved.lease.is_of_this_boot() {
                    saved
                        .note_time()
                        .and_then(|()| saved.save(&folder))
                        .map_err(failed)?;
                }
            }
            _ => match std::fs::remove_dir_all(&folder) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(failed(error)),
                _ => continue,
            },
        }
        kept.push(entry);
    }
    if kept.len() < entries.len() {
        ledger.write(&kept)?;
    }
    Ok(())
}

impl Holder {
    fn start(entry: &Entry, folder: PathBuf, network: Network) -> Holder {
        let (status, stop) = (HostStatus::default(), CancellationToken::new());
        let (own_status, own_stop) = (status.clone(), stop.clone());
        let hold = async move {
            let status = own_status.clone();
            let work = async move || {
                crate::isolation::hold(&folder, status, own_stop, true, || {}).await;
                Ok(())
            };
            if let Err(error) = network.run(work).await {
                tracing::error!(%error, "the isolation of a container cannot be held");
                own_status.raise(NOT_HELD, error.message);
                // The next pass reports the problem, and a later one tries again.
                tokio::time::sleep(10 * CHECK_EVERY).await;
            }
        };
        let names = Vec::from_iter(entry.names.keys().map(String::as_str)).join(", ");
        Holder {
            names,
            status,
            task: tokio::spawn(hold),
            _stop: stop.drop_guard(),
        }
    }
}

/// The isolated pods and containers, once for each name by which they were ordered. It blocks.
pub(crate) fn observe(state_dir: &Path, status: &HostStatus) -> Result<Vec<Measure>, ActionError> {
    let (entries, mut measures): (Vec<Entry>, _) = (Ledger::peek(state_dir, LEDGER)?, Vec::new());
    let all = if entries.is_empty() {
        Vec::new()
    } else {
        containers::survey(&[]).map_err(not_listed)?
    };
    for entry in &entries {
        // One whose record is damaged is still listed, so that it can be lifted.
        let orders = Saved::load(&entry.folder(state_dir))
            .ok()
            .map(|saved| Vec::from_iter(saved.iter().flat_map(Saved::running_orders)));
        for (name, runs) in &entry.names {
            let own = orders
                .iter()
                .flatten()
                .filter(|order| runs.contains(&order.run_id));
            let until = own.map(|order| Instant::now() + order.lease.left()).max();
            measures.extend((until.is_some() || orders.is_none()).then(|| Measure {
                kind: Kind::Container,
                subject: name.clone(),
                runs: runs.clone(),
                until,
                is_in_force: entry.network(&all).is_some() && !status.has_problem(PROBLEM),
                inverse: serde_json::json!({"container": name}),
            }));
        }
    }
    Ok(measures)
}
