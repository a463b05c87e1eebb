//! `host.scan`: a paced YARA scan, by default of every local file system.

use host::ActionError;
use serde_json::{Value, json};

use crate::actions::mount_roots::{drop_searched_mounts, local_roots};
use crate::actions::output::{self, FileProblem};
use crate::actions::parameters::{self, FilePath};
use crate::context::Context;

type Parameters = catalogue::host::Scan<FilePath>;

/// # Errors
/// `unsupported` with only Sigma rules, `incomplete` if no file was scanned, and those of `scan.yara`.
pub async fn run(mut context: Context) -> Result<Value, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.take())?;
    let rules = parameters.yara.ok_or_else(|| {
        let message =
            "this agent cannot evaluate Sigma rules: give `yara`, or search logs with `scan.indicators`";
        ActionError::new("unsupported", message)
    })?;
    let roots = parameters
        .paths
        .unwrap_or_else(|| local_roots(&context.environment.roots));
    let cpu_percent = parameters
        .max_cpu
        .trim_end_matches('%')
        .parse()
        .map_err(|error| ActionError::new("invalid_parameters", format!("`max_cpu`: {error}")))?;
    let scan = super::Parameters {
        roots: roots.clone(),
        max_file_bytes: parameters.max_file_bytes,
        max_matches: parameters.max_matches,
        cpu_seconds_max: context.timeout.as_secs(),
        ..parameters::parse(json!({"rules": rules}))?
    };
    let (mut result, _) = super::search(&context, scan, super::Form::HostScan { cpu_percent }).await?;
    drop_searched_mounts(&mut result.skipped, &roots);
    if let Some(sigma) = parameters.sigma {
        result.skipped.insert(
            0,
            FileProblem::new(format!("sigma:{sigma}").as_bytes(), "unsupported"),
        );
    }
    if result.scanned == 0 {
        let message = "no file was scanned: the folders are empty, or `skipped` says why";
        return Err(ActionError::new("incomplete", message).with_output(output::to_json(result)?));
    }
    output::to_json(result)
}
