//! Converts only those fields of a large value that some expressions read.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::value::Cel;
use super::{Shared, cached};
use crate::manifest::Expression;

/// The fields of one name that expressions read. None: they read the value as a whole.
#[derive(Debug)]
pub struct FieldsRead(Option<BTreeSet<String>>);

impl FieldsRead {
    /// Collects the reads of `name`.
    pub fn of(name: &str, expressions: &[&Expression]) -> FieldsRead {
        let fields = || {
            let mut fields = BTreeSet::new();
            for expression in expressions {
                for path in cached(expression)
                    .ok()?
                    .paths
                    .iter()
                    .filter(|path| path[0] == name)
                {
                    fields.insert(path.get(1)?.clone());
                }
            }
            Some(fields)
        };
        FieldsRead(fields())
    }

    /// The value as those expressions see it.
    pub fn convert(&self, value: &Value) -> Shared {
        let select = |name: &String| Some((Arc::from(name.as_str()), Cel::from_json(value.get(name)?)));
        let selected = self
            .0
            .as_ref()
            .and_then(|names| names.iter().map(select).collect());
        // If a field is missing, the error names the fields that are there, so all are needed.
        selected.map_or_else(|| Shared::new(value), |fields| Shared(Cel::Map(Arc::new(fields))))
    }
}
