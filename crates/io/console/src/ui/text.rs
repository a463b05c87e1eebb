//! Times, sentences, JSON and commands.

use maud::{Markup, html};
use serde_json::Value;
pub use values::escape::shell;

/// The most characters of one block of text or JSON.
const BLOCK_CHARS_MAX: usize = 12_000;

/// A moment in UTC. 0 is nothing.
pub fn time(at_ms: u64) -> Markup {
    html! { @if at_ms > 0 { time.nowrap { (utc(at_ms)) } } }
}

/// "4 min ago", with the moment as its tooltip. 0 is nothing.
pub fn ago(at_ms: u64) -> Markup {
    let words = match program::now_ms().saturating_sub(at_ms) {
        ..60_000 => "just now".to_owned(),
        ms => format!("{} ago", span(ms)),
    };
    html! { @if at_ms > 0 { time.nowrap title=(utc(at_ms)) { (words) } } }
}

/// A length of time, as exact as people say it: "0.3 s", "12 s", "4 min", "2 h 5 min", "3 d 4 h".
pub fn span(ms: u64) -> String {
    let seconds = ms / 1000;
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60);
    match (days, hours, minutes) {
        _ if seconds < 10 => format!("{seconds}.{} s", ms % 1000 / 100),
        (0, 0, 0) => format!("{seconds} s"),
        (0, 0, _) => format!("{minutes} min"),
        (0, _, 0) => format!("{hours} h"),
        (0, _, _) => format!("{hours} h {minutes} min"),
        (_, 0, _) => format!("{days} d"),
        _ => format!("{days} d {hours} h"),
    }
}

/// A message of the cluster as a sentence: with a capital and a full stop, and what stands in backticks as code.
pub fn sentence(message: &str) -> Markup {
    let mut text = message.trim().to_owned();
    // A first word with a digit or a sign in it is a name, which keeps its spelling.
    let first = text.split(' ').next().unwrap_or_default();
    if !first.is_empty() && first.bytes().all(|byte| byte.is_ascii_lowercase()) {
        text[..1].make_ascii_uppercase();
    }
    if !text.is_empty() && !text.ends_with(['.', '?', '!', ':']) {
        text.push('.');
    }
    prose(&text)
}

/// Text in which backticks mark code.
pub fn prose(text: &str) -> Markup {
    if text.matches('`').count() % 2 == 1 {
        return html! { (text) };
    }
    html! {
        @for (at, part) in text.split('`').enumerate() {
            @if at % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}

/// Text as it is, in a box. It says so if it leaves out the end.
pub fn block(text: &str) -> Markup {
    let shown = values::first_chars(text, BLOCK_CHARS_MAX);
    html! {
        pre tabindex="0" { (shown) }
        @if shown.len() < text.len() {
            p.muted { (text.len() - shown.len()) " more bytes are left out. The command below shows them." }
        }
    }
}

/// JSON text, indented, in a box. Text that is not JSON is shown as it is.
pub fn json(text: &str) -> Markup {
    match serde_json::from_str::<Value>(text) {
        Ok(value) => block(&format!("{value:#}")),
        Err(_) => block(text),
    }
}

/// A value in one line of at most `chars_max` characters. A string has no quotes, and null is empty.
pub fn value(value: &Value, chars_max: usize) -> String {
    let text = match value {
        Value::Null => String::new(),
        Value::String(text) => values::escape::visible(text),
        other => other.to_string(),
    };
    values::shorten(&text, chars_max).into_owned()
}

/// A line of [`shell`] with one more flag, which must stand before the words after `--`.
pub fn with_flag(line: &str, flag: &str, value: &str) -> String {
    let is_unquoted = |at: &usize| {
        let quotes = line[..*at].chars().filter(|letter| matches!(letter, '\'' | '"'));
        let toggle = |open, quote| match open {
            None => Some(quote),
            open => open.filter(|open| *open != quote),
        };
        quotes.fold(None, toggle).is_none()
    };
    let end = line.match_indices(" -- ").map(|(at, _)| at).find(is_unquoted);
    let (flags, rest) = line.split_at(end.unwrap_or(line.len()));
    format!("{flags} {}{rest}", shell([flag, value]))
}

/// The text with a capital at its start.
pub fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters
        .next()
        .into_iter()
        .flat_map(char::to_uppercase)
        .chain(letters)
        .collect()
}

pub fn utc(at_ms: u64) -> String {
    format_moment(at_ms, "%Y-%m-%d %H:%M:%S UTC")
}

/// "4 Jan", in UTC.
pub fn day(at_ms: u64) -> String {
    format_moment(at_ms, "%-d %b")
}

fn format_moment(at_ms: u64, format: &str) -> String {
    let moment = i64::try_from(at_ms)
        .ok()
        .and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    moment.map_or_else(|| format!("{at_ms} ms"), |at| at.strftime(format).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_can_be_pasted_whatever_its_words_hold() {
        let line = shell(["cordon", "role=web", "", "it's $(x); y’"]);
        assert_eq!(line, r#"cordon role=web '' 'it'"'"'s $(x); y'"’"''"#);
    }

    #[test]
    fn flag_stands_before_the_parameters_and_not_in_a_quoted_word() {
        let line = shell(["do", "it's -- so", "--", "user=bo"]);
        assert_eq!(
            with_flag(&line, "-x", "a b"),
            r#"do 'it'"'"'s -- so' -x 'a b' -- user=bo"#
        );
        assert_eq!(with_flag("do", "-x", "a"), "do -x a");
    }

    #[test]
    fn sentence_keeps_names_and_escapes_code() {
        assert_eq!(sentence("run `<a>`").0, "Run <code>&lt;a&gt;</code>.");
        assert_eq!(sentence("web-1 has one ` only.").0, "web-1 has one ` only.");
        assert_eq!(sentence("").0, "");
    }

    #[test]
    fn span_is_as_exact_as_people_say_it() {
        let spans = [340, 12_900, 250_000, 3_600_000, 7_500_000, 273_600_000].map(span);
        assert_eq!(spans, ["0.3 s", "12 s", "4 min", "1 h", "2 h 5 min", "3 d 4 h"]);
    }
}
