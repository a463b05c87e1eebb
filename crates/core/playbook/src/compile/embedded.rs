//! Warns of values that `${...}` pastes into a search's condition or a JSON text.

use expr::document::ReadFields;
use expr::{Place, Syntax};
use serde_json::Value;

use super::Compiler;
use crate::manifest::Template;

impl Compiler {
    /// Checks the parameter `name`, which has this schema.
    pub(super) fn warn_pasted(&mut self, name: &str, template: &Template, schema: &Value, place: Place) {
        let is_condition = catalogue::schema::is_condition(schema);
        match template {
            Template::Expression(_) if is_condition => self.problem(
                "W0411",
                place,
                format!("the whole of `{name}` comes from a value, so whoever controls that value writes the condition"),
                "write the condition here, and let it read `inputs.NAME`",
            ),
            Template::Text(parts) if is_condition => {
                if let Some(safe) = Syntax::Condition.safe_form(parts) {
                    let message = format!("`${{...}}` pastes a value into the condition `{name}`; Cordon escapes it");
                    self.problem("W0411", place, message, format!("write `{safe}`"));
                }
            }
            Template::Text(parts) => {
                if let Some(safe) = Syntax::of(parts).safe_form(parts) {
                    let message = format!("`${{...}}` pastes a value into JSON text in `{name}`; Cordon escapes it");
                    self.problem("W0412", place, message, format!("write `{safe}`"));
                }
            }
            Template::List(items) => {
                for item in items {
                    self.warn_pasted(name, item, &Value::Null, place);
                }
            }
            Template::Map(fields) => {
                for field in fields.values() {
                    self.warn_pasted(name, field, &Value::Null, place);
                }
            }
            Template::Literal(_) | Template::Expression(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    /// The hints of the warnings about a step with these parameters, one of which is `text`.
    fn hints(action: &str, with: &str, text: &str) -> Vec<String> {
        let yaml = format!(
            "playbook: p\nversion: 1\ninputs: {{user: {{type: string}}}}\nsteps:\n  \
             s: {{do: {action}, foreach: {{in: \"['a']\", as: name}}, with: {{{with}: {}}}}}",
            json!(text)
        );
        let warnings = crate::compile(&yaml).expect("it compiles").warnings.into_iter();
        let pasted = warnings.filter(|warning| ["W0411", "W0412"].contains(&warning.code));
        pasted.map(|warning| warning.hint).collect()
    }

    #[test]
    fn warn_pasted_shows_a_form_that_has_no_warning() {
        let (search, call) = (
            "class: authentication, within: 1h, where",
            "connection: c, method: PUT, path: /, text",
        );
        for (action, with, pasted, safe) in [
            (
                "events.search",
                search,
                r#"event.user.name == "${inputs.user}" || event.user.uid == "${name}""#,
                "event.user.name == inputs.user || event.user.uid == ${toJson(name)}",
            ),
            (
                "http.call",
                call,
                r#"{"user": "${inputs.user}", "note": "by ${name}."}"#,
                r#"${toJson({"user": inputs.user, "note": "by " + string(name) + "."})}"#,
            ),
        ] {
            assert_eq!(hints(action, with, pasted), [format!("write `{safe}`")]);
            assert_eq!(hints(action, with, safe), [""; 0]);
        }
        assert_eq!(hints("events.search", search, "${inputs.user}").len(), 1);
    }
}
