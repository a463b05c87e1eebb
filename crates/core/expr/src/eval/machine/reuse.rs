//! Evaluates a named value once, however often it is read.
//!
//! A value that reads no variable of a comprehension is also kept in a scope. So the tasks of a step share a value
//! that does not depend on their host, and a step over 10,000 hosts does not compute it 10,000 times.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use cel::common::ast::IdedExpr;

use super::{Frame, Machine};
use crate::eval::Scope;
use crate::eval::meter::Fault;
use crate::eval::value::Cel;

/// The values that a scope keeps, by the id of their subtree and the source of its expression.
#[derive(Debug, Default)]
pub(in crate::eval) struct KeptValues(Mutex<BTreeMap<(u64, String), Cel>>);

impl KeptValues {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(u64, String), Cel>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'p> Machine<'p, '_> {
    /// The value of a reused subtree, which reads these names.
    pub(super) fn reuse(
        &mut self,
        node: &'p IdedExpr,
        reads: &[String],
        frame: Option<&Frame<'_>>,
    ) -> Result<Cel, Fault> {
        let mut frames = std::iter::successors(frame, |frame| frame.outer);
        let innermost = frames.find(|frame| reads.iter().any(|name| name == frame.name));
        let number = innermost.map_or(0, |frame| frame.number);
        if let Some((_, value)) = self.values.get(&node.id).filter(|(known, _)| *known == number) {
            return Ok(value.clone());
        }
        let value = match innermost.is_none() && self.sought.is_none() {
            true => self.keep_in_scope(node, reads)?,
            false => self.compute(node, frame)?,
        };
        self.values.insert(node.id, (number, value.clone()));
        Ok(value)
    }

    fn keep_in_scope(&mut self, node: &'p IdedExpr, reads: &[String]) -> Result<Cel, Fault> {
        let adds_nothing = |scope: &Scope<'_>| {
            scope.aliases.is_empty() && reads.iter().all(|name| !scope.names.contains_key(name))
        };
        let mut scope = self.scope;
        while let Some(parent) = scope.parent.filter(|_| adds_nothing(scope)) {
            scope = parent;
        }
        if std::ptr::eq(scope, self.scope) {
            // No other evaluation would find it there.
            return self.compute(node, None);
        }
        let key = (node.id, self.program.program.source_info().source.clone());
        if let Some(value) = scope.kept.lock().get(&key) {
            return Ok(value.clone());
        }
        let value = self.compute(node, None)?;
        scope.kept.lock().insert(key, value.clone());
        Ok(value)
    }
}
