//! The compiled steps, with the indexes that keep checks from searching all steps for each expression.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use expr::eval::{Facts, Parsed};
use serde_json::Value;

use super::bits::Bits;
use super::check::is_unknown;
use super::order::Order;
use super::step::Placed;
use super::template::Use;
use crate::loops::Loops;

pub(super) struct Steps<'a> {
    pub steps: &'a [Placed],
    pub finally: &'a [Placed],
    pub loops: Loops,
    pub order: Order,
    /// Positions by name. Those of `finally` follow those of `steps`.
    positions: BTreeMap<&'a str, usize>,
    /// Steps that did not compile.
    unknown: Bits,
    /// Steps whose condition did not compile.
    pub broken_conditions: Bits,
    /// Cache: the schema of each step's list of tasks.
    pub task_lists: Vec<OnceCell<Value>>,
    /// Cache: the schema of each step's `all`.
    pub joined_lists: Vec<OnceCell<Option<Value>>>,
    /// Cache: whether a condition rules out an end of a step.
    pub contradicted: RefCell<BTreeMap<Question, bool>>,
    /// Cache: the facts that a condition implies, by its use and its result.
    pub implied: RefCell<BTreeMap<(usize, bool), Rc<Facts>>>,
    /// Cache: the conditions that facts name, by their text. None: the text does not parse.
    pub read: RefCell<BTreeMap<String, Option<Rc<Parsed>>>>,
}

/// A condition's use and result, a step, and the `status`, `task`, `all_alike` and `never_began` of its end.
type Question = (usize, bool, usize, &'static str, Option<&'static str>, bool, bool);

impl<'a> Steps<'a> {
    pub fn new(
        steps: &'a [Placed],
        finally: &'a [Placed],
        loops: Loops,
        order: Order,
        uses: &[Use],
    ) -> Steps<'a> {
        let mut positions = BTreeMap::new();
        for (at, placed) in steps.iter().chain(finally).enumerate() {
            positions.entry(placed.step.name.as_str()).or_insert(at);
        }
        let is_broken = |at: &usize| steps[*at].asked.iter().any(|&condition| condition >= uses.len());
        Steps {
            steps,
            finally,
            loops,
            order,
            positions,
            unknown: (0..steps.len())
                .filter(|&at| is_unknown(&steps[at].step))
                .collect(),
            broken_conditions: (0..steps.len()).filter(is_broken).collect(),

            task_lists: vec![OnceCell::new(); steps.len()],
            joined_lists: vec![OnceCell::new(); steps.len()],
            contradicted: RefCell::default(),
            implied: RefCell::default(),
            read: RefCell::default(),
        }
    }

    /// The position of a step that is not in `finally`.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.positions
            .get(name)
            .copied()
            .filter(|&at| at < self.steps.len())
    }

    /// A step by its name, also in `finally`.
    pub fn find(&self, name: &str) -> Option<&'a Placed> {
        let at = *self.positions.get(name)?;
        self.steps
            .get(at)
            .or_else(|| self.finally.get(at - self.steps.len()))
    }

    /// Whether this step or one before it did not compile, so that its needs are unknown.
    pub(crate) fn is_unknown_before(&self, at: usize) -> bool {
        self.unknown.contains(at) || self.unknown.intersects(&self.order.before[at])
    }
}
