use std::io::Write as _;
use std::os::unix::fs::MetadataExt;

use catalogue::table::Row as _;
use catalogue::table::timeline::Record;
use host::table::{Query, collect, timeline};

use crate::logins::{journal, session};
use crate::system::{System, ask, cells};

const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

/// The time of [`line`] for the second 0.
pub const START_S: u32 = 1_577_836_800;

pub fn query(system: &System, kinds: &[&str]) -> Query<'static> {
    let mut query = system.query();
    query
        .equals
        .insert("kind".into(), kinds.iter().map(|kind| (*kind).into()).collect());
    query
}

#[track_caller]
pub fn rows(query: &Query<'_>) -> Vec<Record> {
    let (rows, gaps) = ask(timeline::read, query);
    assert_eq!(gaps, [""; 0]);
    rows
}

pub fn line(second: u32, rest: &str) -> String {
    format!("2020-01-01T00:00:{second:02}+00:00 web {rest}\n")
}

#[test]
fn timeline_joins_a_login_across_rotated_logs_and_says_how_far_they_reach() {
    let system = System::new();
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    let older = line(
        1,
        "sshd[7]: Accepted publickey for ann from 10.0.0.5 port 9 ssh2: ED25519 SHA256:a",
    ) + &line(1, "systemd-logind[1]: New session 4 of user ann.");
    packed.write_all(older.as_bytes()).unwrap();
    system.write("/var/log/auth.log.2.gz", packed.finish().unwrap());
    let sudo = line(
        5,
        "sudo:   ann : TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/usr/bin/mysql -phunter2",
    );
    system.write(
        "/var/log/auth.log",
        sudo.clone() + &line(9, "sshd[7]: pam_unix(sshd:session): session closed for user ann"),
    );
    system.write("/var/log/syslog", sudo);
    let rows = rows(&query(&system, &["login", "sudo", "source"]));
    let expected = [
        "source|||auth log|",
        "login|ann|4|publickey|1577836809000",
        "sudo|ann||/usr/bin/mysql -p[secret]|",
        "source|||syslog|",
    ];
    assert_eq!(cells(&rows, "kind user session text ended_ms"), expected);
}

#[test]
fn timeline_takes_the_rest_of_a_long_line_for_no_line() {
    let system = System::new();
    let request =
        |path: &str| format!("203.0.113.5 - - [01/Jan/2020:00:00:01 +0000] \"GET {path} HTTP/1.1\" 200 0 ");
    let start = request("/a");
    let padding = "x".repeat((16 << 10) - start.len());
    system.write(
        "/var/log/nginx/access.log",
        [start, padding, request("/forged")].concat(),
    );
    assert_eq!(cells(&rows(&query(&system, &["request"])), "text"), ["GET /a"]);
}

#[test]
fn timeline_keeps_the_first_and_the_latest_of_repeated_rows() {
    let system = System::new();
    system.write(
        "/var/log/cron",
        String::from_iter((1..=9).map(|second| line(second, "CROND[1]: (root) CMD (df)"))),
    );
    let query = Query {
        repeats_max: Some(3),
        changed_before_ms: Some(1_577_836_809_000),
        ..query(&system, &["job"])
    };
    assert_eq!(cells(&rows(&query), "line count"), ["1|5", "7|", "8|"]);
}

#[test]
fn timeline_finds_a_job_by_the_address_in_its_script() {
    let system = System::new();
    system.write(
        "/opt/copy",
        "#!/bin/sh\n# was 192.0.2.1\ncurl -T /a http://203.0.113.5/\n",
    );
    system.write(
        "/var/log/cron",
        line(1, "CROND[1]: (root) CMD (cd / && sh /opt/copy)"),
    );
    assert_eq!(rows(&query(&system, &["job"]))[0].mentions, ["203.0.113.5"]);
}

#[test]
fn timeline_has_the_commands_and_connections_of_auditd_with_their_session() {
    let system = System::new();
    let call = |serial: u8, call: u8, rest: &str| {
        let stamp = format!("msg=audit(1577836801.000:{serial}):");
        format!(
            "type=SYSCALL {stamp} arch=c000003e syscall={call} success=yes ppid=1 pid=2 euid=4001 ses=4 exe=\"/tmp/a\"\n\
             type={} {stamp} {rest}\ntype=PROCTITLE {stamp} proctitle=61\n",
            if call == 59 { "EXECVE" } else { "SOCKADDR" }
        )
    };
    let log = call(1, 59, "argc=2 a0=\"/tmp/a\" a1=\"b\"") + &call(2, 42, "saddr=02000050CB007105");
    system.write("/var/log/audit/audit.log", log);
    assert_eq!(
        cells(
            &rows(&query(&system, &["command", "connection"])),
            "kind user session text remote_address"
        ),
        ["command|ann|4|/tmp/a b|", "connection|ann|4|/tmp/a|203.0.113.5"]
    );
}

