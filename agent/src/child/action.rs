//! Runs read-only actions in a child process.
//!
//! Reading files and processes can block in the kernel forever, for example on an unreachable share or a failed disk. A
//! stuck process can be abandoned. A stuck thread would stop the agent from exiting and releasing the journal lock for
//! its successor. The agent therefore starts a copy of itself, sends the request over a socket, and reads lines of
//! JSON. The child then waits for the next request.
//!
//! The child parses files that an intruder may have written, so it confines itself to reading.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use catalogue::{HostAction, Reuse};
use confine::channel::{self, Socket};
use confine::child::ExitReason;
use confine::handover::{receive_item, send_item};
use confine::sandbox::{self, Limits};
use futures::FutureExt;
use futures::future::BoxFuture;
use host::ActionError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _};
use tokio_util::sync::CancellationToken;

use crate::actions;
use crate::attempt::AttemptKey;
use crate::child::pool::{Pool, Rights, enters_containers};
use crate::child::process::Process;
use crate::context::{Context, CoordinatorProbe, Environment, EvidenceSink, Receipt};

/// The limit on a child's output for one task: an escaped 64 KiB result plus its upload requests.
const ANSWERS_BYTES_MAX: u64 = 4 << 20;
/// The limit on a child's private memory. The largest set of indicators has 100 MiB.
pub(super) const MEMORY_BYTES_MAX: u64 = 2 << 30;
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
    cluster_level: u32,
    /// The size of the evidence that the task names. Its bytes follow the line of the order.
    evidence_bytes: usize,
}

/// A message from the child, one per line.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    /// The child is confined, and will die with the agent.
    Confined,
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

/// Runs the action in a child, which is abandoned if it hangs.
///
/// # Errors
/// The action's own; `not_responding` when the kernel holds too many children already.
pub(crate) async fn run(
    pool: &Pool,
    action: &str,
    reuse: Reuse,
    context: Context,
) -> Result<Value, ActionError> {
    // A child has no connection to the cluster.
    let evidence = match HostAction::named(action) {
        Some(HostAction::HostCheck) => actions::host_check::fetch_checks(&context).await?,
        Some(HostAction::ScanIndicators) => actions::scan_indicators::fetch_set(&context).await?,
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
        cluster_level: context.environment.record.cluster_level(),
    };
    let broken = |error: io::Error| ActionError::io("talking to the action's child process", &error);
    let order = to_line(&order).map_err(broken)?;
    let session = async {
        let rights = Rights::of(action, reuse, &context);
        let mut process = match pool.take(&rights, context.timeout) {
            Some(process) => process,
            None => Process::start(context.timeout, context.environment.status.clone()).await?,
        };
        let began = Instant::now();
        let Some(answer) = talk(&mut process, [order, evidence], &context)
            .await
            .map_err(broken)?
        else {
            let ended = process.end().await.map_err(broken)?;
            let code = match ended.reason {
                ExitReason::Crash => "panicked",
                limit => limit.code(),
            };
            let message = format!("the action's child process crashed: {}", ended.message);
            return Err(ActionError::new(code, message));
        };
        // A slower task may have given up on a thread that is stuck in the kernel.
        let is_healthy = answer.is_ok() && began.elapsed() < host::process::ANSWER_WITHIN;
        if is_healthy && reuse != Reuse::Never && !enters_containers(&context.parameters) {
            pool.keep(process, rights);
        }
        match HostAction::named(action) {
            Some(HostAction::HostQuery) => Ok(actions::record::await_evictions(&context, answer?).await),
            _ => answer,
        }
    };
    let answer = context.cancel.run_until_cancelled(session).await;
    answer.ok_or_else(ActionError::cancelled)?
}

/// Sends the request, and serves the child until its action has ended. None: the child gave no valid answer.
async fn talk(
    process: &mut Process,
    input: [Vec<u8>; 2],
    context: &Context,
) -> io::Result<Option<Result<Value, ActionError>>> {
    for part in input {
        // If the child has ended already, its output ends too.
        let _ = process.pipes.input.write_all(&part).await;
    }
    let mut lines = (&mut process.pipes.output).take(ANSWERS_BYTES_MAX).split(b'\n');
    while let Some(line) = lines.next_segment().await? {
        match serde_json::from_slice(&line) {
            Ok(Message::Confined) => {}
            Ok(Message::Ended(ended)) => return Ok(Some(ended.map_err(ActionError::from))),
            Ok(Message::Keep) => {
                let (EvidenceMetadata { path, size_bytes_max }, mut sent) =
                    receive_item(&process.pipes.socket)?.ok_or(io::ErrorKind::UnexpectedEof)?;
                let file = sent.pop().ok_or(io::ErrorKind::InvalidData)?;
                let (key, cancel) = (context.key.clone(), context.cancel.clone());
                let evidence = &context.environment.evidence;
                let kept = evidence.put(key, file, path, size_bytes_max, cancel).await;
                let receipt = to_line(&kept.map_err(Problem::from))?;
                process.pipes.input.write_all(&receipt).await?;
            }
            Err(_) => break,
        }
    }
    Ok(None)
}

fn to_line(message: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(message)?;
    line.push(b'\n');
    Ok(line)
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

/// The child's entry point: answers one request after another, until the agent ends it.
///
/// # Errors
/// It was not started by an agent, or could not be confined.
pub fn main(lifetime_s: Option<OsString>) -> anyhow::Result<()> {
    let lifetime_s = lifetime_s.and_then(|text| text.to_str()?.parse::<u64>().ok());
    let lifetime_s = lifetime_s.context("expected the child's lifetime in seconds")?;
    let processors = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    sandbox::allow_no_seccomp(sandbox::enter_read_only(Limits {
        memory_bytes_max: MEMORY_BYTES_MAX,
        // The agent ends the child before it can have used this.
        cpu_s_max: lifetime_s * processors,
    }))?;
    // This fails if the agent has died already.
    send(&Message::Confined)?;
    let socket = Arc::new(channel::to_parent()?);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()?;
    while let Some(order) = receive::<ChildRequest>()? {
        let mut evidence = vec![0; order.evidence_bytes];
        io::stdin().read_exact(&mut evidence)?;
        let agent = Arc::new(Agent {
            socket: socket.clone(),
            evidence: Mutex::new(evidence),
        });
        let action = order.action.clone();
        let ended = runtime.block_on(actions::run(&action, order.into_context(agent)));
        send(&Message::Ended(ended.map_err(Problem::from)))?;
    }
    Ok(())
}

fn send(said: &Message) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(&to_line(said)?)?;
    stdout.flush()
}

/// The agent's next line. None: it has closed the socket.
fn receive<T: DeserializeOwned>() -> io::Result<Option<T>> {
    let line = io::stdin().lines().next().transpose()?;
    Ok(line.map(|line| serde_json::from_str(&line)).transpose()?)
}

impl ChildRequest {
    fn into_context(self, agent: Arc<Agent>) -> Context {
        let environment = Environment {
            secret_paths: self.secret_paths,
            roots: self.roots,
            ..Environment::without_policy(self.state_dir, agent.clone(), agent)
        };
        environment.record.set_cluster_level(self.cluster_level);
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
    socket: Arc<Socket>,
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
            let kept = EvidenceMetadata { path, size_bytes_max };
            send_item(&self.socket, &kept, &[&file]).map_err(broken)?;
            send(&Message::Keep).map_err(broken)?;
            // This blocks the child's runtime, so receipts cannot be mixed up.
            let kept: Option<Result<Receipt, Problem>> = receive().map_err(broken)?;
            let kept = kept.ok_or_else(ActionError::cancelled)?;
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
