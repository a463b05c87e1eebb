//! `alert triage`: the cluster's triage, on files.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::File;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use mapping::Mapping;
use serde_json::json;
use triage::{Alert, NoInventory, Placement, Story, Triage};

use super::story;
use crate::{
    args::TriageFiles,
    commands::{
        event::input,
        mapping::{compile, local_text},
        warn,
    },
    error::Result,
    exit_codes,
    output::{Format, Output, clean, print_stderr},
};

/// Alerts that wait to be put in the order of their times. Exports often have the newest first.
const SORTED_MAX: usize = 200_000;
const READ_AHEAD: usize = 256;
/// Of each file.
const PROBLEMS_SHOWN: u64 = 20;
/// Without `-o wide`.
const EXPLAINED: usize = 3;

#[derive(Default)]
struct Tally {
    alerts: u64,
    routine: u64,
    repeated: u64,
    /// Alerts that came too late to be sorted.
    unsorted: u64,
    undated: u64,
    /// Records that are no alerts.
    ignored: u64,
    refused: u64,
}

pub(super) fn run(out: Output, args: &TriageFiles) -> Result<u8> {
    let mapping = args
        .mapping
        .as_ref()
        .map(|name| compile(&local_text(name)?))
        .transpose()?;
    let files = args
        .files
        .iter()
        .map(|path| input::open(path))
        .collect::<Result<Vec<_>>>()?;
    let (mut triage, mut tally) = (Triage::new(args.threshold), Tally::default());
    // Each alert's id, with that of its row.
    let mut members = Vec::<(Option<String>, u64)>::new();
    let began_ms = program::now_ms();
    std::thread::scope(|scope| {
        let (readers, streams): (Vec<_>, Vec<_>) = (files.into_iter().zip(&args.files))
            .map(|(file, path)| {
                let ((found, stream), mapping) = (sync_channel(READ_AHEAD), mapping.as_ref());
                (scope.spawn(move || read(file, path, mapping, &found)), stream)
            })
            .unzip();
        let mut newest_ms = 0;
        for mut alert in by_time(streams) {
            tally.alerts += 1;
            tally.undated += u64::from(alert.time_ms >= began_ms);
            tally.unsorted += u64::from(alert.time_ms < newest_ms);
            (alert.position, newest_ms) = (tally.alerts, newest_ms.max(alert.time_ms));
            match triage.add(&alert) {
                Placement::Row(row) => members.extend(args.members.then_some((alert.uid, row))),
                Placement::Routine => tally.routine += 1,
                Placement::Repeated => tally.repeated += 1,
            }
        }
        for reader in readers {
            let (ignored, refused) = reader
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            tally.ignored += ignored;
            tally.refused += refused;
        }
    });
    let shown = triage
        .groups()
        .filter(|(_, is_incident)| args.all || *is_incident);
    let mut shown = Vec::from_iter(shown.map(|(group, _)| (group, group.assess())));
    if args.members {
        let rows = shown.iter().flat_map(|(group, assessment)| {
            group
                .rows
                .iter()
                .map(|row| (row.id, (group.id, assessment.score)))
        });
        let rows = BTreeMap::from_iter(rows);
        for (id, (group, score)) in members.iter().filter_map(|(id, row)| Some((id, rows.get(row)?))) {
            out.line(&values::escape::json(
                &json!({"id": id, "group": group.to_string(), "score": score}).to_string(),
            ))?;
        }
    } else {
        shown.sort_by_cached_key(|(group, assessment)| {
            (assessment.priority.clone(), Reverse((assessment.score, group.id)))
        });
        print(
            out,
            &Vec::from_iter(
                shown
                    .into_iter()
                    .map(|(group, assessment)| Story::new(group, assessment)),
            ),
        )?;
    }
    Ok(tally.report(&triage))
}

/// Sends a file's alerts. Returns the numbers of ignored and of refused records.
fn read(file: File, path: &Path, mapping: Option<&Mapping>, found: &SyncSender<Box<Alert>>) -> (u64, u64) {
    let (now_ms, mut others, mut refused) = (program::now_ms(), 0, 0);
    let ignored = input::read(file, mapping, &mut |(line, record)| {
        match record.and_then(|text| engine::events::read(&text, None).map_err(|problem| problem.to_string()))
        {
            Ok(event) => {
                let time_ms = engine::events::time_ms(&event.value)
                    .unwrap_or(u64::MAX)
                    .min(now_ms);
                match Alert::read(&event.value, time_ms, &NoInventory) {
                    Some(alert) => {
                        return found
                            .send(Box::new(alert))
                            .map_or(ControlFlow::Break(()), ControlFlow::Continue);
                    }
                    None => others += 1,
                }
            }
            Err(problem) => {
                refused += 1;
                if refused <= PROBLEMS_SHOWN {
                    print_stderr(clean(&format!("{}: line {line}: {problem}", path.display())));
                }
            }
        }
        ControlFlow::Continue(())
    });
    (ignored + others, refused)
}

/// Merges the files by time. It reads on in the file with the fewest waiting alerts, so a wrong date holds up none.
fn by_time(streams: Vec<Receiver<Box<Alert>>>) -> impl Iterator<Item = Box<Alert>> {
    let (mut waiting, mut read) = (BTreeMap::new(), 0_u64);
    let mut counts = BTreeMap::from_iter((0..streams.len()).map(|file| (file, 0_usize)));
    std::iter::from_fn(move || {
        while waiting.len() < SORTED_MAX
            && let Some((&file, count)) = counts.iter_mut().min_by_key(|(_, count)| **count)
        {
            if let Ok(alert) = streams[file].recv() {
                (*count, read) = (*count + 1, read + 1);
                waiting.insert((alert.time_ms, file, read), alert);
            } else {
                counts.remove(&file);
            }
        }
        let ((_, file, _), alert) = waiting.pop_first()?;
        counts.entry(file).and_modify(|count| *count -= 1);
        Some(alert)
    })
}

fn print(out: Output, stories: &[Story]) -> Result<()> {
    story::list(out, stories)?;
    if out.format == Format::Table {
        for story in stories.iter().take(if out.wide { usize::MAX } else { EXPLAINED }) {
            out.print(&format!("\n{}", story::with_title(out, story)))?;
        }
    }
    Ok(())
}

impl Tally {
    /// Accounts for every record, and returns the exit code.
    fn report(&self, triage: &Triage) -> u8 {
        let Tally {
            alerts,
            routine,
            repeated,
            unsorted,
            undated,
            ignored,
            refused,
        } = *self;
        let incidents = triage.groups().filter(|(_, is_incident)| *is_incident).count();
        print_stderr(format_args!(
            "Alerts: {alerts}, of which {routine} routine and {repeated} repeated. Incidents: {incidents}. Groups below the threshold: {}.",
            triage.groups().count() - incidents
        ));
        for (count, what) in [
            (refused, "records that could not be read"),
            (ignored, "records that are no alerts"),
            (
                undated,
                "alerts whose time is missing, unreadable or in the future, and so judged as if they came now",
            ),
            (
                unsorted,
                "alerts too far out of order to be sorted, and so judged as late ones",
            ),
            (
                triage.forgotten(),
                "groups below the threshold that were dropped to make room",
            ),
        ] {
            if count > 0 {
                warn(&[format!("{what}: {count}")]);
            }
        }
        if refused > 0 {
            exit_codes::INVALID
        } else {
            exit_codes::OK
        }
    }
}
