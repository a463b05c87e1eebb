//! Recognises HTML and XML, and gives their tags and text to a reader in one form.

use html5gum::{Error as HtmlError, State, Tokenizer};
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, escape};

use super::suspects::{self, SuspicionLevel};
use crate::ReadError;
use crate::collector::Collector;

/// Elements that tell HTML from XML.
const LAYOUT: &[&str] = &[
    "div", "p", "br", "ul", "pre", "span", "h1", "h2", "h3", "td", "th",
];
/// Elements with which a page may begin. Other XML uses these names too.
const CONTAINERS: &[&str] = &["head", "meta", "body", "table", "article", "section"];
/// Stands for a bare `&` while a page is read. Unicode reserves this character for such use.
const BARE_AMPERSAND: char = '\u{fdd0}';
const CUT_OFF: &str = "the file ends inside an element";

/// Names of elements are without their namespace. An empty element gives `Open` and `Close`.
pub(super) enum Token<'a> {
    /// The name, and the attributes with their values.
    Open(&'a str, Vec<(String, String)>),
    Close(&'a str),
    /// A piece of text. Pieces with no tag between them belong together.
    Text(&'a str),
}

/// Receives the tokens of a document.
pub(super) type Visitor<'a> = &'a mut dyn FnMut(Token<'_>) -> Result<(), ReadError>;

pub(super) fn is_html(text: &str) -> bool {
    let Some(root) = root(text) else { return false };
    let has_layout = || {
        Tokenizer::new(text).any(|token| {
            matches!(token, Ok(html5gum::Token::StartTag(tag)) if LAYOUT.iter().any(|name| *tag.name == name.as_bytes()))
        })
    };
    let is_page = root == "html"
        || values::first_bytes(text, 14).eq_ignore_ascii_case("<!DOCTYPE html")
        || (LAYOUT.contains(&root.as_str()) && !is_declared(text))
        || (CONTAINERS.contains(&root.as_str()) && (has_layout() || !is_xml(text)));
    // Markdown may begin with HTML.
    is_page && (text.trim_end().ends_with('>') || text.contains("<body") || root == "html")
}

/// Also XML that is damaged or cut off, so that it is refused. A chat may begin with `<name>` too.
pub(super) fn is_xml(text: &str) -> bool {
    let is_closed = |root: &str| {
        let end = text.trim_end().rsplit_once("</").map(|(_, end)| end);
        end.is_some_and(|end| end.to_lowercase().ends_with(&format!("{root}>")))
    };
    is_declared(text) || root(text).is_some_and(|root| is_closed(&root) || has_only_elements(text))
}

fn is_declared(text: &str) -> bool {
    text.trim_start().starts_with("<?xml")
}

/// The name of the element with which the text begins, in lower case.
fn root(text: &str) -> Option<String> {
    text.trim_start().strip_prefix('<')?;
    let mut reader = Reader::from_str(text);
    loop {
        match reader.read_event().ok()? {
            Event::Start(tag) | Event::Empty(tag) => {
                let name = tag.local_name().into_inner().to_lowercase();
                return name.starts_with(char::is_alphabetic).then_some(name);
            }
            Event::Text(text) if text.trim().is_empty() => {}
            Event::Decl(_) | Event::DocType(_) | Event::Comment(_) | Event::PI(_) => {}
            _ => return None,
        }
    }
}

/// Whether the text has a whole element, and no loose text in or beside its root.
fn has_only_elements(text: &str) -> bool {
    let (mut reader, mut depth, mut has_element) = (Reader::from_str(text), 0, false);
    reader.config_mut().allow_dangling_amp = true;
    loop {
        match reader.read_event() {
            Ok(Event::Start(_)) => depth += 1,
            Ok(Event::End(_)) => (depth, has_element) = (depth - 1, true),
            Ok(Event::Empty(_)) => has_element = true,
            Ok(Event::Text(text)) if depth < 2 && !text.trim().is_empty() => return false,
            // An error of syntax is a tag or a comment without its end.
            Ok(Event::Eof) | Err(quick_xml::Error::Syntax(_)) => return has_element,
            Ok(_) => {}
            Err(_) => return false,
        }
    }
}

/// Reads a page as browsers do, without its comments, scripts and styles.
pub(super) fn read_html(text: &str, out: &mut Collector<'_>, visit: Visitor<'_>) -> Result<(), ReadError> {
    let lossy = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace(BARE_AMPERSAND, "&");
    let local_name = |name: &[u8]| lossy(name.rsplit(|byte| *byte == b':').next().unwrap_or(name));
    let text = protect_bare_ampersands(text);
    let mut tokenizer = Tokenizer::new(text.as_str());
    let (mut is_script, mut is_cut_off) = (false, false);
    while let Some(Ok(token)) = tokenizer.next() {
        match token {
            html5gum::Token::StartTag(tag) => {
                let name = local_name(&tag.name);
                let attributes = tag.attributes.iter();
                let attributes = attributes.map(|(name, value)| (lossy(name), lossy(value)));
                visit(Token::Open(&name, attributes.collect()))?;
                if tag.self_closing {
                    visit(Token::Close(&name))?;
                } else if name == "script" || name == "style" {
                    is_script = true;
                    tokenizer.set_state(State::RawText);
                } else if name == "textarea" {
                    tokenizer.set_state(State::RcData);
                } else if name == "xmp" {
                    tokenizer.set_state(State::RawText);
                }
            }
            html5gum::Token::EndTag(tag) => {
                is_script = false;
                visit(Token::Close(&local_name(&tag.name)))?;
            }
            html5gum::Token::String(piece) if !is_script => {
                visit(Token::Text(&lossy(&piece).replace(['\u{a0}', '•'], " ")))?;
            }
            // XHTML has CDATA, which HTML takes for a comment.
            html5gum::Token::Comment(comment) => {
                if let Some(data) = lossy(&comment).strip_prefix("[CDATA[") {
                    visit(Token::Text(data.trim_end_matches("]]")))?;
                }
            }
            html5gum::Token::Error(error) => {
                is_cut_off |= matches!(error.value, HtmlError::EofInComment | HtmlError::EofInTag);
            }
            html5gum::Token::String(_) | html5gum::Token::Doctype(_) => {}
        }
    }
    if is_script || is_cut_off {
        let reason = "a script, comment, tag or quote is never closed; save the page again";
        out.mark_unread(&"", "the end of the page", reason);
    }
    Ok(())
}

/// Browsers show `?a=1&region=eu` as `?a=1®ion=eu`, but its author meant the URL. So a name counts only with its `;`.
fn protect_bare_ampersands(text: &str) -> String {
    let mut pieces = text.split('&');
    let mut protected = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let after_name = piece.trim_start_matches(|c: char| c.is_ascii_alphanumeric());
        protected.push(if piece.starts_with('#') || after_name.starts_with(';') {
            '&'
        } else {
            BARE_AMPERSAND
        });
        protected.push_str(piece);
    }
    protected
}

/// Reads well-formed XML. It expands no declared entities, and reports what stands outside of the elements.
pub(super) fn read_xml(text: &str, out: &mut Collector<'_>, visit: Visitor<'_>) -> Result<(), ReadError> {
    let mut reader = Reader::from_str(text);
    reader.config_mut().expand_empty_elements = true;
    // Hand-written lists have a bare `&` in their URLs.
    reader.config_mut().allow_dangling_amp = true;
    let invalid = |offset: u64, cause: &dyn ToString| {
        let line = values::first_bytes(text, offset as usize).matches('\n').count() + 1;
        ReadError::Xml(line, values::shorten(&cause.to_string(), 200).into_owned())
    };
    let (mut depth, mut has_declarations) = (0_usize, false);
    loop {
        let start = reader.buffer_position();
        match reader.read_event().map_err(|error| invalid(start, &error))? {
            Event::Start(tag) => {
                depth += 1;
                let attributes =
                    attributes(&tag, has_declarations, out).map_err(|error| invalid(start, &error))?;
                visit(Token::Open(tag.local_name().into_inner(), attributes))?;
            }
            Event::End(tag) => {
                depth -= 1;
                visit(Token::Close(tag.local_name().into_inner()))?;
            }
            Event::Text(piece) => visit(Token::Text(&piece))?,
            Event::CData(piece) => visit(Token::Text(&piece))?,
            Event::GeneralRef(name) => visit(Token::Text(&resolve(&name, has_declarations, out)))?,
            Event::DocType(doctype) => {
                if let Some((_, declarations)) = doctype.split_once('[') {
                    has_declarations = true;
                    let reason = "declarations are not read; expand them with `xmllint --noent --dtdattr`";
                    out.inspect(&"DOCTYPE", declarations, SuspicionLevel::Unmistakable, reason);
                }
            }
            Event::Comment(comment) => leave_out(&comment, "a comment", out),
            Event::PI(instruction) => leave_out(&instruction, "a processing instruction", out),
            Event::Eof if depth > 0 => return Err(invalid(start, &CUT_OFF)),
            Event::Eof => return Ok(()),
            Event::Decl(_) | Event::Empty(_) => {}
        }
    }
}

fn attributes(
    tag: &BytesStart<'_>,
    has_declarations: bool,
    out: &mut Collector<'_>,
) -> quick_xml::Result<Vec<(String, String)>> {
    let mut attributes = Vec::new();
    // Hand-written lists leave out quotes and values. Both values of a repeated name are kept.
    for attribute in tag.html_attributes().with_checks(false) {
        let attribute = attribute?;
        // A word without a value may itself be an indicator.
        let name = attribute.key.into_inner();
        let is_bare = attribute.value.is_empty() && !tag.contains(&format!("{name}="));
        let mut pieces = if is_bare { name } else { &attribute.value }.split('&');
        let mut value = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            match piece.split_once(';') {
                Some((name, rest)) => value.extend([&resolve(name, has_declarations, out), rest]),
                None => value.extend(["&", piece]),
            }
        }
        attributes.push((name.to_owned(), value));
    }
    Ok(attributes)
}

/// The text for `&name;`. An unknown entity stays as it is written, and is unread.
fn resolve(name: &str, has_declarations: bool, out: &mut Collector<'_>) -> String {
    let written = format!("&{name};");
    if let Ok(text) = escape::unescape(&written) {
        return text.into_owned();
    }
    // Feeds use the entities of HTML without declaring them.
    if !has_declarations
        && let Some(Ok(html5gum::Token::String(text))) = Tokenizer::new(&written).next()
        && !text.ends_with(b";")
    {
        return String::from_utf8_lossy(&text).into_owned();
    }
    // `&b=2;` is a part of a URL.
    if !name.contains('=') {
        let reason = "entities are not expanded; expand them with `xmllint --noent`";
        out.mark_unread(&"", &written, reason);
    }
    written
}

/// Counts a comment, and names the indicators in it.
fn leave_out(comment: &str, reason: &str, out: &mut Collector<'_>) {
    out.report.comments += 1;
    for (word, _) in suspects::find(comment, SuspicionLevel::Remark) {
        out.leave_out(&"", word, reason);
    }
}
