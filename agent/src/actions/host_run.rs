//! `host.run`: runs a program of the host, where the host's own policy names this action. `host.diagnose` is the
//! same for the commands that the policy lists.
//!
//! No shell interprets the arguments, unless the program is a shell. The program does not inherit the agent's
//! environment; it gets a standard `PATH`. At the deadline its whole process group is killed. If it exits on its own,
//! its background processes keep running.

use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use catalogue::host::Exited;
use host::threads::blocking;
use host::tool::PROGRAM_PATH;
use host::{ActionError, ExactPath};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;

use super::parameters;
use crate::context::Context;

/// The limit on captured standard output, measured after JSON escaping.
const STDOUT_BYTES_MAX: usize = 32 * 1024;
/// The limit on captured standard error, measured after JSON escaping.
const STDERR_BYTES_MAX: usize = 16 * 1024;
/// The limit on standard error quoted in a failure message.
const QUOTED_CHARS_MAX: usize = 500;
/// How long to wait for output after the program exits. A background process may hold the pipes open.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

type Parameters = catalogue::host::Run;

/// Runs the action.
///
/// # Errors
/// `not_found`, `denied` or `io` if the program cannot start; `exit_code` if its exit code is not accepted. After
/// `signal` or `cancelled` (which includes the deadline), the program may still have done its work.
pub async fn run(context: Context) -> Result<Exited, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters)?;
    if context.cancel.is_cancelled() {
        return Err(ActionError::cancelled());
    }
    // Spawning reads the executable, which can hang on an unreachable share.
    let runtime = tokio::runtime::Handle::current();
    let starting = blocking({
        let parameters = parameters.clone();
        move || {
            let _runtime = runtime.enter();
            start(&parameters)
        }
    });
    let mut child = tokio::select! {
        started = starting => started?,
        () = context.cancel.cancelled() => {
            let message = "the task was stopped while the program was starting; the program may still start";
            return Err(ActionError::new("cancelled", message).uncertain());
        }
    };
    let group = child.id().and_then(|id| Pid::from_raw(id as i32));
    let stdout = CapturedOutput::of(child.stdout.take(), STDOUT_BYTES_MAX);
    let stderr = CapturedOutput::of(child.stderr.take(), STDERR_BYTES_MAX);
    let stdin = child.stdin.take();
    let feed = tokio::spawn(async move {
        if let Some(mut stdin) = stdin {
            // The write fails if the program has exited or closed its input.
            let _ = stdin.write_all(parameters.stdin.as_bytes()).await;
        }
    });
    let ended = tokio::select! {
        ended = child.wait() => Some(ended),
        () = context.cancel.cancelled() => None,
    };
    feed.abort();
    let Some(ended) = ended else {
        if let Some(group) = group {
            // The group may have exited already.
            let _ = kill_process_group(group, Signal::KILL);
        }
        let _ = child.wait().await;
        let message = "the program was killed before it finished, and may have taken effect";
        return Err(ActionError::new("cancelled", message).uncertain());
    };
    let status = ended.map_err(|error| ActionError::io("waiting for the program", &error).uncertain())?;
    let (stdout, stdout_cut) = stdout.whole().await;
    let (stderr, stderr_cut) = stderr.whole().await;
    let told = || match stderr.trim() {
        "" => String::new(),
        said => format!(": {}", values::first_chars(said, QUOTED_CHARS_MAX)),
    };
    match status.code() {
        Some(exit_code) if parameters.accept.contains(&exit_code) => Ok(Exited {
            exit_code,
            truncated: stdout_cut || stderr_cut,
            stdout,
            stderr,
        }),
        Some(exit_code) => Err(ActionError::new(
            "exit_code",
            format!("the program ended with {exit_code}{}", told()),
        )),
        None => Err(ActionError::new(
            "signal",
            format!("a signal ended the program ({status}){}", told()),
        )
        .uncertain()),
    }
}

fn start(parameters: &Parameters) -> Result<Child, ActionError> {
    let program = parameters.program.display();
    Command::new(&parameters.program)
        .args(&parameters.arguments)
        .env_clear()
        .env("PATH", PROGRAM_PATH)
        .current_dir("/")
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => {
                ActionError::new("not_found", format!("{program} or its interpreter was not found"))
            }
            std::io::ErrorKind::PermissionDenied => {
                ActionError::new("denied", format!("{program} cannot be run: {error}"))
            }
            _ => ActionError::io(&format!("starting {program}"), &error),
        })
}

/// Captures the start of an output stream and drains the rest, so that the program never blocks on a write.
struct CapturedOutput {
    kept: Arc<Mutex<(Vec<u8>, bool)>>,
    reads: JoinHandle<()>,
    bytes_max: usize,
}

impl CapturedOutput {
    fn of(source: Option<impl AsyncRead + Unpin + Send + 'static>, bytes_max: usize) -> CapturedOutput {
        let kept = Arc::new(Mutex::new((Vec::new(), false)));
        let to = kept.clone();
        let reads = tokio::spawn(async move {
            let Some(mut source) = source else { return };
            let mut buffer = [0; 8 * 1024];
            while let Ok(read @ 1..) = source.read(&mut buffer).await {
                let mut kept = to.lock().unwrap_or_else(PoisonError::into_inner);
                let room = (bytes_max - kept.0.len()).min(read);
                kept.0.extend_from_slice(&buffer[..room]);
                kept.1 |= room < read;
            }
        });
        CapturedOutput {
            kept,
            reads,
            bytes_max,
        }
    }

    /// Returns the text, with invalid UTF-8 escaped, and whether it is truncated.
    async fn whole(mut self) -> (String, bool) {
        let is_whole = tokio::time::timeout(DRAIN_TIMEOUT, &mut self.reads).await.is_ok();
        self.reads.abort();
        let kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let (text, cut) = fit_escaped(&ExactPath::new(&kept.0).path, self.bytes_max);
        (text, cut || kept.1 || !is_whole)
    }
}

/// Truncates `text` to `bytes_max` bytes of JSON. Also returns whether anything was removed.
fn fit_escaped(text: &str, bytes_max: usize) -> (String, bool) {
    let mut bytes = 0;
    let kept: String = text
        .chars()
        .take_while(|character| {
            bytes += match character {
                '"' | '\\' | '\n' | '\r' | '\t' => 2,
                '\0'..='\x1f' => 6,
                other => other.len_utf8(),
            };
            bytes <= bytes_max
        })
        .collect();
    let cut = kept.len() < text.len();
    (kept, cut)
}
