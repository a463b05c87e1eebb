use host::table::logins::read;

use crate::system::{System, ask, cells};

/// A record of wtmp.
pub fn session(user: &str, time: u32) -> Vec<u8> {
    let (size, time_at) = if cfg!(target_arch = "aarch64") {
        (400, 344)
    } else {
        (384, 340)
    };
    let mut record = vec![0; size];
    for (at, field) in [
        (0, &[7][..]),
        (8, user.as_bytes()),
        (44, user.as_bytes()),
        (76, b"192.0.2.1"),
        (time_at, &time.to_le_bytes()),
    ] {
        record[at..at + field.len()].copy_from_slice(field);
    }
    record
}

/// A journal as systemd wrote it before version 246, with LZ4. A message of sshd has its second, uid and pid.
pub fn journal(messages: &[(u64, u32, u32, &str)]) -> Vec<u8> {
    journal_of(messages.iter().map(|(second, uid, pid, message)| {
        let fields = [
            "SYSLOG_IDENTIFIER=sshd".to_owned(),
            format!("_UID={uid}"),
            format!("_PID={pid}"),
            format!("MESSAGE={message}"),
        ];
        (*second, fields.to_vec())
    }))
}

/// A journal of entries, each with its second and its fields.
pub fn journal_of(entries: impl IntoIterator<Item = (u64, Vec<String>)>) -> Vec<u8> {
    let mut file = b"LPKSHHRH".to_vec();
    file.resize(240, 0);
    file[88] = 240;
    let mut append = |kind: u64, second: u64, rest: &[u8]| {
        let at = file.len() as u64;
        file[136..144].copy_from_slice(&at.to_le_bytes());
        let header = [kind, 64 + rest.len() as u64, 0, second * 1_000_000, 0, 0, 0, 0];
        file.extend(header.map(u64::to_le_bytes).as_flattened().iter().chain(rest));
        file.resize(file.len().next_multiple_of(8), 0);
        u128::from(at).to_le_bytes()
    };
    for (second, fields) in entries {
        let items = fields.iter().map(|field| {
            let size = (field.len() as u64).to_le_bytes();
            append(
                0x201,
                0,
                &[&size[..], &lz4_flex::compress(field.as_bytes())].concat(),
            )
        });
        let items = Vec::from_iter(items);
        append(3, second, items.as_flattened());
    }
    file
}

#[test]
fn logins_go_on_after_a_record_that_was_cut_anywhere() {
    let system = System::new();
    let [ann, cut, bob] = [("ann", 1), ("cut", 2), ("bob", 3)].map(|(user, time)| session(user, time));
    for length in 1..cut.len() {
        system.write("/var/log/wtmp", [&ann, &cut[..length], &bob].concat());
        let (rows, gaps) = ask(read, &system.query());
        assert_eq!(cells(&rows, "user time"), ["bob|3", "ann|1"], "{length}");
        assert_eq!(gaps, ["/var/log/wtmp malformed"]);
    }
}

#[test]
fn logins_of_the_logs_are_listed_once() {
    const DAY: u64 = 1_767_225_600;
    let system = System::new();
    system.write("/etc/ssh/sshd_config", "");
    system.write("/var/log/wtmp", session("ann", DAY as u32 + 1));
    assert_eq!(ask(read, &system.query()).1, ["/var/log/auth.log not_found"]);

    let accepted =
        |user: &str| format!("Accepted publickey for {user} from 192.0.2.1 port 5 ssh2: ID x from y");
    let own = journal(&[
        (DAY, 0, 1, &accepted("ann")),
        (DAY + 2, 0, 2, &accepted("bob")),
        (
            DAY + 3,
            0,
            2,
            "pam_unix(sshd:session): session closed for user bob",
        ),
        (
            DAY + 4,
            0,
            3,
            "Failed password for invalid user a from b from 192.0.2.9 port 5 ssh2",
        ),
        (DAY + 5, 4001, 4, &accepted("forged")),
    ]);
    system.write("/var/log/journal/a/system.journal", &own);
    system.write(
        "/var/log/journal/remote/b.journal",
        journal(&[(DAY, 0, 9, &accepted("elsewhere"))]),
    );
    let console = "2025-12-01T00:00:00Z web login[5]: pam_unix(login:session): session opened for user root(uid=0) by LOGIN(uid=0)";
    system.write(
        "/var/log/secure",
        format!(
            "{console}\n2026-01-01T00:00:02Z web sshd[2]: {}\n",
            accepted("bob")
        ),
    );
    let rows = system.rows(read);
    let expected = [
        "login|ann|192.0.2.1||/var/log/wtmp",
        "login|bob|192.0.2.1|logout|/var/log/journal/a/system.journal",
        "login|root|||/var/log/secure",
        "failed|a from b|192.0.2.9||/var/log/journal/a/system.journal",
    ];
    assert_eq!(cells(&rows, "kind user remote_host ended_by path"), expected);

    system.write("/var/log/journal/a/system.journal", &own[..own.len() - 8]);
    let gap = "/var/log/journal/a/system.journal journal_damaged".to_owned();
    assert_eq!(ask(read, &system.query()), (rows, vec![gap]));
}

