//! `steps.NAME.here`: the item of the same host in another step. The compiler writes it as the variable
//! `here_NAME`, which authors cannot name, and the planner binds it for each task.

use std::collections::BTreeSet;

use crate::Expression;

/// The prefix that the compiler adds to the step's name.
pub const PREFIX: &str = "here_";

/// The steps whose `here` an expression reads, sorted.
pub fn here_variables(expression: &Expression) -> Vec<String> {
    let mut names = BTreeSet::new();
    collect(expression, &mut names);
    names.into_iter().collect()
}

/// The expression as its author wrote it, for people: with `steps.NAME.here` again, and without the definitions of named
/// values.
pub fn as_written(expression: &Expression) -> String {
    let source = super::named::without_definitions(&expression.0).unwrap_or_else(|| expression.0.clone());
    here_variables(expression).iter().fold(source, |source, step| {
        let variable = format!(r"\b{PREFIX}{step}\b");
        match regex::Regex::new(&variable) {
            Ok(pattern) => pattern
                .replace_all(&source, format!("steps.{step}.here"))
                .into_owned(),
            Err(_) => source,
        }
    })
}

fn collect(expression: &Expression, names: &mut BTreeSet<String>) {
    // An expression that does not parse reads nothing; evaluating it says why.
    if let Ok(parsed) = super::cached(expression) {
        names.extend(
            parsed
                .names
                .iter()
                .filter_map(|name| name.strip_prefix(PREFIX))
                .map(str::to_owned),
        );
    }
}
