//! Outlook's body in rich text: its compression (MS-OXRTFCP), and the HTML in it (MS-OXRTFEX).

use std::collections::BTreeMap;

use crate::html::Page;
use crate::tree::{Body, Budget};

/// The specification fixes the start of the window.
const DICTIONARY: &[u8; 207] = b"{\\rtf1\\ansi\\mac\\deff0\\deftab720{\\fonttbl;}{\\f0\\fnil \\froman \\fswiss \
\\fmodern \\fscript \\fdecor MS Sans SerifSymbolArialTimes New RomanCourier{\\colortbl\\red0\\green0\\blue0\r\n\
\\par \\pard\\plain\\f0\\fs20\\b\\i\\u\\tab\\tx";
const WINDOW_BYTES: usize = 4096;
/// Groups within groups.
const RTF_DEPTH_MAX: usize = 1_000;

/// None if the stream is damaged or too large.
pub(super) fn body(stream: &[u8], budget: &mut Budget) -> Option<Body> {
    let (header, data) = stream.split_at_checked(16)?;
    let size = u32::from_le_bytes(*header[4..].first_chunk()?) as usize;
    match &header[8..12] {
        b"MELA" => without_markup(data, budget),
        b"LZFu" if budget.admits_bytes(size) => without_markup(&decompress(data, size)?, budget),
        _ => None,
    }
}

fn decompress(data: &[u8], size: usize) -> Option<Vec<u8>> {
    let (mut text, mut data) = (DICTIONARY.to_vec(), data.iter().copied());
    while text.len() <= DICTIONARY.len() + size {
        let flags = data.next()?;
        for bit in 0..8 {
            if flags >> bit & 1 == 0 {
                text.push(data.next()?);
                continue;
            }
            let reference = usize::from(u16::from_be_bytes([data.next()?, data.next()?]));
            let distance = (text.len() + WINDOW_BYTES - (reference >> 4)) % WINDOW_BYTES;
            if distance == 0 {
                return Some(text.split_off(DICTIONARY.len()));
            }
            for _ in 0..(reference & 15) + 2 {
                text.push(text[text.len().checked_sub(distance)?]);
            }
        }
    }
    None
}

/// The settings that end with their group.
#[derive(Clone, Copy)]
struct Group {
    /// The group holds no text of the mail, but fonts, a picture or the like.
    is_hidden: bool,
    /// The text is not part of the original HTML.
    is_rtf_only: bool,
    /// The characters that follow `\u` for readers without Unicode.
    fallback_length: usize,
    font: i32,
    /// None: that of the document.
    code_page: Option<u32>,
}

struct Reader {
    group: Group,
    code_page: u32,
    font_code_pages: BTreeMap<i32, u32>,
    is_html: bool,
    has_object: bool,
    /// The last control was `\*`: a reader that does not know the next one skips its group.
    is_optional: bool,
    /// The characters of a fallback that are still to come.
    to_skip: usize,
    /// In UTF-16, because `\u` writes the halves of a surrogate pair one by one.
    text: Vec<u16>,
    /// Bytes that are not yet decoded, with their code page. A character may have several.
    pending: (Vec<u8>, u32),
}

/// Keeps what links and forwarded headers need: the text, with the targets of fields.
fn without_markup(mut rtf: &[u8], budget: &mut Budget) -> Option<Body> {
    let (mut reader, mut outer) = (Reader::new(), Vec::new());
    while let [first, rest @ ..] = rtf {
        rtf = rest;
        match (first, rest) {
            (b'{', _) if outer.len() == RTF_DEPTH_MAX => return None,
            (b'{', _) => {
                outer.push(reader.group);
                reader.to_skip = 0;
            }
            (b'}', _) => (reader.group, reader.to_skip) = (outer.pop().unwrap_or(reader.group), 0),
            (b'\r' | b'\n' | 0, _) => {}
            (b'\\', [b'\'', high, low, rest @ ..]) => {
                rtf = rest;
                reader.push_byte(*hex::decode([*high, *low]).ok()?.first()?);
            }
            (b'\\', [symbol, rest @ ..]) if !symbol.is_ascii_alphabetic() => {
                rtf = rest;
                match symbol {
                    b'*' => reader.is_optional = true,
                    b'\\' | b'{' | b'}' => reader.push_byte(*symbol),
                    b'\r' | b'\n' => reader.push_byte(b'\n'),
                    b'~' => reader.push_byte(b' '),
                    b'_' => reader.push_byte(b'-'),
                    _ => {}
                }
            }
            (b'\\', _) => {
                let (word, number, rest) = control_word(rest);
                rtf = match word {
                    b"bin" => rest.get(usize::try_from(number.unwrap_or(0)).ok()?..)?,
                    _ => rest,
                };
                reader.apply(word, number);
            }
            _ => reader.push_byte(*first),
        }
    }
    if reader.has_object {
        budget.omit("the body in rich text has an embedded object, which is not read");
    }
    reader.decode_pending();
    let text = String::from_utf16_lossy(&reader.text);
    Some(match reader.is_html {
        true => Body::Html(Page::read(&text)),
        false => Body::Text(text),
    })
}

