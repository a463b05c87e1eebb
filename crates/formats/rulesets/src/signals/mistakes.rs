//! Finds the misspelt names in rules about `timeline`. Sigma does not check names, so such a rule would silently never match.

use catalogue::table::Row as _;
use catalogue::table::timeline::Record;

use super::{DERIVED_FIELDS, FROM_LOGS, FROM_RECORD, TIMELINE, WITHOUT_RECORD};
use crate::Refused;
use crate::sigma::{ANY_LOG, AUDITD, CATEGORIES, Rule, Set};

const KIND: &str = "kind";

/// The rules of a Sigma set that are meant for `timeline`, and that name an unknown field, kind or service.
///
/// Only publishing refuses them. Hosts load such a rule as it is, because an earlier version may have published it.
pub fn mistakes(set: &str) -> Vec<Refused> {
    crate::load_texts(set, "title", |text| {
        Set::load(text).rules.first().map_or(Ok(()), check)
    })
}

fn check(rule: &Rule) -> Result<(), String> {
    if rule.source == TIMELINE {
        let mut named = rule.tested_fields().chain(rule.fields.iter().map(String::as_str));
        if let Some(field) = named.find(|field| !is_known(field)) {
            return Err(format!("the service `{TIMELINE}` has no field `{field}`"));
        }
        let mut kinds = FROM_LOGS.iter().chain(&FROM_RECORD).chain(&WITHOUT_RECORD);
        if !kinds.any(|kind| rule.allows(KIND, kind.as_str())) {
            return Err(format!(
                "its `{KIND}` is none of those that hosts test for signals"
            ));
        }
        return Ok(());
    }
    // Any other service names a program whose lines are searched, and lines have none of these fields.
    let is_about_lines = rule.platform != Some(crate::sigma::WINDOWS)
        && !CATEGORIES.contains(&rule.source.as_str())
        && ![ANY_LOG, AUDITD].contains(&rule.source.as_str());
    let has_only_its_fields = rule.tested_fields().next().is_some() && rule.tested_fields().all(is_known);
    let is_meant_for_timeline = has_only_its_fields || rule.tested_fields().any(|field| field == KIND);
    if is_about_lines && is_meant_for_timeline {
        return Err(format!(
            "the service `{}` does not have the fields of this rule; write `service: {TIMELINE}`",
            rule.source
        ));
    }
    Ok(())
}

fn is_known(field: &str) -> bool {
    DERIVED_FIELDS.contains(&field) || Record::TABLE.columns.iter().any(|column| column.name == field)
}
