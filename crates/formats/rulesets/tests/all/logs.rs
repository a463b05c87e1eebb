use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::tz::{self, TimeZone};
use rulesets::logs::{FileId, Host, Program, Reader};
use rulesets::sigma::{Event, Set};
use serde_json::json;

/// Reads a log that was last written on 2 January 2026, one hour east of UTC. Without a path it is the journal.
fn read(path: &str, text: &str) -> Vec<Event> {
    let users = BTreeMap::from([(33, "www-data".to_owned())]);
    let written: Timestamp = "2026-01-02T00:00:00Z".parse().unwrap();
    let mut reader = Reader::new(
        path,
        written.to_zoned_datetime(TimeZone::fixed(tz::offset(1))),
        &users,
    );
    let mut events = Vec::new();
    for line in text.lines() {
        events.extend(match path {
            "" => reader.read_journal_record(line).unwrap(),
            _ => reader.read_line(line.trim()),
        });
    }
    events.extend(reader.finish());
    events
}

fn of<'a>(events: &'a [Event], source: &str) -> Vec<&'a Event> {
    let has_source = |event: &&Event| event.sources.iter().any(|own| own == source);
    events.iter().filter(has_source).collect()
}

fn texts<'a>(events: &'a [Event], source: &str) -> Vec<&'a str> {
    of(events, source).into_iter().map(Event::text).collect()
}

#[test]
fn lines_belong_to_their_program_and_their_file() {
    let events = read(
        "/var/log/secure-20260102.gz",
        "Dec 31 23:00:00 web sshd-session[7]: Accepted key
        2026-01-01T10:00:00.5+02:00 web sudo:  ann : TTY=pts/0 ; PWD=/ ; USER=#-1 ; COMMAND=/bin/echo ; USER=x
        Jan  1 01:00:00 web auditd[3]: started
        no time: é",
    );
    let time = |event: &Event| {
        Some(
            Timestamp::from_millisecond(event.at_ms? as i64)
                .unwrap()
                .to_string(),
        )
    };
    let expected = [
        Some("2025-12-31T22:00:00Z"),
        Some("2026-01-01T08:00:00.5Z"),
        Some("2026-01-01T00:00:00Z"),
        None,
    ];
    assert_eq!(
        Vec::from_iter(events.iter().map(time)),
        expected.map(|time| time.map(str::to_owned))
    );
    let counts =
        ["linux", "auth", "syslog", "sshd", "sudo", "auditd"].map(|source| of(&events, source).len());
    assert_eq!(counts, [4, 4, 3, 1, 1, 0]);
    assert_eq!(events[1].get("USER"), Some("#-1"));
    assert_eq!(of(&read("/var/log/apache2/error.log.1", "x"), "apache").len(), 1);
}

#[test]
fn lines_of_rfc_5424_and_of_busybox_have_their_program() {
    let events = read(
        "/var/log/messages",
        "<85>1 2026-01-01T10:00:00Z web sudo 7 - - ann : USER=root ; COMMAND=/bin/sh
        Jan  1 01:00:00 web authpriv.notice sudo: ann : USER=root ; COMMAND=/bin/sh",
    );
    let users = of(&events, "sudo").into_iter().map(|event| event.get("USER"));
    assert_eq!(Vec::from_iter(users), [Some("root"); 2]);
}

