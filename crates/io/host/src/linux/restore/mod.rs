//! Puts the files of a backup in place.

pub mod holes;
pub mod install;

/// Makes all changes durable on the file system of an open folder.
pub fn sync_file_system(folder: &std::fs::File) -> std::io::Result<()> {
    Ok(rustix::fs::syncfs(folder)?)
}
