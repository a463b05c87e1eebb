//! The structure of a valid workflow: its regions, and the order of its steps.
//!
//! A region is a sequence of steps: the workflow itself, or one branch of a step that opens branches.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Map, Value};

use super::super::flow::{Branch, Layout, SEQUENCE};

/// A sequence of steps.
pub(super) struct Region<'a> {
    /// Its first step.
    pub entry: &'a str,
    /// The step that opens it; none: it is the workflow.
    pub opener: Option<&'a str>,
    /// The region's steps in topological order.
    pub order: Vec<&'a str>,
}

/// A step that leads to another, and the property by which it does.
pub(super) type Edge<'a> = (&'a str, &'static str);

pub(super) struct Shape<'a> {
    layout: Layout,
    pub steps: BTreeMap<&'a str, &'a Map<String, Value>>,
    pub regions: Vec<Region<'a>>,
    region_of: BTreeMap<&'a str, usize>,
    /// The steps reachable from each step in sequence.
    reached: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The region of each branch, in the order of `branches`.
    opened: BTreeMap<&'a str, Vec<usize>>,
    /// The step to which failures lead that nothing else catches.
    pub exception: Option<&'a str>,
}

/// The execution order of two steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    Before,
    After,
    /// At most one of the two is carried out.
    Exclusive,
    /// At the same time, or in an order that is not known.
    Unknown,
}

/// What follows a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Follows {
    /// An edge of the document, also one to an end.
    Edge,
    /// The playbook's own handler.
    Exception,
    /// Nothing: the run fails.
    Nothing,
}

pub(super) fn kind(step: &Map<String, Value>) -> &str {
    step.get("type").and_then(Value::as_str).unwrap_or_default()
}

fn to<'a>(step: &'a Map<String, Value>, property: &str) -> Option<&'a str> {
    step.get(property).and_then(Value::as_str)
}

impl<'a> Shape<'a> {
    pub fn new(root: &'a Map<String, Value>, layout: Layout) -> Shape<'a> {
        let steps: BTreeMap<&str, &Map<String, Value>> = root
            .get("workflow")
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
            .filter_map(|(id, step)| Some((id.as_str(), step.as_object()?)))
            .collect();
        let exception =
            to(root, "workflow_exception").filter(|id| steps.get(id).is_some_and(|step| kind(step) != "end"));
        let mut shape = Shape {
            layout,
            steps,
            regions: Vec::new(),
            region_of: BTreeMap::new(),
            reached: BTreeMap::new(),
            opened: BTreeMap::new(),
            exception,
        };
        let start = to(root, "workflow_start").unwrap_or_default();
        let mut open: VecDeque<(&str, Option<&str>)> = VecDeque::from([(start, None)]);
        while let Some((entry, opener)) = open.pop_front() {
            let number = shape.regions.len();
            let entries = match opener {
                None => [Some(entry), shape.exception],
                Some(_) => [Some(entry), None],
            };
            let order = shape.order(entries.into_iter().flatten());
            for id in &order {
                shape.region_of.insert(id, number);
                for Branch { to, .. } in layout.nested_branches(shape.steps[id]) {
                    // Regions are numbered as they are taken from the queue.
                    let next = number + open.len() + 1;
                    shape.opened.entry(id).or_default().push(next);
                    open.push_back((to, Some(id)));
                }
            }
            for id in order.iter().rev() {
                let mut reached = BTreeSet::new();
                for next in layout.successors(shape.steps[id]) {
                    reached.insert(next);
                    reached.extend(shape.reached.get(next).into_iter().flatten());
                }
                shape.reached.insert(id, reached);
            }
            shape.regions.push(Region { entry, opener, order });
        }
        shape
    }

    /// The steps reachable in sequence from `entries`, in topological order.
    fn order(&self, entries: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
        let mut seen = BTreeSet::new();
        let mut ended = Vec::new();
        // Each entry is a step, and whether its successors have been visited.
        let mut open: Vec<(&str, bool)> = entries.map(|id| (id, false)).collect();
        while let Some((id, done)) = open.pop() {
            if done {
                ended.push(id);
                continue;
            }
            let Some(step) = self.steps.get(id).copied() else {
                continue;
            };
            if !seen.insert(id) {
                continue;
            }
            open.push((id, true));
            // The success path is written before the failure path: it is pushed first, so it finishes last.
            open.extend(self.layout.successors(step).map(|next| (next, false)));
        }
        ended.reverse();
        ended
    }

    /// The region of a branch.
    pub fn opened(&self, id: &str, branch: usize) -> Option<usize> {
        self.opened.get(id)?.get(branch).copied()
    }

    /// The incoming sequence edges of a step, in the order of the region.
    pub fn into(&self, id: &str) -> Vec<Edge<'a>> {
        let Some(region) = self.region_of.get(id) else {
            return Vec::new();
        };
        let mut edges = Vec::new();
        for from in &self.regions[*region].order {
            for property in SEQUENCE {
                if to(self.steps[from], property) == Some(id) {
                    edges.push((*from, property));
                }
            }
        }
        edges
    }

