//! Real networks for tests: namespaces of the test's own, in which `host` has a link to `coordinator` and one to
//! `other`.
//!
//! A namespace is a thread that left the machine's: it vanishes with the thread, and nothing of the
//! machine's own network is ever touched.

pub mod frames;
pub mod programs;

use std::future::Future;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use agent::context::{Context, CoordinatorProbe, Environment};
use agent::isolation::{IsolationGuard, Restored, restore};
use agent::status::HostStatus;
use futures::FutureExt;
use futures::future::BoxFuture;
use host::ActionError;
use rustix::thread::{UnshareFlags, gettid};
use serde_json::{Value, json};

use crate::needs::{require, unmet};
use crate::support::{Shelf, context, environment, run};

pub type Job = Box<dyn FnOnce(&tokio::runtime::Runtime) + Send>;

pub struct Namespace {
    jobs: Sender<Job>,
    pub tid: i32,
}

impl Namespace {
    pub fn new() -> Self {
        let (jobs, inbox) = channel::<Job>();
        let (say_tid, tid) = channel();
        std::thread::spawn(move || {
            #[expect(
                deprecated,
                reason = "only the flags for files and file systems make it unsafe"
            )]
            let entered = rustix::thread::unshare(UnshareFlags::NEWNET);
            say_tid
                .send(entered.map(|()| gettid().as_raw_nonzero().get()))
                .expect("the test waits");
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .expect("a runtime");
            for job in inbox {
                job(&runtime);
            }
        });
        let tid = tid.recv().expect("started");
        let tid = tid.unwrap_or_else(|error| unmet(format!("root, for a network namespace: {error}")));
        let namespace = Namespace { jobs, tid };
        namespace.ip("link set lo up");
        namespace
    }

    /// Runs a closure in the namespace.
    pub fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&tokio::runtime::Runtime) -> T + Send + 'static,
    ) -> T {
        let (answer, answered) = channel();
        let job: Job = Box::new(move |runtime| {
            // A test that has failed waits no more.
            let _ = answer.send(work(runtime));
        });
        self.jobs.send(job).expect("the namespace is there");
        answered.recv().expect("the work did not panic")
    }

    pub fn block_on<T: Send + 'static, F: Future<Output = T>>(
        &self,
        work: impl FnOnce() -> F + Send + 'static,
    ) -> T {
        self.run(move |runtime| runtime.block_on(work()))
    }

    pub fn command(&self, program: &'static str, arguments: &str) -> String {
        let arguments: Vec<String> = arguments.split_whitespace().map(str::to_owned).collect();
        self.run(move |_| {
            let output = Command::new(program).args(&arguments).output().expect("starts");
            let errors = String::from_utf8_lossy(&output.stderr).into_owned();
            assert!(output.status.success(), "{program} {arguments:?}: {errors}");
            String::from_utf8_lossy(&output.stdout).into_owned()
        })
    }

    pub fn ip(&self, arguments: &str) {
        self.command("ip", arguments);
    }

    pub fn nft(&self, arguments: &str) -> String {
        self.command("nft", arguments)
    }

    /// Answers each byte with itself, over TCP, until the test ends.
    pub fn serve_tcp(&self, address: &'static str) {
        self.run(move |_| {
            let listener = TcpListener::bind(address).expect("binds");
            std::thread::spawn(move || {
                for stream in listener.incoming().flatten() {
                    std::thread::spawn(move || {
                        let mut reader = stream.try_clone().expect("cloned");
                        let mut byte = [0u8; 1];
                        while reader.read_exact(&mut byte).is_ok() && (&stream).write_all(&byte).is_ok() {}
                    });
                }
            });
        });
    }

    pub fn serve_udp(&self, address: &'static str) {
        self.run(move |_| {
            let socket = UdpSocket::bind(address).expect("binds");
            std::thread::spawn(move || {
                let mut bytes = [0u8; 16];
                while let Ok((count, from)) = socket.recv_from(&mut bytes) {
                    // An isolated peer cannot be answered.
                    let _ = socket.send_to(&bytes[..count], from);
                }
            });
        });
    }

    /// Sends UDP to an address without a pause, until what this gives is dropped.
    pub fn flood(&self, address: &str) -> Flood {
        let address: SocketAddr = address.parse().expect("an address");
        self.run(move |_| {
            let socket = UdpSocket::bind("0.0.0.0:0").expect("binds");
            let going = Arc::new(AtomicBool::new(true));
            let goes_on = going.clone();
            let thread = std::thread::spawn(move || {
                // Once at least, and not more than a link takes.
                for sent in 0.. {
                    // Refused while the host is isolated.
                    let _ = socket.send_to(b"out", address);
                    if !goes_on.load(Ordering::Relaxed) && sent > 10 {
                        break;
                    }
                    std::thread::sleep(Duration::from_micros(500));
                }
            });
            Flood {
                going,
                thread: Some(thread),
            }
        })
    }

    pub fn connect(&self, address: &str) -> Option<TcpStream> {
        let address: SocketAddr = address.parse().expect("an address");
        self.run(move |_| {
            TcpStream::connect_timeout(&address, wait::silence())
                .ok()
                .filter(echoes)
        })
    }

    pub fn reaches(&self, address: &str) -> bool {
        self.connect(address).is_some()
    }

    pub fn reaches_by_udp(&self, address: &str) -> bool {
        let address: SocketAddr = address.parse().expect("an address");
        self.run(move |_| {
            let socket = UdpSocket::bind("0.0.0.0:0").expect("binds");
            socket.set_read_timeout(Some(wait::silence())).expect("set");
            let mut bytes = [0u8; 16];
            socket.send_to(b"ping", address).is_ok() && socket.recv(&mut bytes).is_ok()
        })
    }
}

