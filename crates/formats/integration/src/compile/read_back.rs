//! Compiles the calls that read measures back.

use catalogue::custom::Declaration;
use expr::document::{Fields, Variables};

use super::Compiler;
use crate::contract::Contract;
use crate::definition::Action;

impl Compiler {
    /// Adds them to `actions`, which has the file's other actions. Each takes the parameters of an inverse.
    pub(super) fn read_backs(
        &mut self,
        top: &Fields<'_>,
        declared: &[Declaration],
        variables: &Variables,
        actions: &mut Vec<Action>,
    ) {
        for (key, node) in self.entries(top, "read_back") {
            let inverse = match declared.iter().find(|own| own.name == key.name) {
                Some(own) => own.inverse.as_ref().map(|inverse| inverse.name.as_str()),
                None => catalogue::find(&key.name)
                    .filter(|action| action.measure().is_some())
                    .and_then(|action| action.inverse),
            };
            let find = |name: &str| actions.iter().find(|action| action.contract.name == name);
            let Some(inverse) = find(&key.name).and(inverse).and_then(find) else {
                let message = format!("`{}` leaves no measure to read back", key.name);
                self.reader.invalid(
                    key.place,
                    message,
                    "name an action of this file whose inverse it has too",
                );
                continue;
            };
            let contract = Contract::of_read_back(&key.name, &inverse.contract);
            actions.extend(self.provided(contract, node, variables));
        }
    }
}
