//! How CACAO's steps lead to each other.

use serde_json::{Map, Value};

/// The properties that name a step's successors.
pub(super) const SEQUENCE: [&str; 3] = ["on_completion", "on_success", "on_failure"];

/// How the branches of a workflow are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Layout {
    /// As the standard says: each branch has its own steps and its own end.
    Nested,
    /// As people draw them: branches may join. A step runs once if any edge to it is taken.
    Flowchart,
}

impl Layout {
    /// Whether the branches of a step are ordinary edges. That needs a step after which nothing waits for their end.
    fn is_flat(self, step: &Map<String, Value>) -> bool {
        let text = |name: &str| step.get(name).and_then(Value::as_str);
        self == Layout::Flowchart
            && text("type") != Some("while-condition")
            && text("on_success").or(text("on_failure")).is_none()
            && text("on_completion").is_none_or(|next| next.starts_with("end--"))
    }

    /// The branches that are sequences of their own.
    pub(crate) fn nested_branches(self, step: &Map<String, Value>) -> impl Iterator<Item = Branch<'_>> {
        branches(step).filter(move |_| !self.is_flat(step))
    }

    /// The branches that continue the step's own sequence.
    pub(crate) fn flat_branches(self, step: &Map<String, Value>) -> impl Iterator<Item = Branch<'_>> {
        branches(step).filter(move |_| self.is_flat(step))
    }

    /// The steps that follow this one in its own sequence.
    pub fn successors(self, step: &Map<String, Value>) -> impl Iterator<Item = &str> {
        let edges = SEQUENCE.into_iter().filter_map(|name| step.get(name)?.as_str());
        edges.chain(self.flat_branches(step).map(|branch| branch.to))
    }
}

/// One branch that a step opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Branch<'a> {
    /// The property that names it.
    pub property: &'static str,
    /// The case of a `switch`. For other steps, the property's name.
    pub case: &'a str,
    /// Its first step.
    pub to: &'a str,
}

/// The branches that a step opens, in the order in which they are written; one that is named twice is there twice.
pub(super) fn branches(step: &Map<String, Value>) -> impl Iterator<Item = Branch<'_>> {
    let one = |property: &'static str| {
        let to = step.get(property)?.as_str()?;
        Some(Branch {
            property,
            case: property,
            to,
        })
    };
    let cases = step.get("cases").and_then(Value::as_object).into_iter().flatten();
    let cases = cases.filter_map(|(case, to)| {
        Some(Branch {
            property: "cases",
            case,
            to: to.as_str()?,
        })
    });
    let parallel = step
        .get("next_steps")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let parallel = parallel.filter_map(|to| {
        Some(Branch {
            property: "next_steps",
            case: "next_steps",
            to: to.as_str()?,
        })
    });
    one("on_true")
        .into_iter()
        .chain(one("on_false"))
        .chain(cases)
        .chain(parallel)
}
