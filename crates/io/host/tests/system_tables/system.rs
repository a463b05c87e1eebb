//! A small system in a folder.
#![allow(dead_code, reason = "each test program uses its own part of this")]

use std::fs;
use std::path::PathBuf;

use catalogue::table::Row;
use host::confined::Fence;
use host::table::{Query, Reader, collect};

pub struct System(tempfile::TempDir);

impl System {
    /// Has the accounts root and ann, and the group root.
    pub fn new() -> System {
        let system = System(tempfile::tempdir().unwrap());
        system.write(
            "/etc/passwd",
            "root:x:0:0::/root:/bin/sh\nann:x:4001:4001:Ann:/home/ann:/bin/sh\n",
        );
        system.write("/etc/group", "root:x:0:\n");
        system
    }

    /// Where a path of the system is. Its folders are created.
    pub fn at(&self, path: &str) -> PathBuf {
        let path = self.0.path().join(path.trim_start_matches('/'));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        path
    }

    pub fn write(&self, path: &str, content: impl AsRef<[u8]>) {
        fs::write(self.at(path), content).unwrap();
    }

    pub fn link(&self, path: &str, target: &str) {
        std::os::unix::fs::symlink(target, self.at(path)).unwrap();
    }

    pub fn query(&self) -> Query<'static> {
        Query::new(Fence::beneath(self.0.path()).unwrap())
    }

    /// The rows of a table that must have no gap.
    #[track_caller]
    pub fn rows<R: Row>(&self, reader: Reader<R>) -> Vec<R> {
        let (rows, gaps) = ask(reader, &self.query());
        assert_eq!(gaps, [""; 0]);
        rows
    }
}

/// The rows, and each gap as `PATH CODE`.
pub fn ask<R: Row>(reader: Reader<R>, query: &Query<'_>) -> (Vec<R>, Vec<String>) {
    let (rows, gaps) = collect(reader, query).unwrap();
    let gaps = gaps
        .all
        .iter()
        .map(|gap| format!("{} {}", gap.path.display(), gap.code));
    (rows, gaps.collect())
}

/// Some cells of each row, joined by `|`.
pub fn cells<R: Row>(rows: &[R], columns: &str) -> Vec<String> {
    let line = |row: &R| {
        let row = serde_json::to_value(row).unwrap();
        let cell = |column: &str| {
            assert!(R::TABLE.column(column).is_some(), "{column}");
            match &row[column] {
                serde_json::Value::Null => String::new(),
                serde_json::Value::String(text) => text.clone(),
                other => other.to_string().replace('"', ""),
            }
        };
        columns.split(' ').map(cell).collect::<Vec<_>>().join("|")
    };
    rows.iter().map(line).collect()
}
