//! Coordinators name the field of a request or the input of a playbook that is wrong. People typed a flag.

use clap::{ArgMatches, Command, parser::ValueSource};

use crate::error::CliError;

/// Rewords a coordinator's refusal with the flags of the command line that caused it.
pub fn name_in(error: &mut CliError, command: &Command, given: &ArgMatches) {
    if let Some((name, given)) = given.subcommand()
        && let Some(command) = command.find_subcommand(name)
    {
        return name_in(error, command, given);
    }
    let typed = command
        .get_arguments()
        .filter(|argument| given.value_source(argument.get_id().as_str()) == Some(ValueSource::CommandLine));
    // With `--input`, the inputs are not flags of their own.
    let takes_inputs = command
        .get_arguments()
        .any(|argument| argument.get_long() == Some("input"));
    for flag in typed.filter_map(|argument| argument.get_long()) {
        let (start, rest) = match error.server_code.as_deref() {
            Some("playbook") if !takes_inputs => match error.what.split_once(&format!("input `{flag}`")) {
                Some((start, rest)) => (start, rest.strip_prefix(": ").unwrap_or(rest).trim_start()),
                None => continue,
            },
            Some("invalid") => match error.what.split_once(": ") {
                Some((field, rest)) if is_field_of(field, flag) => ("", rest),
                _ => continue,
            },
            _ => return,
        };
        error.what = match rest.strip_prefix("it ").unwrap_or(rest) {
            rest if rest.starts_with("must ") => format!("{start}`--{flag}` {rest}"),
            _ => format!("{start}`--{flag}`: {rest}"),
        };
        // The coordinator's hint speaks of fields and files.
        error.hint = None;
    }
}

/// Whether a request's field, such as `peer_endpoint`, takes its value from this flag.
fn is_field_of(field: &str, flag: &str) -> bool {
    let field = field.replace(['_', ' '], "-");
    field
        .strip_prefix(flag)
        .is_some_and(|end| ["", "s", "-id", "-ms", "-endpoint"].contains(&end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_name_the_flag_that_was_typed() {
        let short = "error[E0504]: input `reason`: must have at least 8 characters";
        for (line, code, what, expected) in [
            (
                "agent isolate a --reason x",
                "playbook",
                short,
                "error[E0504]: `--reason` must have at least 8 characters",
            ),
            (
                "run start a.yaml --watch",
                "playbook",
                "input `watch`: no",
                "input `watch`: no",
            ),
            (
                "evidence list --run x",
                "invalid",
                "run_id: not a UUID",
                "`--run`: not a UUID",
            ),
            (
                "evidence list --agent x",
                "invalid",
                "run_id: not a UUID",
                "run_id: not a UUID",
            ),
            (
                "hook create a --retry-window 1s",
                "invalid",
                "retry window: it must be longer",
                "`--retry-window` must be longer",
            ),
        ] {
            let mut error = CliError {
                server_code: Some(code.to_owned()),
                ..CliError::invalid(what)
            };
            let words = ["cordon"].into_iter().chain(line.split(' '));
            name_in(
                &mut error,
                &crate::command(),
                &crate::command().get_matches_from(words),
            );
            assert_eq!(error.what, expected);
        }
    }
}
