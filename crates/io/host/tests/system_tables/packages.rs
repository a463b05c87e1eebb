use host::table::{each, package_changes, packages};
use md5::{Digest, Md5};

use crate::system::{System, ask, cells};

#[test]
fn packages_of_npm_and_python_are_found_in_projects() {
    let system = System::new();
    let npm = |name: &str| format!("\u{feff}{{\"name\": \"{name}\", \"version\": \"1.0\"}}");
    system.write("/srv/shop/node_modules/a/package.json", npm("a"));
    system.write(
        "/srv/shop/node_modules/a/node_modules/@s/b/package.json",
        npm("@s/b"),
    );
    system.write("/srv/shop/node_modules/a/test/package.json", npm("no"));
    system.write("/srv/shop/node_modules/broken/package.json", "{");
    system.write("/var/lib/docker/x/node_modules/a/package.json", npm("no"));
    system.write(
        "/home/ann/.venv/site-packages/c-2.dist-info/METADATA",
        "Metadata-Version: 9\r\nName: c\r\nVersion: 2\r\n",
    );
    system.write("/opt/d.egg-info/PKG-INFO", "Name: d\nVersion: 3\n");
    system.write("/opt/e.egg-info", "Name: e\nVersion: 4\n");
    let (rows, gaps) = ask(packages::read, &system.query());
    let expected = [
        "python|c|2",
        "python|d|3",
        "python|e|4",
        "npm|@s/b|1.0",
        "npm|a|1.0",
    ];
    assert_eq!(cells(&rows, "kind name version"), expected);
    assert_eq!(rows[4].path, "/srv/shop/node_modules/a");
    assert_eq!(gaps, ["/srv/shop/node_modules/broken/package.json malformed"]);

    let mut query = system.query();
    query.paths = vec!["/opt".into(), "/absent".into()];
    let (rows, gaps) = ask(packages::read, &query);
    assert_eq!(
        (cells(&rows, "name").concat(), gaps.concat()),
        ("de".into(), "/absent not_found".into())
    );
}

#[test]
fn package_changes_never_look_clean_without_a_database() {
    let system = System::new();
    let gaps = || ask(package_changes::read, &system.query()).1;
    assert_eq!(gaps(), ["/var/lib no_package_database"]);
    system.write("/var/lib/rpm/Packages", "damaged");
    system.write("/var/lib/dpkg/status", "Package: p\nVersion: 1\n\nnonsense\n");
    system.write("/var/lib/dpkg/info/p.list", "/etc/passwd\n");
    let expected = [
        "/var/lib/dpkg/info/p.md5sums not_found",
        "/var/lib/dpkg/status malformed",
        "/var/lib/rpm/Packages malformed",
    ];
    assert_eq!(gaps(), expected);

    let mut query = system.query();
    query.paths = vec!["/etc/group".into(), "/etc/passwd".into()];
    let named: Vec<_> = ask(package_changes::read, &query)
        .1
        .into_iter()
        .filter(|gap| gap.starts_with("/etc"))
        .collect();
    assert_eq!(named, ["/etc/group not_packaged"]);
}

