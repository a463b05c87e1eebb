//! Runs each read-only action in its own process.
//!
//! Reading files and processes can block in the kernel forever, for example on an unreachable share or a failed disk. A
//! stuck process can be abandoned. A stuck thread would stop the agent from exiting and releasing the journal lock for
//! its successor. The agent therefore starts a copy of itself, sends the request over a socket, and reads lines of
//! JSON. Closing the socket ends the child.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use confine::handover::{receive_item, send_item};
use futures::FutureExt;
use futures::future::BoxFuture;
use host::ActionError;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::{Semaphore, SemaphorePermit, mpsc};
use tokio_util::sync::CancellationToken;

use crate::actions;
use crate::addresses::Addresses;
use crate::attempt::AttemptKey;
use crate::child::arguments::{ACTION, CHILD_ARGUMENT, EXIT_FAILED};
use crate::cluster::enrolment::EnrolmentEndpoints;
use crate::context::{Context, CoordinatorProbe, Environment, EvidenceSink, IsolationMode, Receipt};
use crate::status::HostStatus;

/// The actions that run in a child. They change nothing.
const IN_A_CHILD: &[&str] = &[
    "file.find",
    "file.hash",
    "host.info",
    "host.query",
    "process.list",
    "scan.indicators",
];

/// The limit on concurrent children, including those stuck in the kernel.
const CHILDREN_MAX: usize = 24;
static PLACES: Semaphore = Semaphore::const_new(CHILDREN_MAX);

/// Children that were left behind and have not ended.
static HELD: AtomicUsize = AtomicUsize::new(0);
/// The problem code for stuck children in the host's status.
const HELD_PROBLEM: &str = "files_do_not_answer";

/// How long a child may take to be gone once it was killed.
const GONE_WITHIN: Duration = Duration::from_secs(1);

/// The limit on a child's total output: an escaped 64 KiB result plus its upload requests.
const ANSWERS_BYTES_MAX: u64 = 4 << 20;
/// The limit on standard error read from a failed child.
const STDERR_BYTES_MAX: u64 = 4 * 1024;
/// The limit on interned error codes. The catalogue defines fewer.
const CODES_MAX: usize = 256;

#[derive(Serialize, Deserialize)]
struct ChildRequest {
    action: String,
    parameters: Value,
    timeout_ms: u64,
    state_dir: PathBuf,
    roots: Vec<PathBuf>,
    secret_paths: Option<Vec<String>>,
    /// The size of the evidence that the task names. Its bytes follow the line of the order.
    evidence_bytes: usize,
}

/// A message from the child, one per line.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    /// The action has ended.
    Ended(Result<Value, Problem>),
    /// The child has sent a file to upload as evidence. The parent replies with a receipt on one line.
    Keep,
}

/// The metadata sent with a file to upload as evidence.
#[derive(Serialize, Deserialize)]
struct EvidenceMetadata {
    path: Vec<u8>,
    size_bytes_max: u64,
}

/// The serialisable form of an action's error.
#[derive(Serialize, Deserialize)]
struct Problem {
    code: String,
    message: String,
    uncertain: bool,
    output: Value,
}

impl From<ActionError> for Problem {
    fn from(error: ActionError) -> Self {
        Problem {
            code: error.code.to_owned(),
            message: error.message,
            uncertain: error.uncertain,
            output: error.output,
        }
    }
}

impl From<Problem> for ActionError {
    fn from(problem: Problem) -> Self {
        ActionError {
            code: known(problem.code),
            message: problem.message,
            uncertain: problem.uncertain,
            output: problem.output,
        }
    }
}

/// Whether an action is to be done in a child.
pub(crate) fn runs_in_child(action: &str) -> bool {
    IN_A_CHILD.contains(&action)
}

