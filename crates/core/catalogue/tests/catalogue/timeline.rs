//! Rows of `timeline` and steps of stories, as other versions write them.

use catalogue::Json;
use catalogue::table::Row;
use catalogue::table::timeline::{Event, EventKind, Failure, ForeignCells, Method, Peer, Record};
use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::Step;
use serde_json::{Value, json};

/// Reads a row, and checks that it is written back unchanged.
#[track_caller]
fn read(mut cells: Value) -> Record {
    (cells["time_ms"], cells["text"], cells["source"]) = (json!(1), json!("a"), json!("/log"));
    let row = Record::from_json(&cells);
    assert_eq!(json!(row), cells);
    row
}

#[test]
fn timeline_rows_of_every_kind_are_fully_typed_and_keep_their_json() {
    let rows = [
        json!({"kind": "account", "target": "eve", "pid": 2, "session": "4", "line": 1}),
        json!({"kind": "address", "remote_address": "fd00::2", "mentions": ["fd00::2"]}),
        json!({"kind": "authorized_key", "user": "ann", "fingerprint": "SHA256:a", "path": "/k"}),
        json!({"kind": "boot"}),
        json!({"kind": "clock", "ended_ms": 2}),
        json!({"kind": "command", "path": "/a", "parent": 1, "behaviour": ["miner"]}),
        json!({"kind": "connection", "path": "/a", "parent": 1, "remote_address": "192.0.2.1", "remote_port": 9}),
        json!({"kind": "failed_login", "remote_address": "fe80::1%eth0", "remote_port": 9, "status": "gave up"}),
        json!({"kind": "file_changed", "path": "/a", "mode": "0644", "mtime": 1}),
        json!({"kind": "file_created", "path": "/a", "container": "abc", "container_name": "web"}),
        json!({"kind": "file_deleted", "path": "/a"}),
        json!({"kind": "file_read", "path": "/a", "mode": "4755"}),
        json!({"kind": "gap", "ended_ms": 2, "status": "not_running"}),
        json!({"kind": "history", "untimed": true}),
        json!({"kind": "incoming", "path": "/a", "remote_address": "192.0.2.1", "remote_port": 9, "local_port": 80,
            "lineage": ["7@1"], "programs": ["/a"], "client": "192.0.2.1:9", "first_seen_ms": 1}),
        json!({"kind": "job", "count": 3}),
        json!({"kind": "log_cleared", "path": "/a"}),
        json!({"kind": "login", "remote_address": "laptop", "remote_port": 9, "status": "publickey",
            "fingerprint": "SHA256:a", "tty": "pts/0", "ended_ms": 2}),
        json!({"kind": "package"}),
        json!({"kind": "piece", "ended_ms": 2, "fingerprint": "ab", "mtime": 1}),
        json!({"kind": "process", "path": "/a", "parent": 1, "service": "a", "status": "not_in_image", "escaped": true}),
        json!({"kind": "request", "remote_address": "192.0.2.1", "status": "200"}),
        json!({"kind": "secret_file", "path": "/a", "mode": "0644", "target": "a/b", "status": "anybody",
            "fingerprint": "SHA256:a", "untimed": true}),
        json!({"kind": "service", "service": "a.service"}),
        json!({"kind": "source"}),
        json!({"kind": "su", "target": "root", "tty": "pts/0"}),
        json!({"kind": "sudo", "target": "root", "tty": "pts/0", "status": "refused"}),
    ];
    let kinds = rows.map(read).map(|row| {
        assert_eq!(row.foreign, ForeignCells::default(), "{row:?}");
        row.kind().as_str()
    });
    assert_eq!(kinds, Record::TABLE.column("kind").unwrap().values);
}

#[test]
fn timeline_rows_of_other_versions_lose_no_cell() {
    for cells in [
        json!({"kind": "module_loaded", "path": "/a", "status": "unsigned"}),
        json!({"kind": "request", "remote_address": "unix:", "status": "-"}),
    ] {
        assert_eq!(read(cells).kind(), EventKind::Unknown);
    }
    let row = read(
        json!({"kind": "failed_login", "remote_address": "::ffff:192.0.2.1", "status": "password", "tty": "a"}),
    );
    let expected = Event::FailedLogin {
        from: Peer::Address([192, 0, 2, 1].into()),
        port: None,
        failure: Some(Failure::Rejected(Method::Password)),
        fingerprint: None,
    };
    assert_eq!(row.event, expected);
}

#[test]
fn step_is_read_from_its_record_only_if_it_has_no_kind() {
    for (record, kind, root) in [
        (
            "sudo user=ann as=root tty=pts/0: /bin/id",
            EventKind::Sudo,
            Some(Recorded),
        ),
        (
            "sudo user=ann as=root status=refused: /bin/id",
            EventKind::Sudo,
            None,
        ),
        ("sudo user=ann as=rooter: echo as=root", EventKind::Sudo, None),
        ("su user=ann as=root: su root", EventKind::Su, Some(Recorded)),
        ("history user=ann: sudo -i", EventKind::History, Some(Inferred)),
        ("history user=ann: sudo -l", EventKind::History, None),
        (
            "request address=2001:db8:: status=200: GET /",
            EventKind::Request,
            None,
        ),
    ] {
        let mut stored = json!({"id": "1", "time": "2020-01-01T00:00:00Z", "host": "web", "text": "",
            "certainty": "recorded", "source": "/log:1", "record": record, "signs": []});
        let step = Step::from_json(&stored).unwrap();
        assert_eq!((step.row_kind(), step.as_root()), (Some(kind), root), "{record}");
        stored["kind"] = json!("module_loaded");
        let step = Step::from_json(&stored).unwrap();
        assert_eq!(
            (step.row_kind(), step.as_root()),
            (Some(EventKind::Unknown), None)
        );
    }
}
