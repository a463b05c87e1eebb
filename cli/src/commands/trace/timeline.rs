//! `timeline`: the rows of the table `timeline` of some hosts, in one order.

use std::collections::BTreeMap;
use std::path::Path;

use adhoc::job::{Job, WAIT_MS_DEFAULT};
use catalogue::table::Row;
use catalogue::table::timeline::{Event, EventKind, Record};
use catalogue::trace::Question;
use serde::Serialize;
use serde_json::json;

use super::{disks, show::second};
use crate::commands::{
    check_span,
    containers::{self, Unit},
    hosts, with_client,
};
use crate::{
    args::{Global, Timeline},
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, moment, print_stderr},
};

#[derive(Serialize)]
struct Line {
    time: String,
    host: String,
    #[serde(flatten)]
    row: Record,
}

pub(in crate::commands) fn run(out: Output, global: &Global, args: &Timeline) -> Result<u8> {
    check_span(Some(args.since), args.until)?;
    let question = question(args);
    let (rows, exit_code) = match args.disks.roots.is_empty() {
        true => of_hosts(out, global, args, &question)?,
        false => of_disks(args, &question)?,
    };
    let line = |(host, row): (String, Record)| Line {
        time: moment(row.time_ms.max(1).cast_unsigned()),
        host,
        row,
    };
    let (sources, mut lines): (Vec<_>, Vec<_>) = rows
        .into_iter()
        .map(line)
        .partition(|line| line.row.event == Event::Source);
    let text = args.text.as_deref().unwrap_or_default().to_lowercase();
    lines.retain(|line| line.row.text.to_lowercase().contains(&text));
    lines.sort_by_key(|line| line.row.time_ms);
    if let Some(file) = &args.timesketch {
        write_for_timesketch(file, &lines)?;
    }
    let columns = ["time", "host", "kind", "account", "session", "what"];
    let cells = |line: &Line| {
        let cell = |cell: &Option<String>| cell.clone().unwrap_or_default();
        let time = format!(
            "{}{}",
            if is_untimed(&line.row) { "before " } else { "" },
            second(&line.time)
        );
        [
            time,
            line.row
                .container
                .as_ref()
                .map_or(&line.host, |container| &container.name)
                .clone(),
            line.row.kind_name().to_owned(),
            cell(&line.row.user),
            cell(&line.row.session),
            words(&line.row),
        ]
    };
    match out.format {
        // The end of a command often matters most, so nothing is cut.
        Format::Table => out.print(&out.wrapped(&lines, columns, cells))?,
        _ => out.list(&lines, columns, cells)?,
    }
    for of_host in sources.chunk_by(|one, other| one.host == other.host) {
        let each = Vec::from_iter(
            of_host
                .iter()
                .map(|source| format!("{} {}", source.row.text, second(&source.time))),
        );
        print_stderr(clean(&format!(
            "The logs of {} reach back to (UTC): {}",
            of_host[0].host,
            each.join(", ")
        )));
    }
    Ok(exit_code)
}

fn question(args: &Timeline) -> Question {
    let usual = EventKind::activities().filter(|kind| {
        *kind != EventKind::FileRead
            && (*kind != EventKind::Incoming || args.address.is_some())
            && args.kind.is_empty()
    });
    let kinds = usual
        .chain([EventKind::Source])
        .map(|kind| kind.to_string())
        .chain(args.kind.iter().cloned());
    let filters = [
        (
            "mentions",
            args.address.map(|address| address.to_canonical().to_string()),
        ),
        ("user", args.account.clone()),
        ("session", args.session.clone()),
        ("path", args.path.clone()),
    ];
    let filters = filters
        .into_iter()
        .filter_map(|(column, value)| Some((column.to_owned(), vec![value?])));
    Question {
        host: None,
        changed_since: moment(args.since),
        // A host's clock may be ahead.
        changed_before: moment(args.until.unwrap_or(program::now_ms() + 365 * 86_400_000)),
        equals: BTreeMap::from_iter(filters.chain([("kind".to_owned(), kinds.collect())])),
    }
}

/// The rows with their hosts, and the exit code.
type Read = (Vec<(String, Record)>, u8);

