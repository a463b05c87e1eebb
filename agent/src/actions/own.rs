//! What the agent itself brings to a host, which a check or a trace would otherwise take for an intruder's.
//!
//! An intruder can use any name or path. So files are known by their device and inode, units by their whole text,
//! and the recorder's BPF programs by the ids that the kernel gave them.

use std::io::Read as _;
use std::path::Path;

use catalogue::drill::{Implant, SCRIPT};
use host::confined::Fence;
use host::process::{FileId, own_program_id, program_id};
use serde_json::Value;
use sha2::{Digest, Sha256};

/// The agent's program, state folder and units. What cannot be identified is reported like anything else.
#[derive(Default)]
pub struct Own {
    program: Option<FileId>,
    state_dir: Option<FileId>,
    /// The name and the text of each unit.
    units: Vec<(&'static str, String)>,
    /// The recorder's BPF programs.
    pub(super) probe_ids: Vec<u32>,
}

impl Own {
    /// Identifies the files of the running agent.
    pub fn find(state_dir: &Path) -> Own {
        let units = std::env::current_exe().map(|program| crate::isolation::own_units(&program, state_dir));
        Own {
            program: own_program_id(),
            #[cfg(target_os = "linux")]
            state_dir: state_dir.metadata().ok().as_ref().map(host::metadata::id),
            // Only the table `timeline` asks for it, which Windows lacks.
            #[cfg(windows)]
            state_dir: None,
            units: units.unwrap_or_default(),
            #[cfg(target_os = "linux")]
            probe_ids: crate::record::files::probe_ids(state_dir),
            #[cfg(windows)]
            probe_ids: Vec::new(),
        }
    }

    /// Whether a row is about the program, one of its processes or probes, one of the units, a link that enables one,
    /// or the implant of a drill.
    ///
    /// Files of packages are not included, so that a change to them is found.
    pub fn has_row(&self, fence: &Fence, row: &Value) -> bool {
        if row["kind"] == "bpf" {
            return self.probe_ids.iter().any(|id| row["program_id"] == *id);
        }
        if self.is_drill(fence, row) {
            return true;
        }
        // The program is `missing` if a process has started it by a path outside the agent's root folder.
        matches!(
            row["provenance"].as_str(),
            Some("unowned" | "unknown" | "missing")
        ) && (self.is_process(row) || self.is_program(fence, row) || self.is_unit(row))
    }

    /// Whether an entry of a folder is the program, the state folder, one of the units, or a link to one.
    pub fn has_file(&self, fence: &Fence, path: &Path, id: FileId) -> bool {
        let is_unit = |(name, text): &(&str, String)| path.ends_with(name) && has_text(fence, path, text);
        [self.program, self.state_dir].contains(&Some(id)) || self.units.iter().any(is_unit)
    }

    fn is_process(&self, row: &Value) -> bool {
        let pid = row["pid"].as_i64().and_then(|pid| i32::try_from(pid).ok());
        // People must learn that somebody has deleted the agent's program.
        row["on_disk"] != false && self.program.is_some() && pid.and_then(program_id) == self.program
    }

    /// The script is known by its whole text, and its process as the agent's child.
    fn is_drill(&self, fence: &Fence, row: &Value) -> bool {
        let named = |column: &str| Implant::named_by(row[column].as_str()?);
        let parent = row["parent"].as_i64().and_then(|pid| i32::try_from(pid).ok());
        let is_child = || self.program.is_some() && parent.and_then(program_id) == self.program;
        let implant = named("cmdline").filter(|_| is_child());
        implant
            .or_else(|| named("path"))
            .is_some_and(|implant| has_text(fence, implant.path().as_ref(), SCRIPT))
    }

    fn is_program(&self, fence: &Fence, row: &Value) -> bool {
        let Some(((device, inode), path)) = self.program.zip(row["path"].as_str()) else {
            return false;
        };
        row["inode"] == inode
            && fence
                .open_file(&host::path::path_of(path.as_bytes()))
                .is_ok_and(|file| (file.stat.st_dev, file.stat.st_ino) == (device, inode))
    }

