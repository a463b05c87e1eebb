//! The arguments of `approval`.

use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub enum Approval {
    /// List pending approvals and questions, the newest first.
    List {
        /// Include those that have ended.
        #[arg(long)]
        all: bool,
        #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
        run: String,
        #[arg(long, default_value_t = 50)]
        limit: u32,
    },
    /// Show a request: its effect on each host, who has answered, and how many answers are missing.
    Show { id: u64 },
    /// Approve a request. It may need other approvers too.
    Approve(AnswerArgs),
    /// Deny a request. One denial overrides all approvals.
    Deny(AnswerArgs),
    /// Fill in the form of a question.
    Answer {
        #[command(flatten)]
        say: AnswerArgs,
        /// A form field. Use JSON if its type needs JSON. A single list item can be given without brackets.
        #[arg(long, value_name = "NAME=VALUE")]
        set: Vec<String>,
    },
    /// Follow pending requests until interrupted.
    Watch,
}

#[derive(Debug, Args)]
pub(crate) struct AnswerArgs {
    pub id: u64,
    /// The reason. It is recorded with your name.
    #[arg(long)]
    pub reason: String,
    /// The binding that `show` printed. Any other one is refused [default: the current binding]
    #[arg(long, value_name = "HASH")]
    pub binding: Option<String>,
}
