//! The work that is watched, and the processor time that it takes.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::Command;

use anyhow::ensure;
use recording::ActionKind;
use rustix::thread::{CpuSet, sched_getcpu, sched_setaffinity};
use serde_json::{Value, json};

use super::ROLE;
use super::watchers::Watcher;

const CLIENTS: u32 = 20;
const PAGE_END: &str = "</html>";
const NGINX: &str = "user root; pid nginx.pid; events {}
http {
    access_log access.log; sendfile on; tcp_nopush on;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    server { listen 127.0.0.1:8080; root .; }
}";

#[derive(Clone, Copy)]
pub enum Work {
    Compile,
    KeptRequest,
    SingleRequest,
    Execution,
    Connection,
}

impl Work {
    pub const ALL: [Work; 5] = [
        Work::Compile,
        Work::KeptRequest,
        Work::SingleRequest,
        Work::Execution,
        Work::Connection,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Work::Compile => "a compile of a small C file",
            Work::KeptRequest => "a request to nginx, 100 on each connection",
            Work::SingleRequest => "a request to nginx on a new connection",
            Work::Execution => "an execution",
            Work::Connection => "a connection with its accept",
        }
    }

    /// Returns the nanoseconds and the stored bytes for one unit of the work. They include the watcher's own processes.
    pub fn measure(self, scale: u32, mut watcher: Option<&mut dyn Watcher>) -> anyhow::Result<Value> {
        let (units, kind, units_per_event) = match self {
            Work::Compile => (2 * scale, ActionKind::Execute, 1),
            Work::KeptRequest => (2000 * scale.max(5), ActionKind::Accept, 100),
            Work::SingleRequest => (1000 * scale.max(5), ActionKind::Accept, 1),
            Work::Execution => (1000, ActionKind::Execute, 1),
            Work::Connection => (1000 * scale.max(5), ActionKind::Connect, 1),
        };
        let mut stored = || {
            watcher
                .as_mut()
                .map(|watcher| anyhow::Ok((watcher.settle()?, watcher.count(kind)?)))
                .transpose()
        };
        let (before, before_ns) = (stored()?, others_ns()?);
        match self {
            Work::Compile => repeat(units, "gcc -O2 -c unit.c -o unit-$n.o")?,
            Work::KeptRequest | Work::SingleRequest => request(units, units_per_event)?,
            // The arguments differ, so the recorder folds none.
            Work::Execution => repeat(
                units,
                "/bin/true --input /srv/orders/$((n * 2654435761 % 4294967296)).csv",
            )?,
            Work::Connection => shell(&format!("./copy {ROLE} connections {units}"))?,
        }
        let (after, after_ns) = (stored()?, others_ns()?);
        let mut measured = json!({"ns": (after_ns - before_ns) as f64 / f64::from(units)});
        if let Some(((bytes_before, events_before), (bytes, events))) = before.zip(after) {
            ensure!(
                events - events_before >= units / units_per_event,
                "{}: events are missing",
                self.name()
            );
            measured["bytes"] = json!((bytes - bytes_before) as f64 / f64::from(units));
        }
        Ok(measured)
    }
}

/// Fills the current folder, and starts nginx. That ends with the namespace or the machine.
pub fn prepare() -> anyhow::Result<()> {
    // On several processors, the time depends on where the scheduler puts each process.
    let mut processor = CpuSet::new();
    processor.set(sched_getcpu());
    sched_setaffinity(None, &processor)?;
    // The work is that of a service, also if a login starts the benchmark.
    fs::write("/proc/self/loginuid", u32::MAX.to_string())?;
    // The recorder takes this program for the agent and leaves it out, as a client on another host would be.
    fs::copy(std::env::current_exe()?, "copy")?;
    let headers = ["stdio", "stdlib", "string", "unistd"]
        .map(|name| format!("#include <{name}.h>\n"))
        .concat();
    let functions = (2..12)
        .map(|n| format!("void f{n}(char **s) {{ for (; *s; s++) if (strlen(*s) % {n}) puts(*s); }}\n"));
    fs::write("unit.c", headers + &String::from_iter(functions))?;
    fs::write("index.html", "text ".repeat(800) + PAGE_END)?;
    fs::write("nginx.conf", NGINX)?;
    shell("ip link set lo up; gcc -c unit.c; nginx -p \"$PWD\" -c nginx.conf -e error.log")?;
    request(CLIENTS, 1)
}

pub fn connect(count: u32) -> anyhow::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    for _ in 0..count {
        let _client = TcpStream::connect(address)?;
        listener.accept()?;
    }
    Ok(())
}

/// Runs a command of the shell with `n` from 0 to below `count`.
pub fn repeat(count: u32, command: &str) -> anyhow::Result<()> {
    shell(&format!(
        "n=0; while [ $n != {count} ]; do {command}; n=$((n + 1)); done"
    ))
}

pub fn shell(script: &str) -> anyhow::Result<()> {
    ensure!(
        Command::new("sh").args(["-ec", script]).status()?.success(),
        "`{script}` failed"
    );
    Ok(())
}

fn request(count: u32, per_connection: u32) -> anyhow::Result<()> {
    let mut answer = [0; 8192];
    for _ in 0..count / per_connection / CLIENTS {
        let clients: Vec<_> = (0..CLIENTS)
            .map(|_| TcpStream::connect("127.0.0.1:8080"))
            .collect::<Result<_, _>>()?;
        for number in 1..=per_connection {
            let then = if number == per_connection {
                "close"
            } else {
                "keep-alive"
            };
            let request = format!("GET /index.html HTTP/1.1\r\nHost: shop\r\nConnection: {then}\r\n\r\n");
            for mut client in &clients {
                client.write_all(request.as_bytes())?;
            }
            for mut client in &clients {
                let mut length = 0;
                while !answer[..length].ends_with(PAGE_END.as_bytes()) {
                    let read = client.read(&mut answer[length..])?;
                    ensure!(
                        read > 0 && answer.starts_with(b"HTTP/1.1 200"),
                        "nginx did not send the page"
                    );
                    length += read;
                }
            }
        }
    }
    Ok(())
}

/// The processor time of all processes but this one, and of this one's ended children.
#[expect(
    unsafe_code,
    reason = "/proc has the time of ended children only in steps of 10 ms"
)]
fn others_ns() -> anyhow::Result<i64> {
    // SAFETY: zeros are a valid `rusage`, and the call writes only to that.
    let usage = unsafe {
        let mut usage = std::mem::zeroed();
        ensure!(libc::getrusage(libc::RUSAGE_CHILDREN, &raw mut usage) == 0);
        usage
    };
    let mut total_ns = [usage.ru_utime, usage.ru_stime]
        .iter()
        .map(|time| time.tv_sec * 1_000_000_000 + time.tv_usec * 1000)
        .sum();
    for process in procfs::process::all_processes()? {
        for task in process?.tasks()? {
            let task = task?;
            if task.pid.unsigned_abs() != std::process::id() {
                total_ns += task.schedstat()?.sum_exec_runtime.cast_signed();
            }
        }
    }
    Ok(total_ns)
}
