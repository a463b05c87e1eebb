//! The tar archive of an export. It gets its name only when it is complete and signed.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use certs::Identity;
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use super::{Error, Result};

/// An archive in the making. Dropping it leaves no file.
pub(super) struct Archive {
    tar: tar::Builder<Hashed<NamedTempFile>>,
    to: PathBuf,
    /// The one folder that it unpacks to.
    root: String,
    /// A line for each file, as `sha256sum` writes it.
    sums: String,
}

impl Archive {
    pub fn create(to: &Path, root: String) -> Result<Archive> {
        if to.symlink_metadata().is_ok() {
            return Err(Error::Exists(to.to_owned()));
        }
        // Only the owner can read a temporary file, as evidence needs it.
        let part = tempfile::Builder::new()
            .prefix("cordon-export-")
            .suffix(".part")
            .tempfile_in(folder_of(to))
            .map_err(|error| Error::file("create", to, &error))?;
        Ok(Archive {
            tar: tar::Builder::new(Hashed::new(part)),
            to: to.to_owned(),
            root,
            sums: String::new(),
        })
    }

    /// A file without a name on the archive's disk. A download waits there until its hash is verified.
    pub fn spool(&self) -> Result<File> {
        tempfile::tempfile_in(folder_of(&self.to)).map_err(|error| self.failed(&error))
    }

    /// Adds a file with this time of modification. Nothing in the archive is executable or belongs to a host's user.
    pub fn add(&mut self, path: &str, content: impl Read, size_bytes: u64, modified_ms: u64) -> Result<()> {
        let mut header = tar::Header::new_gnu();
        header.set_size(size_bytes);
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(modified_ms / 1_000);
        let mut content = Hashed::new(content);
        self.tar
            .append_data(&mut header, format!("{}/{path}", self.root), &mut content)
            .map_err(|error| self.failed(&error))?;
        let _ = writeln!(self.sums, "{}  {path}", content.sha256());
        Ok(())
    }

    pub fn add_bytes(&mut self, path: &str, content: impl AsRef<[u8]>) -> Result<()> {
        let content = content.as_ref();
        self.add(path, content, content.len() as u64, program::now_ms())
    }

    /// Adds the signed list of all files, and gives the archive its name. Returns its SHA-256.
    pub fn finish(mut self, signer: &Identity) -> Result<String> {
        self.add_bytes("exporter.der", signer.chain_der().next().unwrap_or_default())?;
        let sums = std::mem::take(&mut self.sums);
        // The list begins with a hash, so its signature cannot pass for that of an approval or a handshake.
        let signature = certs::approver::sign(signer, sums.as_bytes())
            .map_err(|error| Error::Failed(format!("cannot sign the archive: {error}")))?;
        self.add_bytes("SHA256SUMS", sums)?;
        self.add_bytes("SHA256SUMS.sig", signature)?;
        let failed = |error: io::Error| Error::file("write", &self.to, &error);
        let written = self.tar.into_inner().map_err(failed)?;
        let sha256 = written.sha256();
        written.inner.as_file().sync_all().map_err(failed)?;
        written
            .inner
            .persist_noclobber(&self.to)
            .map_err(|error| failed(error.error))?;
        Ok(sha256)
    }

    pub fn failed(&self, error: &io::Error) -> Error {
        Error::file("write", &self.to, error)
    }
}

fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

/// Hashes all that is read or written through it.
struct Hashed<T> {
    inner: T,
    hash: Sha256,
}

impl<T> Hashed<T> {
    fn new(inner: T) -> Hashed<T> {
        Hashed {
            inner,
            hash: Sha256::new(),
        }
    }

    fn sha256(&self) -> String {
        hex::encode(self.hash.clone().finalize())
    }
}

impl<T: Read> Read for Hashed<T> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.hash.update(&buffer[..count]);
        Ok(count)
    }
}

impl<T: Write> Write for Hashed<T> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let count = self.inner.write(data)?;
        self.hash.update(&data[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}
