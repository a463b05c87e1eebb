//! What only older coordinators, and programs that were written for older versions, need.

use std::ffi::OsString;

use catalogue::RunsOn;
use proto::v1::{GetPolicyReply, ListAuditReply};

use crate::{error::CliError, exit_codes, output::print_stderr};

/// `--until` is the released name of `--wait-offline`. Beside a measure, people read it as the measure's duration.
pub fn warn_of_until(given: &clap::ArgMatches, words: &[OsString]) {
    let advice = match given.subcommand_name() {
        Some("isolate") => "`--ttl` sets how long the isolation lasts",
        Some("block") => "`--ttl` sets how long the block lasts",
        Some("do" | "lift") => "It does not limit how long the change lasts",
        _ => return,
    };
    // clap does not say which of a flag's names was typed.
    let flags = words.iter().take_while(|word| *word != "--");
    let mut names = flags.filter_map(|word| word.to_str()?.split('=').next());
    if names.any(|name| name == "--until") {
        print_stderr(format_args!(
            "warning: `--until` only sets how long to wait for offline hosts, and is now called `--wait-offline`. {advice}"
        ));
    }
}

/// Released programs know two places, and expect each action in its released one.
pub fn released_place(action: &catalogue::Action) -> RunsOn {
    match (action.runs_on, action.name) {
        (RunsOn::Either, "backup.restore" | "identity.revoke_sessions") => RunsOn::Coordinator,
        (RunsOn::Either, _) => RunsOn::Agent,
        (place, _) => place,
    }
}

/// Released programs expect "not found" from `hunt` for a host outside the scope.
pub fn hunt_refusal(error: CliError) -> CliError {
    match error.server_code.as_deref() {
        Some("out_of_scope") => {
            CliError::new(exit_codes::NOT_FOUND, format!("cannot search: {}", error.what))
                .with_hint("`cordon agent list` shows the hosts in your scope and their labels")
        }
        _ => error,
    }
}

/// A coordinator that does not say where the audit begins ignores all filters but the run.
pub fn ignores_audit_filters(reply: &ListAuditReply) -> bool {
    reply.first_sequence == 0 && !reply.records.is_empty()
}

/// A coordinator that reports no rollback window drops the retention times of a change.
pub fn ignores_retention(reply: &GetPolicyReply) -> bool {
    let policy = reply.policy.as_ref();
    policy.is_none_or(|policy| policy.rollback_window_ms.is_none())
}

/// A coordinator that reports no console URL, not even an empty one, drops that of a change.
pub fn ignores_console(reply: &GetPolicyReply) -> bool {
    reply
        .policy
        .as_ref()
        .is_none_or(|policy| policy.console_url.is_none())
}

/// An older coordinator refuses a call that it does not know.
pub fn lacks_call(error: &client::Error) -> bool {
    match error.code.as_deref() {
        Some(code) => code == "not_allowed",
        None => error.kind == client::ErrorKind::Internal,
    }
}
