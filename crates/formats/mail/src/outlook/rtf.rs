//! Outlook's body in rich text: its compression (MS-OXRTFCP), and the HTML in it (MS-OXRTFEX).

use crate::html::Page;
use crate::tree::{Body, Budget};

/// The specification fixes the start of the window.
const DICTIONARY: &[u8; 207] = b"{\\rtf1\\ansi\\mac\\deff0\\deftab720{\\fonttbl;}{\\f0\\fnil \\froman \\fswiss \
\\fmodern \\fscript \\fdecor MS Sans SerifSymbolArialTimes New RomanCourier{\\colortbl\\red0\\green0\\blue0\r\n\
\\par \\pard\\plain\\f0\\fs20\\b\\i\\u\\tab\\tx";
const WINDOW_BYTES: usize = 4096;

/// None if the stream is damaged or too large.
pub(super) fn body(stream: &[u8], budget: &mut Budget) -> Option<Body> {
    let (header, data) = stream.split_at_checked(16)?;
    let size = u32::from_le_bytes(*header[4..].first_chunk()?) as usize;
    match &header[8..12] {
        b"MELA" => Some(without_markup(data)),
        b"LZFu" if budget.admits_bytes(size) => Some(without_markup(&decompress(data, size)?)),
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

/// Keeps what links and forwarded headers need: the text, with the targets of fields.
fn without_markup(mut rtf: &[u8]) -> Body {
    let (mut text, mut is_html, mut is_rtf_only) = (Vec::new(), false, false);
    let (mut depth, mut hidden_from) = (0_usize, None);
    while let [first, rest @ ..] = rtf {
        rtf = rest;
        let byte = match (first, rest) {
            (b'{' | b'}', _) => {
                depth = if *first == b'{' {
                    depth + 1
                } else {
                    depth.saturating_sub(1)
                };
                hidden_from = hidden_from.filter(|start| *start <= depth);
                None
            }
            (b'\r' | b'\n' | 0, _) => None,
            (b'\\', [b'\'', high, low, rest @ ..]) => {
                rtf = rest;
                hex::decode([*high, *low]).ok().map(|bytes| bytes[0])
            }
            (b'\\', [symbol, rest @ ..]) if !symbol.is_ascii_alphabetic() => {
                rtf = rest;
                b"\\{}".contains(symbol).then_some(*symbol)
            }
            (b'\\', _) => {
                let (word, rest) =
                    rest.split_at(rest.iter().take_while(|byte| byte.is_ascii_alphabetic()).count());
                let sign = usize::from(rest.starts_with(b"-"));
                let (number, rest) = rest.split_at(
                    sign + rest[sign..]
                        .iter()
                        .take_while(|byte| byte.is_ascii_digit())
                        .count(),
                );
                rtf = rest.strip_prefix(b" ").unwrap_or(rest);
                match word {
                    b"fromhtml" => is_html = true,
                    b"htmlrtf" => is_rtf_only = number != b"0",
                    b"fonttbl" | b"stylesheet" | b"xmlnstbl" | b"datafield" | b"pict" => {
                        hidden_from = hidden_from.or(Some(depth));
                    }
                    _ => {}
                }
                match word {
                    b"par" | b"line" => Some(b'\n'),
                    b"tab" | b"cell" | b"fldrslt" => Some(b' '),
                    _ => None,
                }
            }
            _ => Some(*first),
        };
        text.extend(byte.filter(|_| !is_rtf_only && hidden_from.is_none()));
    }
    let text = values::text::decode_lossy(&text).into_owned();
    if is_html {
        Body::Html(Page::read(&text))
    } else {
        Body::Text(text)
    }
}
