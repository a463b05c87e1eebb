//! The arguments of `policy` and `stop`.

use clap::{Args, Subcommand};

use super::example;

#[derive(Debug, Subcommand)]
pub enum Policy {
    /// Show when two approvers are needed, who can approve, and how much of each cap is used.
    Show,
    /// Change the policy. Lower caps apply at once. Other changes wait for two approvers, with exit code 6.
    ///
    /// A change that waits has the code `approval_needed` and the approval's id. The second approval applies it.
    #[command(after_help = example(r#"cordon policy set --hosts-per-run 80 --reason "the fleet has doubled""#))]
    Set(SetPolicy),
    /// Check whether a person may use a command, and show why. Nothing is run. The exit code is 5 if not.
    ///
    /// A command's name alone tests the role. With hosts, a run, evidence, an approval or a playbook, it also tests
    /// the scope and says what would wait for approvers. Commands that work offline are answered without the cluster.
    #[command(after_help = example("cordon policy test bob run cancel\ncordon policy test bob \"run start contain.yaml --input hosts=web-1\""))]
    Test {
        person: String,
        /// A `cordon` command, with or without its arguments. Quotes are optional.
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<String>,
    },
}

#[derive(Debug, Args)]
pub struct SetPolicy {
    /// The roles that may approve. They replace the current ones.
    #[arg(long, value_name = "ROLE,...", value_delimiter = ',')]
    pub approver_roles: Vec<String>,
    /// The share of the fleet that one person may change with one run.
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub fleet_percent: Option<u32>,
    /// How long approvers have to answer.
    #[arg(long, value_name = "DURATION", value_parser = catalogue::parse_duration)]
    pub expires: Option<u64>,
    /// Cap on the hosts that a run and its sub-playbooks change.
    #[arg(long, value_name = "N")]
    pub hosts_per_run: Option<u32>,
    /// Cap on the hosts that all runs change within an hour.
    #[arg(long, value_name = "N")]
    pub hosts_per_hour: Option<u32>,
    /// Cap on the hosts that are isolated at once.
    #[arg(long, value_name = "N")]
    pub hosts_isolated: Option<u32>,
    #[command(flatten)]
    pub guards: super::SetGuards,
    /// Why, for the approvers and the audit.
    #[arg(long)]
    pub reason: String,
}

#[derive(Debug, Args)]
pub struct Stop {
    /// Halt all runs, interrupt their tasks, and start nothing more. Does not ask.
    #[arg(long, required_unless_present = "lift")]
    pub all: bool,
    /// Lift the stop, so that the runs continue.
    #[arg(long, conflicts_with = "all")]
    pub lift: bool,
    /// Why. Everybody sees it in `cordon status`.
    #[arg(long, required_unless_present = "lift")]
    pub reason: Option<String>,
}

fn percent(text: &str) -> Result<u32, String> {
    let number = text.trim().trim_end_matches('%').trim_end().parse().ok();
    number
        .filter(|percent| *percent <= 100)
        .ok_or_else(|| "write a whole number from 0 to 100, such as 10 or 10%".to_owned())
}
