//! Compiles the fields by which the runs of an outbreak share their work: `dedupe` and `batch`.

use catalogue::Impact;
use expr::document::ReadFields;
use expr::yaml::Node;

use super::Compiler;
use super::template::Context;
use crate::manifest::{Dedupe, FanOut, Kind};

impl Compiler {
    pub(super) fn step_dedupe(
        &mut self,
        node: &Node,
        kind: &Kind,
        over: &FanOut,
        context: &Context,
    ) -> Option<Dedupe> {
        self.needs_level_4 = true;
        let is_allowed = match (kind, over) {
            (Kind::Notify { .. } | Kind::Ask { .. }, FanOut::Once) => true,
            // A change must not be left to another run, because that run may be rolled back.
            (Kind::Do { action, .. }, FanOut::Targets(_)) => self
                .actions
                .action(action)
                .is_none_or(|action| action.impact <= Impact::Collect),
            _ => false,
        };
        if !is_allowed {
            self.problem(
                "E0122",
                node.place,
                "this step cannot have `dedupe`",
                "it is for `notify` and `ask`, and for actions that observe or collect on `targets`; not with `foreach`",
            );
        }
        self.dedupe(node, context)
    }

    pub(super) fn batch(&mut self, node: &Node, kind: &Kind) -> Option<u64> {
        self.needs_level_4 = true;
        if !matches!(kind, Kind::Playbook { .. }) {
            let what = format!("a `{}` has no `batch`", kind.name());
            self.problem(
                "E0122",
                node.place,
                what,
                "put the work into a playbook, and batch the step that runs it",
            );
        }
        self.window(node, "`batch`")
    }
}