/// See [`Namespace::flood`].
pub struct Flood {
    going: Arc<AtomicBool>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl Drop for Flood {
    fn drop(&mut self) {
        self.going.store(false, Ordering::Relaxed);
        self.thread.take().map(std::thread::JoinHandle::join);
    }
}

pub fn echoes(stream: &TcpStream) -> bool {
    stream.set_read_timeout(Some(wait::silence())).expect("set");
    let mut byte = [0u8; 1];
    let mut stream = stream;
    stream.write_all(b"x").is_ok() && stream.read_exact(&mut byte).is_ok() && byte == *b"x"
}

/// Asks the coordinator's echo over a new connection.
pub struct EchoProbe(SocketAddr);

impl CoordinatorProbe for EchoProbe {
    fn probe(&self, within: Duration) -> BoxFuture<'_, Result<(), String>> {
        async move {
            match tokio::time::timeout(within, tokio::net::TcpStream::connect(self.0)).await {
                Ok(Ok(_)) => Ok(()),
                Ok(Err(error)) => Err(error.to_string()),
                Err(_) => Err("no answer".to_owned()),
            }
        }
        .boxed()
    }
}

pub struct World {
    pub host: Namespace,
    pub coordinator: Namespace,
    pub other: Namespace,
    pub state: tempfile::TempDir,
}

pub const COORDINATOR: &str = "10.9.1.1:7401";
pub const COORDINATOR_V6: &str = "[fd00:9:1::1]:7401";
pub const OTHER: &str = "10.9.2.1:80";
pub const OTHER_V6: &str = "[fd00:9:2::1]:80";
pub const OTHER_UDP: &str = "10.9.2.1:9000";

impl World {
    pub fn new() -> Self {
        let is_installed = |program| Command::new(program).arg("-V").output().is_ok();
        require(
            is_installed("nft") && is_installed("ip"),
            "root, and nft and ip on PATH",
        );
        let world = World {
            host: Namespace::new(),
            coordinator: Namespace::new(),
            other: Namespace::new(),
            state: tempfile::tempdir().expect("a folder"),
        };
        world.bring_up(["hc", "ho"]);
        world
            .host
            .run(|_| std::fs::write("/proc/sys/net/ipv4/ip_forward", "1").expect("set"));
        world.coordinator.serve_tcp("0.0.0.0:7401");
        world.coordinator.serve_tcp("[fd00:9:1::1]:7401");
        world.coordinator.serve_tcp("0.0.0.0:80");
        world.other.serve_tcp("0.0.0.0:80");
        world.other.serve_tcp("[fd00:9:2::1]:80");
        world.other.serve_udp("0.0.0.0:9000");
        world.host.serve_tcp("0.0.0.0:22");
        // A link that has just come up may lose its first packets.
        for address in [COORDINATOR, COORDINATOR_V6, OTHER, OTHER_V6] {
            wait::until_blocking(address, || world.host.reaches(address));
        }
        world
    }

    /// Gives the host its links, under these names.
    pub fn bring_up(&self, names: [&str; 2]) {
        for (link, peer, net) in [(names[0], &self.coordinator, 1), (names[1], &self.other, 2)] {
            self.host.ip(&format!(
                "link add {link} type veth peer name h0 netns {}",
                peer.tid
            ));
            for (namespace, link, end) in [(&self.host, link, 2), (peer, "h0", 1)] {
                namespace.ip(&format!("addr add 10.9.{net}.{end}/24 dev {link}"));
                namespace.ip(&format!("addr add fd00:9:{net}::{end}/64 dev {link} nodad"));
                namespace.ip(&format!("link set {link} up"));
            }
            peer.ip(&format!("route add default via 10.9.{net}.2"));
        }
    }

