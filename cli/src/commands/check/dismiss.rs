//! `check --dismiss`: a person decides that one finding is harmless.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::Path;

use catalogue::findings::{Finding, Judged, Severity};
use checks::Dismissal;
use client::{Api, Client, request_id, view, words::named};
use proto::v1;

use crate::{
    args::{Dismiss, HostFlags},
    commands::hosts,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, moment, print_stderr},
};

/// The most characters of a place in the reason of its mute.
const PLACE_CHARS_MAX: usize = 120;
/// How long a dismissal lasts by default: a year.
const DURATION_DEFAULT_MS: u64 = 365 * 86_400_000;

/// Dismisses a finding of a run on one host, or on all.
pub(super) async fn in_cluster(
    out: Output,
    client: &mut Client,
    judged: &Judged,
    chosen: &HostFlags,
    args: &Dismiss,
) -> Result<u8> {
    let is_everywhere = chosen.all && chosen.select.is_empty();
    let wanted = hosts::filter(client, chosen).await?.filter(|_| !is_everywhere);
    let findings = choose(judged, args, wanted.as_deref())?;
    let hosts = Vec::from_iter(BTreeSet::from_iter(findings.iter().map(|one| one.host.as_str())));
    let host = match hosts[..] {
        _ if is_everywhere => "",
        [only] => only,
        _ => {
            return Err(
                hosts::usage(format!("several hosts have this finding: {}", named(&hosts)))
                    .with_hint("name one of them, or add --all to dismiss it on every host"),
            );
        }
    };
    let found = &findings[0].r#match;
    let request = v1::AddMuteRequest {
        selector: Some(v1::AlertSelector {
            rule: Dismissal::rule(found),
            host: host.to_owned(),
            ..Default::default()
        }),
        reason: format!(
            "{} ({})",
            args.reason(),
            values::shorten(&found.place, PLACE_CHARS_MAX)
        ),
        duration_ms: args.duration_ms.unwrap_or(DURATION_DEFAULT_MS),
        hides_critical: found.severity == Severity::High,
        request_id: request_id(),
    };
    let mute = view::Mute::new(&client.call(Api::add_mute, &request).await?);
    let text = format!(
        "Later checks do not list {} on {}, until its content changes or until {}. To end that: cordon alert unmute {}",
        found.place,
        if is_everywhere { "any host" } else { host },
        moment(mute.until_ms),
        mute.id
    );
    out.one(&(clean(&text) + "\n"), &mute)?;
    Ok(exit_codes::OK)
}

/// The dismissals of a file. A file that does not exist has none if it `is_extended`.
pub(super) fn read_file(path: &Path, is_extended: bool) -> Result<Vec<Dismissal>> {
    if is_extended && !path.exists() {
        return Ok(Vec::new());
    }
    Dismissal::read_lines(&CliError::read("read", path)?).map_err(|why| {
        CliError::invalid(format!("cannot read {}: {why}", path.display()))
            .with_hint("add decisions with `--dismiss PLACE --reason TEXT`")
    })
}

/// Adds the chosen finding to a file, and returns its dismissal.
pub(super) fn add_to_file(path: &Path, judged: &Judged, args: &Dismiss) -> Result<Vec<Dismissal>> {
    let found = &choose(judged, args, None)?[0].r#match;
    let before = match path.exists() {
        true => CliError::read_bytes("read", path)?,
        false => Vec::new(),
    };
    if str::from_utf8(&before).is_err() {
        return Err(CliError::invalid(format!(
            "cannot add a line to {}: it is not UTF-8",
            path.display()
        ))
        .with_hint("save the file as UTF-8 text"));
    }
    let has_open_line = before.last().is_some_and(|last| *last != b'\n');
    let line = Dismissal::line(found, args.reason());
    (OpenOptions::new().append(true).create(true).open(path))
        .and_then(|mut file| write!(file, "{}{line}", if has_open_line { "\n" } else { "" }))
        .map_err(|error| CliError::file("write", path, &error))?;
    print_stderr(clean(&format!("Added {} to {}.", found.place, path.display())));
    read_file(path, false)
}

/// The findings whose place has the given text. They all have the same content, and there is at least one.
fn choose<'a>(judged: &'a Judged, args: &Dismiss, hosts: Option<&[String]>) -> Result<Vec<&'a Finding>> {
    let text = args.dismiss.as_deref().unwrap_or_default();
    let mut fitting = Vec::from_iter(judged.findings.iter().filter(|one| {
        Dismissal::applies_to(one)
            && one.r#match.place.contains(text)
            && hosts.is_none_or(|hosts| hosts.contains(&one.host))
    }));
    // `/etc/crontab:1` is also a part of `/etc/crontab:12`.
    if fitting.iter().any(|one| one.r#match.place == text) {
        fitting.retain(|one| one.r#match.place == text);
    }
    let contents = BTreeMap::from_iter(fitting.iter().map(|one| {
        (
            &one.r#match.digest,
            format!("{} on {}", one.r#match.place, one.host),
        )
    }));
    match Vec::from_iter(contents.into_values()).as_slice() {
        [_] => Ok(fitting),
        [] => Err(CliError::new(
            exit_codes::NOT_FOUND,
            format!("no finding has `{text}` in its place"),
        )
        .with_hint("copy the place from the finding's line `where`")),
        several => Err(
            hosts::usage(format!("`{text}` fits several findings: {}", named(several)))
                .with_hint("give the whole place of one, and its host if they differ between hosts"),
        ),
    }
}
