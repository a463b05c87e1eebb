//! `host.check`: tests the rows of [`host::table`] with [`checks`].

#[cfg(target_os = "linux")]
mod containers;
mod content;
mod secrets;
mod tester;

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use catalogue::Gap;
use catalogue::findings::{Check as Parameters, Checked, Severity};
use catalogue::schema::LISTING_LENGTH_MAX;
use checks::{Check, Inventory};
use host::ActionError;
use host::confined::{Fence, RegularFile};
use host::path::bytes_of;
use host::table::{Query, SecretCheck};
use host::threads::blocking;

use self::tester::{Part, Tested};
use super::output::Listing;
use super::own::Own;
use super::whole_list::LongList;
use super::{parameters, rules};
use crate::context::Context;
use crate::guard::Secrets;

/// The bytes of findings in the answer, which goes through the log for every host. The others become a long list.
const SHOWN_BYTES_MAX: usize = 8 << 10;

/// Runs the action.
///
/// # Errors
/// The user's checks cannot be fetched, or are something else.
pub async fn run(context: Context) -> Result<Checked, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let (own, keeps_inventory, is_brief) = (
        fetch_checks(&context).await?,
        parameters.inventory,
        parameters.brief,
    );
    let Tested {
        mut inventory,
        rows,
        mut gaps,
    } = blocking({
        let context = context.clone();
        move || test(&parameters, &own, &context)
    })
    .await?;
    let mut matches = Vec::from_iter(
        inventory
            .matches
            .iter()
            .filter(|found| found.only_if.is_none())
            .cloned(),
    );
    let (mut stored, running) = (None, inventory.take_running());
    if keeps_inventory {
        match store(&context, &inventory).await {
            Ok(sha256) => stored = Some(sha256),
            Err(error) if error.code == "cancelled" => return Err(error),
            // The findings matter also when the cluster's disks are full.
            Err(error) => gaps.add("the inventory", error.code),
        }
    }
    let all = matches.len();
    if is_brief && stored.is_some() {
        matches.retain(|found| found.severity == Severity::High);
        inventory.not_searched.clear();
    }
    let unlisted = (all - matches.len()) as u64;
    matches.sort_by_key(|found| Reverse(found.severity));
    let mut findings = LongList::new(LISTING_LENGTH_MAX as usize, SHOWN_BYTES_MAX);
    for found in matches {
        findings.push(found);
    }
    let mut named = Listing::of_problems();
    for gap in &gaps.all {
        named.push(Gap::new(&bytes_of(&gap.path), gap.code));
    }
    let findings = findings
        .finish(&context, "host.check/findings.jsonl", named.truncated())
        .await?;
    Ok(Checked {
        findings: findings.items,
        whole_list: findings.whole,
        unlisted: (unlisted > 0).then_some(unlisted),
        rows,
        running: stored.is_some().then_some(running),
        inventory: stored,
        not_searched: Some(Vec::from_iter(inventory.not_searched)).filter(|places| !places.is_empty()),
        gaps: named.into_items(),
        truncated: findings.truncated,
    })
}

/// The bytes of the rule set that the task names. Empty: it names none.
pub(crate) async fn fetch_checks(context: &Context) -> Result<Vec<u8>, ActionError> {
    let Some(sha256) = rules::evidence(context.parameters["checks"].as_str().unwrap_or_default())? else {
        return Ok(Vec::new());
    };
    let (key, cancel) = (context.key.clone(), context.cancel.clone());
    context
        .environment
        .evidence
        .get(key, sha256.to_owned(), rules::BYTES_MAX, cancel)
        .await
}