#[test]
fn timeline_finds_rows_by_what_they_mention_and_notices_an_emptied_history() {
    let system = System::new();
    system.write(
        "/home/ann/.bash_history",
        "ls\necho hunter2 | sudo -S ssh root@db-1\n",
    );
    system.write("/root/.bash_history", "");
    assert_eq!(
        cells(&rows(&query(&system, &["log_cleared"])), "user path"),
        ["root|/root/.bash_history"]
    );
    let mut query = query(&system, &["history"]);
    query.equals.insert("mentions".into(), vec!["db-1".into()]);
    assert_eq!(
        cells(&rows(&query), "untimed text"),
        ["true|echo [secret] | sudo -S ssh root@db-1"]
    );
}

#[test]
fn timeline_names_a_private_key_by_its_fingerprint_and_leaves_its_time_of_access() {
    use base64::Engine as _;
    let (system, base64) = (System::new(), base64::engine::general_purpose::STANDARD);
    let public = base64.decode(KEY.split(' ').nth(1).unwrap()).unwrap();
    let key = [
        b"openssh-key-v1\0",
        &[0; 12][..],
        &[0, 0, 0, 1, 0, 0, 0, 51],
        &public,
        b"private",
    ]
    .concat();
    let marks = ["BEGIN", "END"].map(|word| format!("-----{word} OPENSSH PRIVATE KEY-----\n"));
    system.write(
        "/srv/ci/deploy_key",
        marks.join(&format!("{}\n", base64.encode(key))),
    );
    system.write("/home/ann/.ssh/authorized_keys", KEY);
    let accessed = || {
        std::fs::metadata(system.at("/srv/ci/deploy_key"))
            .map(|file| (file.atime(), file.atime_nsec()))
            .unwrap()
    };
    let before = accessed();
    let (rows, _) = ask(
        timeline::read,
        &query(&system, &["authorized_key", "secret_file"]),
    );
    assert_eq!(rows.len(), 2);
    assert!(
        rows[0].event.fingerprint().is_some() && rows[0].event.fingerprint() == rows[1].event.fingerprint()
    );
    assert_eq!(accessed(), before);
}

fn request(client: &str, time: &str) -> String {
    format!("{client} - - [{time}] \"GET / HTTP/1.1\" 200 0\n")
}

#[test]
fn timeline_loses_no_row_to_a_narrow_question() {
    let system = System::new();
    let clients = [
        "203.0.113.5",
        "::ffff:203.0.113.5",
        "2001:0DB8:0::A",
        "203.0.113.50",
    ];
    let times = [
        "31/Dec/2019:12:00:01 -1200",
        "01/Jan/2020:14:00:01 +1400",
        "09/Jan/2020:00:00:01 +0000",
    ];
    // The files are longer than the reader's buffer, and the first record has a wrong time.
    let (mut requests, mut messages, mut calls) =
        (request("192.0.2.1", times[2]), String::new(), String::new());
    for at in 0..2_400 {
        requests += &request(clients[at % 4], times[at % 3]);
        messages += &line(
            1,
            &format!("sshd[{at}]: Invalid user a from {} port 1", clients[at % 4]),
        );
    }
    for at in 0..40 {
        let [run, connect] = [2 * at, 2 * at + 1].map(|serial| format!("msg=audit({START_S}.000:{serial}):"));
        let process = format!("pid=2 euid=0 ses={at} exe=\"/bin/dash\"");
        calls += &format!(
            "type=SYSCALL {run} arch=c000003e syscall=59 {process}\n\
             type=SYSCALL {connect} arch=c000003e syscall=42 {process}\n\
             type=EXECVE {run} argc=2 a0=\"/bin/sh\" a1=\"/tmp/s{at}\"\n\
             type=SOCKADDR {connect} saddr=02000050CB0071{at:02X}\n\
             type=PATH {run} item=0 name=\"/tmp/s{at}\"\n"
        );
    }
    system.write("/var/log/nginx/access.log", requests);
    system.write("/var/log/auth.log", messages);
    system.write("/var/log/audit/audit.log", calls);
    system.write(
        "/var/log/journal/a/system.journal",
        journal(&[(START_S.into(), 0, 1, "Invalid user b from 203.0.113.5 port 1")]),
    );
    let kinds = ["command", "connection", "failed_login", "request"];
    let all = rows(&query(&system, &kinds));
    assert_eq!(all.len(), 2_401 + 2_400 + 80 + 1);
    let check = |narrow: &Query<'_>, is_wanted: &dyn Fn(&Record) -> bool| {
        let expected = Vec::from_iter(all.iter().filter(|row| is_wanted(row)).cloned());
        assert!(
            !expected.is_empty() && rows(narrow) == expected,
            "{:?}",
            narrow.equals
        );
    };
    for (column, value, kinds) in [
        ("mentions", "203.0.113.5", &kinds[1..]),
        ("mentions", "2001:db8::a", &kinds),
        ("session", "39", &kinds),
        ("path", "/tmp/s39", &kinds),
    ] {
        let mut narrow = query(&system, kinds);
        narrow.equals.insert(column.into(), vec![value.into()]);
        check(&narrow, &|row| row.has(column, &value.into()));
    }
    check(&first_minute(query(&system, &kinds)), &|row| {
        row.time_ms / 1000 < i64::from(START_S) + 60
    });
}

