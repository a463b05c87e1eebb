//! Isolates a host from the network, and releases it.
//!
//! These guarantees hold under any failure:
//! - **Atomic.** One transaction adds all rules, and one removes them ([`ruleset`]).
//! - **No host is stranded.** The kernel ends the isolation when its lease expires. The first lease lasts only
//!   `confirm_within`. It is extended to `ttl` once a *new* connection to a coordinator succeeds through the rules.
//!   Otherwise the rules are rolled back at once.
//! - **Held.** If the rules are removed or the links change, the rules are restored, until release or expiry
//!   ([`mod@hold`]).
//! - **Survives restarts and reboots.** The rules live in the kernel. They are saved in the state folder before they
//!   are applied ([`state`]), and restored at boot before the network comes up ([`boot`]).
//! - **Elapsed time counts**, not the wall clock ([`crate::lease`]).
//! - **Other rules are never touched.** Outside edits to our rules are reported at release.
//!
//! Deliberately absent: names in rules (addresses are resolved before), and connection tracking.

pub(crate) mod abilities;
mod allowed_addresses;
mod apply;
pub(crate) mod blocks;
mod boot;
mod compat;
pub(crate) mod containers;
mod cut;
mod frames;
mod hold;
mod holder_thread;
pub(crate) mod members;
mod observed;
mod orders;
mod owned;
mod pod_rules;
mod ruleset;
mod state;
mod tampering;
mod undo;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use host::ActionError;
use host::firewall::links;
use host::firewall::nft::{Nft, NftError};
use host::lock::Lock;
use program::now_ms;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::apply::{apply_and_list, missing_guards, narrow_to_kernel, put_in_place, remember, remove};
pub(crate) use self::boot::own_units;
pub use self::cut::Cut;
pub use self::hold::{Restored, hold, restore};
pub use self::holder_thread::IsolationGuard;
use self::observed::{foreign_edits, observe};
use self::orders::{RunOrder, longest};
use self::ruleset::{Frames, Spec, Subject};
use self::state::Saved;
use crate::context::{Environment, IsolationMode};
use crate::lease::{Lease, seconds};
use crate::peer::Peer;
use crate::status::{HostStatus, Measure};

/// The shortest time for a confirmation: below it, a slow handshake would undo an isolation.
const CONFIRM_WITHIN_MIN: Duration = Duration::from_secs(2);

/// The deadline for a new isolation to become stable if a process keeps removing its rules.
const HELD_WITHIN: Duration = Duration::from_secs(5);

/// The rules count as stable after this many consecutive checks find them intact.
const STABLE_CHECKS_MIN: u32 = 4;

/// The interval between those checks.
const LOOK_AGAIN: Duration = Duration::from_millis(30);

/// A request to isolate the host.
#[derive(Clone, Debug)]
pub struct IsolationRequest {
    /// The run that asks for it.
    pub run_id: String,
    /// The host's resolvers stay reachable.
    pub dns: bool,
    /// Additional peers that stay reachable.
    pub peers: BTreeSet<Peer>,
    /// Isolate even if programs on the host's links may carry packets past the firewall.
    pub programs: bool,
    /// How long it lasts.
    pub ttl: Duration,
    /// How long a confirmation may take.
    pub confirm_within: Duration,
}

/// An isolation that was carried out, or only checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Isolated {
    /// It is in force.
    pub isolated: bool,
    /// Milliseconds since 1970; 0 when it is not in force.
    pub lease_until_ms: u64,
    /// Descriptions of the destinations that stay reachable.
    pub allowed: Vec<String>,
    /// TCP connections that were live and are not any more.
    pub cut: Cut,
    /// The rules did not stay in place. The action fails with this error, but the connections were cut all the same.
    pub failure: Option<ActionError>,
    /// The hash of the rules.
    pub ruleset_sha256: String,
    /// Warning codes, such as for protection that this host lacks.
    pub warnings: Vec<&'static str>,
}

/// A release that was carried out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Released {
    /// Whether all our rules are removed.
    pub released: bool,
    /// The lease was still running.
    pub was_isolated: bool,
    /// Outside changes to our tables.
    pub foreign_edits: Vec<String>,
    /// The runs that keep the host isolated, the newest first.
    pub isolated_by: Vec<String>,
}