    fn is_unit(&self, row: &Value) -> bool {
        let is_same = |(name, text): &(&str, String)| {
            row["name"] == *name && row["sha256"] == hex::encode(Sha256::digest(text))
        };
        matches!(row["kind"].as_str(), Some("systemd_unit" | "systemd_link"))
            && row["per_user"] == false
            && self.units.iter().any(is_same)
    }
}

fn has_text(fence: &Fence, path: &Path, text: &str) -> bool {
    fence.open_through_links(path).is_ok_and(|opened| {
        // One more byte shows that something was appended.
        let start = opened.file.take(text.len() as u64 + 1);
        std::io::read_to_string(start).is_ok_and(|found| found == text)
    })
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const PROGRAM: &str = "/usr/local/bin/cordon-agent";

    #[test]
    fn own_units_are_known_by_their_whole_text() {
        let own = Own {
            units: crate::isolation::own_units(PROGRAM.as_ref(), "/var/lib/cordon".as_ref()),
            ..Own::default()
        };
        for (name, packaged) in [
            (
                "cordon-agent.service",
                include_str!("../../../packaging/systemd/cordon-agent.service"),
            ),
            (
                "cordon-isolation.service",
                include_str!("../../../packaging/systemd/cordon-isolation.service"),
            ),
        ] {
            let has = |kind: &str, name: &str, added: &str| {
                let text = packaged.replace("/usr/bin/cordon-agent", PROGRAM) + added;
                own.has_row(&Fence::new(&[]), &json!({
                    "kind": kind, "name": name, "command": PROGRAM, "per_user": false, "provenance": "unowned",
                    "sha256": hex::encode(Sha256::digest(text)),
                }))
            };
            assert!(
                has("systemd_unit", name, "") && has("systemd_link", name, ""),
                "{name}"
            );
            assert!(!has("systemd_unit", name, "ExecStartPost=/tmp/x\n"));
            assert!(!has("systemd_dropin", name, ""));
            assert!(!has("systemd_unit", "other.service", ""));
        }
    }

    #[test]
    fn own_process_is_known_by_its_file_and_not_by_its_path() {
        let (own, fence) = (Own::find("/".as_ref()), Fence::new(&[]));
        let (pid, other) = (std::process::id(), std::os::unix::process::parent_id());
        let path = std::env::current_exe().unwrap();
        for (row, is_own) in [
            (json!({"pid": pid, "exe": path, "provenance": "unowned"}), true),
            (
                json!({"pid": pid, "exe": "/tmp/clone/cordon", "provenance": "missing"}),
                true,
            ),
            (json!({"pid": pid, "exe": path, "provenance": "modified"}), false),
            (
                json!({"pid": pid, "provenance": "missing", "on_disk": false}),
                false,
            ),
            (json!({"pid": other, "exe": path, "provenance": "unowned"}), false),
            (
                json!({"pid": other, "exe": path, "provenance": "unknown", "container": "0a0a0a0a0a0a"}),
                false,
            ),
        ] {
            assert_eq!(own.has_row(&fence, &row), is_own, "{row}");
        }
    }

    #[test]
    fn own_program_is_not_the_file_at_its_path_on_another_disk() {
        let (own, disk) = (Own::find("/".as_ref()), tempfile::tempdir().unwrap());
        let path = std::env::current_exe().unwrap();
        let impostor = disk.path().join(path.strip_prefix("/").unwrap());
        std::fs::create_dir_all(impostor.parent().unwrap()).unwrap();
        std::fs::write(impostor, "").unwrap();
        let row = json!({"path": path, "inode": own.program.unwrap().1, "provenance": "unowned"});
        assert!(own.has_row(&Fence::new(&[]), &row));
        assert!(!own.has_row(&Fence::beneath(disk.path()).unwrap(), &row));
    }

    #[test]
    fn own_probes_are_known_by_their_ids_and_not_by_their_names() {
        let folder = tempfile::tempdir().unwrap();
        crate::record::files::save_probe_ids(folder.path(), vec![7]).unwrap();
        let own = Own::find(folder.path());
        let has = |id: u32| {
            own.has_row(
                &Fence::new(&[]),
                &json!({"kind": "bpf", "name": "on_exec", "program_id": id}),
            )
        };
        assert!(has(7) && !has(8));
    }

    #[test]
    fn own_files_are_the_state_folder_and_unchanged_units() {
        let folder = tempfile::tempdir().unwrap();
        let own = Own::find(folder.path());
        let has = |path: &Path| {
            own.has_file(
                &Fence::new(&[]),
                path,
                host::metadata::id(&path.metadata().unwrap()),
            )
        };
        assert!(has(folder.path()));
        let (name, text) = &own.units[0];
        let unit = folder.path().join(name);
        for added in ["", "ExecStartPost=/tmp/x\n"] {
            std::fs::write(&unit, format!("{text}{added}")).unwrap();
            assert_eq!(has(&unit), added.is_empty());
        }
    }
}
