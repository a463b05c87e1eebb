//! Compiles a step's `delay`.

use expr::document::{ReadFields, ReadTemplates};
use expr::yaml::{Data, Node};

use super::template::Context;
use super::{Compiler, fields};
use crate::manifest::{ComputedDelay, Template};

impl Compiler {
    /// A fixed delay in milliseconds, or a computed one.
    pub(super) fn delay(&mut self, node: &Node, at: &Context) -> (u64, Option<ComputedDelay>) {
        let computed = match &node.data {
            Data::Text(text) if text.contains("${") => self.template(node, at).map(ComputedDelay::For),
            Data::Map(_) => self.delay_until(node, at),
            _ => return (self.duration(node, "`delay`").unwrap_or(0), None),
        };
        self.needs_level_6 = true;
        (0, computed)
    }

    fn delay_until(&mut self, node: &Node, at: &Context) -> Option<ComputedDelay> {
        let hint = "delay: {until: \"${inputs.last_day}\"}";
        let fields = self.fields(node, "`delay`", fields::DELAY)?;
        let Some(until) = fields.get("until") else {
            self.problem("E0106", node.place, "this `delay` needs `until`", hint);
            return None;
        };
        let delay = ComputedDelay::Until(self.template(until, at)?);
        if let Template::Literal(value) = delay.template()
            && let Err(why) = delay.end(value)
        {
            self.problem("E0106", until.place, format!("`until`: {why}"), hint);
        }
        Some(delay)
    }
}
