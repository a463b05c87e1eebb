//! `evidence export`: the evidence of an incident or a run as one archive.

use std::path::Path;

use adhoc::export::{self, Entry};
use client::Client;
use proto::v1;

use crate::{
    args::ExportEvidence,
    commands::warn,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, plural},
};

pub(super) async fn run(out: Output, client: &mut Client, args: ExportEvidence) -> Result<u8> {
    let request = subject(&args)?;
    let exported = export::write(client, &request, args.to, program::version()).await?;
    for run in exported.runs.iter().filter(|run| run.active) {
        warn(&[format!("run {} has not ended, and may collect more", run.id)]);
    }
    let mut text = format!(
        "Wrote {} with {} of {}.\nRecord its SHA-256 elsewhere: {}\n{}/README.md in it says how to verify it.\n",
        clean(&exported.to),
        plural(exported.files as u32, "file"),
        plural(exported.runs.len() as u32, "run"),
        exported.sha256,
        exported.root,
    );
    for Entry { record, problem, .. } in &exported.missing {
        let why = problem.as_deref().unwrap_or_default();
        text += &clean(&format!(
            "NOT EXPORTED: {} {}: {why}",
            record.agent_id, record.path
        ));
        text.push('\n');
    }
    for gap in &exported.gaps {
        text += &clean(&format!("INCOMPLETE: {gap}"));
        text.push('\n');
    }
    out.one(&text, &exported)?;
    Ok(if exported.complete {
        exit_codes::OK
    } else {
        exit_codes::FAILED
    })
}

/// A run has precedence, because the incident may come from the environment.
fn subject(args: &ExportEvidence) -> Result<v1::PlanExportRequest> {
    let mut request = v1::PlanExportRequest::default();
    match (&args.run, &args.incident) {
        (Some(run), _) if !run.is_empty() => request.run_id.clone_from(run),
        (None, Some(incident)) if !incident.is_empty() => request.incident_id.clone_from(incident),
        _ => {
            return Err(CliError::new(exit_codes::USAGE, "nothing to export is named")
                .with_hint("add --incident INC-7 or --run ID"));
        }
    }
    if args.to.as_deref() == Some(Path::new("-")) {
        return Err(
            CliError::new(exit_codes::USAGE, "an export cannot go to standard output")
                .with_hint("name a file with --to"),
        );
    }
    Ok(request)
}