/// The letters and the number after a backslash, and the text after them.
fn control_word(rtf: &[u8]) -> (&[u8], Option<i32>, &[u8]) {
    let (word, rest) = rtf.split_at(rtf.iter().take_while(|byte| byte.is_ascii_alphabetic()).count());
    let sign = usize::from(rest.starts_with(b"-"));
    let digits = rest[sign..]
        .iter()
        .take_while(|byte| byte.is_ascii_digit())
        .count();
    let (number, rest) = rest.split_at(sign + digits);
    let number = str::from_utf8(number).ok().and_then(|number| number.parse().ok());
    (word, number, rest.strip_prefix(b" ").unwrap_or(rest))
}

impl Reader {
    fn new() -> Reader {
        Reader {
            group: Group {
                is_hidden: false,
                is_rtf_only: false,
                fallback_length: 1,
                font: 0,
                code_page: None,
            },
            code_page: 1252,
            font_code_pages: BTreeMap::new(),
            is_html: false,
            has_object: false,
            is_optional: false,
            to_skip: 0,
            text: Vec::new(),
            pending: (Vec::new(), 0),
        }
    }

    fn apply(&mut self, word: &[u8], number: Option<i32>) {
        let is_optional = std::mem::take(&mut self.is_optional);
        let value = number.unwrap_or(0);
        match word {
            b"htmltag" | b"mhtmltag" => (self.group.is_rtf_only, self.group.code_page) = (false, None),
            b"fldinst" => {}
            b"objdata" => (self.has_object, self.group.is_hidden) = (true, true),
            b"fonttbl" | b"colortbl" | b"stylesheet" | b"pict" => self.group.is_hidden = true,
            _ if is_optional => self.group.is_hidden = true,
            b"fromhtml" => self.is_html = true,
            b"htmlrtf" => self.group.is_rtf_only = number != Some(0),
            b"ansicpg" => self.code_page = value.unsigned_abs(),
            b"f" => {
                self.group.font = value;
                self.group.code_page = self.font_code_pages.get(&value).copied();
            }
            b"fcharset" => {
                let font = self.group.font;
                self.font_code_pages
                    .extend(code_page_of(value).map(|page| (font, page)));
            }
            b"uc" => self.group.fallback_length = value.unsigned_abs() as usize,
            b"u" => {
                if self.is_shown() {
                    self.decode_pending();
                    // The number is a signed 16-bit one.
                    self.text.push(value as u16);
                }
                self.to_skip = self.group.fallback_length;
            }
            b"par" | b"line" | b"row" => self.push_byte(b'\n'),
            b"tab" | b"cell" | b"fldrslt" => self.push_byte(b' '),
            _ => {}
        }
    }

    fn is_shown(&self) -> bool {
        !self.group.is_hidden && !self.group.is_rtf_only
    }

    fn push_byte(&mut self, byte: u8) {
        if self.to_skip > 0 {
            self.to_skip -= 1;
        } else if self.is_shown() {
            let code_page = self.group.code_page.unwrap_or(self.code_page);
            if code_page != self.pending.1 {
                self.decode_pending();
                self.pending.1 = code_page;
            }
            self.pending.0.push(byte);
        }
    }

    fn decode_pending(&mut self) {
        let (bytes, code_page) = &mut self.pending;
        if !bytes.is_empty() {
            self.text.extend(super::decode(bytes, *code_page).encode_utf16());
            bytes.clear();
        }
    }
}

/// The code page of a font's `\fcharset`.
fn code_page_of(charset: i32) -> Option<u32> {
    #[rustfmt::skip]
    const PAGES: [(i32, u32); 13] = [
        (128, 932), (129, 949), (134, 936), (136, 950), (161, 1253), (162, 1254), (163, 1258), (177, 1255), (178, 1256),
        (186, 1257), (204, 1251), (222, 874), (238, 1250),
    ];
    PAGES
        .iter()
        .find(|(known, _)| *known == charset)
        .map(|(_, page)| *page)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rich_text_is_decoded_as_written() {
        for (rtf, expected) in [
            (r"b\u1072?nk", "bаnk"),
            (r"{\uc2 b\u1072\'3f\'3fn}\u1082?", "bаnк"),
            (r"\uc0\u-10179\u-8704 !", "😀!"),
            (r"{\htmlrtf \b x}a\htmlrtf y{\htmlrtf0 b}z\htmlrtf0 c", "abc"),
            (r"\ansicpg1251 b\'e0nk", "bаnk"),
            (r"\ansicpg932 \'93\'fa", "日"),
            (r"{\fonttbl{\f1\fcharset204 Arial;}}{\f1\'e0}\'e0", "аà"),
            (r"ev{\*\bkmkstart x}il{\pict\bin2 }{}\_a", "evil-a"),
            (
                r#"{\field{\*\fldinst HYPERLINK "x"}{\fldrslt y}}"#,
                "HYPERLINK \"x\" y",
            ),
        ] {
            let body = without_markup(format!("{{\\rtf1 {rtf}}}").as_bytes(), &mut Budget::default());
            assert!(
                matches!(&body, Some(Body::Text(text)) if text == expected),
                "{rtf}: {body:?}"
            );
        }
    }

    #[test]
    fn rich_text_with_an_object_or_endless_groups_is_not_whole() {
        let mut budget = Budget::default();
        without_markup(br"{\object{\*\objdata 0105}}", &mut budget);
        assert_eq!(budget.omissions.len(), 1);
        assert!(without_markup(&[b'{'; 2_000], &mut budget).is_none());
    }
}
