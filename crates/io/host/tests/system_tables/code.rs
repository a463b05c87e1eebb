use std::fs::{Permissions, rename, set_permissions};
use std::os::unix::fs::PermissionsExt;

use base64::Engine as _;
use host::table::{Query, Tracer};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::provenance::{All, with_package};
use crate::system::System;

/// These cells of each row that has the first of them, and what is not watched.
fn ask(system: &System, table: &str, paths: &[&str], columns: &str) -> (Vec<String>, Vec<String>) {
    let query = Query {
        include: vec!["provenance".into(), "code".into()],
        paths: paths.iter().map(Into::into).collect(),
        depth: Some(32),
        ..system.query()
    };
    let (mut rows, mut tracer) = (All(Vec::new()), Tracer::default());
    assert_eq!(
        Vec::from_iter(tracer.read(table, &query, &mut rows).unwrap().all),
        []
    );
    let columns = Vec::from_iter(columns.split(' '));
    let has_first = |row: &&Value| !row[columns[0]].is_null() && row[columns[0]] != Value::Array(Vec::new());
    let line = |row: &Value| {
        Vec::from_iter(
            columns
                .iter()
                .map(|name| row[*name].to_string().replace(['"', '\\'], "")),
        )
        .join(" ")
    };
    (
        rows.0.iter().filter(has_first).map(line).collect(),
        Vec::from_iter(tracer.not_watched()),
    )
}

