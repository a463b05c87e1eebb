//! Splits text into the words that may be indicators.

use std::borrow::Cow;
use std::net::Ipv4Addr;

/// The words of a text, without the quotes, brackets and punctuation around them.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split_whitespace().flat_map(|word| {
        // A single URL may contain these separators. Slack writes `<URL|label>`.
        let is_url = !word.starts_with('<')
            && word.matches("//").count() == 1
            && word.find("//") < word.find([',', ';', '|']);
        word.split(move |c| !is_url && matches!(c, ',' | ';' | '|' | '^'))
    });
    parts.map(without_punctuation).filter(|word| !word.is_empty())
}

pub(super) fn without_punctuation(mut word: &str) -> &str {
    loop {
        let before = word.len();
        word = word.trim_matches(['"', '\'', '`', '<', '>', '“', '”', '‘', '’', ',', ';', '^']);
        // AsciiDoc writes literal text between plus signs.
        word = word
            .strip_prefix('+')
            .and_then(|rest| rest.strip_suffix('+'))
            .unwrap_or(word);
        word = word
            .trim_start_matches('*')
            .trim_end_matches("**")
            .trim_end_matches(['!', '?']);
        for (mark, doubled) in [('.', ".."), (':', "::")] {
            if !word.ends_with(doubled) {
                word = word.strip_suffix(mark).unwrap_or(word);
            }
        }
        for (open, close) in [('(', ')'), ('[', ']'), ('{', '}')] {
            let inner = match (word.strip_prefix(open), word.strip_suffix(close)) {
                (Some(rest), Some(_)) => rest.strip_suffix(close),
                (None, None) => None,
                (start, end) => start
                    .or(end)
                    .filter(|_| word.matches(open).count() != word.matches(close).count()),
            };
            word = inner.unwrap_or(word);
        }
        if word.len() == before {
            return word;
        }
    }
}

/// Makes one word of `evil [.] example` and of `192.0.2.1 - 192.0.2.9`, and two of `name<http://link>`.
pub(crate) fn joined(line: &str) -> Cow<'_, str> {
    let mut line = Cow::Borrowed(line);
    if line.contains(' ') {
        if let Some(value) = spelled_out(&line) {
            return value.into();
        }
        for mark in ["[.]", "(.)", "[dot]", "(dot)", "[@]", "[at]", "(at)"] {
            if line.contains(mark) {
                line = line
                    .split(mark)
                    .map(str::trim)
                    .collect::<Vec<_>>()
                    .join(mark)
                    .into();
            }
        }
        for dash in [" - ", " – "] {
            let is_address = |word: Option<&str>| {
                word.is_some_and(|word| {
                    values::refang(without_punctuation(word))
                        .parse::<Ipv4Addr>()
                        .is_ok()
                })
            };
            if line.contains(dash) {
                let pieces: Vec<_> = line.split(dash).collect();
                let mut whole = pieces[0].to_owned();
                for pair in pieces.windows(2) {
                    let is_range = is_address(words(pair[0]).last()) && is_address(words(pair[1]).next());
                    whole.extend([if is_range { "-" } else { dash }, pair[1]]);
                }
                line = whole.into();
            }
        }
    }
    for (link, apart) in [("<http", " <http"), ("<mailto:", " <"), ("](http", "] (http")] {
        if line.contains(link) {
            line = line.replace(link, apart).into();
        }
    }
    line
}

/// The value of a line that is only `evil dot example`, or an address with spaces around its dots.
fn spelled_out(line: &str) -> Option<String> {
    if line.starts_with(|c: char| c.is_ascii_digit()) && (line.contains(" .") || line.contains(". ")) {
        let address = line.split('.').map(str::trim).collect::<Vec<_>>().join(".");
        return address.parse::<Ipv4Addr>().is_ok().then_some(address);
    }
    let name = line
        .contains(" dot ")
        .then(|| line.trim().replace(" dot ", "[.]"))?;
    (!name.contains(' ')).then_some(name)
}
