//! What `compare` measures Cordon against. Every peer listens on loopback only, and checks that it lost no work.

pub mod restate;

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use tokio::process::{Child, Command};

/// Members of a peer's cluster, as many as Cordon's.
const NODES: usize = 3;
/// How long a peer may take to start.
const START_MAX: Duration = Duration::from_secs(180);
/// The end of a log that an error shows.
const LOG_LINES: usize = 5;

/// The processes of a peer and their folder. Dropping it kills them.
struct Servers {
    children: Vec<Child>,
    folder: tempfile::TempDir,
}

impl Servers {
    fn new() -> anyhow::Result<Servers> {
        Ok(Servers {
            children: Vec::new(),
            folder: tempfile::tempdir()?,
        })
    }

    fn folder(&self) -> &Path {
        self.folder.path()
    }

    fn log(&self, number: usize) -> PathBuf {
        self.folder().join(format!("{number}.log"))
    }

    fn spawn(&mut self, command: &mut Command) -> anyhow::Result<()> {
        let log = std::fs::File::create(self.log(self.children.len()))?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let child = command.kill_on_drop(true).spawn();
        self.children
            .push(child.with_context(|| format!("starting {:?}", command.as_std().get_program()))?);
        Ok(())
    }

    /// Repeats a request until the servers answer it.
    async fn ready<T>(&mut self, ask: impl AsyncFn() -> anyhow::Result<T>) -> anyhow::Result<T> {
        let give_up = Instant::now() + START_MAX;
        loop {
            let error = match tokio::time::timeout(Duration::from_secs(10), ask()).await {
                Ok(Ok(answer)) => return Ok(answer),
                Ok(Err(error)) => error,
                Err(elapsed) => elapsed.into(),
            };
            let is_gone = |child: &mut Child| !matches!(child.try_wait(), Ok(None));
            let gone = self.children.iter_mut().position(is_gone);
            if gone.is_some() || Instant::now() > give_up {
                let log = std::fs::read_to_string(self.log(gone.unwrap_or(0)))?;
                let lines: Vec<&str> = log.lines().collect();
                let end = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
                return Err(error.context(format!("the peer does not start; its log ends:\n{end}")));
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }

    fn processor_us(&self) -> anyhow::Result<u64> {
        crate::processor::used_us(self.children.iter().map(Child::id))
    }

    /// The same for the members of its cluster alone, which are started first.
    fn nodes_us(&self) -> anyhow::Result<u64> {
        crate::processor::used_by_others_us(self.children.iter().take(NODES).map(Child::id))
    }

    /// Waits for the end of the processes, so that they take nothing from the next measurement.
    async fn stop(mut self) -> anyhow::Result<()> {
        for child in &mut self.children {
            child.kill().await?;
        }
        Ok(())
    }
}

/// Addresses on loopback that are free now.
fn free_addresses(count: usize) -> anyhow::Result<Vec<String>> {
    let listeners = (0..count).map(|_| TcpListener::bind("127.0.0.1:0"));
    let listeners = listeners.collect::<Result<Vec<_>, _>>()?;
    let addresses = listeners
        .iter()
        .map(|listener| Ok(listener.local_addr()?.to_string()));
    addresses.collect()
}

/// Looks a program up in `PATH`.
pub fn find_program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let mut candidates = std::env::split_paths(&path).map(|folder| folder.join(name));
    candidates.find(|candidate| candidate.is_file())
}
