//! Compares a package's `version` by the rules of the package manager that the `kind` beside it names.

use std::cmp::Ordering;

use cel::common::ast::{CallExpr, Expr, IdedExpr, operators};
use values::version::Scheme;

use super::{Frame, Machine};
use crate::eval::ErrorKind;
use crate::eval::meter::Fault;
use crate::eval::value::Cel;

impl<'p> Machine<'p, '_> {
    /// Evaluates a comparison or an `in`. None: the call has no package's version on one side and text on the other.
    pub(super) fn compare_versions(
        &mut self,
        call: &'p CallExpr,
        frame: Option<&Frame<'_>>,
    ) -> Result<Option<bool>, Fault> {
        let holds: fn(Ordering) -> bool = match call.func_name.as_str() {
            operators::LESS => Ordering::is_lt,
            operators::LESS_EQUALS => Ordering::is_le,
            operators::GREATER => Ordering::is_gt,
            operators::GREATER_EQUALS => Ordering::is_ge,
            operators::EQUALS | operators::IN => Ordering::is_eq,
            operators::NOT_EQUALS => Ordering::is_ne,
            _ => return Ok(None),
        };
        let [left, right] = call.args.as_slice() else {
            return Ok(None);
        };
        let (package, other, is_reversed) = match self.package(left, frame) {
            None => (self.package(right, frame), left, true),
            package => (package, right, false),
        };
        let Some((scheme, Cel::Text(own))) = package else {
            return Ok(None);
        };
        // Another package's version is whole: nobody has left out its epoch or its revision.
        let is_whole = self.package(other, frame).is_some();
        // A query names a doubtful row as a gap. A playbook, which writes `ROW.version`, can only fail.
        let is_in_playbook = matches!((if is_reversed { right } else { left }).expr, Expr::Select(_));
        let other = self.eval(other, frame)?;
        let others = match (&other, call.func_name == operators::IN) {
            (Cel::List(items), true) if !is_reversed => &items[..],
            (Cel::Text(_), false) => std::slice::from_ref(&other),
            _ => return Ok(None),
        };
        let mut doubt = None;
        for other in others {
            let Cel::Text(other) = other else { continue };
            self.meter.steps(1 + (own.len() + other.len()) as u64 / 8)?;
            let test = |own| {
                scheme
                    .compare(own, other)
                    .map(|order| holds(if is_reversed { order.reverse() } else { order }))
            };
            // What is not a version has no order, but can be equal as text.
            let needs_no_order = holds(Ordering::Less) == holds(Ordering::Greater) || other.is_empty();
            let as_text = holds(if is_reversed {
                other.cmp(&own)
            } else {
                own.cmp(other)
            });
            let why = match test(&own).or(needs_no_order.then_some(as_text)) {
                Some(true) => return Ok(Some(true)),
                None => "one of them is not a valid version for this kind of package",
                // For dpkg, 1:9.2 is not before 9.8. Who asks so must not read the answer as "not affected".
                Some(false) if !is_whole && test(scheme.shorten_like(&own, other)) == Some(true) => {
                    "the epoch or the revision decides, so write it too"
                }
                Some(false) => continue,
            };
            // Earlier releases compared text. A playbook keeps the doubtful rows that it found then.
            if is_in_playbook && as_text {
                return Ok(Some(true));
            }
            let (own, other) = (values::first_chars(&own, 64), values::first_chars(other, 64));
            doubt = Some(format!(
                "cannot compare the version `{own}` with `{other}`: {why}"
            ));
        }
        doubt.map_or(Ok(Some(false)), |doubt| {
            Err(Fault::of_kind(ErrorKind::VersionInDoubt, doubt))
        })
    }

    /// The scheme and the value, if the node is `version` or `ROW.version` of a package.
    fn package(&mut self, node: &'p IdedExpr, frame: Option<&Frame<'_>>) -> Option<(Scheme, Cel)> {
        // The ordinary comparison reports what fails here.
        let cells = match &node.expr {
            Expr::Ident(name) if name == "version" => {
                ["kind", "version"].map(|name| self.variable(name, frame).ok())
            }
            Expr::Select(select) if select.field == "version" && !select.test => {
                match self.eval(&select.operand, frame) {
                    Ok(Cel::Map(row)) => ["kind", "version"].map(|name| row.get(name).cloned()),
                    _ => return None,
                }
            }
            _ => return None,
        };
        let [Some(Cel::Text(kind)), Some(version)] = cells else {
            return None;
        };
        Some((Scheme::of(&kind)?, version))
    }
}
