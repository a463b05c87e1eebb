//! Finds all unknown keys and wrong types of a file. Serde alone stops at the first.

use serde::Deserialize as _;
use toml::Spanned;
use toml::de::{DeTable, DeValue, Deserializer};

use super::RawConfig;
use super::check::Check;

impl Check<'_> {
    /// Reports and removes each key that does not fit, until the rest does. None: a required key is missing.
    pub(super) fn shape(&mut self, mut document: Spanned<DeTable<'_>>) -> Option<RawConfig> {
        let mut removed = Vec::new();
        loop {
            let error = match RawConfig::deserialize(Deserializer::from(document.clone())) {
                Ok(raw) => return Some(raw),
                Err(error) => error,
            };
            let (at, what) = (error.span().unwrap_or_default().start, error.message());
            let missing = what
                .strip_prefix("missing field `")
                .map(|rest| rest.trim_end_matches('`'));
            if missing.is_some_and(|missing| removed.iter().any(|key| key == missing)) {
                return None;
            }
            let path = missing.map_or_else(|| remove(document.get_mut(), at), |_| None);
            let key = path.as_deref().unwrap_or_default();
            let help =
                crate::compat::moved_key(key).unwrap_or("docs/reference/configuration.md lists the keys");
            self.add_at(self.line(at), key, what, help);
            removed.extend(path?.rsplit('.').next().map(str::to_owned));
        }
    }
}

/// Removes the innermost key whose name or value has the byte `at`, and returns its dotted path.
fn remove(table: &mut DeTable<'_>, at: usize) -> Option<String> {
    for (key, value) in table.iter_mut() {
        let inner = match value.get_mut() {
            DeValue::Table(table) => remove(table, at),
            DeValue::Array(items) => items.iter_mut().find_map(|item| match item.get_mut() {
                DeValue::Table(table) => remove(table, at),
                _ => None,
            }),
            _ => None,
        };
        if let Some(inner) = inner {
            return Some(format!("{}.{inner}", key.get_ref()));
        }
    }
    let (key, _) = table
        .iter()
        .find(|(key, value)| key.span().contains(&at) || value.span().contains(&at))?;
    let key = key.clone();
    table.remove(&key);
    Some(key.into_inner().into_owned())
}
