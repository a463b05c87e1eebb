//! What the events say.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::unix::process::CommandExt as _;

use recorder::Report;
use recording::{Action, ActionKind, Connection, LINEAGE_MAX, Process, Protocol};

use crate::host::{Host, absolute, command, execution_of, now_ms, reader, shell, touch, write_of};
use crate::needs::Test;

pub const TESTS: &[Test] = isolated![
    executions_have_their_ancestors_script_and_account,
    files_have_absolute_paths_and_failures_leave_nothing,
    process_that_moves_has_its_new_cgroup,
    repeated_reads_hide_neither_a_write_nor_another_program,
    connections_have_both_ends_and_repeats_become_counts,
    client_is_named_only_while_it_is_the_only_one,
];

fn executions_have_their_ancestors_script_and_account(host: &Host) {
    fs::write(
        "job",
        "#!/usr/bin/env sh\n(/bin/echo --password hunter2; :); : >done",
    )
    .unwrap();
    fs::write(
        "nest",
        "if [ $1 = 40 ]; then : >deep; else /bin/sh nest $(($1 + 1)); fi; :",
    )
    .unwrap();
    let (mut recorder, began_ms) = (host.record(), now_ms());
    shell("chmod +x job; echo 1000 >/proc/self/loginuid; cat /proc/self/sessionid >session; ./job; :");
    shell("/bin/sh nest 0");
    command(&["/bin/true", &"é".repeat(3000)])
        .uid(7)
        .status()
        .unwrap();
    let reports = recorder.flush();
    let events = recorder.events();

    let echo = execution_of(&events, "/bin/echo --password HIDDEN").unwrap();
    assert!((began_ms..=now_ms()).contains(&echo.time_ms));
    assert_eq!(
        *echo.process.program,
        *fs::canonicalize("/bin/echo").unwrap().to_string_lossy()
    );
    assert_eq!(
        echo.process.session,
        Some(fs::read_to_string("session").unwrap().parse().unwrap())
    );
    // The subshell is a fork without an execution.
    let scripts = Vec::from_iter(
        echo.process
            .lineage()
            .take(5)
            .map(|process| process.script.clone()),
    );
    assert_eq!(
        scripts,
        [None, Some(absolute("job")), Some(absolute("job")), None, None]
    );
    assert_eq!(
        echo.process.lineage().nth(2).unwrap(),
        &*write_of(&events, "done").unwrap().process
    );

    let deep = Vec::from_iter(write_of(&events, "deep").unwrap().process.lineage());
    assert!(deep.len() <= LINEAGE_MAX);
    assert_eq!(
        (&*deep[1].arguments, deep[deep.len() - 1].pid),
        ("/bin/sh nest 39", 1)
    );
    assert!(
        events
            .iter()
            .any(|event| event.process.uid == 7 && event.process.arguments.len() == 2048)
    );

    let Report::Finished { name, sha256, .. } = &reports[0] else {
        panic!("{reports:?}")
    };
    let reader = reader();
    let piece = reader.pieces().iter().find(|piece| piece.name == *name).unwrap();
    assert_eq!(*sha256, hex::encode(reader.sha256(piece).unwrap()));
}

fn files_have_absolute_paths_and_failures_leave_nothing(host: &Host) {
    let deep = "d/".repeat(60);
    shell(&format!(
        "mkdir -p sub {deep}; : >sub/key; : >logo.png; : >shop.db; chmod 604 shop.db"
    ));
    rustix::process::umask(0o027.into());
    let mut recorder = host.record();
    touch("sub/new");
    let folder = fs::File::open("sub").unwrap();
    rustix::fs::renameat(&folder, "new", &folder, "../moved").unwrap();
    fs::rename("moved", "sub").unwrap_err();
    fs::remove_file("sub").unwrap_err();
    fs::remove_file(&*absolute("moved")).unwrap();
    for name in ["sub/key", "sub/key", "logo.png", "/proc/self/stat"] {
        fs::read(name).unwrap();
    }
    touch("/dev/null");
    fs::File::options()
        .read(true)
        .write(true)
        .open("shop.db")
        .unwrap();
    touch(&format!("{deep}end"));

    let mut actions = Vec::from_iter(recorder.events().into_iter().map(|event| event.action));
    let expected = [
        Action::Write {
            path: absolute("sub/new"),
            mode: 0o640,
            is_new: true,
        },
        Action::Rename {
            from: absolute("sub/new"),
            to: absolute("moved"),
        },
        Action::Delete {
            path: absolute("moved"),
        },
        Action::Read {
            path: absolute("sub/key"),
        },
        Action::Write {
            path: absolute("shop.db"),
            mode: 0o604,
            is_new: false,
        },
        Action::Read {
            path: absolute("shop.db"),
        },
        Action::Write {
            path: format!("/.../{}end", "d/".repeat(39)).into(),
            mode: 0o640,
            is_new: true,
        },
    ];
    // The test's own reads of the record may follow.
    actions.truncate(expected.len());
    assert_eq!(actions, expected);
}

