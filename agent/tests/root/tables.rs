//! The tables of the kernel, compared with what the host's own tools say.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::net::UnixListener;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use agent::context::Environment;
use rustix::net::{AddressFamily, SocketType, eth, ipproto, netlink};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::mounts::with_own_mounts;
use crate::needs::{Test, tests, unmet};
use crate::network::{Namespace, programs};
use crate::support::{Shelf, context, environment, run_confined};

pub const TESTS: &[Test] = tests![
    sockets_agree_with_ss,
    sockets_name_the_shell_that_reads_a_connection,
    sockets_of_a_namespace_without_a_process_are_listed,
    processes_agree_with_ps,
    processes_show_deleted_programs_and_those_in_memory,
    processes_give_private_columns_only_on_request,
    processes_that_are_covered_are_a_gap_and_hidden,
    kernel_lists_bpf_programs,
    mounts_agree_with_findmnt,
    network_has_what_ip_added,
];

/// The output of a query, with all its rows in `rows`.
pub fn ask(change: impl FnOnce(&mut Environment), parameters: Value) -> Value {
    let shelf = Arc::new(Shelf::default());
    let mut environment = environment(&[], &shelf);
    change(&mut environment);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let asked = run_confined("host.query", context(environment, parameters));
    let mut output = runtime.expect("a runtime").block_on(asked).expect("answers");
    if let Some((_, lines)) = shelf.taken.lock().expect("not poisoned").first() {
        let rows = serde_json::Deserializer::from_slice(lines).into_iter::<Value>();
        output["rows"] = rows.map(|row| row.expect("JSON")).collect();
    }
    output
}

pub fn rows(table: &str, equals: Value) -> Vec<Value> {
    let output = ask(|_| {}, json!({"table": table, "equals": equals}));
    output["rows"].as_array().expect("a list").clone()
}

/// These cells of each row, with spaces between them.
pub fn lines(rows: &[Value], columns: &str) -> BTreeSet<String> {
    let line = |row: &Value| {
        let cells = columns
            .split(' ')
            .map(|column| row[column].to_string().replace('"', ""));
        cells.collect::<Vec<_>>().join(" ")
    };
    rows.iter().map(line).collect()
}

/// The lines that a tool prints, with single spaces between their words.
fn tool(program: &str, arguments: &str) -> BTreeSet<String> {
    let output = Command::new(program).args(arguments.split(' ')).output();
    let output = output.unwrap_or_else(|error| unmet(format!("{program}: {error}")));
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    text.lines()
        .map(|line| Vec::from_iter(line.split_whitespace()).join(" "))
        .collect()
}

/// A shell that waits until the test ends.
pub struct Shell(pub Child);

impl Shell {
    /// Returns when `command`, which ends in a shell, has run `script`.
    pub fn start(command: &mut Command, script: &str) -> Shell {
        command.args(["-c", &format!("{script} && echo ready && read line")]);
        let mut child = loop {
            match command.stdout(Stdio::piped()).spawn() {
                // Another test's child may still have our copy of the program open for writing.
                Err(error) if error.kind() == std::io::ErrorKind::ExecutableFileBusy => {
                    std::thread::yield_now();
                }
                child => break child.expect("starts"),
            }
        };
        let mut line = String::new();
        let mut output = BufReader::new(child.stdout.take().expect("piped"));
        let shell = Shell(child);
        output.read_line(&mut line).expect("reads");
        assert_eq!(line, "ready\n");
        shell
    }

    fn of(program: impl AsRef<Path>) -> Shell {
        Shell::start(
            Command::new(program.as_ref()).arg0("sh").stdin(Stdio::piped()),
            "true",
        )
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).expect("ends");
    }
}