fn write_program(system: &System, path: &str) {
    system.write(path, "#!/bin/sh\n");
    set_permissions(system.at(path), Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn code_is_followed_from_units_servers_jobs_and_profiles() {
    let system = with_package(&["/usr/bin/node"]);
    system.write(
        "/etc/systemd/system/a.service",
        "ExecStart=/usr/bin/node /home/ann/api/src/a.js\nEnvironmentFile=-/etc/a.env",
    );
    system.write("/etc/nginx/nginx.conf", "http { include sites/*; }");
    system.write("/etc/nginx/sites/a", "root /data/sites/$host/public;");
    system.write("/etc/crontab", "@daily ann /home/ann/job");
    system.write("/home/ann/.bashrc", "DIR=~/.tool\n. $DIR/init\n. $UNKNOWN/more");
    write_program(&system, "/home/ann/job");
    for path in [
        "/etc/a.env",
        "/home/ann/api/package.json",
        "/home/ann/api/src/a.js",
        "/home/ann/.tool/init",
        "/home/ann/other/b.js",
        "/data/sites/b/public/c.php",
    ] {
        system.write(path, "A=1");
    }
    let expected = [
        "/data/sites /data/sites/b/public/c.php",
        "/etc/a.env /etc/a.env",
        "/home/ann/.tool/init /home/ann/.tool/init",
        "/home/ann/api /home/ann/api/package.json",
        "/home/ann/api /home/ann/api/src/a.js",
        "/home/ann/job /home/ann/job",
    ];
    let unknown = "$UNKNOWN/more (sourced by /home/ann/.bashrc)";
    let (rows, not_watched) = ask(&system, "files", &["/"], "application path");
    assert_eq!(rows, expected);
    assert_eq!(not_watched, [unknown]);
    assert_eq!(
        ask(&system, "files", &["/etc", "/home"], "path").1,
        [unknown, "/data/sites"]
    );
}

#[test]
fn code_is_followed_through_links_in_served_folders_or_else_is_named() {
    let system = with_package(&["/usr/sbin/nginx"]);
    system.write("/etc/nginx/nginx.conf", "root /var/www/html;");
    system.write("/var/www/html/media/index.php", "");
    system.write("/mnt/volume/uploads/2025/a.php", "");
    system.write("/tmp/b.php", "");
    system.link("/var/www/html/media/uploads", "/mnt/volume/uploads");
    system.link("/var/www/html/drafts", "/tmp");
    let (rows, not_watched) = ask(&system, "files", &["/"], "application filename");
    assert_eq!(rows, ["/mnt/volume/uploads a.php", "/var/www/html index.php"]);
    assert_eq!(not_watched, ["/tmp (served through /var/www/html/drafts)"]);
}

#[test]
fn code_of_python_is_compared_with_its_record() {
    let (system, site) = (
        with_package(&["/usr/bin/python3"]),
        "/opt/a/lib/python3.13/site-packages",
    );
    let hash = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(Sha256::digest("pass"));
    let record =
        ["b/changed.py", "b/intact.py", "../../../bin/b"].map(|path| format!("{path},sha256={hash},4\n"));
    system.write(&format!("{site}/b-1.dist-info/RECORD"), record.concat());
    system.write(&format!("{site}/b/intact.py"), "pass");
    system.write(&format!("{site}/b/changed.py"), "pass\nexec(base64.b64decode(a))");
    system.write(&format!("{site}/c.pth"), "import c");
    system.write("/opt/a/pyvenv.cfg", "");
    write_program(&system, "/opt/a/bin/b");
    let expected = [
        "changed b null null",
        "changed changed.py [runs_encoded] 2",
        "intact intact.py null null",
        "added c.pth null null",
    ];
    assert_eq!(
        ask(&system, "files", &["/opt"], "integrity filename behaviour line").0,
        expected
    );
}

#[test]
fn code_of_python_shows_the_lines_that_were_added_to_it() {
    let (system, site) = (
        with_package(&["/usr/bin/python3"]),
        "/opt/a/lib/python3.13/site-packages",
    );
    let hash = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(Sha256::digest("a\nb\nc\n"));
    let files = [
        ("added", "a\nb\nX\nY\nc\n"),
        ("blank", "a\n\nb\nc\n"),
        ("edited", "a\nB\nX\nc\n"),
    ];
    let record = files.map(|(name, _)| format!("b/{name}.py,sha256={hash},6\n"));
    system.write(&format!("{site}/b-1.dist-info/RECORD"), record.concat());
    for (name, content) in files {
        system.write(&format!("{site}/b/{name}.py"), content);
    }
    assert_eq!(
        ask(&system, "files", &["/opt"], "integrity filename added_block").0,
        [
            "changed added.py XnYn",
            "intact blank.py null",
            "changed edited.py null"
        ]
    );
}

#[test]
fn code_that_was_installed_with_its_package_is_intact() {
    let system = with_package(&["/usr/bin/node"]);
    system.write("/srv/a/node_modules/@b/c/index.js", "");
    system.write("/srv/a/node_modules/@b/c/node_modules/d/index.js", "");
    let expected = [
        "intact /srv/a/node_modules/@b/c",
        "intact /srv/a/node_modules/@b/c/node_modules/d",
    ];
    assert_eq!(
        ask(&system, "files", &["/srv"], "integrity dependency").0,
        expected
    );
}

#[test]
fn startup_shows_variables_that_load_code_and_no_other_values() {
    let system = with_package(&["/usr/bin/node"]);
    system.write(
        "/etc/systemd/system/a.service",
        "EnvironmentFile=/etc/a.env\nEnvironment=A=SECRET NODE_PATH=/tmp/a\nExecStart=/usr/bin/node",
    );
    system.write("/etc/a.env", "URL=SECRET\nNODE_OPTIONS=--require /srv/a.js");
    system.write("/root/.profile", ". ~/.keys");
    system.write("/root/.keys", "export A='SECRET b'\nmysql -pSECRET");
    let (rows, _) = ask(&system, "startup", &[], "text command behaviour");
    let expected = [
        "ExecStart=/usr/bin/node /usr/bin/node []",
        "EnvironmentFile=/etc/a.env null []",
        "Environment=A=[secret] NODE_PATH=/tmp/a null [runs_temporary]",
        "URL=[secret] null []",
        "NODE_OPTIONS=--require /srv/a.js null [injects_code]",
        ". ~/.keys . ~/.keys []",
        "export A=[secret] export A=[secret] []",
        "mysql -p[secret] mysql -p[secret] []",
    ];
    assert_eq!(rows, expected);
}

#[test]
fn startup_names_the_module_of_a_pam_line() {
    let system = with_package(&["/usr/lib/x/security/pam_unix.so"]);
    system.write("/usr/lib/x/security/pam_a.so", "");
    system.write(
        "/etc/pam.d/sshd",
        "auth required pam_unix.so\nauth required pam_a.so quiet",
    );
    let (rows, _) = ask(&system, "startup", &[], "line foreign_program");
    assert_eq!(rows, ["1 null", "2 /usr/lib/x/security/pam_a.so"]);
}

#[test]
fn provenance_follows_links_and_diversions_in_both_directions() {
    let system = with_package(&["/opt/vendor/a", "/usr/bin/ps", "/usr/bin/mawk"]);
    rename(system.at("/opt"), system.at("/data")).unwrap();
    system.link("/opt", "data");
    write_program(&system, "/srv/x");
    rename(system.at("/usr/bin/ps"), system.at("/usr/bin/ps.real")).unwrap();
    system.write("/var/lib/dpkg/diversions", "/usr/bin/ps\n/usr/bin/ps.real\n:\n");
    system.write(
        "/var/lib/dpkg/info/p.list",
        "/opt/vendor/a\n/usr/bin/ps\n/usr/bin/mawk\n/usr/bin/python3\n/usr/bin/same\n",
    );
    system.link("/usr/bin/same", "mawk");
    system.write(
        "/var/lib/dpkg/alternatives/awk",
        "manual\n/usr/bin/awk\n\n/usr/bin/mawk\n5\n/srv/x\n9\n",
    );
    system.write(
        "/var/lib/dpkg/alternatives/own",
        "auto\n/usr/bin/own\n\n/srv/x\n9\n",
    );
    for link in [
        "/usr/bin/ps",
        "/usr/bin/python3",
        "/etc/alternatives/awk",
        "/etc/alternatives/own",
    ] {
        system.link(link, "/srv/x");
    }
    assert_eq!(
        ask(&system, "files", &["/data/vendor"], "provenance").0,
        ["packaged"]
    );
    let expected = [
        "/usr/bin/mawk awk unowned",
        "/usr/bin/ps.real ps unowned",
        "/usr/bin/python3 python3 modified",
    ];
    assert_eq!(
        ask(
            &system,
            "files",
            &["/etc", "/usr"],
            "replaces filename provenance"
        )
        .0,
        expected
    );
}

#[test]
fn system_root_needs_an_owner_that_no_account_has_and_a_place_outside_of_the_system() {
    let system = with_package(&["/usr/bin/sh"]);
    for folder in ["/pool/guest", "/usr/share/fake"] {
        system.write(&format!("{folder}/etc/os-release"), "");
        system.write(&format!("{folder}/usr/bin/su"), "");
    }
    system.write("/pool/settings/etc/os-release", "");
    let (rows, _) = ask(&system, "files", &["/"], "role path");
    let is_root = rustix::process::geteuid().is_root();
    assert_eq!(rows, Vec::from_iter(is_root.then_some("system_root /pool/guest")));
}
