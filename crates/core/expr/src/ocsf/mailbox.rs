//! Mail addresses with display names, as events have them.

use serde_json::Value;
use values::Kind;

use super::{is_plainly, visit_typed_fields};

/// Drops the display names from the mail addresses of an event.
pub fn drop_display_names(event: &mut Value) {
    visit_typed_fields("", event, &mut |_, kinds, text| {
        if kinds == [Kind::Email]
            && let Some(address) = bare_address(text)
        {
            *text = address;
        }
    });
}

/// The address in `Name <address>` or `address (Name)`. None: the text has another form.
pub fn bare_address(text: &str) -> Option<String> {
    if !has_display_name(text) {
        return None;
    }
    // Mail programs take all that precedes the brackets for a name. Forged senders put another address there.
    let bracketed = text
        .rfind('<')
        .filter(|at| !text[..*at].contains([',', ';', '>']));
    let parse = |text| values::parse(Kind::Email, text).ok();
    let parsed = parse(text)
        .or_else(|| parse(&text[bracketed?..]))
        .or_else(|| parse(before_comment(text)?))?;
    is_plainly(Kind::Email, &parsed.text, &parsed.text).then_some(parsed.text)
}

/// The text before a comment in parentheses that reaches to its end. Comments may nest.
fn before_comment(text: &str) -> Option<&str> {
    let (before, comment) = text.trim_end().strip_suffix(')')?.split_once('(')?;
    let depth = comment.chars().try_fold(0u32, |depth, c| match c {
        '(' => Some(depth + 1),
        ')' => depth.checked_sub(1),
        _ => Some(depth),
    });
    (depth == Some(0)).then_some(before)
}

/// Whether a mail address may have a name before or behind it.
pub(crate) fn has_display_name(text: &str) -> bool {
    let text = text.trim();
    let is_inside = |mark| text.find(mark).is_some_and(|at| at > 0);
    is_inside('<') || (is_inside('(') && text.ends_with(')'))
}

/// An address and its display name, with the address refanged if that is defanged.
pub(super) fn with_refanged_address(text: &str) -> Option<values::Parsed> {
    let bracketed = text.strip_suffix('>').and_then(|text| text.rsplit_once('<'));
    let address = bracketed
        .map(|(_, address)| address)
        .or_else(|| Some(text.split_once(" (")?.0))?;
    let parsed = values::parse(Kind::Email, address)
        .ok()
        .filter(|parsed| parsed.was_defanged)?;
    let text = text.replace(address, &parsed.text);
    Some(values::Parsed { text, ..parsed })
}