#[test]
fn audit_records_are_decoded_and_joined() {
    let events = read(
        "/var/log/audit/audit.log",
        "type=SYSCALL msg=audit(10.001:1): arch=c000003e syscall=59 a0=41 ppid=1 pid=5 euid=33 exe=\"/bin/sh\"
        node=web type=SYSCALL msg=audit(10.001:2): arch=c00000b7 syscall=221 ppid=5 pid=6 euid=0 exe=2F746D702F612062\x1dSYSCALL=execve EUID=\"root\"
        type=EXECVE msg=audit(10.001:1): argc=3 a0=\"sh\" a1=\"41\" a2_len=6 a2[0]=6120
        type=EXECVE msg=audit(10.001:1):  a2[1]=62
        type=EXECVE msg=audit(10.001:2): argc=1 a0=\"x\"
        type=PROCTITLE msg=audit(10.001:1): proctitle=7368003431
        type=SYSCALL msg=audit(11.000:3): arch=c000003e syscall=257 pid=6 euid=7 exe=\"/bin/cp\"
        type=CWD msg=audit(11.000:3): cwd=\"/etc\"
        type=PATH msg=audit(11.000:3): item=0 name=\"cron.d/\" nametype=PARENT
        type=PATH msg=audit(11.000:3): item=1 name=\"cron.d/x\" nametype=CREATE
        type=SYSCALL msg=audit(12.000:4): arch=c000003e syscall=42 pid=6 euid=7 exe=\"/bin/nc\"
        type=SOCKADDR msg=audit(12.000:4): saddr=0200115CC00002010000000000000000
        type=SERVICE_STOP msg=audit(13.000:5): pid=1 msg='unit=firewalld comm=\"systemd\" res=success'\x1dUID=\"root\"",
    );
    let records = of(&events, "auditd");
    assert_eq!(records.len(), 13);
    assert_eq!(
        [records[0].get("a0"), records[0].get("SYSCALL")],
        [Some("41"), Some("execve")]
    );
    assert_eq!(
        records[5].text(),
        "type=PROCTITLE msg=audit(10.001:1): proctitle=sh 41"
    );
    assert_eq!(
        [records[12].get("unit"), records[12].get("res")],
        [Some("firewalld"), Some("success")]
    );
    assert_eq!(
        texts(&events, "process_creation"),
        [
            "CommandLine=sh 41 a b ParentProcessId=1 Image=/bin/sh User=www-data ProcessId=5",
            "CommandLine=x ParentProcessId=5 ParentImage=/bin/sh ParentCommandLine=sh 41 a b Image=/tmp/a b User=root ProcessId=6",
        ]
    );
    assert_eq!(
        texts(&events, "file_event"),
        ["TargetFilename=/etc/cron.d/x Image=/bin/cp User=7 ProcessId=6"]
    );
    assert_eq!(
        texts(&events, "network_connection"),
        ["DestinationIp=192.0.2.1 DestinationPort=4444 Initiated=true Image=/bin/nc User=7 ProcessId=6"]
    );
}

#[test]
fn journal_records_give_the_events_that_files_give() {
    let xml = r#"<Event><System><EventID>1</EventID></System><EventData><Data Name="RuleName">-</Data><Data Name="CommandLine">sh -i &gt;&amp; x &amp;lt;</Data></EventData></Event>"#;
    let journal = [
        json!({"SYSLOG_IDENTIFIER": "sshd", "_PID": "7", "SYSLOG_FACILITY": "10", "MESSAGE": [104, 105]}),
        json!({"_TRANSPORT": "audit", "_AUDIT_ID": "9", "MESSAGE": "EXECVE argc=1 a0=\"id\""}),
        json!({"SYSLOG_IDENTIFIER": "sysmon", "MESSAGE": xml}),
    ]
    .map(|mut record| {
        record["__REALTIME_TIMESTAMP"] = "1767225600000000".into();
        record.to_string()
    });
    let journal = read("", &journal.join("\n"));
    let file = format!(
        "Jan  1 01:00:00 web sshd[7]: hi\ntype=EXECVE msg=audit(1767225600.000:9): argc=1 a0=\"id\"\nJan  1 01:00:00 web sysmon: {xml}"
    );
    let identify = |event: &Event| (event.at_ms, event.identity.clone());
    assert!(
        journal
            .iter()
            .map(identify)
            .eq(read("/var/log/syslog", &file).iter().map(identify))
    );
    assert_eq!(texts(&journal, "auth"), ["sshd[7]: hi"]);
    assert_eq!(of(&journal, "auditd")[0].get("a0"), Some("id"));
    assert_eq!(
        texts(&journal, "process_creation"),
        ["CommandLine=sh -i >& x &lt;"]
    );
}

/// Runs a web server as process 70 since second 5. `/etc/cron.d` has the inode 12.
struct WebServer;

impl Host for WebServer {
    fn program(&self, pid: i32) -> Option<Program> {
        (pid == 70).then(|| Program {
            since_ms: 5_000,
            image: "/webd".into(),
            ..Program::default()
        })
    }