fn repeated_reads_hide_neither_a_write_nor_another_program(host: &Host) {
    shell(": >key; mkdir bin; cp /bin/cat bin/");
    let mut recorder = host.record();
    shell(": <key; : <key; : <key; : >>key; exec bin/cat key");
    let events = recorder.events();
    let on_key = events
        .iter()
        .filter(|event| event.paths().any(|path| path.ends_with("/key")));
    assert_eq!(
        Vec::from_iter(on_key.map(|event| event.action.kind())),
        [ActionKind::Read, ActionKind::Write, ActionKind::Read]
    );
}

fn process_that_moves_has_its_new_cgroup(host: &Host) {
    let (mut recorder, name) = (host.record(), format!("cordon-test-{}", now_ms()));
    shell(&format!(
        "groups=$(grep -m1 ' cgroup2 ' /proc/mounts | cut -d' ' -f2)
        new=${{groups:?}}$(sed -n s/^0:://p /proc/self/cgroup)/{name}; mkdir $new
        (: >before; echo 0 >$new/cgroup.procs; : >after); rmdir $new"
    ));
    let events = recorder.events();
    let [before, after] = ["before", "after"].map(|file| &write_of(&events, file).unwrap().process);
    let cgroup = format!("{}/{name}", before.cgroup.trim_end_matches('/')).into();
    assert_eq!(
        **after,
        Process {
            cgroup,
            ..(**before).clone()
        }
    );
}

fn connections_have_both_ends_and_repeats_become_counts(host: &Host) {
    shell("ip address add 192.0.2.1/32 dev lo");
    // A test that runs in a login must not count as one.
    fs::write("/proc/thread-self/loginuid", u32::MAX.to_string()).unwrap();
    let mut recorder = host.record();
    let listener = TcpListener::bind("[::]:8000").unwrap();
    let mut expected = Vec::new();
    for server in ["192.0.2.1:8000", "[::1]:8000"].map(|text| text.parse().unwrap()) {
        // With a timeout, the socket does not block.
        for stream in [
            TcpStream::connect(server),
            TcpStream::connect_timeout(&server, wait::limit()),
        ] {
            let (client, protocol) = (stream.as_ref().unwrap().local_addr().unwrap(), Protocol::Tcp);
            listener.accept().unwrap();
            expected.push(Action::Connect(Connection {
                protocol,
                local: client,
                remote: server,
            }));
            expected.push(Action::Accept(Connection {
                protocol,
                local: server,
                remote: client,
            }));
        }
    }
    let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
    socket.connect("192.0.2.1:53").unwrap();
    expected.push(Action::Connect(Connection {
        protocol: Protocol::Udp,
        local: socket.local_addr().unwrap(),
        remote: socket.peer_addr().unwrap(),
    }));
    let closed: SocketAddr = "192.0.2.1:9".parse().unwrap();
    for _ in 0..500 {
        TcpStream::connect(closed).unwrap_err();
        touch("log");
    }

    let events = recorder.events();
    for action in expected {
        assert_eq!(
            events.iter().filter(|event| event.action == action).count(),
            1,
            "{action:?}"
        );
    }
    let refused = Vec::from_iter(events.iter().filter(|event| event.remote() == Some(closed)));
    let writes = Vec::from_iter(
        events
            .iter()
            .filter(|event| event.action.kind() == ActionKind::Write),
    );
    // A new window may have begun meanwhile.
    for (stored, range) in [(refused, 49..=98), (writes, 3..=5)] {
        assert!(range.contains(&stored.len()), "{}", stored.len());
        assert_eq!(stored.iter().map(|event| event.repeats + 1).sum::<u32>(), 500);
        assert!(
            stored
                .iter()
                .all(|event| event.first_seen_ms == stored[0].time_ms)
        );
    }
}

fn client_is_named_only_while_it_is_the_only_one(host: &Host) {
    let mut recorder = host.record();
    let listener = TcpListener::bind("127.0.0.1:8000").unwrap();
    let accept = || {
        let mut client = TcpStream::connect("127.0.0.1:8000").unwrap();
        client.write_all(b"requests").unwrap();
        let (served, address) = listener.accept().unwrap();
        (client, served, Some(address))
    };
    let receive = |mut served: &TcpStream| served.read_exact(&mut [0]).unwrap();

    let (_first_client, first, first_address) = accept();
    shell(": >handed-over");
    shell(": >unrelated");
    receive(&first);
    touch("alone");
    shell("(: >grandchild); :");
    std::thread::spawn(|| touch("other-thread")).join().unwrap();
    let (_second_client, second, second_address) = accept();
    receive(&first);
    receive(&second);
    touch("interleaved");
    drop(first);
    touch("alone-again");
    drop(second);
    touch("closed");

    let events = recorder.events();
    for (file, client) in [
        ("handed-over", first_address),
        ("unrelated", None),
        ("alone", first_address),
        ("grandchild", first_address),
        ("other-thread", None),
        ("interleaved", None),
        ("alone-again", second_address),
        ("closed", None),
    ] {
        assert_eq!(write_of(&events, file).unwrap().client, client, "{file}");
    }
}
