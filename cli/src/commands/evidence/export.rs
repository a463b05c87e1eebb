//! `evidence export`: the evidence of an incident or a run as one archive. `export.md` describes its contents.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{Seek as _, Write as _};
use std::path::{Path, PathBuf};

use client::{Api, Client, view};
use proto::v1;
use sha2::{Digest, Sha256};

use super::archive::Archive;
use super::names::{Names, escape};
use super::zip::Zip;
use crate::{
    args::ExportEvidence,
    commands::warn,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, plural},
};

const README: &str = include_str!("export.md");
const REPORTS: [(&str, &str); 3] = [
    ("markdown", "report.md"),
    ("html", "report.html"),
    ("json", "report.json"),
];

client::view! {
    struct Exported(to: &Path, sha256: String, files: usize, missing: Vec<Entry>) {
        to: String = to.display().to_string(), sha256: String = sha256, files: usize = files,
        complete: bool = missing.is_empty(), missing: Vec<Entry> = missing,
    }

    /// A custody record, and where the archive has its content.
    struct Entry(record: &v1::EvidenceRecord, file: Option<String>, problem: Option<String>) {
        file: Option<String> = file,
        #[serde(flatten)] record: view::Evidence = view::Evidence::new(record),
        #[serde(skip_serializing_if = "Option::is_none")] problem: Option<String> = problem,
    }

    struct Manifest(plan: &v1::PlanExportReply, exported_by: String, evidence: Vec<Entry>) {
        name: String, cluster_id: String, exported_by: String = exported_by,
        exported_at_ms: u64 = program::now_ms(), cordon_version: &'static str = env!("CORDON_VERSION"),
        complete: bool = evidence.iter().all(|entry| entry.file.is_some()),
        runs: Vec<ExportedRun>, evidence: Vec<Entry> = evidence,
    }

    struct ExportedRun(run: &v1::ExportedRun) { id: String, playbook: String, requester: String, active: bool }
}