#[test]
fn logins_in_two_histories_hide_no_second_login() {
    let system = System::new();
    for path in ["/var/log/wtmp", "/var/lib/wtmpdb/wtmp"] {
        system.write(path, session("ann", 10));
    }
    let accepted = "Accepted password for ann from 192.0.2.1 port 5 ssh2";
    system.write(
        "/run/log/journal/a/system.journal",
        journal(&[(10, 0, 1, accepted), (15, 0, 2, accepted)]),
    );
    assert_eq!(cells(&system.rows(read), "time"), ["10", "10", "15"]);
}

#[test]
fn logins_miss_their_history_unless_nothing_lets_people_in() {
    let system = System::new();
    assert_eq!(ask(read, &system.query()).1, [""; 0]);
    system.write("/etc/pam.d/login", "");
    assert_eq!(ask(read, &system.query()).1, ["/var/log/wtmp not_found"]);
}

#[test]
fn logins_have_a_refused_key_and_count_each_attempt_once() {
    let messages = [
        (
            1,
            "Connection closed by authenticating user key 192.0.2.1 port 5 [preauth]",
        ),
        (2, "Invalid user unknown from 192.0.2.1 port 5"),
        (
            2,
            "Connection closed by invalid user unknown 192.0.2.1 port 5 [preauth]",
        ),
        (3, "Failed password for twice from 192.0.2.1 port 5 ssh2"),
        (3, "Failed password for twice from 192.0.2.1 port 5 ssh2"),
        (
            3,
            "Disconnected from authenticating user twice 192.0.2.1 port 5 [preauth]",
        ),
        (4, "Invalid user guess from 192.0.2.1 port 5"),
        (
            4,
            "Failed password for invalid user guess from 192.0.2.1 port 5 ssh2",
        ),
        (
            5,
            "Failed publickey for verbose from 192.0.2.1 port 5 ssh2: RSA SHA256:a",
        ),
        (
            5,
            "Connection reset by authenticating user verbose 192.0.2.1 port 5 [preauth]",
        ),
        (
            6,
            "Failed publickey for waits from 192.0.2.1 port 5 ssh2: RSA SHA256:a",
        ),
    ];
    let system = System::new();
    let check = || {
        let mut rows = cells(&system.rows(read), "user kind");
        rows.sort();
        let users = ["guess", "key", "twice", "twice", "unknown", "verbose", "waits"];
        assert_eq!(rows, users.map(|user| format!("{user}|failed")));
    };
    let lines = messages.map(|(pid, message)| format!("1970-01-01T00:00:09Z web sshd[{pid}]: {message}\n"));
    system.write("/var/log/wtmp", "");
    system.write("/var/log/auth.log.1", lines[..5].concat());
    system.write("/var/log/auth.log", lines[5..].concat());
    check();
    let entries = messages.map(|(pid, message)| (9, 0, pid, message));
    system.write("/var/log/journal/a/system.journal", journal(&entries));
    system.write("/var/log/btmp", session("twice", 9).repeat(2));
    check();
}

#[test]
fn logins_count_repeats_but_no_key_that_precedes_the_right_one() {
    let lines = [
        "Failed publickey for ann from 192.0.2.1 port 5 ssh2: RSA SHA256:a",
        "Accepted publickey for ann from 192.0.2.1 port 5 ssh2: RSA SHA256:b",
        "message repeated 2 times: [ Failed password for bob from 192.0.2.1 port 6 ssh2]",
    ]
    .map(|message| format!("1970-01-01T00:00:09Z web sshd[1]: {message}\n"));
    let system = System::new();
    system.write("/var/log/wtmp", "");
    system.write("/var/log/auth.log", lines.concat());
    let mut rows = cells(&system.rows(read), "user kind");
    rows.sort();
    assert_eq!(rows, ["ann|login", "bob|failed", "bob|failed"]);
}
