//! The answer to a question: the fields of its form, from `--set`.

use client::{approvals::form, view};
use serde_json::{Map, Value};

use crate::{
    commands::warn,
    error::{CliError, Result},
    exit_codes,
};

/// Parses the given form fields. A value is JSON if its type needs that. A list may be given item by item.
pub(super) fn filled_in(asked: &view::Approval, set: &[String]) -> Result<Value> {
    let mut fields: Map<String, Value> = Map::new();
    for text in set {
        let (name, value) = text
            .split_once('=')
            .filter(|(name, _)| !name.is_empty())
            .ok_or_else(|| {
                CliError::new(
                    exit_codes::USAGE,
                    format!("`--set` must be NAME=VALUE, not `{text}`"),
                )
            })?;
        let kind = asked.form.iter().find(|field| field.name == name);
        let kind = kind.map_or("", |field| field.r#type.as_str());
        let item_kind = kind.trim_start_matches("list<").trim_end_matches('>');
        if ["ip", "cidr", "url", "email", "host"].contains(&item_kind) && values::refang(value) != value {
            warn(&[format!("field {name} is refanged to {}", values::refang(value))]);
        }
        if form::set(&mut fields, name, kind, value)?.is_some() {
            let what = format!("`--set {name}` is given twice");
            return Err(CliError::new(exit_codes::USAGE, what));
        }
    }
    Ok(Value::Object(fields))
}

#[cfg(test)]
mod tests {
    use proto::v1;

    use super::*;

    #[test]
    fn fields_get_the_types_of_their_form() {
        let field = |(name, kind): (&str, &str)| v1::FormField {
            name: name.into(),
            r#type: kind.into(),
            ..v1::FormField::default()
        };
        let form = [("hosts", "list<host>"), ("point", "timestamp"), ("tries", "int")];
        let asked = view::Approval::new(&v1::Approval {
            form: form.map(field).into(),
            ..v1::Approval::default()
        });
        let set = |all: &[&str]| filled_in(&asked, &all.iter().map(|s| (*s).to_owned()).collect::<Vec<_>>());
        assert_eq!(
            set(&["hosts=a", "hosts=b", "point=2026-01-01T00:00:00Z", "tries=2"]).unwrap(),
            serde_json::json!({"hosts": ["a", "b"], "point": "2026-01-01T00:00:00Z", "tries": 2})
        );
        assert_eq!(
            set(&["hosts=[\"a\"]"]).unwrap(),
            serde_json::json!({"hosts": ["a"]})
        );
        for wrong in [&["point"][..], &["point=1", "point=2"]] {
            assert_eq!(set(wrong).unwrap_err().exit_code, exit_codes::USAGE);
        }
    }
}