fn of_hosts(out: Output, global: &Global, args: &Timeline, question: &Question) -> Result<Read> {
    let choice = hosts::require(&args.chosen.with(args.hosts.iter().cloned()))?;
    let with = [
        ("table", json!(Record::TABLE.name)),
        ("changed_since", json!(question.changed_since)),
        ("changed_before", json!(question.changed_before)),
        ("equals", json!(question.equals)),
    ];
    let with = with
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value))
        .collect();
    let mut job = Job::action("timeline", &catalogue::HOST_QUERY, with)?;
    job.wait_for_hosts(args.wait_offline.unwrap_or(WAIT_MS_DEFAULT));
    let mut rows = Vec::new();
    let exit_code = with_client(global, async |client| {
        let targets = containers::choose(client, choice, &args.within, Unit::Container).await?;
        if !targets.containers.is_empty() {
            job.set_containers(&targets.containers)?;
            // No log says what a container has started, so its processes are listed.
            if let Some(kinds) = job.inputs["equals"]["kind"]
                .as_array_mut()
                .filter(|_| args.kind.is_empty())
            {
                kinds.push(EventKind::Process.as_str().into());
            }
        }
        job.set_hosts(targets.hosts);
        let exit_code;
        (rows, exit_code) = super::rows_of(out, client, job).await?;
        Ok(exit_code)
    })?;
    Ok((rows, exit_code))
}

fn of_disks(args: &Timeline, question: &Question) -> Result<Read> {
    let (mut all, mut exit_code) = (Vec::new(), exit_codes::OK);
    for disk in disks::open(&args.disks.roots)? {
        let (rows, gaps) = disk.read(question, None)?;
        all.extend(rows.into_iter().map(|row| (disk.name.clone(), row)));
        for (place, code) in gaps {
            print_stderr(clean(&format!("GAP {}: {place} ({code})", disk.name)));
            exit_code = exit_codes::INCOMPLETE;
        }
    }
    Ok((all, exit_code))
}

fn is_untimed(row: &Record) -> bool {
    matches!(row.event, Event::History { is_untimed: true })
}

/// What a row says, besides its kind and its account.
fn words(row: &Record) -> String {
    let (event, text) = (&row.event, &row.text);
    let words = match event {
        Event::Login(_) | Event::FailedLogin { .. } => {
            let from = event.peer().map(|peer| peer.to_string()).unwrap_or_default();
            let [key, tty] = [event.fingerprint(), event.tty()].map(Option::unwrap_or_default);
            format!("{from} {text} {key} {tty}")
        }
        Event::Request { client, status } => {
            let is_other = |named: &&str| {
                named
                    .parse()
                    .is_ok_and(|address: std::net::IpAddr| address != *client)
            };
            match Vec::from_iter(row.mentions.iter().map(String::as_str).filter(is_other)).as_slice() {
                [] => format!("{client} {text} {status}"),
                others => format!(
                    "{client} {text} {status} (forwarded by or for {})",
                    others.join(", ")
                ),
            }
        }
        Event::Connection { to, port, .. } => format!("{text} to {to}, port {}", port.unwrap_or(0)),
        Event::Incoming { from, local_port, .. } => format!("{from} to port {local_port} of {text}"),
        Event::FileChanged(_) | Event::FileCreated(_) | Event::FileDeleted(_) | Event::FileRead(_) => {
            match row.recorded.as_ref().and_then(|seen| seen.lineage.first()) {
                Some(process) => format!("{text} by {}", process.program),
                None => text.clone(),
            }
        }
        Event::Sudo {
            target, is_refused, ..
        } => {
            let refused = if *is_refused { "refused" } else { "" };
            format!("{refused} as {}: {text}", target.as_deref().unwrap_or_default())
        }
        _ => text.clone(),
    };
    words.trim().to_owned()
}

fn write_for_timesketch(file: &Path, lines: &[Line]) -> Result<()> {
    let event = |line: &Line| {
        let mut event = json!(line);
        event["message"] = format!("{} {}: {}", line.host, line.row.kind_name(), words(&line.row)).into();
        // Timesketch sorts by this field, so it needs the milliseconds.
        let exact = jiff::Timestamp::from_millisecond(line.row.time_ms);
        event["datetime"] = exact
            .map_or_else(|_| line.time.clone(), |time| format!("{time:.3}"))
            .into();
        event["timestamp"] = line.row.time_ms.saturating_mul(1_000).into();
        event["timestamp_desc"] = if is_untimed(&line.row) {
            "Latest Possible Time"
        } else {
            "Event Time"
        }
        .into();
        event["data_type"] = format!("cordon:{}", line.row.kind_name()).into();
        format!("{event}\n")
    };
    std::fs::write(file, String::from_iter(lines.iter().map(event)))
        .map_err(|error| CliError::invalid(format!("cannot write {}: {error}", file.display())))
}