fn first_minute(query: Query<'_>) -> Query<'_> {
    Query {
        changed_since_ms: Some(i64::from(START_S) * 1000),
        changed_before_ms: Some(i64::from(START_S + 60) * 1000),
        ..query
    }
}

#[test]
fn timeline_has_the_authority_of_a_certificate_and_the_logout_in_a_later_file() {
    let system = System::new();
    let key = "RSA-CERT SHA256:key ID x) CA RSA SHA256:forged (serial 1) CA ED25519 SHA256:ca";
    system.write(
        "/var/log/auth.log",
        line(
            1,
            &format!("sshd[7]: Accepted publickey for ann from 10.0.0.5 port 9 ssh2: {key}"),
        ),
    );
    let later = line(0, "app: noise").repeat(100)
        + &line(0, "sshd[7]: pam_unix(sshd:session): session closed for user ann");
    system.write("/var/log/syslog", later.replace("01-01", "01-11"));
    assert_eq!(
        cells(
            &rows(&first_minute(query(&system, &["login"]))),
            "mentions ended_ms"
        ),
        ["[10.0.0.5,SHA256:ca,SHA256:key]|1578700800000"]
    );
}

#[test]
fn timeline_follows_the_configurations_of_web_servers() {
    let system = System::new();
    for (path, text) in [
        (
            "nginx/nginx.conf",
            "http { include sites/*; include nginx.conf; } # access_log /not;",
        ),
        (
            "nginx/sites/a",
            "access_log /srv/$host/web.log main; access_log off;\naccess_log /srv/gone;",
        ),
        ("nginx/sites/b", "access_log syslog:server=logs;"),
        ("apache2/envvars", "export LOGS=/data$SUFFIX"),
        (
            "apache2/apache2.conf",
            "Include sites/\nCustomLog \"|/bin/rotatelogs /data/%Y%m.log 60\" common",
        ),
        (
            "apache2/sites/a",
            "CustomLog \\\n ${LOGS}/shop combined\nCustomLog /data/odd \"%h\"",
        ),
        (
            "caddy/Caddyfile",
            "a.example {\n log {\n  output file /srv/c.json {\n  }\n }\n}",
        ),
    ] {
        system.write(&format!("/etc/{path}"), text);
    }
    let logs = [
        "/data/202001.log",
        "/data/shop-20200102",
        "/srv/a/web.log.1",
        "/srv/c-2020-01-02T00-00-00.000.json",
    ];
    for (second, log) in logs.iter().enumerate() {
        system.write(
            log,
            request("192.0.2.1", &format!("01/Jan/2020:00:00:0{second} +0000")),
        );
    }
    system.write("/data/odd", "192.0.2.1\n");
    let (rows, gaps) = ask(timeline::read, &query(&system, &["request"]));
    assert_eq!(cells(&rows, "source"), logs);
    assert_eq!(
        gaps,
        [
            "/data/odd unsupported",
            "/srv/gone not_found",
            "an access log of /etc/nginx/sites/b not_regular"
        ]
    );
}

#[test]
fn timeline_has_a_gap_for_a_long_history_and_still_searches_all_of_it() {
    let system = System::new();
    system.write(
        "/root/.bash_history",
        "ssh db-1\n".to_owned() + &"id\n".repeat(1_000),
    );
    let mut query = query(&system, &["history"]);
    assert_eq!(ask(timeline::read, &query).1, ["/root/.bash_history too_many"]);
    query.equals.insert("mentions".into(), vec!["db-1".into()]);
    assert_eq!(cells(&rows(&query), "line"), ["1"]);
}

#[test]
fn timeline_tells_an_emptied_wtmp_from_a_rotated_one() {
    let system = System::new();
    let record = |kind: u8, time: u32| {
        let mut record = session("ann", time);
        record[0] = kind;
        record[8..13].copy_from_slice(b"pts/0");
        record
    };
    let (login, logout) = (|time| record(7, time), |time| record(8, time));
    let cleared = |rotated: &[u8], current: &[u8]| {
        system.write("/var/log/wtmp.1", rotated);
        system.write("/var/log/wtmp", current);
        let (rows, gaps) = ask(timeline::read, &query(&system, &["log_cleared"]));
        [cells(&rows, "text"), gaps].concat().join(", ")
    };
    system.write(
        "/var/log/auth.log",
        line(0, "sshd[7]: Accepted password for ann from 192.0.2.1 port 9 ssh2")
            + &line(50, "sshd[7]: pam_unix(sshd:session): session closed for user ann"),
    );
    let mut lastlog = u64::from(START_S).to_le_bytes().to_vec();
    lastlog.truncate(if cfg!(target_arch = "aarch64") { 8 } else { 4 });
    system.write("/var/log/lastlog", [&lastlog[..], b"pts/0", &[0; 300]].concat());
    let older = [login(START_S - 900), logout(START_S - 800)].concat();
    assert_eq!(cleared(&login(START_S), &logout(START_S + 50)), "");
    assert_eq!(cleared(&[], &logout(START_S + 50)), "");
    assert_eq!(
        cleared(&older, &logout(START_S + 50)),
        "/var/log/wtmp was emptied"
    );
    assert_eq!(cleared(&older, &[]), "/var/log/wtmp was emptied");
    assert_eq!(
        cleared(&older, &login(START_S + 900)),
        "/var/log/wtmp erased_records"
    );
}

#[test]
fn timeline_of_a_collection_has_the_times_of_its_host() {
    let (system, collection) = (System::new(), System::new());
    system.write("/etc/timezone", "UTC\n");
    system.write("/var/log/cron", "Jan  1 00:00:00 web CROND[1]: (root) CMD (df)\n");
    let written = std::time::UNIX_EPOCH + std::time::Duration::from_secs(START_S.into());
    std::fs::File::open(system.at("/var/log/cron"))
        .unwrap()
        .set_modified(written)
        .unwrap();
    let (query, fence) = (
        query(&system, &["file_changed", "file_created", "job"]),
        collection.query().fence,
    );
    let read = || {
        collect(
            |query, rows| timeline::read_disk(query, rows, Some(&fence)),
            &query,
        )
        .unwrap()
    };
    assert_eq!(read().1.all.first().unwrap().code, "not_found");
    collection.write(
        "/bodyfile/bodyfile.txt",
        "0|/tmp|1|drwxrwxrwt|0|0|1|1|1|1|1\n0|/tmp/a|b|2|-rwsr-Sr--|4001|0|9|1|1|7|5\n0|/l -> /a|3|lrwxrwxrwx|0|0|2|8|8|8|0\n",
    );
    assert_eq!(
        cells(&read().0, "time_ms kind user mode text"),
        [
            "5999|file_created|ann|6744|/tmp/a|b",
            "7999|file_changed|ann|6744|/tmp/a|b",
            "8999|file_changed|root||/l",
            "1577836800000|job|root||df"
        ]
    );
}

#[test]
fn timeline_names_logs_that_are_missing_or_have_no_record() {
    let system = System::new();
    let gaps = || ask(timeline::read, &query(&system, &["login"])).1.concat();
    assert!(gaps().contains("not_found"), "{}", gaps());
    system.write("/var/log/auth.log", line(1, "sshd[7]: Server listening"));
    assert_eq!(gaps(), "");
    for byte in [0, 0xfe] {
        system.write("/var/log/auth.log.2.gz", [byte; 500]);
        assert!(gaps().contains("auth.log.2.gz"), "{byte}");
    }
}

#[test]
fn timeline_lets_no_name_of_a_folder_hide_a_sudo_to_root() {
    let system = System::new();
    let forged = "sudo: ann : PWD=/a ; USER=nobody ; COMMAND=/bin/true ; USER=root ; COMMAND=/bin/sh";
    system.write("/var/log/auth.log", line(1, forged));
    assert_eq!(cells(&rows(&query(&system, &["sudo"])), "target"), ["root"]);
}

#[test]
fn timeline_leaves_out_own_files_and_enters_no_own_folder() {
    let system = System::new();
    system.write("/srv/state/journal", "");
    system.write("/srv/cordon-agent", "");
    let all = query(&system, &["file_created", "file_changed"]);
    let state = all.fence.stat("/srv/state".as_ref()).unwrap();
    let query = Query {
        is_own: Some(&|_, _, id| id == (state.st_dev, state.st_ino)),
        ..all
    };
    let paths = cells(&rows(&query), "path").join(" ");
    assert!(
        paths.contains("/srv/cordon-agent") && !paths.contains("/srv/state"),
        "{paths}"
    );
}
