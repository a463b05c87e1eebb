//! The visible text and the link targets of HTML, tokenized as browsers do.

use html5gum::{StartTag, Token, Tokenizer};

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
}

impl Page {
    pub fn read(html: &str) -> Page {
        let mut page = Page::default();
        let mut anchor = None;
        // Outlook shows the content of conditional comments.
        let html = html.replace("<!--[if", "<![if");
        for Ok(token) in Tokenizer::new(html.as_str()) {
            match token {
                _ if page.targets.len() >= PAGE_TARGETS_MAX => break,
                Token::StartTag(tag) => {
                    if tag.name.as_slice() == b"a" {
                        anchor = attribute(&tag, "href").map(|_| page.targets.len());
                    }
                    page.separate(&tag.name);
                    page.add_targets(&tag);
                }
                Token::EndTag(tag) => {
                    anchor = anchor.filter(|_| tag.name.as_slice() != b"a");
                    page.separate(&tag.name);
                }
                Token::String(text) => {
                    let text = String::from_utf8_lossy(&text).replace(['\r', '\n', '\u{a0}'], " ");
                    page.text.push_str(&text);
                    match anchor {
                        Some(index) => page.targets[index].1.push_str(&text),
                        None => page.unlinked_text.push_str(&text),
                    }
                }
                Token::Comment(_) | Token::Doctype(_) | Token::Error(_) => {}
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
        ];
        let targets = names.into_iter().filter_map(|name| attribute(tag, name));
        self.targets.extend(
            targets
                .chain(refresh_target(tag))
                .map(|target| (target, String::new())),
        );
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
