//! `hunt`: reads lists of indicators, runs the library's playbook `hunt` with them, and shows the matches.

mod result;

use indicators::{Kind, List};
use serde_json::{Value, json};

use super::{inputs::Inputs, key_values, lists, online, plan, playbook, run as runs, warn, watch};
use crate::{
    args::{Global, Hunt},
    client::Client,
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, plural, tell},
};

const PLAYBOOK: &str = "library:hunt";
const EMPTY_TARGET_SET: &str = "E0512";

pub(super) fn run(out: Output, global: &Global, args: &Hunt) -> Result<u8> {
    let mut list = List::default();
    let mut reports = Vec::new();
    for path in &args.files {
        let (content, mut notes) = (lists::content(path)?, Vec::new());
        reports.push(lists::add(
            &mut list,
            &path.to_string_lossy(),
            &content,
            &args.columns,
            &mut notes,
        )?);
        lists::show(&notes);
    }
    if args.dry_run {
        return show_indicators(out, &list, &reports);
    }
    online(global, async |mut client| {
        let id = match &args.run {
            Some(id) => id.clone(),
            None => start(&mut client, args, list).await?,
        };
        let run = watch::wait(out, &mut client, &id).await?;
        result::show(out, &mut client, &run, &reports).await
    })
}

/// Starts the run and returns its id.
async fn start(client: &mut Client, args: &Hunt, list: List) -> Result<String> {
    // A malformed label would select no host.
    key_values(&args.labels)?;
    let mut inputs = Inputs::default();
    inputs.set_indicators("indicators", &list)?;
    let given = [
        ("hosts", json!(args.hosts)),
        ("labels", json!(args.labels)),
        ("search", json!(args.only)),
        ("roots", json!(args.roots)),
        ("logs", json!(args.logs)),
        ("size_max", json!(args.max_file_size)),
    ];
    let given = given.into_iter().filter(|(_, value)| !value.is_null());
    inputs
        .values
        .extend(given.map(|(name, value)| (name.to_owned(), value)));
    let yaml = playbook::read(PLAYBOOK)?;
    let checked = playbook::check(PLAYBOOK, &yaml)?;
    let request = plan::Request::new(client, yaml, checked, inputs).await?;
    let mut plan =
        plan::fetch(client, &request)
            .await
            .map_err(|error| match error.what.contains(EMPTY_TARGET_SET) {
                true => CliError::new(exit_codes::NOT_FOUND, "there is no host to search")
                    .with_hint("`cordon agent list` shows the hosts in your scope and their labels"),
                false => error,
            })?;
    // The playbook's set `named` only checks the names of `--host`, so it may be empty.
    plan.warnings
        .retain(|warning| !warning.starts_with("target set named "));
    warn(&plan.warnings);
    let id = runs::submit(client, request, plan.sha256).await?.run_id;
    tell(clean(&format!(
        "Searching {} for {}. To see the result later: cordon hunt --run {id}",
        plural(plan.hosts.len() as u32, "host"),
        plural(list.len() as u32, "indicator"),
    )));
    Ok(id)
}

fn show_indicators(out: Output, list: &List, reports: &[Value]) -> Result<u8> {
    let kinds = Kind::ALL.into_iter().filter(|kind| !list.of(*kind).is_empty());
    if out.format == Format::Table {
        let lines = kinds.flat_map(|kind| {
            list.of(kind)
                .iter()
                .map(move |value| format!("{:<9}{}\n", kind.name(), clean(value)))
        });
        out.print(&lines.collect::<String>())?;
    } else {
        let indicators: Value = kinds.map(|kind| (kind.name(), json!(list.of(kind)))).collect();
        out.one("", &json!({"lists": reports, "indicators": indicators}))?;
    }
    Ok(exit_codes::OK)
}
