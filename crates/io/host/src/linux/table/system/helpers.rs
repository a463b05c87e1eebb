//! The programs that the running kernel is set to start: rows of the table `kernel`.

use std::path::{Path, PathBuf};

use catalogue::table::kernel::KernelItem;

use super::disk::{present, shown};
use crate::confined::code_of_io;
use crate::table::{Gaps, Query, text};

/// Each setting, with the text before its program.
const SETTINGS: [(&str, &str); 4] = [
    ("/proc/sys/kernel/core_pattern", "|"),
    ("/proc/sys/kernel/hotplug", ""),
    ("/proc/sys/kernel/modprobe", ""),
    ("/proc/sys/kernel/poweroff_cmd", ""),
];
const FORMATS: &str = "/proc/sys/fs/binfmt_misc";

pub fn read(query: &Query<'_>, gaps: &mut Gaps) -> Vec<KernelItem> {
    let mut files = Vec::from(SETTINGS.map(|(path, mark)| (PathBuf::from(path), mark)));
    // Otherwise a look at the folder would make systemd mount it.
    if query
        .fence
        .mounts()
        .all()
        .iter()
        .any(|mount| mount.kind == "binfmt_misc")
    {
        let entries = std::fs::read_dir(FORMATS).map_err(|error| code_of_io(&error));
        let entries = present(entries, Path::new(FORMATS), gaps)
            .into_iter()
            .flatten()
            .flatten();
        files.extend(
            entries
                .filter(|entry| entry.file_name() != "register")
                .map(|entry| (entry.path(), "interpreter ")),
        );
    }
    let row = |(path, mark): (PathBuf, &str)| {
        let content = text(&present(
            std::fs::read(&path).map_err(|error| code_of_io(&error)),
            &path,
            gaps,
        )?);
        let command = content
            .lines()
            .find_map(|line| line.strip_prefix(mark))
            .filter(|command| !command.is_empty())?;
        Some(KernelItem {
            kind: "helper",
            name: shown(path),
            detail: command.to_owned(),
            ..KernelItem::default()
        })
    };
    files.into_iter().filter_map(row).collect()
}