    /// The host as it is after a reboot: the same state folder, no rules, and no links yet.
    pub fn reboot(&mut self) {
        for peer in [&self.coordinator, &self.other] {
            peer.ip("link del h0");
        }
        self.host = Namespace::new();
        let file = self.state.path().join("isolation.json");
        let boot_id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").expect("reads");
        let text = std::fs::read_to_string(&file)
            .expect("reads")
            .replace(boot_id.trim(), "another");
        // The checksum at its end no longer fits.
        std::fs::write(&file, text.trim_end()).expect("written");
    }

    /// Looks once at what should be in force.
    pub fn restore(&self) -> Result<Restored, ActionError> {
        let state = self.state.path().to_owned();
        self.host.block_on(move || async move { restore(&state).await })
    }

    /// Holds the isolation as the agent does, and reports it to `status`.
    pub fn hold(&self, status: &HostStatus) -> IsolationGuard {
        let (state, status) = (self.state.path().to_owned(), status.clone());
        self.host.run(move |_| IsolationGuard::start(&state, status))
    }

    pub fn environment(&self, coordinators: &[&str]) -> Environment {
        let first = coordinators[0].parse().expect("an address");
        Environment {
            state_dir: self.state.path().to_owned(),
            coordinators: coordinators.iter().map(|text| (*text).to_owned()).collect(),
            probe: Arc::new(EchoProbe(first)),
            ..environment(&[], &Arc::new(Shelf::default()))
        }
    }

    pub fn act(
        &self,
        action: &'static str,
        environment: Environment,
        parameters: Value,
    ) -> Result<Value, &'static str> {
        self.act_in(action, context(environment, parameters))
    }

    pub fn act_in(&self, action: &'static str, context: Context) -> Result<Value, &'static str> {
        self.host.block_on(move || async move {
            run(action, context).await.map_err(|error| {
                eprintln!("{action}: {error}");
                error.code
            })
        })
    }

    pub fn isolate(&self, ttl: &str) -> Value {
        self.isolate_but(ttl, &["coordinator"])
    }

    pub fn isolate_but(&self, ttl: &str, allow: &[&str]) -> Value {
        let environment = self.environment(&[COORDINATOR, COORDINATOR_V6]);
        let parameters = json!({"mode": "network", "allow": allow, "ttl": ttl, "confirm_within": "10s"});
        self.act("host.isolate", environment, parameters)
            .expect("isolates")
    }

    /// As a step of this run.
    pub fn isolate_by(&self, run_id: &str, ttl: &str, allow: &[&str]) -> Value {
        let parameters = json!({"mode": "network", "allow": allow, "ttl": ttl, "confirm_within": "10s"});
        let mut context = context(self.environment(&[COORDINATOR]), parameters);
        context.key.run_id = run_id.to_owned();
        self.act_in("host.isolate", context).expect("isolates")
    }

    /// Undoes what this run ordered.
    pub fn undo(&self, run_id: &str) -> Value {
        let mut context = context(self.environment(&[COORDINATOR]), json!({}));
        context.key.run_id = run_id.to_owned();
        context.is_undo = true;
        self.act_in("host.release", context).expect("undoes")
    }

    pub fn release(&self) -> Value {
        self.act(
            "host.release",
            self.environment(&[COORDINATOR]),
            json!({"reason": "test"}),
        )
        .expect("releases")
    }

    /// The warnings of an isolation, without those that this machine always earns: by its nft and kernel, or by a
    /// container that denies `bpf`.
    pub fn warnings(&self, output: &Value) -> Vec<String> {
        let warnings = output["warnings"].as_array().expect("a list").iter();
        let mut warnings: Vec<String> = warnings
            .map(|warning| warning.as_str().expect("a text").to_owned())
            .collect();
        let is_guarded = !warnings.iter().any(|one| one == "egress_guard_off");
        assert_eq!(is_guarded, self.can_guard_sent_frames(), "{output:#}");
        warnings.retain(|one| one != "egress_guard_off" && one != "programs_not_looked_for");
        warnings
    }

    /// nft 1.0.1 and Linux 5.16.
    pub fn can_guard_sent_frames(&self) -> bool {
        self.nft_takes(
            "add table netdev t; add chain netdev t c { type filter hook egress device \"lo\" priority 0; }",
        )
    }

    /// nft 1.0 and Linux 5.12: nobody else can remove such a table.
    pub fn can_own_tables(&self) -> bool {
        self.nft_takes("add table inet t { flags owner; }")
    }

    /// Waits for the second copy of the rules; false: this host can have none.
    pub fn until_copied(&self) -> bool {
        let can = self.can_own_tables();
        if can {
            wait::until_blocking("the second copy of the rules", || {
                self.host.nft("list tables").contains("cordon_held")
            });
        }
        can
    }

    fn nft_takes(&self, commands: &'static str) -> bool {
        self.host.run(move |_| {
            let output = Command::new("nft").args(["-c", commands]).output();
            output.expect("starts").status.success()
        })
    }

    pub fn has_our_tables(&self) -> bool {
        self.host.nft("list tables").contains("cordon")
    }
}