#[test]
fn packages_that_are_linked_zipped_or_bare_are_not_missed() {
    let system = System::new();
    system.write("/opt/a/package.json", r#"{"name": "a", "version": "1"}"#);
    system.link("/srv/node_modules/a", "/opt/a");
    system.write(
        "/srv/node_modules/.pnpm/b@2/node_modules/b/package.json",
        r#"{"version": "2"}"#,
    );
    system.link("/srv/node_modules/b", ".pnpm/b@2/node_modules/b");
    system.write("/srv/py/c-3-py3.11.egg", "PK");
    system.write("/srv/py/d-4.dist-info/METADATA", "name:d\nversion:4\n");
    system.write("/srv/py/e-5.dist-info/RECORD", "");
    let (rows, gaps) = ask(packages::read, &system.query());
    assert_eq!(cells(&rows, "name version"), ["b|2", "a|1", "c|3", "d|4"]);
    assert_eq!(gaps, ["/srv/py/e-5.dist-info/METADATA not_found"]);
}

#[test]
fn linked_folder_that_the_named_paths_leave_out_is_a_gap() {
    let system = System::new();
    system.write("/data/7/node_modules/a/package.json", r#"{"version": "1"}"#);
    system.write("/srv/lib/file", "");
    system.link("/srv/current", "/data/7");
    system.link("/srv/lib64", "lib");
    system.link("/srv/manifest", "/data/7/node_modules/a/package.json");
    system.link("/srv/dangling", "/absent");
    let mut query = system.query();
    query.paths = vec!["/srv".into()];
    assert_eq!(ask(packages::read, &query).1, ["/srv/current link_outside"]);
    query.paths.push("/srv/current".into());
    let (rows, gaps) = ask(packages::read, &query);
    assert_eq!((rows.len(), gaps.len()), (1, 0));
}

#[test]
fn package_changes_name_each_damage_that_leaves_a_file_unchecked() {
    let status = "Package: p\nVersion: 1\n";
    for (file, content, gap) in [
        ("status", "", "/var/lib no_package_database"),
        ("status", status.trim_end(), "/var/lib/dpkg/status malformed"),
        ("status", &status.repeat(2), "/var/lib/dpkg/status malformed"),
        ("updates/0000", status, "/var/lib/dpkg/updates/0000 unfinished"),
        ("info/p.list", "", "/var/lib/dpkg/info/p.list malformed"),
        ("info/p.list", "/et", "/var/lib/dpkg/info/p.list malformed"),
        ("info/p.md5sums", "", "/etc/passwd no_digest"),
    ] {
        let system = System::new();
        system.write("/var/lib/dpkg/status", status);
        system.write("/var/lib/dpkg/info/p.list", "/etc\n/etc/passwd\n");
        system.write("/var/lib/dpkg/info/p.md5sums", "0".repeat(32) + "  etc/passwd\n");
        system.write(&format!("/var/lib/dpkg/{file}"), content);
        assert_eq!(ask(package_changes::read, &system.query()).1, [gap]);
    }
}

/// A system with one package, whose files have these paths and sizes.
fn system_with_package(files: &[(&str, usize)]) -> System {
    let system = System::new();
    let (mut list, mut sums) = (String::new(), String::new());
    for (number, (path, size)) in files.iter().enumerate() {
        let content = vec![number as u8; *size];
        list += &format!("{path}\n");
        sums += &format!("{}  {path}\n", hex::encode(Md5::digest(&content)));
        system.write(path, content);
    }
    system.write("/var/lib/dpkg/status", "Package: p\nVersion: 1\n");
    system.write("/var/lib/dpkg/info/p.list", list);
    system.write("/var/lib/dpkg/info/p.md5sums", sums);
    system
}

fn resize(system: &System, path: &str, size_bytes: u64) {
    let file = std::fs::File::options().write(true).open(system.at(path));
    file.unwrap().set_len(size_bytes).unwrap();
}

#[test]
fn package_changes_keep_their_order_when_later_files_end_first() {
    let system = system_with_package(&[
        ("/a/large", 500_000),
        ("/a/same", 200_000),
        ("/a/gone", 1),
        ("/b/empty", 0),
        ("/b/small", 56),
        ("/b/huge", 1),
        ("/c/link", 64),
        ("/c/same", 65_536),
        ("/c/last", 10),
    ]);
    assert!(system.rows(package_changes::read).is_empty());
    resize(&system, "/a/large", 500_001);
    resize(&system, "/b/small", 55);
    resize(&system, "/b/huge", 65 << 30);
    resize(&system, "/c/last", 0);
    std::fs::remove_file(system.at("/a/gone")).unwrap();
    std::fs::remove_file(system.at("/c/link")).unwrap();
    system.link("/c/link", "same");
    let (rows, gaps) = ask(package_changes::read, &system.query());
    let expected = [
        "p|/a/large|[content]|500001",
        "p|/a/gone|[missing]|",
        "p|/b/small|[content]|55",
        "p|/c/link|[type]|4",
        "p|/c/last|[content]|0",
    ];
    assert_eq!(cells(&rows, "package_name path changes size"), expected);
    assert_eq!(gaps, ["/b/huge too_large"]);

    // A table that ends at its first row has no gap of a later file.
    let gaps = each(package_changes::read, &system.query(), |_| false).unwrap();
    assert!(gaps.all.is_empty());
}

#[test]
fn package_changes_stop_within_a_large_file_when_cancelled() {
    let system = system_with_package(&[("/a/small", 1), ("/a/large", 1)]);
    resize(&system, "/a/small", 2);
    resize(&system, "/a/large", 60 << 30);
    let query = system.query();
    let started = std::time::Instant::now();
    let outcome = each(package_changes::read, &query, |_| {
        query.cancel.cancel();
        true
    });
    assert!(outcome.is_err());
    assert!(started.elapsed() < wait::scaled(std::time::Duration::from_secs(30)));
}
