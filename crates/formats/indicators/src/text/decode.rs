//! Removes the encodings that programs apply to text before they log it.

use std::net::IpAddr;

/// Decodes the sequence at the start of the bytes into the buffer, and returns the length of the sequence.
type Sequence = fn(&[u8], &mut Vec<u8>) -> Option<usize>;

/// The longest parameters of a colour code.
const COLOUR_BYTES_MAX: usize = 64;
/// Shorter hex values are numbers.
const HEX_DIGITS_MIN: usize = 8;
const REPLACEMENTS: [(&[u8], u8); 8] = [
    (b"&amp;", b'&'),
    (b"&lt;", b'<'),
    (b"&gt;", b'>'),
    (b"&quot;", b'"'),
    (b"&apos;", b'\''),
    (b"^[", 0x1b),
    (b"^I", b'\t'),
    (b"[.]", b'.'),
];

/// The text without its outermost encoding, or None if it has none.
///
/// Percent-encoding comes last, because it may be part of a URL indicator.
pub(super) fn one_layer(text: &[u8]) -> Option<Vec<u8>> {
    replace(text, escape).or_else(|| replace(text, percent))
}

fn replace(text: &[u8], sequence: Sequence) -> Option<Vec<u8>> {
    let may_start = |byte: &u8| matches!(byte, b'\\' | b'#' | b'%' | b'&' | b'=' | b'^' | b'[' | 0x1b);
    let (mut decoded, mut piece) = (Vec::new(), Vec::new());
    let (mut copied, mut at) = (0, 0);
    while let Some(distance) = text[at..].iter().position(may_start) {
        at += distance;
        let Some(length) = sequence(&text[at..], &mut piece) else {
            at += 1;
            continue;
        };
        decoded.extend_from_slice(&text[copied..at]);
        decoded.append(&mut piece);
        at += length;
        copied = at;
    }
    (copied > 0).then(|| [&decoded, &text[copied..]].concat())
}

fn percent(text: &[u8], out: &mut Vec<u8>) -> Option<usize> {
    out.push(byte(text.strip_prefix(b"%")?.get(..2)?, 16)?);
    Some(3)
}

fn escape(text: &[u8], out: &mut Vec<u8>) -> Option<usize> {
    let (decoded, length) = match text {
        [b'\\', b'u', b'{', rest @ ..] => return Some(3 + character_until(rest, b'}', 16, out)?),
        [b'&', b'#', b'x' | b'X', rest @ ..] => return Some(3 + character_until(rest, b';', 16, out)?),
        [b'&', b'#', rest @ ..] => return Some(2 + character_until(rest, b';', 10, out)?),
        [b'\\', b'u', rest @ ..] => return character(rest.get(..4)?, 16, out).map(|()| 6),
        [b'=', rest @ ..] => return Some(1 + audit_value(rest, out)?),
        [b'\\', b'x', rest @ ..] => (byte(rest.get(..2)?, 16)?, 4),
        [b'\\', b'a' | b'b' | b'f' | b'n' | b'r' | b't' | b'v', ..] => (b' ', 2),
        [b'\\', b'e', b'[', ..] => (0x1b, 2),
        [b'\\', b'0'..=b'7', ..] => (2..=4)
            .rev()
            .find_map(|end| Some((byte(text.get(1..end)?, 8)?, end)))?,
        [b'\\', other, ..] if other.is_ascii_punctuation() => (*other, 2),
        // rsyslog writes control characters in octal.
        [b'#', rest @ ..] => (
            byte(rest.get(..3)?, 8).filter(|byte| !byte.is_ascii_graphic())?,
            4,
        ),
        [0x1b, b'[' | b'(', rest @ ..] => {
            let mut parameters = rest.iter().take(COLOUR_BYTES_MAX);
            (
                b' ',
                3 + parameters.position(|byte| !(b'0'..=b'?').contains(byte))?,
            )
        }
        _ => REPLACEMENTS
            .iter()
            .find_map(|(from, to)| text.starts_with(from).then_some((*to, from.len())))?,
    };
    out.push(decoded);
    Some(length)
}

/// auditd writes socket addresses, and texts with spaces, as hex in capitals.
fn audit_value(text: &[u8], out: &mut Vec<u8>) -> Option<usize> {
    let length = text
        .iter()
        .take_while(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'F'))
        .count();
    if length < HEX_DIGITS_MIN {
        return None;
    }
    let bytes = hex::decode(&text[..length]).ok()?;
    let value = socket_address(&bytes).map_or(bytes, |address| address.to_string().into_bytes());
    out.push(b' ');
    out.extend(value);
    Some(length)
}

/// The address in a `sockaddr_in` or `sockaddr_in6` of a little-endian host.
fn socket_address(bytes: &[u8]) -> Option<IpAddr> {
    match bytes {
        [2, 0, _, _, rest @ ..] if rest.len() >= 12 => Some((*rest.first_chunk::<4>()?).into()),
        [10, 0, ..] => Some((*bytes.get(8..)?.first_chunk::<16>()?).into()),
        _ => None,
    }
}

fn character_until(text: &[u8], end: u8, radix: u32, out: &mut Vec<u8>) -> Option<usize> {
    let digits = text.iter().take(8).position(|byte| *byte == end)?;
    character(&text[..digits], radix, out).map(|()| digits + 1)
}

/// Half of a surrogate pair becomes a space.
fn character(digits: &[u8], radix: u32, out: &mut Vec<u8>) -> Option<()> {
    let character = char::from_u32(number(digits, radix)?).unwrap_or(' ');
    out.extend(character.encode_utf8(&mut [0; 4]).bytes());
    Some(())
}

fn byte(digits: &[u8], radix: u32) -> Option<u8> {
    number(digits, radix)?.try_into().ok()
}

fn number(digits: &[u8], radix: u32) -> Option<u32> {
    u32::from_str_radix(str::from_utf8(digits).ok()?, radix).ok()
}
