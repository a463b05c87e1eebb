use host::table::{package_changes, packages};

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
