//! What a person should know about a plan before it runs.

/// One warning of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    pub kind: WarningKind,
    /// The name of the step that it is about. None: it is about the whole run.
    pub step: Option<String>,
    /// For people. It names the step too.
    pub text: String,
}

/// The warnings that some callers treat differently from the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WarningKind {
    /// The compiler advises the playbook's author to add an undo.
    NoUndo,
    /// A target set has no host.
    EmptyTargetSet,
    Other,
}

impl Warning {
    /// A warning about the whole run.
    pub fn of_run(text: String) -> Warning {
        Warning {
            kind: WarningKind::Other,
            step: None,
            text,
        }
    }

    /// A warning about the step with this name.
    pub fn of_step(step: &str, text: String) -> Warning {
        Warning {
            step: Some(step.to_owned()),
            ..Warning::of_run(text)
        }
    }

    /// The compiler's warnings about the playbook with this text.
    pub fn of_compiler(problems: &[playbook::Problem], text: &str) -> Vec<Warning> {
        let steps = playbook::steps_of(problems, text);
        let convert = |(problem, step): (&playbook::Problem, Option<String>)| Warning {
            kind: match problem.code {
                playbook::NO_UNDO => WarningKind::NoUndo,
                _ => WarningKind::Other,
            },
            step,
            text: problem.in_line(),
        };
        problems.iter().zip(steps).map(convert).collect()
    }
}