/// Isolates this host, or renews and replaces the isolation that is in force. It lasts as long as any run wants it.
///
/// # Errors
/// `unsupported` and `denied` with how to mend it; `unresolvable` when no coordinator has an address;
/// `bypassed` where programs would carry packets past the rules; `not_confirmed` when no coordinator could be
/// reached through the rules, `cancelled`: in all these cases the host is as it was before.
pub async fn isolate(
    mut order: IsolationRequest,
    environment: &Environment,
    cancel: &CancellationToken,
) -> Result<Isolated, ActionError> {
    for peer in &order.peers {
        if let Some(refusal) = peer.refusal(environment.isolation_allow.as_deref()) {
            return Err(ActionError::new("denied", refusal));
        }
    }
    let mut spec = Spec {
        coordinators: allowed_addresses::listeners(environment).await?,
        is_through_proxy: environment.addresses.proxy().is_some(),
        resolvers: if order.dns {
            allowed_addresses::resolvers()
        } else {
            BTreeSet::new()
        },
        peers: order.peers,
        guarded: links::links()?,
        frames: Frames::Both,
        programs: order.programs,
        subject: Subject::Host,
        node_hops: [None; 2],
        // With such programs the pods stay on the network, and would be a way out for the host.
        probes: if order.programs {
            BTreeSet::new()
        } else {
            containers::probes_of_node().await
        },
    };
    let mut warnings = look_for_programs(&spec)?;
    if let Some(ttl_max) = environment.isolation_ttl_max {
        warnings.extend((order.ttl > ttl_max).then_some("ttl_shortened"));
        order.ttl = order.ttl.min(ttl_max);
        // The trial isolates too, for as long as a coordinator withholds its answer.
        order.confirm_within = order.confirm_within.min(ttl_max);
    }
    if environment.isolation == IsolationMode::Check {
        warnings.insert(0, "check_only");
        return check(spec, warnings).await;
    }
    let state_dir = environment.state_dir.as_path();
    let lock = Lock::take(state_dir).await?;
    let nft = Nft::find()?;
    let confirm_within = order.confirm_within.max(CONFIRM_WITHIN_MIN);
    // This also fails early for an agent that may not use nft. The rules get no dry run: the kernel takes longer to undo
    // one than to apply them.
    let before = observe(&nft).await?;
    // An unreadable record must not prevent isolation. It is replaced below.
    let saved = Saved::load(state_dir).unwrap_or_default();
    let previous = saved
        .and_then(Saved::into_held)
        .filter(|previous| !previous.lease.left().is_zero());
    if let Some(previous) = &previous
        && previous.lease.is_of_this_boot()
        && !foreign_edits(&previous.baseline, &before, &spec.guarded).is_empty()
    {
        warnings.push("foreign_edits_replaced");
    }
    let mut others: Vec<RunOrder> = previous.iter().flat_map(Saved::running_orders).collect();
    others.retain(|other| other.run_id != order.run_id);
    if !others.is_empty() {
        warnings.push("isolated_by_another_run");
    }
    let lasts = || order.ttl.max(longest(&others));
    let held = |spec: &Spec| {
        let mut orders = others.clone();
        let newest = RunOrder::new(&order.run_id, spec, Lease::new(order.ttl)?);
        orders::add(&mut orders, newest);
        Saved::confirmed(spec.clone(), orders)
    };
    // A renewal that is never confirmed must not shorten what is in force.
    let previous_left = previous.as_ref().map(|previous| previous.lease.left());
    let trial = confirm_within.max(previous_left.unwrap_or_default());

    let started = Instant::now();
    remember(state_dir, Saved::trial(spec.clone(), trial, previous.clone()))?;
    let tried = async {
        put_in_place(&nft, &mut spec, trial).await?;
        // The owned copy of the previous rules filters packets until it is gone.
        owned::wait_until_removed(&nft).await?;
        // The kernel would end a first trial at its deadline: a success after that would prove nothing.
        let margin = (confirm_within / 4).min(Duration::from_secs(1));
        confirm(environment, started + confirm_within - margin, cancel).await?;
        // Save before extending the lease, so that a crash in between cannot leave an isolation without a holder.
        remember(state_dir, held(&spec))?;
        apply_and_list(&nft, &mut spec, lasts()).await
    };
    let baseline = match tried.await {
        Ok(baseline) => baseline,
        Err(error) => {
            return match take_back(&nft, state_dir, previous).await {
                Ok(()) => Err(error),
                Err(second) => {
                    let message = format!(
                        "{}; the rollback of the rules failed too ({}), the kernel lifts them within {trial:?}",
                        error.message, second.message
                    );
                    Err(ActionError::new(error.code, message).uncertain())
                }
            };
        }
    };
    warnings.extend(missing_guards(&spec));
    let lease_until_ms = now_ms() + seconds(lasts()) * 1000;
    let mut saved = held(&spec);
    if let Ok(saved) = &mut saved {
        saved.baseline = baseline;
    }
    if let Ok(saved) = &saved {
        hold::report(&environment.status, saved, lasts());
    }
    remember(state_dir, saved).map_err(ActionError::uncertain)?;
    match boot::arrange(state_dir) {
        Ok(true) => {}
        Ok(false) => warnings.push("free_at_boot_until_agent_runs"),
        Err(error) => {
            tracing::warn!(%error, "cannot enable cordon-isolation.service: after a reboot the host is free until the agent starts");
            warnings.push("free_at_boot_until_agent_runs");
        }
    }
    let cut = cut::cut(&spec, &mut warnings).await;
    // The holder needs the lock from here on.
    drop(lock);
    boot::start().await;
    let failure = wait_until_held(&nft, &spec).await.err();
    if !spec.probes.is_empty() && containers::cuts_probes_of_node().await {
        warnings.push(containers::PROBES_CUT);
    }
    Ok(Isolated {
        isolated: failure.is_none(),
        lease_until_ms,
        allowed: spec.allowed(),
        cut,
        failure,
        ruleset_sha256: spec.sha256(),
        warnings,
    })
}

