//! Runs each read-only action in its own process.
//!
//! Reading files and processes can block in the kernel forever, for example on an unreachable share or a failed disk. A
//! stuck process can be abandoned. A stuck thread would stop the agent from exiting and releasing the journal lock for
//! its successor. The agent therefore starts a copy of itself, sends the request over a socket, and reads lines of
//! JSON. Closing the socket ends the child.
//!
//! The child parses files that an intruder may have written, so it confines itself to reading.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::pin::pin;
use std::process::ChildStdout;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use confine::child::{self, Child, ExitReason};
use confine::handover::{receive_item, send_item};
use confine::sandbox::{self, Limits};
use futures::FutureExt;
use futures::future::BoxFuture;
use host::ActionError;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use crate::actions;
use crate::attempt::AttemptKey;
use crate::child::arguments::{ACTION, CHILD_ARGUMENT, EXIT_FAILED};
use crate::context::{Context, CoordinatorProbe, Environment, EvidenceSink, Receipt};
use crate::status::HostStatus;

/// The actions that run in a child. They change nothing.
const IN_A_CHILD: &[&str] = &[
    "file.find",
    "file.hash",
    "host.check",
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
/// The limit on a child's private memory. The largest set of indicators has 100 MiB.
const MEMORY_BYTES_MAX: u64 = 2 << 30;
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

/// A file to upload, and where its receipt goes.
type Upload = (File, EvidenceMetadata, oneshot::Sender<Result<Receipt, Problem>>);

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
        "host.check" => actions::host_check::fetch_checks(&context).await?,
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
    let mut command = child::command("cordon-agent-child");
    command.args([CHILD_ARGUMENT, ACTION]);
    let (uploads, wanted) = mpsc::channel(1);
    let (answer, reaped) = child::supervise(command, move |child, stdout| {
        talk(child, stdout, [order, evidence], &uploads)
    });
    let over = CancellationToken::new();
    let _guard = over.clone().drop_guard();
    tokio::spawn(hold_place(
        place,
        over,
        reaped,
        context.environment.status.clone(),
    ));
    let session = async { tokio::join!(answer, upload_all(wanted, &context)).0 };
    let answer = context.cancel.run_until_cancelled(session).await;
    answer
        .ok_or_else(ActionError::cancelled)?
        .flatten()
        .map_err(broken)?
}

/// Sends the request, and serves the child until its action has ended.
fn talk(
    child: &mut Child,
    stdout: ChildStdout,
    input: [Vec<u8>; 2],
    uploads: &mpsc::Sender<Upload>,
) -> io::Result<Result<Value, ActionError>> {
    for part in input {
        // If the child has ended already, its error is read below.
        let _ = child.socket.write_all(&part);
    }
    // Do not read to EOF: a child thread stuck in the kernel keeps the pipe open.
    for line in BufReader::new(stdout.take(ANSWERS_BYTES_MAX)).split(b'\n') {
        match serde_json::from_slice(&line?) {
            Ok(Message::Ended(ended)) => return Ok(ended.map_err(ActionError::from)),
            Ok(Message::Keep) => {
                let (metadata, mut sent) =
                    receive_item(&child.socket)?.ok_or(io::ErrorKind::UnexpectedEof)?;
                let file = sent.pop().ok_or(io::ErrorKind::InvalidData)?;
                let (reply, kept) = oneshot::channel();
                uploads
                    .blocking_send((file, metadata, reply))
                    .map_err(io::Error::other)?;
                let receipt = serde_json::to_string(&kept.blocking_recv().map_err(io::Error::other)?)?;
                writeln!(child.socket, "{receipt}")?;
            }
            Err(_) => break,
        }
    }
    let ended = child.end();
    let code = match ended.reason {
        ExitReason::Crash => "panicked",
        limit => limit.code(),
    };
    let message = format!("the action's child process crashed: {}", ended.message);
    Ok(Err(ActionError::new(code, message)))
}

async fn upload_all(mut wanted: mpsc::Receiver<Upload>, context: &Context) {
    while let Some((file, EvidenceMetadata { path, size_bytes_max }, reply)) = wanted.recv().await {
        let (key, cancel) = (context.key.clone(), context.cancel.clone());
        let evidence = &context.environment.evidence;
        let kept = evidence.put(key, file, path, size_bytes_max, cancel).await;
        // The receiver waits until this is sent or dropped.
        let _ = reply.send(kept.map_err(Problem::from));
    }
}

/// Keeps a child's place until it is reaped, and reports a child that outlasts its action.
async fn hold_place(
    _place: SemaphorePermit<'static>,
    over: CancellationToken,
    reaped: impl Future<Output = ()>,
    status: HostStatus,
) {
    over.cancelled().await;
    let mut reaped = pin!(reaped);
    if tokio::time::timeout(GONE_WITHIN, &mut reaped).await.is_err() {
        report_held(&status, HELD.fetch_add(1, Ordering::SeqCst) + 1);
        reaped.await;
        report_held(&status, HELD.fetch_sub(1, Ordering::SeqCst) - 1);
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
/// It was not started by an agent, or could not be confined.
pub fn main() -> anyhow::Result<()> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let mut line = Vec::new();
    io::stdin().lock().read_until(b'\n', &mut line)?;
    let order: ChildRequest = serde_json::from_slice(&line)?;
    let processors = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    sandbox::allow_no_seccomp(sandbox::enter_read_only(Limits {
        memory_bytes_max: MEMORY_BYTES_MAX,
        // The agent ends the child at its deadline, before it can have used this.
        cpu_s_max: (order.timeout_ms / 1000 + 1) * processors,
    }))?;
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
        .enable_time()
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
            secret_paths: self.secret_paths,
            roots: self.roots,
            ..Environment::without_policy(self.state_dir, agent.clone(), agent)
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
