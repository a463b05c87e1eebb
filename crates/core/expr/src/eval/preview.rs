//! Renders templates partially, to show a plan before anything has run.

use std::convert::Infallible;

use serde_json::{Map, Value};

use super::{Scope, as_written};
use crate::{Expression, Syntax, Template, TextPart};

impl Scope<'_> {
    /// Renders the expressions whose names are in scope. The others, and those that fail, stay as written:
    /// `${steps.a.output}`.
    pub fn preview(&self, template: &Template) -> Value {
        match template {
            Template::Literal(value) => value.clone(),
            Template::Expression(expression) => self
                .known(expression)
                .unwrap_or_else(|| Value::String(written(expression))),
            Template::Text(parts) => self.preview_parts(parts, Syntax::of(parts)),
            Template::List(items) => items.iter().map(|item| self.preview(item)).collect(),
            Template::Map(entries) => {
                let entries = entries
                    .iter()
                    .map(|(name, template)| (name.clone(), self.preview(template)));
                Value::Object(entries.collect::<Map<_, _>>())
            }
        }
    }

    /// As [`Scope::preview`], for what [`Scope::render_condition`] renders.
    pub fn preview_condition(&self, template: &Template) -> Value {
        match template {
            Template::Text(parts) => self.preview_parts(parts, Syntax::Condition),
            other => self.preview(other),
        }
    }

    fn preview_parts(&self, parts: &[TextPart], syntax: Syntax) -> Value {
        let Ok(text) = syntax.join(parts, |expression, write| {
            let known = self.known(expression).and_then(|value| write(value).ok());
            Ok::<_, Infallible>(known.unwrap_or_else(|| written(expression)))
        });
        Value::String(text)
    }

    fn known(&self, expression: &Expression) -> Option<Value> {
        // A preview ignores errors. The step reports them when it needs the value.
        self.knows(expression)
            .then(|| self.eval(expression).ok())
            .flatten()
    }
}

fn written(expression: &Expression) -> String {
    format!("${{{}}}", as_written(expression))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_not_known_stands_as_it_was_written() {
        let expression = |text: &str| Expression(text.to_owned());
        let template = Template::Map(BTreeMap::from([
            (
                "known".to_owned(),
                Template::Expression(expression("inputs.n + 1")),
            ),
            (
                "late".to_owned(),
                Template::Expression(expression("here_find.output.paths")),
            ),
            (
                "broken".to_owned(),
                Template::Expression(expression("inputs.absent")),
            ),
            (
                "text".to_owned(),
                Template::Text(vec![
                    TextPart::Text("n=".into()),
                    TextPart::Expression(expression("inputs.n")),
                    TextPart::Text(" of ".into()),
                    TextPart::Expression(expression("run.id")),
                ]),
            ),
            (
                "list".to_owned(),
                Template::List(vec![
                    Template::Literal(json!(1)),
                    Template::Expression(expression("inputs.all.filter(x, x > 1)")),
                ]),
            ),
        ]));
        let mut scope = Scope::new();
        scope.bind("inputs", &json!({"n": 2, "all": [1, 2]}));
        assert_eq!(
            scope.preview(&template),
            json!({
                "known": 3, "late": "${steps.find.here.output.paths}", "broken": "${inputs.absent}",
                "text": "n=2 of ${run.id}", "list": [1, [2]],
            })
        );
        assert!(!scope.knows(&expression("inputs.n == target.id")));
        assert!(!scope.knows(&expression("inputs.n ==")));
    }
}
