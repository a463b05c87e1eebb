use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt;

use host::table::{Query, Sink, Tracer};
use md5::{Digest, Md5};
use serde_json::{Value, json};

use crate::system::System;

const STOCK: &str = "# A profile as its package ships it, long enough to be known as a copy.\none\ntwo\n";

pub struct All(pub Vec<Value>);

impl Sink for All {
    fn take(&mut self, row: &impl serde::Serialize) -> bool {
        self.0.push(json!(row));
        true
    }
}

/// A system whose package `p` has these files, each with the content [`STOCK`].
pub fn with_package(paths: &[&str]) -> System {
    let (system, digest) = (System::new(), hex::encode(Md5::digest(STOCK)));
    system.write(
        "/var/lib/dpkg/status",
        "Package: p\nStatus: install ok installed\nVersion: 1\n",
    );
    system.write("/var/lib/dpkg/info/p.list", paths.join("\n") + "\n");
    let sums = paths.iter().map(|path| format!("{digest}  {path}\n"));
    system.write("/var/lib/dpkg/info/p.md5sums", String::from_iter(sums));
    for path in paths {
        system.write(path, STOCK);
    }
    system
}

/// Some cells of each row, and then the codes of the gaps.
fn ask(system: &System, table: &str, equals: Value, columns: &str) -> Vec<String> {
    let query = Query {
        include: vec!["provenance".into(), "traits".into()],
        paths: vec!["/opt".into()],
        equals: serde_json::from_value(equals).unwrap(),
        ..system.query()
    };
    let mut rows = All(Vec::new());
    let gaps = Tracer::default().read(table, &query, &mut rows).unwrap();
    let line = |row: &Value| {
        Vec::from_iter(
            columns
                .split(' ')
                .map(|name| row[name].to_string().replace('"', "")),
        )
        .join(" ")
    };
    rows.0
        .iter()
        .map(line)
        .chain(gaps.all.iter().map(|gap| gap.code.to_owned()))
        .collect()
}

#[test]
fn provenance_compares_files_with_their_package() {
    let system = with_package(&["/opt/a", "/opt/b"]);
    system.write("/opt/b", "changed");
    system.write("/opt/c", STOCK);
    set_permissions(system.at("/opt/c"), Permissions::from_mode(0o4700)).unwrap();
    assert_eq!(
        ask(&system, "files", json!({}), "provenance package"),
        ["packaged p=1", "modified p=1", "unowned null"]
    );
    assert_eq!(
        ask(
            &system,
            "files",
            json!({"provenance": ["unowned"]}),
            "path traits"
        ),
        ["/opt/c [executable,setuid]"]
    );
}

#[test]
fn provenance_names_the_original_of_a_setuid_copy() {
    use std::os::unix::fs::PermissionsExt as _;
    let system = with_package(&["/opt/a"]);
    system.write("/opt/b", STOCK);
    std::fs::set_permissions(system.at("/opt/b"), std::fs::Permissions::from_mode(0o4755)).unwrap();
    assert_eq!(ask(&system, "files", json!({}), "copy_of"), ["null", "/opt/a"]);
}

#[test]
fn provenance_tells_a_change_after_the_installation() {
    let system = with_package(&["/opt/a"]);
    let after_install_ms = || {
        ask(&system, "files", json!({}), "after_install_ms")[0]
            .parse::<i64>()
            .unwrap()
    };
    let at_first = after_install_ms();
    // The kernel sets the time of a change, and the row has it in seconds.
    std::thread::sleep(std::time::Duration::from_millis(1100));
    system.write("/opt/a", STOCK);
    assert!(after_install_ms() >= at_first + 1000);
}

#[test]
fn provenance_has_the_mode_that_dpkg_was_told_to_set() {
    let system = with_package(&["/opt/a b", "/opt/c"]);
    system.write("/var/lib/dpkg/statoverride", "root web 4750 /opt/a b\n");
    assert_eq!(ask(&system, "files", json!({}), "package_mode"), ["4750", "null"]);
}

#[test]
fn hash_of_a_package_changes_with_a_recorded_digest() {
    let system = with_package(&["/opt/a"]);
    let query = Query {
        include: vec!["hash".into()],
        ..system.query()
    };
    let mut rows = All(Vec::new());
    Tracer::default().read("packages", &query, &mut rows).unwrap();
    system.write("/var/lib/dpkg/info/p.md5sums", format!("{:032}  /opt/a\n", 0));
    Tracer::default().read("packages", &query, &mut rows).unwrap();
    assert_ne!(
        rows.0[0]["sha256"].as_str().unwrap(),
        rows.0[1]["sha256"].as_str().unwrap()
    );
}

#[test]
fn provenance_is_unknown_and_a_gap_without_a_database() {
    let system = System::new();
    system.write("/opt/a", "");
    assert_eq!(
        ask(&system, "files", json!({}), "provenance"),
        ["unknown", "no_package_database"]
    );
}

#[test]
fn provenance_knows_copies_and_added_lines() {
    let system = with_package(&["/etc/bash.bashrc", "/usr/share/stock"]);
    system.write("/etc/bash.bashrc", STOCK.replace("two", "inserted\ntwo"));
    system.write("/root/.bashrc", format!("{STOCK}three\nfour\n"));
    system.write("/home/ann/.bashrc", STOCK);
    assert_eq!(
        ask(&system, "startup", json!({"added": [true]}), "text provenance"),
        ["inserted modified", "three unowned", "four unowned"]
    );
    assert_eq!(
        ask(
            &system,
            "startup",
            json!({"user": ["ann"], "entry": [1]}),
            "provenance copy_of"
        ),
        ["unowned /etc/bash.bashrc"]
    );
}

#[test]
fn provenance_names_the_foreign_program_of_a_command_and_not_its_data() {
    let system = with_package(&["/opt/known"]);
    system.write("/opt/x", "");
    system.write(
        "/etc/crontab",
        "@daily root sh -e /opt/x\n@daily root sh /opt/known /opt/x\n",
    );
    assert_eq!(
        ask(&system, "startup", json!({"kind": ["cron"]}), "foreign_program"),
        ["/opt/x", "null"]
    );
}
