//! `[[policy.programs]]`: the programs that this host runs as custom actions.

use catalogue::Impact;
use catalogue::custom::program::Program;

/// One entry of the policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedProgram {
    /// As in the action's declaration, word for word.
    pub command: Vec<String>,
    /// The account that runs it.
    pub user: String,
    /// The lowest impact with which it may be ordered. So a stolen coordinator cannot avoid signatures.
    pub impact: Impact,
}

/// The entry that allows a program. The error says how to add one.
pub(crate) fn find<'a>(
    allowed: &'a [AllowedProgram],
    program: &Program,
) -> Result<&'a AllowedProgram, String> {
    let entry = allowed.iter().find(|entry| entry.command == program.command);
    entry.ok_or_else(|| {
        format!(
            "this host does not allow that program. To allow it, add `[[policy.programs]]` to its agent.toml, with \
             `command = {:?}`, a `user` and an `impact`, and reload the agent",
            program.command
        )
    })
}

/// Why the policy forbids an order to run a program.
pub(super) fn denial(allowed: &[AllowedProgram], program: &Program, ordered: Impact) -> Option<String> {
    match find(allowed, program) {
        Err(why) => Some(why),
        Ok(entry) => (ordered < entry.impact).then(|| {
            format!(
                "this host's agent.toml says that the program is {}, but it was ordered as {}: correct `impact` there, \
                 or in the action's file",
                entry.impact.as_str(),
                ordered.as_str()
            )
        }),
    }
}
