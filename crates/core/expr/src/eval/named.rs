//! The named values of a playbook, within the expressions that read them.
//!
//! The compiler wraps such an expression in one `cel.bind` for each name. The expression is then complete, so
//! whatever examines it sees all that it reads. Two comments mark the added text, which people are not shown.

/// Begins a text that the compiler added. No author may write it.
pub const ADDED: &str = "\n// <let>\n";
const ADDED_END: &str = "\n// </let>\n";

/// Wraps an expression in the definitions of its names. Each definition may read those before it.
pub fn with_definitions<'a>(source: &str, definitions: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let (mut before, mut after) = (String::new(), String::new());
    for (name, value) in definitions {
        // The value may end with a comment.
        before.push_str(&format!("cel.bind({name}, {value}\n, "));
        after.push(')');
    }
    format!("{ADDED}{before}{ADDED_END}{source}{ADDED}{after}{ADDED_END}")
}

/// The text without what the compiler added. None: the text ends within an addition.
pub(super) fn without_definitions(source: &str) -> Option<String> {
    let mut parts = source.split(ADDED);
    let mut written = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        written.push_str(part.split_once(ADDED_END)?.1);
    }
    Some(written)
}
