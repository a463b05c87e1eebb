//! `host.scan`: a paced scan of processes and logs with Sigma rules, and of files with YARA rules.

use catalogue::host::{Match, Scanned, Scanner};
use catalogue::{Gap, Json};
use host::{ActionError, ExactPath};
use serde_json::json;

use super::Results;
use crate::actions::mount_roots::Roots;
use crate::actions::parameters::{self, FilePath};
use crate::actions::scan_sigma::{self, Order};
use crate::context::Context;

type Parameters = catalogue::host::Scan<FilePath>;

/// # Errors
/// `incomplete` if YARA scanned no file, or if no Sigma rule had anything to test and there is no `yara`. Also those
/// of `scan.yara`.
pub async fn run(mut context: Context) -> Result<Scanned, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.take())?;
    let cpu_percent = parameters
        .max_cpu
        .trim_end_matches('%')
        .parse()
        .map_err(|error| ActionError::new("invalid_parameters", format!("`max_cpu`: {error}")))?;
    let has_yara = parameters.yara.is_some();
    let omits_container_logs =
        parameters.sigma.is_some() && parameters.logs.is_none() && !parameters.containers;

    // Processes end and logs rotate, so they come before the files.
    let (mut sigma, mut skipped) = (None, Vec::new());
    if let Some(ruleset) = &parameters.sigma {
        match scan_sigma::load(&context, ruleset).await {
            Ok(set) => {
                let order = Order {
                    logs: parameters
                        .logs
                        .map(|logs| logs.into_iter().map(|log| log.0).collect()),
                    containers: parameters.containers,
                    within: parameters.within.0,
                    cpu_percent,
                    matches_max: parameters.max_matches,
                };
                sigma = Some(scan_sigma::search(&context, set, order).await?);
            }
            Err(error) if has_yara && matches!(error.code, "not_found" | "invalid_rules") => {
                skipped.push(Gap::new(format!("sigma:{ruleset}").as_bytes(), error.code));
            }
            Err(error) => return Err(error),
        }
    }

    let reserved_bytes = sigma.as_ref().map_or(0, |_| scan_sigma::ANSWER_BYTES_MAX);
    let mut results = Results::new(parameters.max_matches, false, reserved_bytes, file_match);
    let mut roots = Roots::default();
    if let Some(rules) = parameters.yara {
        roots = Roots::choose(&context, parameters.paths, parameters.containers).await?;
        let scan = super::Parameters {
            roots: roots.paths.clone(),
            max_file_bytes: parameters.max_file_bytes,
            cpu_seconds_max: context.timeout.as_secs(),
            ..parameters::parse(json!({"rules": rules}))?
        };
        (results, _) = super::search(&context, scan, Some(cpu_percent), results).await?;
    }

    let has_tested = sigma.as_ref().is_some_and(|sigma| sigma.has_tested);
    let record_since_ms = sigma.as_ref().and_then(|sigma| sigma.record_since_ms);
    let (mut records, mut rules) = (None, None);
    if let Some(sigma) = sigma {
        for found in sigma.matches {
            results.files.push(found);
        }
        results.truncated |= sigma.is_cut;
        (skipped, records, rules) = (sigma.skipped, Some(sigma.records), Some(sigma.rules));
    }
    let (name, is_incomplete) = ("host.scan/matches.jsonl", results.is_incomplete());
    let matches = results.files.finish(&context, name, is_incomplete).await?;
    // Beside a long list, `truncated` is always true. So that list must say whether matches are missing.
    if let Some(list) = rules.as_mut().and_then(|rules| rules.whole_list.as_mut()) {
        list.truncated = Some(matches.is_incomplete());
    }
    let mut scan = Scanned {
        truncated: matches.truncated || rules.as_ref().is_some_and(|rules| rules.whole_list.is_some()),
        matches: matches.items,
        whole_list: matches.whole,
        scanned: results.files_scanned,
        records,
        record_since_ms,
        sigma: rules,
        skipped: results.skipped.into_items(),
    };
    if omits_container_logs {
        roots.leave_containers_out(&context).await?;
    }
    roots.correct(&mut scan.skipped);
    scan.skipped.splice(..0, skipped);

    let problem = match has_yara {
        true => {
            (scan.scanned == 0).then_some("no file was scanned: the folders are empty, or `skipped` says why")
        }
        false if has_tested => None,
        false => Some("no Sigma rule had anything to test: `sigma.not_evaluated` names their log sources"),
    };
    match problem {
        Some(message) => Err(ActionError::new("incomplete", message).with_output(scan.to_json())),
        None => Ok(scan),
    }
}

fn file_match(path: ExactPath, sha256: String, matched: yara::scan::Match) -> Match {
    Match {
        by: Scanner::Yara,
        rule: matched.rule,
        tags: matched.tags,
        path,
        sha256: Some(sha256),
        id: None,
        level: None,
        author: None,
        pid: None,
        start_ticks: None,
        at_ms: None,
        record: None,
    }
}
