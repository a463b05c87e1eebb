//! Saves a backup. It gets its name only after it was read back from the disk.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use age::stream::StreamWriter;
use tempfile::TempPath;

use crate::encryption::encrypt;
use crate::{Error, Passphrase, Summary};

/// A backup that is being written, which only its owner can read. Dropping it removes it.
pub struct NewFile {
    path: PathBuf,
    partial: TempPath,
    output: Output,
}

enum Output {
    Plain(File),
    Encrypted(Box<StreamWriter<File>>, Passphrase),
}

impl NewFile {
    /// Begins a file. With a passphrase, no byte reaches the disk unencrypted.
    ///
    /// # Errors
    /// The file exists, or its folder cannot be written to.
    pub fn create(path: &Path, passphrase: Option<Passphrase>) -> Result<NewFile, Error> {
        refuse_if_there(path)?;
        let (file, partial) = partial_beside(&prefix_of(path))
            .tempfile_in(folder_of(path))
            .map_err(Error::file("create", path))?
            .into_parts();
        let output = match passphrase {
            None => Output::Plain(file),
            Some(passphrase) => {
                let encryptor = encrypt(file, &passphrase).map_err(Error::writing)?;
                Output::Encrypted(Box::new(encryptor), passphrase)
            }
        };
        let path = path.to_owned();
        Ok(NewFile {
            path,
            partial,
            output,
        })
    }

    /// Makes the file durable, verifies it, and gives it its name.
    ///
    /// # Errors
    /// What was written is not a whole backup, or the disk fails.
    pub fn finish(self) -> Result<Summary, Error> {
        let (file, passphrase) = match self.output {
            Output::Plain(file) => (file, None),
            Output::Encrypted(encryptor, passphrase) => {
                (encryptor.finish().map_err(Error::writing)?, Some(passphrase))
            }
        };
        file.sync_all().map_err(Error::writing)?;
        let (summary, _) = crate::read::read(&self.partial, passphrase.as_ref(), |_, parts| {
            parts.data(|_| Ok(())).map(drop)
        })?;
        self.partial
            .persist_noclobber(&self.path)
            .map_err(|failed| Error::file("create", &self.path)(failed.error))?;
        sync(folder_of(&self.path))?;
        Ok(summary)
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.output {
            Output::Plain(file) => file.write(bytes),
            Output::Encrypted(encryptor, _) => encryptor.write(bytes),
        }
    }

    /// Only [`NewFile::finish`] makes anything durable.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(crate) fn refuse_if_there(path: &Path) -> Result<(), Error> {
    match path.symlink_metadata() {
        Ok(_) => Err(Error::Exists(path.to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(Error::file("look for", path)(error)),
    }
}

pub(crate) fn prefix_of(path: &Path) -> OsString {
    let mut prefix = path.file_name().unwrap_or_default().to_owned();
    prefix.push(".");
    prefix
}

/// Names what is not whole yet, so that people recognise what a killed command leaves.
pub(crate) fn partial_beside(prefix: &OsString) -> tempfile::Builder<'_, 'static> {
    let mut builder = tempfile::Builder::new();
    builder.prefix(prefix).suffix(".partial");
    builder
}

pub(crate) fn folder_of(path: &Path) -> &Path {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}

/// Makes a file, or the names in a folder, durable.
pub(crate) fn sync(path: &Path) -> Result<(), Error> {
    // It is the same call for a file.
    os::sync_folder(path).map_err(Error::file("sync", path))
}
