//! Key files. They are used only with mode 0600, in a folder with mode 0700, if both belong to this user.
//!
//! A file is written under a temporary name with O_EXCL, synced, then renamed over the old one. So a reader sees the
//! old contents or the new ones, also after a crash.

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use zeroize::Zeroizing;

/// The mode of a key file.
pub const SECRET_MODE: u32 = 0o600;
/// The mode of a certificate file, which is not secret.
pub const PUBLIC_MODE: u32 = 0o644;
/// Largest file that is read, in bytes.
pub const FILE_LENGTH_MAX: u64 = 1 << 20;

/// Creates a folder, and those above it, with mode 0700. If it exists, its mode and owner are checked.
///
/// # Errors
/// When it cannot be created, has a looser mode than 0700, or belongs to another user.
pub fn make_private_folder(folder: &Path) -> Result<(), FileError> {
    os::create_private_folder(folder).map_err(|source| FileError::io("make the folder", folder, source))?;
    check_private_folder(folder)
}

/// Refuses a folder that others may read or write, or that belongs to another user.
///
/// # Errors
/// What is wrong with it, and the command that fixes it.
pub fn check_private_folder(folder: &Path) -> Result<(), FileError> {
    let meta = fs::metadata(folder).map_err(|source| FileError::io("look at", folder, source))?;
    check_private(folder, &meta)
}

/// Reads a secret, refusing one that others may read or write, a link, or one in a loose folder.
///
/// # Errors
/// What is wrong with the file or its folder, and the command that fixes it.
pub fn read_secret(path: &Path) -> Result<Zeroizing<Vec<u8>>, FileError> {
    check_private_folder(parent(path))?;
    // Check the open file, not its name, so that nobody can exchange it in between.
    let mut file = os::open_no_follow(path).map_err(|source| FileError::io("open", path, source))?;
    let meta = file
        .metadata()
        .map_err(|source| FileError::io("look at", path, source))?;
    if !meta.is_file() {
        return Err(FileError::NotAFile {
            path: path.to_owned(),
        });
    }
    check_private(path, &meta)?;
    let mut bytes = Zeroizing::new(Vec::new());
    read_bounded(&mut file, path, meta.len(), &mut bytes)?;
    Ok(bytes)
}

/// Reads a file that is not secret.
///
/// # Errors
/// When it cannot be read, or is larger than [`FILE_LENGTH_MAX`].
pub fn read_public(path: &Path) -> Result<Vec<u8>, FileError> {
    let mut file = File::open(path).map_err(|source| FileError::io("open", path, source))?;
    let meta = file
        .metadata()
        .map_err(|source| FileError::io("look at", path, source))?;
    let mut bytes = Vec::new();
    read_bounded(&mut file, path, meta.len(), &mut bytes)?;
    Ok(bytes)
}

/// Creates a new file. An existing file is an error, so that nothing is overwritten by mistake.
///
/// # Errors
/// When it exists, or cannot be written.
pub fn create_new(path: &Path, bytes: &[u8], mode: u32) -> Result<(), FileError> {
    write_exclusive(path, bytes, mode)?;
    sync_folder(parent(path))
}

/// Replaces a file in one step. Both may be secret.
///
/// # Errors
/// When it cannot be written; the old file is then still there.
pub fn replace(path: &Path, bytes: &[u8], mode: u32) -> Result<(), FileError> {
    write_aside(path, bytes, mode)?;
    move_aside_into_place(path)
}

/// Locks a folder against other callers of this function, until the result is dropped.
pub(crate) fn lock_folder(folder: &Path) -> Result<File, FileError> {
    let handle = os::open_folder_lock(folder).map_err(|source| FileError::io("open", folder, source))?;
    match handle.lock() {
        // A home folder on NFS must still work.
        Err(source) if os::lacks_locks(&source) => Ok(handle),
        Err(source) => Err(FileError::io("lock", folder, source)),
        Ok(()) => Ok(handle),
    }
}

/// The temporary name of a file's next contents.
pub(crate) fn temporary_path(path: &Path) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".new");
    path.with_file_name(name)
}

/// Writes and syncs a file's next contents beside it.
pub(crate) fn write_aside(path: &Path, bytes: &[u8], mode: u32) -> Result<(), FileError> {
    let fresh = temporary_path(path);
    // A crash may have left an old one, which was never in use.
    match fs::remove_file(&fresh) {
        Err(source) if source.kind() != io::ErrorKind::NotFound => {
            return Err(FileError::io("remove", &fresh, source));
        }
        _ => {}
    }
    create_new(&fresh, bytes, mode)
}

