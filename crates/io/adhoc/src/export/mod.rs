//! The evidence of an incident or a run as one signed archive. `README.md` describes its contents.

mod archive;
mod names;
pub mod zip;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use client::{Api, Client, evidence, view};
use proto::v1;
use sha2::{Digest, Sha256};

use self::archive::Archive;
use self::names::{Names, escape};
use self::zip::Zip;

/// Why evidence could not be written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Call(#[from] client::Error),
    #[error("{} exists; nothing is overwritten", .0.display())]
    Exists(PathBuf),
    #[error("cannot {verb} {}: {source}", path.display())]
    File {
        verb: &'static str,
        path: PathBuf,
        source: io::Error,
    },
    #[error("{0}")]
    Failed(String),
}

/// The result of writing evidence.
pub type Result<T> = std::result::Result<T, Error>;

impl Error {
    fn file(verb: &'static str, path: &Path, error: &io::Error) -> Error {
        Error::File {
            verb,
            path: path.to_owned(),
            source: io::Error::new(error.kind(), error.to_string()),
        }
    }
}

const README: &str = include_str!("README.md");
const REPORTS: [(&str, &str); 3] = [
    ("markdown", "report.md"),
    ("html", "report.html"),
    ("json", "report.json"),
];

client::view! {
    /// An archive that was written.
    pub struct Exported(plan: &v1::PlanExportReply, to: &Path, sha256: String, files: usize, missing: Vec<Entry>) {
        to: String = to.display().to_string(), sha256: String = sha256, files: usize = files,
        complete: bool = missing.is_empty() && plan.gaps.is_empty(), missing: Vec<Entry> = missing, gaps: Vec<String>,
        #[serde(skip)] runs: Vec<ExportedRun>,
        /// The folder that it unpacks to.
        #[serde(skip)] root: String = escape(plan.name.as_bytes()),
    }

    /// A custody record, and where the archive has its content.
    pub struct Entry(record: &v1::EvidenceRecord, file: Option<String>, problem: Option<String>) {
        file: Option<String> = file,
        #[serde(flatten)] record: view::Evidence = view::Evidence::new(record),
        #[serde(skip_serializing_if = "Option::is_none")] problem: Option<String> = problem,
    }

    struct Manifest(plan: &v1::PlanExportReply, exported_by: String, version: &'static str, evidence: Vec<Entry>) {
        name: String, cluster_id: String, exported_by: String = exported_by,
        exported_at_ms: u64 = program::now_ms(), cordon_version: &'static str = version,
        complete: bool = evidence.iter().all(|entry| entry.file.is_some()) && plan.gaps.is_empty(), gaps: Vec<String>,
        runs: Vec<ExportedRun>, evidence: Vec<Entry> = evidence,
    }

    pub struct ExportedRun(run: &v1::ExportedRun) { id: String, playbook: String, requester: String, active: bool }
}

/// Writes the archive to a new file, by default `INC-7.tar` or `run-ID.tar`. `version` is that of the program.
///
/// # Errors
/// The file cannot be written, or a call failed. Evidence that cannot be read is only named as missing.
pub async fn write(
    client: &mut Client,
    request: &v1::PlanExportRequest,
    to: Option<PathBuf>,
    version: &'static str,
) -> Result<Exported> {
    let plan = client.call(Api::plan_export, request).await?;
    let root = escape(plan.name.as_bytes());
    let to = to.unwrap_or_else(|| PathBuf::from(format!("{root}.tar")));
    let mut archive = Archive::create(&to, root)?;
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
    let manifest = Manifest::new(&plan, signer.spiffe().to_string(), version, entries);
    let json = serde_json::to_string_pretty(&manifest)
        .map_err(|error| Error::Failed(format!("cannot write the manifest: {error}")))?;
    archive.add_bytes("manifest.json", values::escape::json(&json) + "\n")?;
    let sha256 = archive.finish(signer)?;

    let files = BTreeSet::from_iter(manifest.evidence.iter().filter_map(|entry| entry.file.as_ref())).len();
    let mut missing = manifest.evidence;
    missing.retain(|entry| entry.file.is_none());
    Ok(Exported::new(&plan, &to, sha256, files, missing))
}

/// The custody records of the runs, oldest run first, and then the others.
async fn records(client: &mut Client, plan: &v1::PlanExportReply) -> Result<Vec<v1::EvidenceRecord>> {
    let mut records = Vec::new();
    for run in &plan.runs {
        let request = v1::ListEvidenceRequest {
            run_id: run.id.clone(),
            ..Default::default()
        };
        records.extend(evidence::records(client, request).await?);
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
    if let Err(error) = download(client, &record.sha256, record.quarantined, &mut write).await {
        if disk_error.is_some() {
            return Err(error);
        }
        // Without the cluster, every further file would be missing too.
        client.status().await?;
        return Ok(Err(error.to_string()));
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

/// Fetches a file and verifies its hash. Evidence in quarantine comes only `as_zip`.
///
/// # Errors
/// The cluster refuses it, the hash differs, or the error of `write`.
pub async fn download(
    client: &mut Client,
    sha256: &str,
    as_zip: bool,
    write: &mut impl FnMut(&[u8]) -> Result<()>,
) -> Result<()> {
    let mut hash = Sha256::new();
    let mut zip = as_zip
        .then(|| Zip::begin(&escape(sha256.as_bytes())))
        .transpose()?;
    let take = |data: &[u8]| {
        hash.update(data);
        match &mut zip {
            Some(zip) => write(&zip.add(data)?),
            None => write(data),
        }
    };
    client.download(sha256, as_zip, take).await?;
    let found = hex::encode(hash.finalize());
    if found != sha256 {
        let what = format!("the downloaded data has the hash {found}");
        return Err(Error::Failed(what));
    }
    zip.map_or(Ok(()), |zip| write(&zip.end()?))
}
