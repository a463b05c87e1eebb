//! The arguments of `run`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub enum Run {
    /// Start a playbook.
    Start(Start),
    /// List runs, the newest first.
    List {
        #[arg(long, default_value_t = 50)]
        limit: u32,
        /// Only runs that have not ended.
        #[arg(long)]
        active: bool,
    },
    /// Show a run with its steps.
    Show {
        id: String,
        /// Also show the tasks.
        #[arg(long)]
        tasks: bool,
    },
    /// Follow a run until it ends. The exit code is 1 unless it succeeded.
    Watch { id: String },
    /// Show a run's history: who did what, and when.
    Timeline {
        id: String,
        /// Start after this sequence number.
        #[arg(long, default_value_t = 0)]
        after: u64,
        /// The maximum number of entries.
        #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=100_000))]
        limit: u32,
    },
    /// Explain in one sentence why a run, step or task is waiting, or why it ended as it did.
    Explain {
        id: String,
        /// A step, or a task as named by `run show --tasks` [default: the whole run]
        #[arg(value_name = "STEP[/ITEM]", default_value = "", hide_default_value = true)]
        step: String,
        /// The host, item or number of one of the step's tasks [default: the whole step]
        #[arg(value_name = "HOST|ITEM", default_value = "", hide_default_value = true)]
        task: String,
    },
    /// Replay a run from the log, and check that every decision and the result are the same. The exit code is 1
    /// if something differs, and 6 if the log no longer has the whole run.
    Replay { id: String },
    #[command(flatten)]
    RunCommand(RunCommand),
}

#[derive(Debug, Args)]
pub struct Start {
    #[command(flatten)]
    pub asked: PlanArgs,
    /// Start the run only if its plan has this hash, which `cordon playbook plan` prints last.
    #[arg(long, value_name = "HASH", value_parser = sha256)]
    pub plan: Option<String>,
    /// Follow the run until it ends. The exit code is 1 unless it succeeded.
    #[arg(long)]
    pub watch: bool,
    /// Do not ask for confirmation, even if the run does more than observe.
    #[arg(long)]
    pub confirm: bool,
}

/// What would run.
#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    /// A file, library:NAME, published:NAME or published:NAME@VERSION.
    #[arg(value_name = "FILE|library:NAME|published:NAME")]
    pub playbook: String,
    /// An input, read as JSON if valid and as text otherwise. For a list, repeat the flag (-i hosts=web-1 -i hosts=web-2),
    /// use JSON (-i 'hosts=["web-1","web-2"]'), or name a file (-i hashes=@iocs.txt, -i hashes=@iocs.csv#COLUMN).
    #[arg(short, long = "input", value_name = "NAME=VALUE")]
    pub inputs: Vec<String>,
    /// A JSON file with an object of inputs; --input overrides it.
    #[arg(long, value_name = "FILE")]
    pub inputs_file: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub enum RunCommand {
    /// Cancel a run. Waiting tasks do not start; running tasks are stopped if possible.
    Cancel {
        id: String,
        #[arg(long)]
        reason: String,
        /// Also undo the run's steps, in reverse order of completion. Shows the plan and asks first.
        #[arg(long)]
        rollback: bool,
        /// Do not ask for confirmation.
        #[arg(long, requires = "rollback")]
        confirm: bool,
    },
    /// Undo the steps of a finished run, in reverse order of completion. Shows the plan and asks first.
    Rollback {
        id: String,
        #[arg(long)]
        reason: String,
        /// Do not ask for confirmation.
        #[arg(long)]
        confirm: bool,
    },
    /// Pause a run. No new tasks start; tasks that are running on hosts continue.
    Pause {
        id: String,
        #[arg(long)]
        reason: String,
    },
    /// Resume a paused run.
    Resume { id: String },
    /// Retry the tasks that failed, expired or never started. The run may be active or finished.
    Retry {
        id: String,
        /// Only this step's tasks.
        #[arg(long, default_value = "", hide_default_value = true)]
        step: String,
        /// Also retry tasks whose outcome is unknown. An agent that had started to change its host refuses; start a new run in that case.
        #[arg(long)]
        unknown: bool,
    },
    /// Record the outcome of a task whose outcome is unknown.
    Settle {
        id: String,
        /// The task, as `run show --tasks` names it.
        #[arg(value_name = "STEP/ITEM", value_parser = task_name)]
        task: (String, u32),
        #[arg(long = "as", value_name = "OUTCOME")]
        outcome: Settled,
        /// How you determined the outcome.
        #[arg(long)]
        reason: String,
    },
}

/// The outcome of a task.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Settled {
    /// The task took effect.
    Succeeded,
    /// The task did not take effect.
    Failed,
}

impl Settled {
    pub fn as_str(self) -> &'static str {
        match self {
            Settled::Succeeded => "succeeded",
            Settled::Failed => "failed",
        }
    }
}

/// The step and the item that `STEP/ITEM` names.
fn task_name(text: &str) -> Result<(String, u32), String> {
    text.split_once('/')
        .and_then(|(step, item)| Some((step.to_owned(), item.parse().ok()?)))
        .filter(|(step, _)| !step.is_empty())
        .ok_or_else(|| "a task is STEP/ITEM, such as isolate/3".to_owned())
}

/// A hash in hex, as it is printed.
fn sha256(text: &str) -> Result<String, String> {
    let is_hash = text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash
        .then(|| text.to_ascii_lowercase())
        .ok_or_else(|| "a plan's hash is 64 hex digits".to_owned())
}