/// Runs the action in a child, which is abandoned if it hangs.
///
/// # Errors
/// The action's own; `not_responding` when the kernel holds too many children already.
pub async fn run(action: &str, context: Context) -> Result<Value, ActionError> {
    let place = PLACES.try_acquire().map_err(|_| {
        let message = format!(
            "{CHILDREN_MAX} earlier read-only tasks on this host are stuck: a network share or a disk does not answer"
        );
        ActionError::new("not_responding", message)
    })?;
    // A child has no connection to the cluster.
    let evidence = match action {
        "scan.indicators" => actions::scan_indicators::fetch_set(&context).await?,
        _ => Vec::new(),
    };
    let order = ChildRequest {
        evidence_bytes: evidence.len(),
        action: action.to_owned(),
        parameters: context.parameters.clone(),
        timeout_ms: context.timeout.as_millis() as u64,
        state_dir: context.environment.state_dir.clone(),
        roots: context.environment.roots.clone(),
        secret_paths: context.environment.secret_paths.clone(),
    };
    let broken = |error: io::Error| ActionError::io("starting the action's child process", &error);
    let mut order = serde_json::to_vec(&order).map_err(|error| broken(error.into()))?;
    order.push(b'\n');
    let (ours, theirs) = UnixStream::pair().map_err(broken)?;
    // Avoid the executable's path: an upgrade may have replaced the file since the agent started.
    let child = Command::new("/proc/self/exe")
        .arg0("cordon-agent-child")
        .args([CHILD_ARGUMENT, ACTION])
        .env_clear()
        .current_dir("/")
        .stdin(Stdio::from(OwnedFd::from(theirs)))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(broken)?;
    let mut running = RunningChild {
        child: Some((child, place)),
        status: context.environment.status.clone(),
    };
    tokio::select! {
        answer = running.run_session(ours, [order, evidence], &context) => answer.map_err(broken)?,
        () = context.cancel.cancelled() => Err(ActionError::cancelled()),
    }
}

/// A running child. Dropping it kills the child and reaps it in the background.
struct RunningChild {
    child: Option<(Child, SemaphorePermit<'static>)>,
    status: HostStatus,
}

impl RunningChild {
    async fn run_session(
        &mut self,
        socket: UnixStream,
        input: [Vec<u8>; 2],
        context: &Context,
    ) -> io::Result<Result<Value, ActionError>> {
        let Some((child, _)) = &mut self.child else {
            return Err(io::ErrorKind::NotConnected.into());
        };
        let (Some(stdout), Some(stderr)) = (&mut child.stdout, &mut child.stderr) else {
            return Err(io::ErrorKind::NotConnected.into());
        };
        socket.set_nonblocking(true)?;
        let files = socket.try_clone()?;
        let mut socket = tokio::net::UnixStream::from_std(socket)?;
        for part in input {
            // If the child has ended already, its error is read below.
            let _ = socket.write_all(&part).await;
        }
        let mut stdout = BufReader::new(stdout.take(ANSWERS_BYTES_MAX));
        loop {
            // Do not read to EOF: a child thread stuck in the kernel keeps the pipe open.
            let mut line = Vec::new();
            stdout.read_until(b'\n', &mut line).await?;
            match serde_json::from_slice(&line) {
                Ok(Message::Ended(ended)) => return Ok(ended.map_err(ActionError::from)),
                Ok(Message::Keep) => {
                    let (kept, mut sent) =
                        receive_item::<EvidenceMetadata>(&files)?.ok_or(io::ErrorKind::UnexpectedEof)?;
                    let file = sent.pop().ok_or(io::ErrorKind::InvalidData)?;
                    let evidence = &context.environment.evidence;
                    let (key, cancel) = (context.key.clone(), context.cancel.clone());
                    let kept = evidence
                        .put(key, file, kept.path, kept.size_bytes_max, cancel)
                        .await;
                    let mut receipt = serde_json::to_vec(&kept.map_err(Problem::from))?;
                    receipt.push(b'\n');
                    socket.write_all(&receipt).await?;
                }
                Err(_) => break,
            }
        }
        let mut said = Vec::new();
        let mut stderr = stderr.take(STDERR_BYTES_MAX);
        // On a timeout, use the text read so far.
        let _ = tokio::time::timeout(GONE_WITHIN, stderr.read_to_end(&mut said)).await;
        let said = String::from_utf8_lossy(&said);
        let said = said.lines().next().unwrap_or("no error message");
        let message = format!("the action's child process crashed: {said}");
        Ok(Err(ActionError::new("panicked", message)))
    }
}

impl Drop for RunningChild {
    fn drop(&mut self) {
        let Some((mut child, place)) = self.child.take() else {
            return;
        };
        // The child may have exited already.
        let _ = child.start_kill();
        let status = self.status.clone();
        tokio::spawn(async move {
            if tokio::time::timeout(GONE_WITHIN, child.wait()).await.is_err() {
                report_held(&status, HELD.fetch_add(1, Ordering::SeqCst) + 1);
                let _ = child.wait().await;
                report_held(&status, HELD.fetch_sub(1, Ordering::SeqCst) - 1);
            }
            drop(place);
        });
    }
}

fn report_held(status: &HostStatus, held: usize) {
    if held == 0 {
        return status.clear(HELD_PROBLEM);
    }
    let message = "file access on this host hangs: a network share or a disk does not answer. \
         Unmount it (umount -f -l), or check the disk";
    status.raise(HELD_PROBLEM, message);
}

/// Interns an error code. There are few codes, so leaking each once is cheap.
fn known(code: String) -> &'static str {
    static KNOWN: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(code) = known.get(code.as_str()) {
        return code;
    }
    if known.len() >= CODES_MAX {
        return "internal";
    }
    let code: &'static str = code.leak();
    known.insert(code);
    code
}