/// Releases this host by removing only our tables. With `undone_run`, withdraws only that run's order; the host stays
/// isolated while other runs require it.
///
/// # Errors
/// `denied`, `refused`, `timeout`, `io`: the isolation is still in force, and ends with its lease.
pub async fn release(environment: &Environment, undone_run: Option<&str>) -> Result<Released, ActionError> {
    if environment.isolation == IsolationMode::Check {
        return Ok(Released::default());
    }
    lift(&environment.state_dir, &environment.status, undone_run).await
}

/// As [`release`]. It needs no network, and is safe beside a running agent.
pub(crate) async fn lift(
    state_dir: &Path,
    status: &HostStatus,
    undone_run: Option<&str>,
) -> Result<Released, ActionError> {
    let _lock = Lock::take(state_dir).await?;
    let nft = match Nft::find() {
        // Without nft nothing was ever isolated.
        Err(NftError::Missing) => {
            return Ok(Released {
                released: true,
                ..Released::default()
            });
        }
        nft => nft?,
    };
    let now = observe(&nft).await?;
    let saved = Saved::load(state_dir)
        .unwrap_or_default()
        .and_then(Saved::into_held);
    let saved = saved.filter(|saved| !saved.lease.left().is_zero());
    let mut edits = Vec::new();
    if let Some(saved) = &saved {
        edits.clone_from(&saved.disturbances);
        // Tables lost in a reboot do not count as an outside edit.
        if !saved.baseline.is_empty() && (now.present || saved.lease.is_of_this_boot()) {
            edits.extend(foreign_edits(&saved.baseline, &now, &links::links()?));
        }
    }
    if let (Some(run_id), Some(saved)) = (undone_run, &saved) {
        let isolated_by = undo::undo(&nft, state_dir, status, saved, run_id).await?;
        if !isolated_by.is_empty() {
            return Ok(Released {
                released: false,
                was_isolated: true,
                foreign_edits: edits,
                isolated_by,
            });
        }
    }
    if let Some(mut ended) = saved.clone() {
        // An agent that dies from here on finishes the release when it starts again.
        let noted = Lease::new(Duration::ZERO).and_then(|lease| {
            ended.lease = lease;
            ended.save(state_dir)
        });
        if let Err(error) = noted {
            tracing::warn!(%error, "cannot record the release in advance");
        }
    }
    remove(&nft).await?;
    let lifted =
        |error| ActionError::io("deleting the record of the isolation, which is lifted", &error).uncertain();
    Saved::forget(state_dir).map_err(lifted)?;
    owned::wait_until_removed(&nft)
        .await
        .map_err(|error| ActionError::from(error).uncertain())?;
    status.set_isolation(None);
    boot::cancel().map_err(|error| {
        ActionError::io(
            "the host is free, but would be isolated again at its next boot: removing cordon-isolation.service",
            &error,
        )
        .uncertain()
    })?;
    Ok(Released {
        released: true,
        was_isolated: now.leased || saved.is_some(),
        foreign_edits: edits,
        isolated_by: Vec::new(),
    })
}

/// The isolation as a measure, compared with the firewall.
pub(crate) async fn measure(state_dir: &Path) -> Result<Option<Measure>, ActionError> {
    // The record may have been deleted.
    let is_in_kernel = async || match async { observe(&Nft::find()?).await }.await {
        // Where nftables cannot be used, no agent has isolated the host.
        Err(NftError::Missing | NftError::Denied(_) | NftError::Tables(_)) => Ok(false),
        observed => observed.map(|now| now.leased),
    };
    let saved = match Saved::load(state_dir) {
        Ok(None) if !is_in_kernel().await? => return Ok(None),
        Ok(saved) => saved,
        // Root must be able to lift an isolation whose record is lost.
        Err(error) if error.kind() == std::io::ErrorKind::InvalidData => None,
        Err(error) => return Err(ActionError::io("reading the saved isolation", &error)),
    };
    Ok(Some(Measure {
        kind: catalogue::measure::Kind::Isolation,
        subject: String::new(),
        runs: saved.iter().flat_map(Saved::runs).collect(),
        until: saved.map(|saved| std::time::Instant::now() + saved.lease.left()),
        is_in_force: observe(&Nft::find()?).await?.leased,
        inverse: serde_json::json!({}),
    }))
}