    fn file_id(&self, path: &str) -> Option<FileId> {
        Some(FileId {
            major: 254,
            minor: 1,
            inode: if path == "/etc/cron.d" { 12 } else { 13 },
        })
    }
}

/// The verdict of a selection on the last event of a log of [`WebServer`].
fn judge(selection: &str, log: &str) -> Option<bool> {
    let users = BTreeMap::new();
    let mut reader = Reader::new(
        "/log",
        Timestamp::UNIX_EPOCH.to_zoned_datetime(TimeZone::UTC),
        &users,
    );
    reader.set_host(&WebServer);
    let mut events = Vec::from_iter(log.lines().flat_map(|line| reader.read_line(line)));
    events.extend(reader.finish());
    let set = Set::load(&format!(
        "title: A\nlogsource: {{product: linux}}\ndetection: {{a: {{{selection}}}, condition: a}}"
    ));
    set.rules[0].judge(events.last().unwrap())
}

#[test]
fn audit_parents_are_those_that_ran_at_the_time() {
    for (second, parent, verdict) in [
        (9, 70, Some(true)),
        (4, 70, None),
        (9, 71, None),
        (9, 72, Some(true)),
    ] {
        let at = format!("msg=audit({second}.000:2):");
        let log = format!(
            "type=SYSCALL msg=audit(1.000:1): pid=72 exe=\"/webd\"\n\
             type=SYSCALL {at} ppid={parent} pid=80 exe=\"/bin/dash\"\n\
             type=EXECVE {at} a0=\"sh\"\ntype=PATH {at} item=0 name=\"/bin/sh\""
        );
        assert_eq!(
            judge("ParentImage: /webd, Image: /bin/sh", &log),
            verdict,
            "{log}"
        );
    }
}

#[test]
fn audit_paths_are_proven_or_unknown() {
    for (call, name, line, verdict) in [
        (
            "257 a0=ffffffffffffff9c",
            "../etc//cron.d/./job",
            "vi",
            Some(true),
        ),
        ("257 a0=ffffff9c", "job", "vi", Some(false)),
        ("257 a0=3", "job", "cp job ../etc/cron.d/", Some(true)),
        ("316 a0=ffffff9c a2=3", "job", "tool /tmp", None),
    ] {
        let at = "msg=audit(9.000:1):";
        let log = format!(
            "type=SYSCALL {at} arch=c000003e syscall={call}\ntype=CWD {at} cwd=\"/root\"\n\
             type=PATH {at} name=\"/root\" inode=12 dev=fe:01 nametype=PARENT\n\
             type=PATH {at} name=\"{name}\" objtype=CREATE\ntype=PROCTITLE {at} proctitle={}",
            hex::encode(line.replace(' ', "\0"))
        );
        assert_eq!(judge("TargetFilename: /etc/cron.d/job", &log), verdict, "{log}");
    }
}

#[test]
fn audit_records_have_each_key_and_the_name_of_their_call() {
    for call in [
        "c000003e syscall=263",
        "c00000b7 syscall=35",
        "40000003 syscall=301",
    ] {
        for start in [
            "type=SYSCALL msg=",
            "Jan  1 00:00:01 web kernel: [1.5] audit: type=1300 ",
        ] {
            let log = format!("{start}audit(1.000:1): arch={call} key=610162");
            assert_eq!(
                judge("type: SYSCALL, syscall: unlinkat, key: b", &log),
                Some(true),
                "{log}"
            );
        }
    }
}

#[test]
fn sudo_commands_are_joined_and_unescaped() {
    let (syslog, own) = ("Jan  1 00:00:01 web sudo:    ann :", "Jan  1 00:00:01 : ann :");
    for (log, verdict) in [
        (
            format!("{syslog} PWD=/COMMAND= ; USER=root ; COMMAND=/a#040b -c 'd e'"),
            Some(true),
        ),
        (
            format!("{syslog} USER=root ; COMMAND=/a b\n{syslog} (command continued) -c d e"),
            Some(true),
        ),
        (
            format!("{own} USER=root ;\n    COMMAND=/a b -c\n    d e"),
            Some(true),
        ),
        (format!("{syslog} (command continued) -c d e"), None),
    ] {
        assert_eq!(judge("USER: root, COMMAND: /a b -c d e", &log), verdict, "{log}");
    }
}
