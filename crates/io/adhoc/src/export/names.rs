//! The names of files in an export. Hosts choose their paths, so no name may leave the archive's folder, replace another
//! file, or need quoting in a shell. That also holds on file systems that ignore case.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use proto::v1::EvidenceRecord;

/// File systems take 255 bytes. The rest is for a number and `.zip`.
const PART_BYTES_MAX: usize = 200;
/// Some systems take only 1,024 bytes, with the folder that the archive is unpacked in.
const PATH_BYTES_MAX: usize = 700;

/// Gives each file a path of its own.
#[derive(Default)]
pub(super) struct Names {
    /// By the folder's path, the original name, and the hash of a file's content. A folder has no hash.
    given: BTreeMap<(String, Vec<u8>, Option<String>), String>,
    /// How often each path, in lower case, was asked for.
    wanted: BTreeMap<String, u32>,
}

impl Names {
    /// The path of a record's file. Only records of the same content from the same place get the same one.
    pub fn of(&mut self, record: &EvidenceRecord) -> String {
        let (host, step) = (
            record.agent_id.as_bytes(),
            format!("{}-{}", record.step, record.item),
        );
        let mut parts: Vec<&[u8]> = if !record.operator.is_empty() {
            vec![b"submitted", record.submission.as_bytes()]
        } else if record.path_bytes.starts_with(b"/") {
            vec![b"hosts", host, b"files"]
        } else {
            vec![
                b"hosts",
                host,
                b"results",
                record.run_id.as_bytes(),
                step.as_bytes(),
            ]
        };
        let mut own: Vec<&[u8]> = record.path_bytes.split(|byte| *byte == b'/').collect();
        own.retain(|part| !part.is_empty());
        let name = own.pop().unwrap_or(b"unnamed");
        let size_bytes: usize = own.iter().chain([&name]).map(|part| escape(part).len() + 1).sum();
        match size_bytes > PATH_BYTES_MAX {
            // Beside `files`, so that it cannot pass for a path of the host.
            true => {
                parts.truncate(2);
                parts.push(b"long-paths");
            }
            false => parts.extend(own),
        }
        let folder = parts
            .into_iter()
            .fold(String::new(), |folder, part| self.give(folder, part, None) + "/");
        self.give(folder, name, Some(record))
    }

    fn give(&mut self, folder: String, name: &[u8], file: Option<&EvidenceRecord>) -> String {
        let key = (folder, name.to_vec(), file.map(|file| file.sha256.clone()));
        if let Some(path) = self.given.get(&key) {
            return path.clone();
        }
        let stem = format!("{}{}", key.0, escape(name));
        let ending = if file.is_some_and(|file| file.quarantined) {
            ".zip"
        } else {
            ""
        };
        // Some letters share only their upper case, such as the two small sigmas.
        let count = self
            .wanted
            .entry(format!("{stem}{ending}").to_uppercase().to_lowercase())
            .or_default();
        *count += 1;
        // `escape` leaves no `~`, so a numbered name is never asked for.
        let path = match *count {
            1 => format!("{stem}{ending}"),
            number => format!("{stem}{ending}~{number}"),
        };
        self.given.insert(key, path.clone());
        path
    }
}

/// Writes all but letters, digits and some harmless signs as `%XX`. A last dot too, which rules out `.` and `..`.
pub(super) fn escape(name: &[u8]) -> String {
    let mut text = String::new();
    let percent = |text: &mut String, bytes: &[u8]| {
        for byte in bytes {
            let _ = write!(text, "%{byte:02X}");
        }
    };
    for chunk in name.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c.is_alphanumeric() || "._-+@=,".contains(c) {
                true => text.push(c),
                false => percent(&mut text, c.encode_utf8(&mut [0; 4]).as_bytes()),
            }
        }
        percent(&mut text, chunk.invalid());
    }
    match values::first_bytes(&text, PART_BYTES_MAX) {
        "" => "%".to_owned(),
        text => text
            .strip_suffix('.')
            .map_or_else(|| text.to_owned(), |start| format!("{start}%2E")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_inside_and_never_collide() {
        let (long, deep) = (format!("/{}", "a".repeat(250)), "/folder".repeat(500));
        let (long_too, cut) = (format!("{long}b"), "a".repeat(PART_BYTES_MAX));
        let mut names = Names::default();
        for (path, content, expected) in [
            (&b"/etc/passwd"[..], "1", "files/etc/passwd"),
            (b"/etc/passwd", "1", "files/etc/passwd"),
            (b"/etc/passwd", "2", "files/etc/passwd~2"),
            (b"/etc/passwd~2", "3", "files/etc/passwd%7E2"),
            (b"/etc/PASSWD", "1", "files/etc/PASSWD~3"),
            (b"/etc/passwd/x", "1", "files/etc/passwd~4/x"),
            (b"/etc", "1", "files/etc~2"),
            (b"/../.././x", "1", "files/.%2E/.%2E/%2E/x"),
            (b"/a\n\\ $(b)\xff%", "1", "files/a%0A%5C%20%24%28b%29%FF%25"),
            ("/b\u{e9}\u{202e}".as_bytes(), "1", "files/b\u{e9}%E2%80%AE"),
            (b"/", "1", "files/unnamed"),
            (b"/x", "quarantined", "files/x.zip"),
            (b"/x.zip", "1", "files/x.zip~2"),
            (long.as_bytes(), "1", &format!("files/{cut}")),
            (long_too.as_bytes(), "1", &format!("files/{cut}~2")),
            (deep.as_bytes(), "1", "long-paths/folder"),
            (b"../log:x", "1", "results/r/s-0/.%2E/log%3Ax"),
        ] {
            let record = EvidenceRecord {
                agent_id: "h".into(),
                run_id: "r".into(),
                step: "s".into(),
                path_bytes: path.to_vec().into(),
                sha256: content.into(),
                quarantined: content == "quarantined",
                ..Default::default()
            };
            assert_eq!(names.of(&record), format!("hosts/h/{expected}"));
        }
    }
}