fn sockets_agree_with_ss() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("a b.sock");
    let (namespace, unix) = (Namespace::new(), path.clone());
    let (_sockets, inode): (Vec<OwnedFd>, _) = namespace.run(move |_| {
        let listener = TcpListener::bind("127.0.0.1:8000").expect("binds");
        let client = TcpStream::connect("127.0.0.1:8000").expect("connects");
        let connected = UdpSocket::bind("127.0.0.1:8003").expect("binds");
        connected.connect("127.0.0.1:8002").expect("connects");
        let raw =
            |family, protocol| rustix::net::socket(family, SocketType::RAW, Some(protocol)).expect("opens");
        let sockets = vec![
            listener.accept().expect("accepts").0.into(),
            listener.into(),
            client.into(),
            connected.into(),
            TcpListener::bind("[::1]:8001").expect("binds").into(),
            UdpSocket::bind("0.0.0.0:8002").expect("binds").into(),
            UnixListener::bind(unix).expect("binds").into(),
            raw(AddressFamily::INET, ipproto::ICMP),
            raw(AddressFamily::PACKET, eth::ALL),
            raw(AddressFamily::NETLINK, netlink::KOBJECT_UEVENT),
        ];
        (
            sockets,
            rustix::fs::stat("/proc/thread-self/ns/net")
                .expect("there")
                .st_ino,
        )
    });
    // The query runs in another namespace than the sockets.
    let ours = rows(
        "sockets",
        json!({"pid": [std::process::id()], "net_namespace": [inode]}),
    );
    // From inside, the kernel is asked in another way.
    let equals = json!({"pid": [std::process::id()], "net_namespace": [inode]});
    let (inside, columns) = (
        namespace.run(move |_| rows("sockets", equals)),
        "protocol state address port remote_address remote_port socket",
    );
    let with_port = |rows: &[Value]| Vec::from_iter(rows.iter().filter(|row| row["port"] != 0).cloned());
    assert_eq!(
        lines(&with_port(&inside), columns),
        lines(&with_port(&ours), columns)
    );

    let end = |text: &str| {
        let (address, port) = text.rsplit_once(':').expect("a port");
        let address = address.trim_matches(['[', ']']);
        (address.to_owned(), port.replace('*', "0"))
    };
    let by_ss = namespace.command("ss", "-Hanptu");
    let by_ss = by_ss.lines().map(|line| {
        assert!(line.contains(&format!("pid={},", std::process::id())), "{line}");
        let words: Vec<_> = line.split_whitespace().collect();
        let state = if words[1] == "ESTAB" {
            "established"
        } else {
            "listen"
        };
        let ((address, port), (_, remote_port)) = (end(words[4]), end(words[5]));
        format!("{} {state} {address} {port} {remote_port}", words[0])
    });
    let (internet, mut others): (Vec<_>, Vec<_>) = ours.into_iter().partition(|row| row["port"] != 0);
    assert_eq!(internet.len(), 6);
    assert_eq!(
        lines(&internet, "protocol state address port remote_port"),
        by_ss.collect()
    );
    // The namespace's runtime has a pair of Unix sockets, and starting `ss` opens another one for a moment.
    others.retain(|row| row["state"] != "established");
    let by_ss = namespace.command("ss", "-Hanwx0");
    let unconnected = by_ss.lines().filter(|line| !line.contains("ESTAB"));
    assert_eq!(unconnected.count(), others.len(), "{by_ss}");
    let expected = [
        "packet listen  3".to_owned(),
        "raw listen 0.0.0.0 1".to_owned(),
        format!("unix listen {} null", path.display()),
    ];
    assert_eq!(
        lines(&others, "protocol state address protocol_number"),
        expected.into()
    );
    let unlisted = rows(
        "sockets",
        json!({"pid": [std::process::id()], "protocol": ["netlink"]}),
    );
    assert_eq!(lines(&unlisted, "state"), ["unlisted".to_owned()].into());
}

fn sockets_name_the_shell_that_reads_a_connection() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("binds");
    let address = listener.local_addr().expect("bound");
    let connection = OwnedFd::from(TcpStream::connect(address).expect("connects"));
    let shell = Shell::start(Command::new("/bin/sh").stdin(connection), "true");
    let found = rows(
        "sockets",
        json!({"pid": [shell.0.id()], "remote_port": [address.port()]}),
    );
    let exe = std::fs::canonicalize("/bin/sh").expect("there");
    let expected = format!("tcp established 127.0.0.1 0 {}", exe.display());
    assert_eq!(
        lines(&found, "protocol state remote_address fd exe"),
        [expected].into()
    );
    let process = rows("processes", json!({"pid": [shell.0.id()]}));
    assert_eq!(
        lines(&found, "start_ticks user"),
        lines(&process, "start_ticks user")
    );
}

fn sockets_of_a_namespace_without_a_process_are_listed() {
    with_own_mounts(|| {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let namespace = Namespace::new();
        let _listener = namespace.run(|_| TcpListener::bind("127.0.0.1:8004").expect("binds"));
        let source = format!("/proc/self/task/{}/ns/net", namespace.tid);
        let inode = rustix::fs::stat(&source).expect("there").st_ino;
        rustix::mount::mount_bind(&source, file.path()).expect("mounts");
        drop(namespace);
        wait::until_blocking("the end of the thread", || !Path::new(&source).exists());
        let found = rows(
            "sockets",
            json!({"net_namespace": [inode], "pid": [std::process::id()]}),
        );
        rustix::mount::unmount(file.path(), rustix::mount::UnmountFlags::DETACH).expect("unmounts");
        assert_eq!(lines(&found, "state port"), ["listen 8004".to_owned()].into());
    });
}