fn test(parameters: &Parameters, own: &[u8], context: &Context) -> Result<Tested, ActionError> {
    let own =
        values::text::decode(own).map_err(|error| ActionError::new("invalid_rules", error.to_string()))?;
    let (own, refused) = rulesets::load_checks(&own);
    if let Some(name) = parameters.checks.as_ref().filter(|_| own.is_empty()) {
        return Err(ActionError::new(
            "invalid_rules",
            format!("{name} has no checks that this agent can use"),
        ));
    }
    let is_for_here = |check: &Check| check.platform() == std::env::consts::OS;
    let unused = parameters
        .checks
        .as_ref()
        .filter(|_| !own.iter().any(is_for_here));
    let all = checks::library::all().into_iter().chain(own).filter(is_for_here);
    let by_name = BTreeMap::from_iter(all.map(|check| (check.name().to_owned(), check)));
    let is_wanted = |check: &Check| {
        (parameters.inventory || !check.needs_comparison())
            && (parameters.tables.is_empty()
                || parameters.tables.iter().any(|table| table == check.table.name))
    };
    let fence = Fence::new(&context.environment.roots);
    let secret_paths = context.environment.secret_paths.as_deref();
    let secrets = LazyCell::new(|| Secrets::find(secret_paths, &fence));
    let check_secret = |path: &[u8], opened: RegularFile| secrets.check(path, opened);
    let query = Query {
        secrets: secret_paths.map(|_| &check_secret as SecretCheck<'_>),
        cancel: context.cancel.clone(),
        record: context.environment.record_folder(),
        ..Query::new(fence.clone())
    };
    let checks = Vec::from_iter(by_name.into_values().filter(is_wanted));
    // Without these records, the accounts that Cordon has disabled are only listed again.
    #[cfg(target_os = "linux")]
    let disabled = super::account::observe(&context.environment.state_dir).unwrap_or_default();
    #[cfg(windows)]
    let disabled = Vec::<crate::status::Measure>::new();
    let disabled = disabled.into_iter().filter(|measure| measure.is_in_force);
    let mut tested = test_with_containers(
        &checks,
        &query,
        &parameters.containers,
        Own::find(&context.environment.state_dir),
        disabled.map(|measure| measure.subject).collect(),
    )?;
    for table in parameters
        .tables
        .iter()
        .filter(|table| checks.iter().all(|check| check.table.name != *table))
    {
        tested.gaps.add(format!("table {table}"), "no_checks");
    }
    if let Some(name) = unused {
        tested.gaps.add(name, "other_platform");
    }
    for check in refused {
        tested.gaps.add(format!("check {}", check.name), "invalid_rules");
    }
    Ok(tested)
}

/// Tests the host and its containers, or only the containers that are `named`.
fn test_with_containers(
    checks: &[Check],
    query: &Query<'_>,
    named: &[String],
    own: Own,
    disabled: Vec<String>,
) -> Result<Tested, ActionError> {
    #[cfg(target_os = "linux")]
    let (mut within, skipped_pids) = containers::test(checks, query, named)?;
    #[cfg(windows)]
    let (mut within, skipped_pids): (Tested, _) = match named {
        [] => Default::default(),
        _ => {
            return Err(ActionError::new(
                "unsupported",
                "agents on Windows do not examine containers",
            ));
        }
    };
    let of_host = Vec::from_iter(
        checks
            .iter()
            .filter(|check| named.is_empty() && !check.is_for_containers_only()),
    );
    let mut tested = tester::test(
        &of_host,
        query,
        &Part {
            skipped_pids,
            ..Part::default()
        },
        own,
        disabled,
    )?;
    tested.rows += within.rows;
    tested.gaps.all.append(&mut within.gaps.all);
    let inventory = &mut tested.inventory;
    inventory.checks = checks.iter().map(|check| check.name().to_owned()).collect();
    inventory.inventory_checks = (checks.iter().filter(|check| check.lists_inventory()))
        .map(|check| check.name().to_owned())
        .collect();
    inventory.matches.append(&mut within.inventory.matches);
    inventory.not_searched.append(&mut within.inventory.not_searched);
    (inventory.containers, inventory.is_partial) = (within.inventory.containers, !named.is_empty());
    Ok(tested)
}

/// Tests the library's checks on this computer, or on a disk where nothing `is_running`.
#[cfg(target_os = "linux")]
pub(crate) fn test_without_cluster(
    query: &Query<'_>,
    is_running: bool,
) -> Result<checks::Examined, ActionError> {
    /// These tables would describe the computer that reads the disk.
    const OF_A_RUNNING_SYSTEM: [&str; 6] = [
        "containers",
        "kernel",
        "mounts",
        "network",
        "processes",
        "sockets",
    ];
    let unseen = if is_running { &[][..] } else { &OF_A_RUNNING_SYSTEM };
    let mut checks = checks::library::all();
    checks.retain(|check| check.platform() == std::env::consts::OS && !unseen.contains(&check.table.name));
    // An agent that is installed here is another program, and is listed like any other. Only its probes are known.
    let mut own = Own::find("/".as_ref());
    if is_running && let Ok(installed) = crate::config::Config::load(&host::layout::agent_config()) {
        own.probe_ids = crate::record::files::probe_ids(&installed.state_dir);
    }
    let tested = test_with_containers(&checks, query, &[], own, Vec::new())?;
    let unseen = unseen
        .iter()
        .map(|table| (format!("table {table}"), "not_on_a_disk"));
    let unread = (tested.gaps.all.iter()).map(|gap| (gap.path.display().to_string(), gap.code));
    Ok(checks::Examined {
        inventory: tested.inventory,
        gaps: unseen
            .chain(unread)
            .map(|(place, code)| (place, code.to_owned()))
            .collect(),
    })
}

async fn store(context: &Context, inventory: &Inventory) -> Result<String, ActionError> {
    let write = || {
        let file = os::memory_file("cordon-inventory")?;
        inventory.write(&file).map(|()| file)
    };
    let file = write().map_err(|error| ActionError::io("writing the inventory", &error))?;
    let receipt = super::whole_list::store(
        context,
        file,
        "host.check/inventory.json.gz",
        Inventory::BYTES_MAX,
    )
    .await?;
    Ok(receipt.sha256)
}
