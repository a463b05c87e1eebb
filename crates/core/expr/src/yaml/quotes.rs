//! Suggests quotes for text that makes a line invalid YAML: `!x`, `*.exe`, `a: b`, or `${x}` between braces. Each
//! suggestion is verified by parsing the line with it.

use serde_saphyr::Error;

use super::{parse, parser_message};

/// The longest line that gets a suggestion.
const LINE_BYTES_MAX: usize = 500;
/// The most texts that are quoted in one line.
const TEXTS_MAX: usize = 8;
/// The most candidates tried for one text.
const TRIED_MAX: usize = 200;
const GENERAL: &str = "check that keys are unique, indentation uses spaces, and the file has one document";

/// A suggested fix for a parser error.
pub(super) fn hint(text: &str, error: &Error) -> String {
    if text.trim_start().starts_with("```") {
        return "remove the code fence: the lines that begin with three backticks".to_owned();
    }
    let at = error.location().map_or(0, |at| at.line() as usize);
    let Some(line) = at.checked_sub(1).and_then(|above| text.lines().nth(above)) else {
        return GENERAL.to_owned();
    };
    let indentation = &line[..line.len() - line.trim_start().len()];
    if indentation.contains('\t') {
        return "indent with spaces: YAML does not allow tabs for indentation".to_owned();
    }
    if [": {{", "- {{", "[{{"].iter().any(|start| line.contains(start)) {
        return "`{{ x }}` is not evaluated: write \"${x}\", in quotes".to_owned();
    }
    match quoted(line.trim(), error) {
        Some(texts) => format!("put quotes around the text: {}", texts.join(", ")),
        None => GENERAL.to_owned(),
    }
}

/// The quoted form of each text in a line that needs quotes. None: the error has another cause.
fn quoted(line: &str, error: &Error) -> Option<Vec<String>> {
    if line.len() > LINE_BYTES_MAX {
        return None;
    }
    let mut found = parse(line).err().filter(|found| kind(found) == kind(error))?;
    let (mut line, mut texts) = (line.to_owned(), Vec::new());
    while texts.len() < TEXTS_MAX {
        let column = found.location().map_or(0, |at| at.column());
        let tried = candidates(&line)
            .into_iter()
            .take(TRIED_MAX)
            .find_map(|(from, to)| {
                let text = in_quotes(&line[from..to]);
                let mended = format!("{}{text}{}", &line[..from], &line[to..]);
                match parse(&mended) {
                    Ok(_) => Some((mended, text, None)),
                    // The parser got further, by more than the added quotes.
                    Err(next) if next.location().is_some_and(|at| at.column() > column + 2) => {
                        Some((mended, text, Some(next)))
                    }
                    Err(_) => None,
                }
            });
        let (mended, text, next) = tried?;
        texts.push(text);
        match next {
            None => return Some(texts),
            Some(next) => (line, found) = (mended, next),
        }
    }
    None
}

/// The parser's message without the position.
fn kind(error: &Error) -> String {
    let said = parser_message(error);
    said.split_once(": ")
        .map_or(said.clone(), |(_, what)| what.to_owned())
}

/// The spans of a line that could be a text, the shortest first.
fn candidates(line: &str) -> Vec<(usize, usize)> {
    let is_open = |at: usize| !line[..at].ends_with('$');
    let mut from: Vec<usize> = [": ", ", ", "- "]
        .iter()
        .flat_map(|before| line.match_indices(before).map(|(at, _)| at + before.len()))
        .collect();
    from.extend(
        line.match_indices(['[', '{'])
            .filter(|&(at, _)| is_open(at))
            .map(|(at, _)| at + 1),
    );
    let mut to: Vec<usize> = line.match_indices([',', ']', '}']).map(|(at, _)| at).collect();
    to.extend(line.find(" #"));
    to.push(line.len());
    let mut all: Vec<(usize, usize)> = from
        .iter()
        .flat_map(|&from| to.iter().map(move |&to| (from, to)))
        .filter(|&(from, to)| from < to && is_whole(&line[from..to]))
        .collect();
    all.sort_by_key(|&(from, to)| (to - from, from));
    all.dedup();
    all
}

/// Whether the text has balanced brackets and no surrounding spaces.
fn is_whole(text: &str) -> bool {
    let count = |c: char| text.matches(c).count();
    !text.starts_with(' ') && !text.ends_with(' ') && count('[') == count(']') && count('{') == count('}')
}

pub(super) fn in_quotes(text: &str) -> String {
    let inner = match text.chars().next() {
        // The text is already quoted, but contains its own quote or an unintended escape.
        Some(quote @ ('"' | '\''))
            if text.len() > 1 && text.ends_with(quote) && text.matches(quote).count() != 4 =>
        {
            text[1..text.len() - 1].to_owned()
        }
        // In `"a.b" == "c"`, the name must lose its quotes to be a reference.
        Some('"') => match text[1..].split_once('"') {
            Some((name, rest)) if name.contains('.') && !name.contains(' ') => format!("{name}{rest}"),
            _ => text.to_owned(),
        },
        _ => text.to_owned(),
    };
    match inner.contains(['"', '\\']) {
        true => format!("'{}'", inner.replace('\'', "''")),
        false => format!("\"{inner}\""),
    }
}

#[cfg(test)]
mod tests {
    use crate::yaml::read;

    fn hint(line: &str) -> String {
        let text = format!("playbook: p\nsteps:\n  a:\n    {line}\n");
        read(&text).expect_err("no YAML").hint
    }

    #[test]
    fn what_needs_quotes_is_shown_in_them() {
        for (line, texts) in [
            ("when: !inputs.deep", r#""!inputs.deep""#),
            ("globs: [*.exe, *.dll]", r#""*.exe", "*.dll""#),
            ("all: {hosts: ${inputs.hosts}}", r#""${inputs.hosts}""#),
            ("description: Note: x", r#""Note: x""#),
            (
                "info: {description: Note: this one isolates}",
                r#""Note: this one isolates""#,
            ),
            (r#"when: "target.os" == "linux""#, r#"'target.os == "linux"'"#),
            (r#"when: inputs.a == "b: c""#, r#"'inputs.a == "b: c"'"#),
            (r#"roots: ["C:\Users\bob"]"#, r"'C:\Users\bob'"),
            ("text: 'it's down'", r#""it's down""#),
        ] {
            assert_eq!(
                hint(line),
                format!("put quotes around the text: {texts}"),
                "{line}"
            );
        }
    }

    #[test]
    fn what_is_wrong_for_another_reason_gets_no_quotes() {
        let tab = read("playbook: p\nsteps:\n\ta: 1\n").expect_err("no YAML");
        assert!(tab.hint.contains("spaces"), "{}", tab.hint);
        for line in ["needs: [a, b", "needs: *unknown]"] {
            assert!(!hint(line).contains("quotes"), "{line}: {}", hint(line));
        }
    }
}
