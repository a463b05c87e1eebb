//! Splits HTML and XML into tags and text. It accepts any input, and expands no declared entities.

/// Names are without their namespace. An empty element gives `Open` and `Close`.
pub(super) enum Token<'a> {
    /// The name, and the text of the attributes.
    Open(&'a str, &'a str),
    Close(&'a str),
    Text(String),
}

pub(super) fn is_html(text: &str) -> bool {
    let known = [
        "html", "head", "meta", "body", "div", "p", "br", "table", "ul", "pre", "span", "article", "section",
        "h1", "h2", "h3",
    ];
    root(text).is_some_and(|name| known.contains(&name.to_lowercase().as_str()) || text.starts_with("<!DOCTYPE html"))
        // Markdown may begin with HTML.
        && (text.trim_end().ends_with('>') || text.contains("<body"))
}

/// A chat may begin with `<name>` too.
pub(super) fn is_xml(text: &str) -> bool {
    text.trim_start().starts_with("<?xml")
        || root(text)
            .is_some_and(|name| text.trim_end().ends_with(&format!("{name}>")) && text.contains("</"))
}

/// The name of the element with which the text begins.
fn root(text: &str) -> Option<&str> {
    text.trim_start().strip_prefix('<')?;
    match tokens(text).find(|token| !matches!(token, Token::Text(text) if text.trim().is_empty()))? {
        Token::Open(name, _) => Some(name),
        _ => None,
    }
}

/// Comments, scripts and styles give empty texts.
pub(super) fn tokens(mut text: &str) -> impl Iterator<Item = Token<'_>> {
    let hidden = [
        ("<!--", "-->"),
        ("<script", "</script>"),
        ("<style>", "</style>"),
        ("<style ", "</style>"),
        ("<?", ">"),
        ("<!", ">"),
    ];
    let mut pending = None;
    std::iter::from_fn(move || {
        if let Some(name) = pending.take() {
            return Some(Token::Close(name));
        }
        let first = text.chars().next()?.len_utf8();
        let inner;
        if let Some(rest) = text.strip_prefix("<![CDATA[") {
            (inner, text) = rest.split_once("]]>").unwrap_or((rest, ""));
            return Some(Token::Text(inner.to_owned()));
        }
        if let Some((_, end)) = hidden.iter().find(|(start, _)| text.starts_with(start)) {
            // Without its end it would hide the rest of the file.
            (inner, text) = text.split_once(end).map_or((text, ""), |(_, rest)| ("", rest));
            return Some(Token::Text(inner.to_owned()));
        }
        let next = text[first..].find('<').map_or(text.len(), |at| first + at);
        let tag = text[..next]
            .strip_prefix('<')
            .and_then(|rest| rest.split_once('>'));
        let Some((tag, _)) = tag.filter(|(tag, _)| tag.starts_with(|c: char| c.is_alphabetic() || c == '/'))
        else {
            (inner, text) = text.split_at(next);
            return Some(Token::Text(unescape(inner)));
        };
        text = &text[tag.len() + 2..];
        let (name, attributes) = tag.split_once(char::is_whitespace).unwrap_or((tag, ""));
        let name = name.trim_matches('/').rsplit(':').next()?;
        pending = tag.ends_with('/').then_some(name);
        Some(if tag.starts_with('/') {
            Token::Close(name)
        } else {
            Token::Open(name, attributes)
        })
    })
}

/// The names and values of quoted attributes.
pub(super) fn attributes(mut text: &str) -> impl Iterator<Item = (&str, String)> {
    std::iter::from_fn(move || {
        let (name, rest) = text.split_at(text.find(['"', '\''])?);
        let (value, rest) = rest[1..].split_once(&rest[..1])?;
        text = rest;
        Some((name.trim_end_matches(['=', ' ']).trim(), unescape(value)))
    })
}

/// The value of an attribute in any namespace.
pub(super) fn attribute(text: &str, wanted: &str) -> Option<String> {
    attributes(text)
        .find(|(name, _)| name.rsplit(':').next() == Some(wanted))
        .map(|(_, value)| value)
}

fn unescape(text: &str) -> String {
    let mut pieces = text.split('&');
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let known = piece
            .split_once(';')
            .and_then(|(name, rest)| Some((entity(name)?, rest)));
        let (c, rest) = known.unwrap_or(('&', piece));
        plain.push(c);
        plain.push_str(rest);
    }
    plain
}

fn entity(name: &str) -> Option<char> {
    Some(match name {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" | "ldquo" | "rdquo" => '"',
        "apos" | "lsquo" | "rsquo" => '\'',
        "nbsp" | "bull" | "mdash" => ' ',
        "ndash" => '–',
        "hellip" => '…',
        "shy" | "ZeroWidthSpace" => '\u{ad}',
        "lbrack" | "lsqb" => '[',
        "rbrack" | "rsqb" => ']',
        "period" => '.',
        _ => char::from_u32(match name.strip_prefix("#x") {
            Some(digits) => u32::from_str_radix(digits, 16).ok()?,
            None => name.strip_prefix('#')?.parse().ok()?,
        })?,
    })
}
