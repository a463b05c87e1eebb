//! Reads the compiler's problems from a coordinator's answer, for playbooks that the user has not written.
//!
//! The protocol has these problems only as rendered text. This module takes the stable code from its fixed position
//! there, because a message can quote a user's text that looks like a code.

const NO_UNDO: &str = "W0401";
const UNKNOWN_HOST: &str = "E0511";
const EMPTY_TARGET_SET: &str = "E0512";

/// Why a plan has no hosts.
#[derive(Debug, PartialEq, Eq)]
pub enum TargetProblem<'a> {
    /// A name or a selection cannot be resolved, for this reason.
    Unresolved(&'a str),
    /// The target set has no host.
    Empty,
}

impl TargetProblem<'_> {
    /// Reads the message of a refused plan. None: it was refused for another reason.
    pub fn parse(refusal: &str) -> Option<TargetProblem<'_>> {
        match message_of(refusal, UNKNOWN_HOST).and_then(|message| message.split_once("`: ")) {
            Some((_target_set, why)) => Some(TargetProblem::Unresolved(why)),
            None => message_of(refusal, EMPTY_TARGET_SET).map(|_| TargetProblem::Empty),
        }
    }
}

/// Removes the warning that advises the author of a playbook to add an undo. A job gets no other from the compiler.
pub fn remove_undo_advice(warnings: &mut Vec<String>) {
    warnings.retain(|warning| code_of(warning) != Some(NO_UNDO));
}

/// The step that a warning of a plan is about.
pub(crate) fn step_of(warning: &str) -> Option<&str> {
    warning.strip_prefix("step ")?.split([' ', ':']).next()
}

/// The message of the first error with this code, in the display of [`playbook::Problems`].
fn message_of<'a>(problems: &'a str, code: &str) -> Option<&'a str> {
    let heading = format!("error[{code}]: ");
    problems.lines().find_map(|line| line.strip_prefix(&heading))
}

/// The code in a text of [`playbook::Problem::in_line`].
fn code_of(warning: &str) -> Option<&str> {
    let (place, _hint) = warning.rsplit_once(" (line ")?.1.split_once(')')?;
    Some(place.split_once("; ")?.1)
}

#[cfg(test)]
mod tests {
    use playbook::{Place, Problem, Problems};

    use super::*;

    fn problem(code: &'static str, message: &str) -> Problem {
        Problem {
            code,
            place: Place::default(),
            message: message.to_owned(),
            hint: "fix it".to_owned(),
        }
    }

    #[test]
    fn target_problem_ignores_a_code_in_a_message() {
        for (code, message, expected) in [
            (
                "E0511",
                "target set `all`: no web-9",
                Some(TargetProblem::Unresolved("no web-9")),
            ),
            (
                "E0512",
                "target set `all` has no host",
                Some(TargetProblem::Empty),
            ),
            ("E0504", "input `sha256`: `AE0511E0512` is too short", None),
        ] {
            let refusal = Problems::new(vec![problem(code, message)], "").to_string();
            assert_eq!(TargetProblem::parse(&refusal), expected);
        }
    }

    #[test]
    fn remove_undo_advice_keeps_a_warning_that_quotes_the_code() {
        let other = "step cut: the device W0401 is protected";
        let mut warnings = vec![problem("W0401", "it has no undo").in_line(), other.to_owned()];
        remove_undo_advice(&mut warnings);
        assert_eq!(warnings, [other]);
    }
}