fn processes_agree_with_ps() {
    crate::needs::require(rustix::process::geteuid().is_root(), "root");
    let shell = Shell::start(Command::new("/bin/sh").uid(65_534).stdin(Stdio::piped()), "true");
    let by_ps = || tool("ps", "-eo pid=,ppid=,ruid=,euid=");
    let (before, ours, after) = (by_ps(), rows("processes", json!({})), by_ps());
    let steady: BTreeSet<_> = before.intersection(&after).cloned().collect();
    assert!(steady.contains(&format!("{} {} 65534 65534", shell.0.id(), std::process::id())));
    // A process such as sshd changes its effective user for moments, so only these are compared for all.
    let start = |line: &String| Vec::from_iter(line.split(' ').take(2)).join(" ");
    let listed = lines(&ours, "pid parent");
    assert_eq!(
        Vec::from_iter(steady.iter().map(start).filter(|line| !listed.contains(line))),
        [""; 0]
    );

    let own = Vec::from_iter(ours.iter().filter(|row| row["pid"] == shell.0.id()).cloned());
    let arguments = format!(
        "-ww -p {} -o ruid=,euid=,user:32=,comm=,nlwp=,args=",
        shell.0.id()
    );
    assert_eq!(
        lines(&own, "uid euid user name threads cmdline"),
        tool("ps", &arguments)
    );
    let parent = ours
        .iter()
        .find(|row| row["pid"] == std::process::id())
        .expect("listed");
    assert_eq!(own[0]["ancestors"][0], parent["name"]);
    assert_eq!(own[0]["ancestors"][1], parent["ancestors"][0]);
}

fn processes_show_deleted_programs_and_those_in_memory() {
    let folder = tempfile::tempdir().expect("a folder");
    let (deleted, odd) = (folder.path().join("sh"), folder.path().join("x (deleted)"));
    std::fs::copy("/bin/sh", &deleted).expect("copied");
    std::fs::hard_link(&deleted, &odd).expect("linked");
    let memory = rustix::fs::memfd_create("quiet", rustix::fs::MemfdFlags::CLOEXEC).expect("made");
    let in_memory = format!("/proc/{}/fd/{}", std::process::id(), memory.as_raw_fd());
    let program = std::fs::read("/bin/sh").expect("reads");
    std::fs::write(&in_memory, &program).expect("written");
    let shells = [Shell::of(&deleted), Shell::of(&odd), Shell::of(in_memory)];
    std::fs::remove_file(&deleted).expect("removed");

    let pids = Vec::from_iter(shells.iter().map(|shell| shell.0.id()));
    let output = ask(
        |_| {},
        json!({"table": "processes", "include": ["hash"], "equals": {"pid": pids}}),
    );
    let sha256 = hex::encode(Sha256::digest(&program));
    let expected = [
        format!("{} false false {sha256}", deleted.display()),
        format!("{} true false {sha256}", odd.display()),
        format!("/memfd:quiet false true {sha256}"),
    ];
    let found = output["rows"].as_array().expect("a list");
    assert_eq!(lines(found, "exe on_disk in_memory sha256"), expected.into());
}

fn processes_give_private_columns_only_on_request() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let mut command = Command::new("/bin/sh");
    command.env_clear().env("TOKEN", "a b").stdin(Stdio::piped());
    let shell = Shell::start(&mut command, &format!("exec 7<{}", file.path().display()));
    let pid = shell.0.id();
    let plain = rows("processes", json!({"pid": [pid]}));
    assert_eq!(
        lines(&plain, "environment open_files libraries sha256"),
        ["null null null null".to_owned()].into()
    );

    let all = json!({"table": "processes", "include": ["environment", "open_files", "libraries"], "equals": {"pid": [pid]}});
    let row = &ask(|_| {}, all.clone())["rows"][0];
    assert_eq!(row["environment"], json!(["TOKEN=a b"]));
    assert!(
        row["open_files"]
            .as_array()
            .expect("a list")
            .contains(&json!(file.path())),
        "{row}"
    );
    assert!(row["libraries"].to_string().contains("/libc."), "{row}");

    let unsigned = ask(|host| host.secret_paths = Some(Vec::new()), all);
    assert_eq!(unsigned["rows"][0]["environment"], Value::Null);
    let gap = json!({"path": format!("/proc/{pid}/environ"), "code": "secret"});
    assert!(
        unsigned["gaps"].as_array().expect("a list").contains(&gap),
        "{unsigned}"
    );
    assert_eq!(unsigned["complete"], false);
}

