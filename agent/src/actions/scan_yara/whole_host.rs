//! `host.scan`: a paced scan of processes and logs with Sigma rules, and of files with YARA rules.

use host::ActionError;
use serde::Serialize;
use serde_json::{Value, json};

use super::{AnyMatch, Form, Results};
use crate::actions::mount_roots::Roots;
use crate::actions::output::{self, FileProblem};
use crate::actions::parameters::{self, FilePath};
use crate::actions::scan_sigma::{self, Coverage, Order};
use crate::context::Context;

type Parameters = catalogue::host::Scan<FilePath>;

#[derive(Serialize)]
struct Output {
    #[serde(flatten)]
    scan: super::Output,
    #[serde(skip_serializing_if = "Option::is_none")]
    records: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sigma: Option<Coverage>,
}

/// # Errors
/// `incomplete` if YARA scanned no file, or if no Sigma rule had anything to test and there is no `yara`. Also those
/// of `scan.yara`.
pub async fn run(mut context: Context) -> Result<Value, ActionError> {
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
                skipped.push(FileProblem::new(
                    format!("sigma:{ruleset}").as_bytes(),
                    error.code,
                ));
            }
            Err(error) => return Err(error),
        }
    }

    let form = Form::HostScan {
        cpu_percent,
        reserved_bytes: sigma.as_ref().map_or(0, |_| scan_sigma::ANSWER_BYTES_MAX),
    };
    let mut roots = Roots::default();
    let mut results = match parameters.yara {
        None => Results::new(parameters.max_matches, false, form),
        Some(rules) => {
            roots = Roots::choose(&context, parameters.paths, parameters.containers).await?;
            let scan = super::Parameters {
                roots: roots.paths.clone(),
                max_file_bytes: parameters.max_file_bytes,
                max_matches: parameters.max_matches,
                cpu_seconds_max: context.timeout.as_secs(),
                ..parameters::parse(json!({"rules": rules}))?
            };
            super::search(&context, scan, form).await?.0
        }
    };

    let (mut records, mut coverage) = (None, None);
    if let Some(sigma) = sigma {
        for found in sigma.matches {
            results.files.push(AnyMatch::Sigma(found));
        }
        results.truncated |= sigma.is_cut;
        (skipped, records, coverage) = (sigma.skipped, Some(sigma.records), Some(sigma.coverage));
    }
    let mut scan = results.into_output(&context).await?;
    if omits_container_logs {
        roots.leave_containers_out(&context).await?;
    }
    roots.correct(&mut scan.skipped);
    scan.skipped.splice(..0, skipped);
    scan.truncated |= coverage.as_ref().is_some_and(|sigma| sigma.whole_list.is_some());

    let problem = match &coverage {
        _ if has_yara => {
            (scan.scanned == 0).then_some("no file was scanned: the folders are empty, or `skipped` says why")
        }
        Some(sigma) if sigma.evaluated > 0 => None,
        _ => Some("no Sigma rule had anything to test: `sigma.not_evaluated` names their log sources"),
    };
    let output = output::to_json(Output {
        scan,
        records,
        sigma: coverage,
    })?;
    match problem {
        Some(message) => Err(ActionError::new("incomplete", message).with_output(output)),
        None => Ok(output),
    }
}
