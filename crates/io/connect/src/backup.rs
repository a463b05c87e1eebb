//! The kind `backup`: a folder or a bucket that takes the cluster's scheduled backups.
//!
//! It provides no action, so no playbook can read or delete a backup.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use catalogue::Span;
use serde::Deserialize;
use serde_json::Value;
use tokio::fs::{self, File};
use tokio::io::AsyncReadExt as _;

use crate::http::s3::{self, Bucket, BucketError, PART_BYTES};
use crate::{Call, CallError, ConfigError, Connector, ModuleConfig, SecretFile, Setup, Transport, codes};

/// The `kind` of these connections.
pub const KIND: &str = "backup";

const DAY: Duration = Duration::from_secs(86_400);
const EVERY_MIN: Duration = Duration::from_secs(1);
const EVERY_MAX: Duration = Duration::from_secs(31 * 86_400);
const KEEP_DEFAULT: usize = 7;
const KEEP_MAX: usize = 1_000;
/// Whoever gets a backup can guess its passphrase at leisure.
const PASSPHRASE_BYTES_MIN: usize = 12;
const PASSPHRASE_BYTES_MAX: usize = 1_024;

/// Where backups go, how often, and under which passphrase.
pub struct Destination {
    /// The time between two backups.
    pub every: Duration,
    /// How many backups stay.
    pub keep: usize,
    /// Where they are.
    pub place: Place,
    passphrase: SecretFile,
}

/// Where backups are kept.
pub enum Place {
    /// A folder on the coordinator that leads.
    Folder(PathBuf),
    /// A bucket of an S3 service.
    Bucket(Bucket),
}

/// docs/reference/connections.md explains each key.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    passphrase_file: PathBuf,
    every: Option<Span>,
    keep: Option<usize>,
    folder: Option<PathBuf>,
    url: Option<String>,
    bucket: Option<String>,
    prefix: Option<String>,
    region: Option<String>,
    access_key_id: Option<String>,
    secret_access_key_file: Option<PathBuf>,
    proxy: Option<String>,
}

impl Destination {
    /// The content of the passphrase's file. A restore reads the same bytes.
    pub fn passphrase_file(&self) -> Result<Vec<u8>, CallError> {
        self.passphrase.read_bytes()
    }
}

impl Place {
    /// The names of all files there. A missing folder is not made, because it may stand for a disk that is not mounted.
    pub async fn names(&self) -> Result<Vec<String>, CallError> {
        let folder = match self {
            Place::Folder(folder) => folder,
            Place::Bucket(bucket) => return Ok(bucket.names().await?),
        };
        let listing = async {
            let (mut entries, mut names) = (fs::read_dir(folder).await?, Vec::new());
            while let Some(entry) = entries.next_entry().await? {
                names.extend(entry.file_name().into_string().ok());
            }
            Ok(names)
        };
        listing.await.map_err(|error| folder_error(folder, &error))
    }

    /// Removes a file.
    pub async fn remove(&self, name: &str) -> Result<(), CallError> {
        match self {
            Place::Folder(folder) => fs::remove_file(folder.join(name))
                .await
                .map_err(|error| folder_error(folder, &error)),
            Place::Bucket(bucket) => Ok(bucket.expire(name).await?),
        }
    }
}

/// Copies a file into a bucket, and compares all of the copy with it. A copy that cannot be confirmed is removed.
pub async fn upload(bucket: &Bucket, name: &str, path: &Path) -> Result<(), CallError> {
    let unreadable = |error: io::Error| {
        CallError::failed(
            codes::INTERNAL,
            format!("cannot read {}: {error}", path.display()),
        )
    };
    let size_bytes = fs::metadata(path).await.map_err(unreadable)?.len();
    let file = File::open(path).await.map_err(unreadable)?;
    let parts = futures::stream::try_unfold(file, |mut file| async move {
        let part = read_part(&mut file).await.map_err(unreadable)?;
        Ok::<_, CallError>((!part.is_empty()).then_some((part, file)))
    });
    bucket.write(name, size_bytes, parts).await?;
    let comparing = async {
        let mut file = File::open(path).await.map_err(unreadable)?;
        for start in (0..size_bytes).step_by(PART_BYTES as usize) {
            let copy = bucket
                .read(name, start..size_bytes.min(start + PART_BYTES))
                .await?;
            if copy != read_part(&mut file).await.map_err(unreadable)? {
                return Err(CallError::failed(
                    codes::BAD_ANSWER,
                    format!("the bucket returns other bytes for {name} than it was given"),
                ));
            }
        }
        Ok(())
    };
    let compared = comparing.await;
    if compared.is_err()
        && let Err(error) = bucket.expire(name).await
    {
        tracing::warn!(name, %error, "an unconfirmed backup stays in the bucket");
    }
    compared
}

async fn read_part(file: &mut File) -> io::Result<Bytes> {
    let mut part = Vec::new();
    file.take(PART_BYTES).read_to_end(&mut part).await?;
    Ok(part.into())
}

