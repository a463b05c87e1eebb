//! Explanations of the problem codes of test files.

use playbook::explain::Explanation;

/// All codes, sorted.
pub const ALL: &[Explanation] = &[
    of(
        "T0001",
        "The test file is too large",
        "People read tests, and tests run on every change. So the text, the cases and the hosts are limited.",
    ),
    of(
        "T0101",
        "This part of the test file has the wrong shape",
        "Another type of value is needed here: a map, a list, text, a number or a duration.",
    ),
    of(
        "T0102",
        "There is no such field",
        "Unknown fields are refused, not ignored. Otherwise a mistyped expectation would always hold.",
    ),
    of(
        "T0103",
        "Something is missing",
        "A case must say what it expects, and a fake must say how it ends. A test that expects nothing cannot fail.",
    ),
    of(
        "T0104",
        "The name is unknown",
        "A test can only name steps, actions and outputs of the playbook, and hosts of the case's fleet.",
    ),
    of(
        "T0105",
        "The action can never give this answer",
        "The output of a fake is checked against the action's schema in the catalogue. A test with impossible answers \
         would show nothing. `cordon action describe NAME` prints the schema.",
    ),
    of(
        "T0106",
        "The step has no answers",
        "A test can give answers only for steps that ask a host, another system or people. The engine decides the others. \
         A gate can be approved or denied, a question can be filled in or denied.",
    ),
    of(
        "T0201",
        "It ended differently",
        "The case ran, but not as the test file expects. Either the playbook does not do what was intended, or the expectation is outdated.",
    ),
    of(
        "T0202",
        "There is no answer",
        "A step asked a host or a system, and no fake of the case matches. If the task should run out of time, \
         write `fault: silent`.",
    ),
    of(
        "T0203",
        "The run was not started",
        "Its inputs, its targets or its language were refused. A cluster would refuse them too.",
    ),
    of(
        "T0204",
        "The run does not end",
        "Either nothing more can happen in it, or it never stops.",
    ),
    of(
        "T0205",
        "No case used this answer",
        "An unused answer shows that the test and the playbook differ: \
         the step is never reached, the host is not among its targets, or an earlier fake matches first.",
    ),
    of(
        "T0206",
        "A person's answer or command was refused",
        "The engine judges people as in a cluster. An answer needs the right role, must come in time, and counts \
         once for each person; the requester may be excluded. What else people may do depends on the run's status. Write \
         `refused: WHY` beside it to expect this.",
    ),
    of(
        "T0207",
        "The case cannot be set up",
        "The engine refused something that the case describes, such as a host with too many labels. Neither the \
         playbook nor the run is wrong.",
    ),
    of(
        "T0208",
        "The condition of a waiting step cannot be evaluated",
        "The `when` of the step could not be evaluated for the event. In a cluster the step would continue to wait, as if \
         the event did not fit.",
    ),
];

const fn of(code: &'static str, title: &'static str, reason: &'static str) -> Explanation {
    Explanation {
        code,
        title,
        reason,
        example: None,
    }
}

/// Finds a code, in upper or lower case.
pub fn explain(code: &str) -> Option<&'static Explanation> {
    ALL.iter().find(|known| known.code.eq_ignore_ascii_case(code))
}