/// Waits until the isolation is stable: either an owned copy exists, or the rules stay intact over several checks.
async fn wait_until_held(nft: &Nft, spec: &Spec) -> Result<(), ActionError> {
    let objects = ruleset::isolation(spec, 1).objects();
    let deadline = Instant::now() + HELD_WITHIN;
    let (mut looks, mut misses) = (0, 0);
    while looks < STABLE_CHECKS_MIN {
        if owned::appears(nft, LOOK_AGAIN).await? {
            return Ok(());
        }
        looks = match observe(nft).await?.lines.len() == objects {
            true => looks + 1,
            false => 0,
        };
        misses += u32::from(looks == 0);
        // Time alone proves nothing, because on a slow host one check takes seconds.
        let is_late = Instant::now() > deadline;
        if is_late && misses == 0 {
            break;
        }
        if is_late && misses >= STABLE_CHECKS_MIN {
            let message = "a program on this host removes the isolation's rules as fast as they are put back, so packets get \
                           out; the agent goes on putting them back. Stop what reloads the firewall";
            return Err(ActionError::new("not_held", message).uncertain());
        }
    }
    Ok(())
}

/// Programs on the links may carry packets past the firewall: that is refused unless it was asked for.
fn look_for_programs(spec: &Spec) -> Result<Vec<&'static str>, ActionError> {
    let found = match links::programs() {
        Ok(found) if found.is_empty() => return Ok(Vec::new()),
        Ok(found) => found,
        // The host's own packets are cut in any case.
        Err(error) => {
            tracing::warn!(%error, "cannot check the links for BPF and tc programs");
            return Ok(vec!["programs_not_looked_for"]);
        }
    };
    if spec.programs {
        return Ok(vec!["programs_on_links"]);
    }
    let message = format!(
        "this host's links have programs that may carry packets of containers and virtual machines past its firewall \
         ({}), as Cilium does: they would not be cut off. Isolate it at its switch or in the cluster's network policy; \
         or write allow: [coordinator, programs] to cut off the host itself and accept the rest",
        found.join(", ")
    );
    Err(ActionError::new("bypassed", message))
}

/// Builds the rules and asks nft about them; nothing is applied.
async fn check(mut spec: Spec, mut warnings: Vec<&'static str>) -> Result<Isolated, ActionError> {
    match Nft::find() {
        Err(NftError::Missing) => warnings.push("nft_missing"),
        nft => match narrow_to_kernel(&nft?, &mut spec).await {
            // Even `nft -c` asks the kernel, which answers root only.
            Err(error) if error.code == "denied" => warnings.push("nft_denied"),
            narrowed => warnings.extend(narrowed.map(|()| missing_guards(&spec))?),
        },
    }
    Ok(Isolated {
        isolated: false,
        lease_until_ms: 0,
        allowed: spec.allowed(),
        cut: Cut::default(),
        failure: None,
        ruleset_sha256: spec.sha256(),
        warnings,
    })
}

/// Probes a coordinator over a new connection, retrying until the deadline.
async fn confirm(
    environment: &Environment,
    deadline: Instant,
    cancel: &CancellationToken,
) -> Result<(), ActionError> {
    let reached = cancel
        .run_until_cancelled(crate::probe::reach(environment, deadline))
        .await;
    reached.ok_or_else(ActionError::cancelled)?.map_err(|last| {
        let message = format!(
            "no coordinator could be reached through the isolation's rules, which were taken back: the host is \
             not isolated by this order. Last attempt: {last}. Check `coordinators` in agent.toml, and the \
             firewalls and proxies between the host and the coordinators"
        );
        ActionError::new("not_confirmed", message)
    })
}

/// Rolls back a failed attempt, restoring the previous isolation if there was one.
async fn take_back(nft: &Nft, state_dir: &Path, previous: Option<Saved>) -> Result<(), ActionError> {
    let Some(mut previous) = previous else {
        remove(nft).await?;
        return Saved::forget(state_dir)
            .map_err(|error| ActionError::io("deleting the record of a failed isolation", &error));
    };
    let left = previous.lease.left().max(Duration::from_secs(1));
    put_in_place(nft, &mut previous.spec, left).await?;
    remember(state_dir, Ok(previous))
}