fn processes_that_are_covered_are_a_gap_and_hidden() {
    with_own_mounts(|| {
        let (shell, empty) = (Shell::of("/bin/sh"), tempfile::tempdir().expect("a folder"));
        let (pid, hidden) = (shell.0.id(), || {
            rows("kernel", json!({"kind": ["hidden_process"]}))
        });
        assert_eq!(hidden(), [Value::Null; 0]);
        rustix::mount::mount_bind(empty.path(), format!("/proc/{pid}")).expect("mounts");
        assert_eq!(lines(&hidden(), "pid"), [pid.to_string()].into());
        let output = ask(|_| {}, json!({"table": "processes", "equals": {"pid": [pid]}}));
        assert_eq!(
            output["gaps"],
            json!([{"path": format!("/proc/{pid}/stat"), "code": "hidden"}])
        );
        assert_eq!(output["complete"], false);
    });
}

fn kernel_lists_bpf_programs() {
    let namespace = Namespace::new();
    let began_ms = program::now_ms();
    let _attached = programs::attach(&namespace, c"lo").unwrap_or_else(|| unmet("BPF programs on links"));
    let found = rows("kernel", json!({"kind": ["bpf"], "detail": ["sched_cls"]}));
    // The time of the boot is known to a second.
    let is_new = |row: &Value| {
        row["loaded_ms"]
            .as_u64()
            .is_some_and(|ms| ms.abs_diff(began_ms) < 60_000)
    };
    assert!(found.iter().any(is_new), "{found:?}");
    assert_eq!(
        lines(&rows("kernel", json!({"kind": ["kernel"]})), "name"),
        tool("uname", "-r")
    );
}

fn mounts_agree_with_findmnt() {
    with_own_mounts(|| {
        let folder = tempfile::tempdir().expect("a folder");
        let point = folder.path().join("a b");
        std::fs::create_dir(&point).expect("made");
        rustix::mount::mount("named", &point, "tmpfs", rustix::mount::MountFlags::NOEXEC, None)
            .expect("mounts");
        let (ours, theirs) = (
            rows("mounts", json!({})),
            tool(
                "findmnt",
                "-ln -F /proc/self/mountinfo -o TARGET,FSTYPE,VFS-OPTIONS",
            ),
        );
        rustix::mount::unmount(&point, rustix::mount::UnmountFlags::DETACH).expect("unmounts");
        assert_eq!(lines(&ours, "path type flags"), theirs);
        assert!(lines(&ours, "path device").contains(&format!("{} named", point.display())));
    });
}

fn network_has_what_ip_added() {
    let namespace = Namespace::new();
    for command in [
        "link add one address 02:00:00:00:00:01 type veth peer name two",
        "link set one up promisc on",
        "link set two up",
        "addr add 192.0.2.1/24 dev one",
        "route add default nexthop via 192.0.2.2 nexthop via 192.0.2.3",
        "route add blackhole 198.51.100.0/24 table 7",
        "route add 2001:db8::/32 dev one metric 5",
        "neigh add 192.0.2.2 lladdr 02:00:00:00:00:02 dev one",
    ] {
        namespace.ip(command);
    }
    let found = namespace.run(|_| rows("network", json!({})));
    for (columns, line) in [
        (
            "kind interface mac state promiscuous",
            "interface one 02:00:00:00:00:01 up true",
        ),
        ("kind interface promiscuous", "interface two false"),
        ("kind address interface", "address 192.0.2.1/24 one"),
        ("kind address gateway interface", "route 0.0.0.0/0 192.0.2.2 one"),
        ("kind address gateway interface", "route 0.0.0.0/0 192.0.2.3 one"),
        ("address type route_table", "198.51.100.0/24 blackhole 7"),
        ("address interface metric", "2001:db8::/32 one 5"),
        (
            "kind address mac state",
            "neighbour 192.0.2.2 02:00:00:00:00:02 permanent",
        ),
    ] {
        assert!(
            lines(&found, columns).contains(line),
            "{line} is not in {found:#?}"
        );
    }
}
