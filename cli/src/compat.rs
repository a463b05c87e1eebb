//! What only programs that were written for older versions need.

use std::ffi::OsString;

use catalogue::RunsOn;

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