    /// The branches of a flowchart that lead to a step: the step that has each, and its case.
    pub(crate) fn branches_into(&self, id: &str) -> Vec<(&'a str, &'a str)> {
        let mut found = Vec::new();
        if self.layout == Layout::Flowchart {
            for (from, step) in &self.steps {
                let branches = self.layout.flat_branches(step).filter(|branch| branch.to == id);
                found.extend(branches.map(|branch| (*from, branch.case)));
            }
        }
        found
    }

    /// The step that opened the region of this one.
    pub(crate) fn opener(&self, id: &str) -> Option<&'a str> {
        self.regions[*self.region_of.get(id)?].opener
    }

    /// The steps that enclose this one, innermost first.
    pub(crate) fn enclosing(&self, id: &'a str) -> impl Iterator<Item = &'a str> {
        std::iter::successors(self.opener(id), |outer| self.opener(outer))
    }

    /// Returns how a step's failure is handled, and the enclosing steps that fail because it ends their branch. If the
    /// branch continues after the failure, its later steps decide its outcome.
    pub fn failure(&self, id: &'a str) -> (Follows, Vec<&'a str>) {
        let mut with = Vec::new();
        let mut outermost = id;
        let mut is_foreseen = true;
        for at in std::iter::once(id).chain(self.enclosing(id)) {
            if at != id {
                if kind(self.steps[at]) == "while-condition" {
                    // An end step within a loop ends only the round.
                    let follows = if is_foreseen {
                        Follows::Edge
                    } else {
                        Follows::Nothing
                    };
                    return (follows, with);
                }
                with.push(at);
            }
            outermost = at;
            let leads_on = |property| {
                let next = self.steps.get(to(self.steps[at], property)?)?;
                Some(kind(next) != "end")
            };
            match (leads_on("on_failure"), leads_on("on_completion")) {
                (Some(true), _) => return (Follows::Edge, with),
                (Some(false), _) => is_foreseen = true,
                (None, None) => is_foreseen = false,
                // `on_completion` does not handle an inner failure that has no edge of its own.
                (None, Some(true)) if is_foreseen => return (Follows::Edge, with),
                (None, Some(_)) => {}
            }
        }
        let follows = match self.exception {
            _ if is_foreseen => Follows::Edge,
            Some(handler) if !self.leads(handler, outermost) => Follows::Exception,
            _ => Follows::Nothing,
        };
        (follows, with)
    }

    /// Whether `later` is reached from `earlier` in sequence, within one region.
    fn leads(&self, earlier: &str, later: &str) -> bool {
        earlier == later
            || self
                .reached
                .get(earlier)
                .is_some_and(|reached| reached.contains(later))
    }

    /// The execution order of `step` relative to `other`.
    pub fn relation(&self, step: &'a str, other: &'a str) -> Order {
        let path = |id: &'a str| {
            let mut path: Vec<&str> = std::iter::once(id).chain(self.enclosing(id)).collect();
            path.reverse();
            path
        };
        let (a, b) = (path(step), path(other));
        let common = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
        match (a.get(common), b.get(common)) {
            // One encloses the other: what opens a branch decides before the branch begins.
            (None, _) => Order::Before,
            (_, None) => Order::After,
            (Some(a), Some(b)) => {
                let (region, with) = (self.region_of.get(a), self.region_of.get(b));
                if region != with {
                    // Two branches of the same step.
                    let outer = self.opener(a).and_then(|outer| self.steps.get(outer));
                    let parallel = outer.is_some_and(|outer| kind(outer) == "parallel");
                    return if parallel {
                        Order::Unknown
                    } else {
                        Order::Exclusive
                    };
                }
                if self.leads(a, b) {
                    Order::Before
                } else if self.leads(b, a) {
                    Order::After
                } else if self.layout == Layout::Flowchart || (self.exception.is_some() && region == Some(&0))
                {
                    Order::Unknown
                } else {
                    Order::Exclusive
                }
            }
        }
    }

    /// Whether a step is reached only where this one succeeded, in its region or in one around it.
    pub(crate) fn needs_success(&self, step: &'a str, earlier: &'a str) -> bool {
        let region = self.region_of.get(earlier).copied();
        let mut around = std::iter::once(step).chain(self.enclosing(step));
        let (Some(number), Some(step)) = (
            region,
            around.find(|id| self.region_of.get(id).copied() == region),
        ) else {
            return false;
        };
        let mut open = vec![self.regions[number].entry];
        open.extend(self.exception.filter(|_| number == 0));
        let mut seen = BTreeSet::new();
        while let Some(id) = open.pop() {
            if id == step {
                return false;
            }
            if seen.insert(id) {
                let ways = SEQUENCE
                    .iter()
                    .filter(|way| id != earlier || **way != "on_success");
                open.extend(ways.filter_map(|way| to(self.steps.get(id)?, way)));
                if let Some(step) = self.steps.get(id) {
                    open.extend(self.layout.flat_branches(step).map(|branch| branch.to));
                }
            }
        }
        true
    }

    /// Whether the step runs every time its region runs.
    pub fn always(&self, id: &str) -> bool {
        let Some(region) = self.region_of.get(id) else {
            return false;
        };
        let mut at = Some(self.regions[*region].entry);
        while let Some(now) = at {
            if now == id {
                return true;
            }
            at = self.steps.get(now).and_then(|step| to(step, "on_completion"));
        }
        false
    }
}
