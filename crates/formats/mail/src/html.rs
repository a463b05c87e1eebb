//! The visible text and the link targets of HTML, tokenized as browsers do.

use std::collections::BTreeSet;

use html5gum::{Error, StartTag, State, Token, Tokenizer};

/// Link targets of one page.
pub(crate) const PAGE_TARGETS_MAX: usize = 10_000;
/// Tags that begin a new line.
const BLOCKS: &[&[u8]] = &[
    b"br",
    b"p",
    b"div",
    b"tr",
    b"li",
    b"hr",
    b"table",
    b"blockquote",
    b"h1",
    b"h2",
    b"h3",
    b"script",
    b"style",
    b"title",
];

#[derive(Debug, Default)]
pub(crate) struct Page {
    pub text: String,
    /// The text outside of links. The label of a link is not where the link leads.
    pub unlinked_text: String,
    /// Each target with its label.
    pub targets: Vec<(String, String)>,
    pub base: Option<String>,
    /// It has a script, or an attribute that runs one.
    pub has_script: bool,
    /// It ends within a comment or a tag. Programs disagree on how much of that they show.
    pub is_unclosed: bool,
    /// It has markup that browsers hide and other programs show.
    has_hidden_markup: bool,
}

/// How a program reads HTML.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    /// The content of `style`, `title` and the like is text.
    Browser,
    /// That content is markup, as within SVG, or after a filter has removed the element's tags.
    Lenient,
}

impl Page {
    /// Has the links that any mail program would show.
    pub fn read(html: &str) -> Page {
        let mut page = Page::read_as(html, Reader::Browser);
        if page.has_hidden_markup {
            // Outlook shows the content of conditional comments.
            let other = Page::read_as(&html.replace("<!--[", "<!["), Reader::Lenient);
            let known: BTreeSet<_> = page.targets.iter().cloned().collect();
            page.targets
                .extend(other.targets.into_iter().filter(|target| !known.contains(target)));
            page.unlinked_text = format!("{}\n{}", page.unlinked_text, other.unlinked_text);
            page.base = page.base.or(other.base);
            page.has_script |= other.has_script;
        }
        page
    }

    fn read_as(html: &str, reader: Reader) -> Page {
        let mut page = Page::default();
        let (mut anchor, mut is_raw) = (None, false);
        let mut tokenizer = Tokenizer::new(html);
        while let Some(Ok(token)) = tokenizer.next() {
            match token {
                _ if page.targets.len() >= PAGE_TARGETS_MAX => break,
                Token::StartTag(tag) => {
                    if tag.name.as_slice() == b"a" {
                        anchor = attribute(&tag, "href").map(|_| page.targets.len());
                    }
                    if let Some(state) = content_state(&tag.name).filter(|_| reader == Reader::Browser) {
                        tokenizer.set_state(state);
                        is_raw = true;
                    }
                    page.separate(&tag.name);
                    page.add_targets(&tag);
                }
                Token::EndTag(tag) => {
                    is_raw = false;
                    anchor = anchor.filter(|_| tag.name.as_slice() != b"a");
                    page.separate(&tag.name);
                }
                Token::String(text) => {
                    let text = String::from_utf8_lossy(&text).replace(['\r', '\n', '\u{a0}'], " ");
                    page.has_hidden_markup |= is_raw && text.contains('<');
                    page.text.push_str(&text);
                    match anchor {
                        Some(index) => page.targets[index].1.push_str(&text),
                        None => page.unlinked_text.push_str(&text),
                    }
                }
                Token::Comment(text) => page.has_hidden_markup |= text.starts_with(b"["),
                Token::Error(error) => {
                    page.is_unclosed |= matches!(error.value, Error::EofInComment | Error::EofInTag);
                }
                Token::Doctype(_) => {}
            }
        }
        page
    }

    fn separate(&mut self, tag: &[u8]) {
        if BLOCKS.contains(&tag) {
            self.text.push('\n');
        }
        if BLOCKS.contains(&tag) || matches!(tag, b"a" | b"td" | b"th") {
            self.unlinked_text.push('\n');
        }
    }

    fn add_targets(&mut self, tag: &StartTag<()>) {
        if tag.name.as_slice() == b"base" {
            self.base = self.base.take().or_else(|| attribute(tag, "href"));
            return;
        }
        let names = [
            "href",
            "xlink:href",
            "action",
            "formaction",
            "src",
            "data",
            "background",
            "poster",
        ];
        let targets = names.into_iter().filter_map(|name| attribute(tag, name));
        self.targets.extend(
            targets
                .chain(refresh_target(tag))
                .map(|target| (target, String::new())),
        );
        for text in ["style", "srcset", "srcdoc"]
            .into_iter()
            .filter_map(|name| attribute(tag, name))
        {
            if text.contains("//") {
                self.unlinked_text += &format!("\n{text}\n");
            }
        }
        let runs_script = |name: &[u8]| name.starts_with(b"on") || name == b"srcdoc";
        self.has_script |=
            tag.name.ends_with(b"script") || tag.attributes.keys().any(|name| runs_script(name));
    }
}

/// The elements whose content is not markup (WHATWG HTML, 13.2.6).
fn content_state(tag: &[u8]) -> Option<State> {
    match tag {
        b"noframes" => Some(State::RawText),
        _ => html5gum::naive_next_state(tag),
    }
}

fn attribute(tag: &StartTag<()>, name: &str) -> Option<String> {
    Some(String::from_utf8_lossy(tag.attributes.get(name.as_bytes())?).into_owned())
}

/// The target of `<meta http-equiv="refresh" content="0; url=TARGET">`.
fn refresh_target(tag: &StartTag<()>) -> Option<String> {
    attribute(tag, "http-equiv").filter(|name| name.eq_ignore_ascii_case("refresh"))?;
    let content = attribute(tag, "content")?;
    let (_, target) = content.split_once([';', ','])?;
    let named = target
        .split_once('=')
        .filter(|(name, _)| name.trim().eq_ignore_ascii_case("url"));
    Some(
        named
            .map_or(target, |(_, target)| target)
            .trim_matches([' ', '\'', '"'])
            .to_owned(),
    )
}