/// Replaces a file by its next contents, and syncs the folder.
pub(crate) fn move_aside_into_place(path: &Path) -> Result<(), FileError> {
    fs::rename(temporary_path(path), path).map_err(|source| FileError::io("replace", path, source))?;
    sync_folder(parent(path))
}

/// Renames a file or a folder within its folder, durably.
pub(crate) fn rename(from: &Path, to: &Path) -> Result<(), FileError> {
    fs::rename(from, to).map_err(|source| FileError::io("rename", from, source))?;
    sync_folder(parent(to))
}

fn write_exclusive(path: &Path, bytes: &[u8], mode: u32) -> Result<(), FileError> {
    let mut file = os::create_new(path, mode).map_err(|source| FileError::io("make", path, source))?;
    file.write_all(bytes)
        .and_then(|()| file.sync_all())
        .map_err(|source| FileError::io("write", path, source))
}

fn read_bounded(file: &mut File, path: &Path, length: u64, into: &mut Vec<u8>) -> Result<(), FileError> {
    if length > FILE_LENGTH_MAX {
        return Err(FileError::TooLarge {
            path: path.to_owned(),
        });
    }
    // Allocate everything at once, because a growing buffer would leave copies of a key in memory.
    into.reserve_exact(length as usize + 1);
    file.take(FILE_LENGTH_MAX)
        .read_to_end(into)
        .map_err(|source| FileError::io("read", path, source))?;
    Ok(())
}

fn sync_folder(folder: &Path) -> Result<(), FileError> {
    os::sync_folder(folder).map_err(|source| FileError::io("sync the folder", folder, source))
}

#[cfg(unix)]
fn check_private(path: &Path, meta: &fs::Metadata) -> Result<(), FileError> {
    use std::os::unix::fs::MetadataExt as _;
    let (owner, me) = (meta.uid(), rustix::process::geteuid().as_raw());
    let (path, mode) = (path.to_owned(), meta.mode() & 0o7777);
    match meta.is_dir() {
        _ if owner != me && owner != 0 => Err(FileError::Owner { path, owner, me }),
        true if mode & 0o077 != 0 => Err(FileError::FolderMode { path, mode }),
        false if mode & 0o177 != 0 => Err(FileError::SecretMode { path, mode }),
        _ => Ok(()),
    }
}

#[cfg(windows)]
fn check_private(path: &Path, _: &fs::Metadata) -> Result<(), FileError> {
    let loose = os::usable_by_others(path).map_err(|source| FileError::io("look at", path, source))?;
    loose.map_or(Ok(()), |why| {
        Err(FileError::content(
            path,
            format!("is readable or writable by others {why}"),
        ))
    })
}

fn parent(path: &Path) -> &Path {
    match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    }
}

/// Why a file was not read or written.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("cannot {verb} {path}: {source}")]
    Io {
        verb: &'static str,
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error(
        "{path} is readable or writable by others (mode {mode:04o}); keys are only used from a folder with mode 0700: run `chmod 700 {path}`"
    )]
    FolderMode { path: PathBuf, mode: u32 },
    #[error(
        "{path} is readable or writable by others (mode {mode:04o}); a key is only used with mode 0600: run `chmod 600 {path}`, and think about who may have copied it"
    )]
    SecretMode { path: PathBuf, mode: u32 },
    #[error("{path} belongs to user {owner}, and this process is user {me}: run as its owner, or `chown` it")]
    Owner { path: PathBuf, owner: u32, me: u32 },
    #[error("{path} is not a regular file")]
    NotAFile { path: PathBuf },
    #[error("{path} is larger than {FILE_LENGTH_MAX} bytes; it cannot be a key or a certificate")]
    TooLarge { path: PathBuf },
    #[error("{path} {problem}")]
    Content { path: PathBuf, problem: String },
}

impl FileError {
    pub(crate) fn io(verb: &'static str, path: &Path, source: io::Error) -> FileError {
        FileError::Io {
            verb,
            path: path.to_owned(),
            source,
        }
    }

    pub(crate) fn content(path: &Path, problem: impl Into<String>) -> FileError {
        FileError::Content {
            path: path.to_owned(),
            problem: problem.into(),
        }
    }
}