/// The child's entry point: reads the request, runs the action and writes the result.
///
/// # Errors
/// It was not started by an agent.
pub fn main() -> anyhow::Result<()> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let mut line = Vec::new();
    io::stdin().lock().read_until(b'\n', &mut line)?;
    let order: ChildRequest = serde_json::from_slice(&line)?;
    let mut evidence = vec![0; order.evidence_bytes];
    io::stdin().lock().read_exact(&mut evidence)?;
    let (receipt, receipts) = mpsc::unbounded_channel();
    // The agent keeps the socket open while it waits for the result, so exit on EOF.
    std::thread::spawn(move || {
        for line in io::stdin().lock().lines().map_while(Result::ok) {
            // The receiver is gone once the action has ended.
            let _ = receipt.send(line);
        }
        std::process::exit(i32::from(EXIT_FAILED));
    });
    let agent = Arc::new(Agent {
        socket,
        evidence: Mutex::new(evidence),
        receipts: tokio::sync::Mutex::new(receipts),
    });
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let action = order.action.clone();
    let ended = runtime.block_on(actions::run(&action, order.into_context(agent)));
    // A stuck thread must not delay the result.
    runtime.shutdown_background();
    send(&Message::Ended(ended.map_err(Problem::from)))?;
    Ok(())
}

fn send(said: &Message) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    writeln!(stdout, "{}", serde_json::to_string(said)?)?;
    stdout.flush()
}

impl ChildRequest {
    fn into_context(self, agent: Arc<Agent>) -> Context {
        let environment = Environment {
            state_dir: self.state_dir,
            coordinators: Vec::new(),
            addresses: Addresses::default(),
            enrolment: EnrolmentEndpoints::in_memory(&[]),
            evidence: agent.clone(),
            probe: agent,
            isolation: IsolationMode::Check,
            isolation_allow: None,
            isolation_ttl_max: None,
            secret_paths: self.secret_paths,
            agent_id: String::new(),
            protected_users: Vec::new(),
            protected: Default::default(),
            backups: Default::default(),
            roots: self.roots,
            status: HostStatus::default(),
        };
        Context {
            key: AttemptKey {
                run_id: String::new(),
                step: String::new(),
                item: 0,
                attempt: 1,
                token: 0,
            },
            parameters: self.parameters,
            // The agent ends the child instead.
            cancel: CancellationToken::new(),
            timeout: Duration::from_millis(self.timeout_ms),
            is_undo: false,
            environment: Arc::new(environment),
        }
    }
}

/// The agent, which talks to the coordinators in place of its child.
struct Agent {
    /// The evidence that came with the order, until the action takes it.
    evidence: Mutex<Vec<u8>>,
    socket: UnixStream,
    receipts: tokio::sync::Mutex<mpsc::UnboundedReceiver<String>>,
}

impl EvidenceSink for Agent {
    fn get(
        &self,
        _key: AttemptKey,
        _sha256: String,
        _size_bytes_max: u64,
        _cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Vec<u8>, ActionError>> {
        let evidence = std::mem::take(&mut *self.evidence.lock().unwrap_or_else(PoisonError::into_inner));
        async { Ok(evidence) }.boxed()
    }

    fn put(
        &self,
        _key: AttemptKey,
        file: File,
        path: Vec<u8>,
        size_bytes_max: u64,
        _cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Receipt, ActionError>> {
        async move {
            let broken = |error: io::Error| ActionError::io("handing evidence to the agent", &error);
            // Upload one file at a time, so that receipts cannot be mixed up.
            let mut receipts = self.receipts.lock().await;
            let kept = EvidenceMetadata { path, size_bytes_max };
            send_item(&self.socket, &kept, &[&file]).map_err(broken)?;
            send(&Message::Keep).map_err(broken)?;
            let receipt = receipts.recv().await.unwrap_or_default();
            let kept: Result<Receipt, Problem> =
                serde_json::from_str(&receipt).map_err(|error| broken(error.into()))?;
            kept.map_err(ActionError::from)
        }
        .boxed()
    }
}

impl CoordinatorProbe for Agent {
    fn probe(&self, _within: Duration) -> BoxFuture<'_, Result<(), String>> {
        async { Err("a child process cannot reach a coordinator".to_owned()) }.boxed()
    }
}
