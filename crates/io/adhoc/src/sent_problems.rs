//! Reads the compiler's problems from a coordinator's answer, for playbooks that the user has not written.
//!
//! The protocol has these problems only as rendered text. This module takes the stable code from its fixed position
//! there, because a message can quote a user's text that looks like a code.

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

/// The message of the first error with this code, in the display of [`playbook::Problems`].
fn message_of<'a>(problems: &'a str, code: &str) -> Option<&'a str> {
    let heading = format!("error[{code}]: ");
    problems.lines().find_map(|line| line.strip_prefix(&heading))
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
}