pub(super) async fn run(out: Output, client: &mut Client, args: ExportEvidence) -> Result<u8> {
    let request = subject(&args)?;
    let plan = client.call(Api::plan_export, &request).await?;
    let root = escape(plan.name.as_bytes());
    let to = args.to.unwrap_or_else(|| PathBuf::from(format!("{root}.tar")));
    let mut archive = Archive::create(&to, root.clone())?;
    archive.add_bytes("README.md", README)?;
    archive.add_bytes("ca/hosts.pem", &plan.host_roots_pem)?;
    archive.add_bytes("ca/operators.pem", &plan.operator_roots_pem)?;
    // The reports come first, so that the archive has every file that they name.
    for (format, name) in REPORTS {
        let request = v1::GetIncidentReportRequest {
            id: request.incident_id.clone(),
            run_id: request.run_id.clone(),
            format: format.to_owned(),
            sections: Vec::new(),
        };
        archive.add_bytes(name, client.call(Api::get_incident_report, &request).await?.text)?;
    }
    let records = records(client, &plan).await?;
    let entries = add_files(client, &mut archive, &records).await?;
    let signer = client.identity();
    let manifest = Manifest::new(&plan, signer.spiffe().to_string(), entries);
    let json = serde_json::to_string_pretty(&manifest).map_err(|error| {
        CliError::new(
            exit_codes::INTERNAL,
            format!("cannot write the manifest: {error}"),
        )
    })?;
    archive.add_bytes("manifest.json", values::escape::json(&json) + "\n")?;
    let sha256 = archive.finish(signer)?;

    for run in plan.runs.iter().filter(|run| run.active) {
        warn(&[format!("run {} has not ended, and may collect more", run.id)]);
    }
    let files = BTreeSet::from_iter(manifest.evidence.iter().filter_map(|entry| entry.file.as_ref())).len();
    let mut missing = manifest.evidence;
    missing.retain(|entry| entry.file.is_none());
    let mut text = format!(
        "Wrote {} with {} of {}.\nRecord its SHA-256 elsewhere: {sha256}\n{root}/README.md in it says how to verify it.\n",
        clean(&to.to_string_lossy()),
        plural(files as u32, "file"),
        plural(plan.runs.len() as u32, "run"),
    );
    for Entry { record, problem, .. } in &missing {
        let why = problem.as_deref().unwrap_or_default();
        text += &clean(&format!(
            "NOT EXPORTED: {} {}: {why}",
            record.agent_id, record.path
        ));
        text.push('\n');
    }
    let exported = Exported::new(&to, sha256, files, missing);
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

/// The custody records of the runs, oldest run first, and then the others.
async fn records(client: &mut Client, plan: &v1::PlanExportReply) -> Result<Vec<v1::EvidenceRecord>> {
    let mut records = Vec::new();
    for run in &plan.runs {
        let request = v1::ListEvidenceRequest {
            run_id: run.id.clone(),
            ..Default::default()
        };
        records.extend(super::records(client, request).await?);
    }
    let is_listed = |record: &v1::EvidenceRecord| plan.runs.iter().any(|run| run.id == record.run_id);
    records.extend(
        plan.other_records
            .iter()
            .filter(|record| !is_listed(record))
            .cloned(),
    );
    Ok(records)
}

async fn add_files(
    client: &mut Client,
    archive: &mut Archive,
    records: &[v1::EvidenceRecord],
) -> Result<Vec<Entry>> {
    let (mut names, mut entries, mut quarantined) = (Names::default(), Vec::new(), String::new());
    // By path. None: the archive has the file.
    let mut problems = BTreeMap::<String, Option<String>>::new();
    for record in records {
        let path = names.of(record);
        if !problems.contains_key(&path) {
            let problem = add_file(client, archive, &path, record).await?.err();
            if record.quarantined && problem.is_none() {
                quarantined.extend([&record.sha256, "  ", &path, "\n"]);
            }
            problems.insert(path.clone(), problem);
        }
        let problem = problems[&path].clone();
        entries.push(Entry::new(record, problem.is_none().then_some(path), problem));
    }
    archive.add_bytes("QUARANTINED", quarantined)?;
    Ok(entries)
}

/// The inner error says why the cluster cannot give this file. One lost file must not prevent the export of the others.
async fn add_file(
    client: &mut Client,
    archive: &mut Archive,
    path: &str,
    record: &v1::EvidenceRecord,
) -> Result<std::result::Result<(), String>> {
    let mut spool = archive.spool()?;
    let mut disk_error = None;
    let mut write = |data: &[u8]| {
        File::write_all(&mut spool, data).map_err(|error| archive.failed(disk_error.insert(error)))
    };
    if let Err(error) = download(client, record, &mut write).await {
        if disk_error.is_some() {
            return Err(error);
        }
        // Without the cluster, every further file would be missing too.
        client.status().await?;
        return Ok(Err(error.what));
    }
    let size_bytes = spool.stream_position().map_err(|error| archive.failed(&error))?;
    spool.rewind().map_err(|error| archive.failed(&error))?;
    let modified_ms = record
        .metadata
        .as_ref()
        .and_then(|file| u64::try_from(file.modified_ms).ok());
    archive.add(
        path,
        spool,
        size_bytes,
        modified_ms.unwrap_or(record.collected_at_ms),
    )?;
    Ok(Ok(()))
}

/// Fetches a file and verifies its hash. Evidence in quarantine becomes a ZIP archive.
async fn download(
    client: &mut Client,
    record: &v1::EvidenceRecord,
    write: &mut impl FnMut(&[u8]) -> Result<()>,
) -> Result<()> {
    let mut hash = Sha256::new();
    let mut zip = record
        .quarantined
        .then(|| Zip::begin(&escape(record.sha256.as_bytes())))
        .transpose()?;
    let take = |data: &[u8]| {
        hash.update(data);
        match &mut zip {
            Some(zip) => write(&zip.add(data)?),
            None => write(data),
        }
    };
    client.download(&record.sha256, record.quarantined, take).await?;
    let found = hex::encode(hash.finalize());
    if found != record.sha256 {
        let what = format!("the downloaded data has the hash {found}");
        return Err(CliError::new(exit_codes::FAILED, what));
    }
    zip.map_or(Ok(()), |zip| write(&zip.end()?))
}