fn folder_error(folder: &Path, error: &io::Error) -> CallError {
    let (code, advice) = match error.kind() {
        io::ErrorKind::NotFound => (
            codes::NOT_FOUND,
            "; create it on each coordinator, for the user that runs the coordinator",
        ),
        io::ErrorKind::PermissionDenied => (codes::DENIED, "; give it to the user that runs the coordinator"),
        io::ErrorKind::ReadOnlyFilesystem => (
            codes::DENIED,
            "; if it is mounted for writing, name it in `ReadWritePaths=` with `systemctl edit cordon-coordinator`",
        ),
        _ => (codes::UNAVAILABLE, ""),
    };
    CallError::failed(
        code,
        format!("cannot use the folder {}: {error}{advice}", folder.display()),
    )
}

impl From<BucketError> for CallError {
    fn from(error: BucketError) -> CallError {
        CallError::failed(codes::UNAVAILABLE, format!("the bucket cannot be used: {error}"))
    }
}

#[async_trait]
impl Connector for Destination {
    fn provides(&self, _: &str) -> bool {
        false
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        let message = format!("a place for backups does not provide {}", call.action);
        Err(CallError::failed(codes::UNSUPPORTED, message))
    }

    /// It writes a small file and removes it again. The leader's daily tests leave it out, because each backup shows more.
    async fn preflight(&self) -> Result<String, CallError> {
        let (name, content) = (
            format!("cordon-test-{:016x}", rand::random::<u64>()),
            Bytes::from_static(b"test"),
        );
        let location = match &self.place {
            Place::Folder(folder) => {
                let written = fs::write(folder.join(&name), &content).await;
                written.map_err(|error| folder_error(folder, &error))?;
                folder.display().to_string()
            }
            Place::Bucket(bucket) => {
                let size_bytes = content.len() as u64;
                let data = futures::stream::iter([Ok::<_, CallError>(content)]);
                bucket.write(&name, size_bytes, data).await?;
                bucket.read(&name, 0..size_bytes).await?;
                bucket.location()
            }
        };
        self.place.remove(&name).await?;
        self.place.names().await?;
        Ok(format!("a file was written to {location}, and removed again"))
    }
}

impl Config {
    fn every(&self) -> Duration {
        self.every.map_or(DAY, |every| every.0)
    }

    fn keep(&self) -> usize {
        self.keep.unwrap_or(KEEP_DEFAULT)
    }

    fn open_bucket(&self, setup: &Setup<'_>) -> Result<Bucket, ConfigError> {
        let missing = |key: &str| ConfigError::new(key, format!("a bucket needs {key}"));
        let config = s3::Config {
            url: self.url.clone().ok_or_else(|| missing("url"))?,
            bucket: self.bucket.clone().ok_or_else(|| missing("bucket"))?,
            prefix: self.prefix.clone().unwrap_or_default(),
            region: self.region.clone().unwrap_or_else(|| "us-east-1".to_owned()),
            access_key_id: self
                .access_key_id
                .clone()
                .ok_or_else(|| missing("access_key_id"))?,
            secret_access_key_file: self
                .secret_access_key_file
                .clone()
                .ok_or_else(|| missing("secret_access_key_file"))?,
            ca_file: setup.transport.ca_file.clone(),
            allow_plain: setup.transport.allow_plain,
            proxy: self.proxy.clone(),
        };
        Bucket::open_with(setup.files, config)
    }
}

impl ModuleConfig for Config {
    fn check(&self, _: &Transport) -> Vec<Result<(), ConfigError>> {
        let names_bucket = self.url.is_some() || self.bucket.is_some();
        vec![
            ConfigError::unless(
                self.folder.is_some() != names_bucket,
                "folder",
                "give either folder, or the url and bucket of an S3 service",
            ),
            ConfigError::unless(
                self.folder.as_ref().is_none_or(|folder| folder.has_root()),
                "folder",
                "folder must be an absolute path on the coordinators",
            ),
            ConfigError::unless(
                (EVERY_MIN..=EVERY_MAX).contains(&self.every()),
                "every",
                "every must be between 1s and 31d",
            ),
            ConfigError::unless(
                (1..=KEEP_MAX).contains(&self.keep()),
                "keep",
                format!("keep must be between 1 and {KEEP_MAX}"),
            ),
        ]
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        let passphrase = setup.secret("passphrase_file", &self.passphrase_file)?;
        let bytes = passphrase.read_bytes();
        let bytes = bytes.map_err(|error| ConfigError::new("passphrase_file", error.message))?;
        let first_line = str::from_utf8(&bytes)
            .ok()
            .and_then(|text| values::text::skip_bom(text).split(['\r', '\n']).next());
        ConfigError::unless(
            first_line
                .is_some_and(|line| (PASSPHRASE_BYTES_MIN..=PASSPHRASE_BYTES_MAX).contains(&line.len())),
            "passphrase_file",
            format!(
                "the passphrase must be one line of {PASSPHRASE_BYTES_MIN} to {PASSPHRASE_BYTES_MAX} bytes, saved as UTF-8"
            ),
        )?;
        let place = match &self.folder {
            Some(folder) => Place::Folder(folder.clone()),
            None => Place::Bucket(self.open_bucket(setup)?),
        };
        Ok(Arc::new(Destination {
            every: self.every(),
            keep: self.keep(),
            place,
            passphrase,
        }))
    }
}
