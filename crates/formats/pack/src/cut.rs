//! Cuts a list into pieces and numbers, and puts it together again.

use std::io::Write as _;
use std::ops::RangeInclusive;

use bytes::Bytes;
use memchr::{memchr, memchr_iter};
use prost::Message;

use crate::{Invalid, LIST_BYTES_MAX};

/// Stands for a number. JSON never has this byte.
const HOLE: u8 = 1;
/// The lengths of the numbers that are taken out. Ports and most ids of users are shorter.
const DIGITS: RangeInclusive<usize> = 6..=18;
/// About one line of so many ends a piece. Its content decides, so an added row changes only the pieces near it.
const END_ONE_IN: u32 = 8;
/// The fewest lines of a piece, but for the last. Nobody can ask whether a single row is known.
const PIECE_LINES_MIN: usize = 4;

/// A list, ready to travel.
#[derive(Clone, Debug)]
pub struct Cut {
    /// Whole lines with holes.
    pub pieces: Vec<Bytes>,
    /// From [`encode_numbers`].
    pub numbers: Bytes,
}

#[derive(Message)]
struct Numbers {
    /// Each number minus the one before it.
    #[prost(sint64, repeated, tag = "1")]
    differences: Vec<i64>,
}

impl Cut {
    /// None: the list is too large, or is not JSON lines.
    pub fn of(list: &[u8]) -> Option<Cut> {
        if list.len() > LIST_BYTES_MAX || !list.ends_with(b"\n") || memchr(HOLE, list).is_some() {
            return None;
        }
        let (mut text, mut numbers, mut copied) = (Vec::with_capacity(list.len()), Vec::new(), 0);
        for start in memchr_iter(b':', list).map(|colon| colon + 1) {
            if !matches!(list[start], b'1'..=b'9') || !ends_with_key(&list[..start]) {
                continue;
            }
            let length = list[start..]
                .iter()
                .take_while(|byte| byte.is_ascii_digit())
                .count();
            if DIGITS.contains(&length) {
                text.extend_from_slice(&list[copied..start]);
                text.push(HOLE);
                copied = start + length;
                numbers.push(str::from_utf8(&list[start..copied]).ok()?.parse().ok()?);
            }
        }
        text.extend_from_slice(&list[copied..]);
        Some(Cut {
            pieces: split(&text.into()),
            numbers: encode_numbers(&numbers),
        })
    }
}

/// The number of lines in a piece that a host has sent.
///
/// # Errors
/// The piece ends within a line, or has a hole that is not the value of a field. Readers of text columns leave the
/// numbers out, so such a hole would change what they see of every equal list.
pub fn count_lines(piece: &[u8]) -> Result<usize, Invalid> {
    let is_value = |at: usize| ends_with_key(&piece[..at]) && matches!(piece[at + 1], b',' | b'}');
    match piece.ends_with(b"\n") && memchr_iter(HOLE, piece).all(is_value) {
        true => Ok(memchr_iter(b'\n', piece).count()),
        false => Err(Invalid("a piece is cut at a wrong place")),
    }
}

/// How many numbers a text needs.
pub fn count_holes(text: &[u8]) -> usize {
    memchr_iter(HOLE, text).count()
}

/// Reverses [`Cut::of`].
///
/// # Errors
/// The numbers do not fit the holes, or the list is too large.
pub fn restore<'a>(pieces: impl IntoIterator<Item = &'a [u8]>, numbers: &[u8]) -> Result<Vec<u8>, Invalid> {
    let (mut numbers, mut list) = (decode_numbers(numbers)?.into_iter(), Vec::new());
    for piece in pieces {
        fill(piece, &mut numbers, &mut list)?;
        if list.len() > LIST_BYTES_MAX {
            return Err(Invalid("the list is too large"));
        }
    }
    numbers
        .next()
        .map_or(Ok(list), |_| Err(Invalid("a number has no hole")))
}

/// Appends a text to `out`, with the next numbers in its holes.
///
/// # Errors
/// There are too few numbers.
pub fn fill(text: &[u8], mut numbers: impl Iterator<Item = i64>, out: &mut Vec<u8>) -> Result<(), Invalid> {
    let mut copied = 0;
    for hole in memchr_iter(HOLE, text) {
        let number = numbers.next().ok_or(Invalid("a hole has no number"))?;
        out.extend_from_slice(&text[copied..hole]);
        write!(out, "{number}").expect("a vector takes all bytes");
        copied = hole + 1;
    }
    out.extend_from_slice(&text[copied..]);
    Ok(())
}

/// Numbers that are close to each other, such as the times of one installation, take few bytes.
pub fn encode_numbers(numbers: &[i64]) -> Bytes {
    let pairs = numbers.iter().zip([0].iter().chain(numbers));
    let differences = pairs
        .map(|(number, before)| number.wrapping_sub(*before))
        .collect();
    Numbers { differences }.encode_to_vec().into()
}

/// Reverses [`encode_numbers`].
///
/// # Errors
/// The bytes are something else.
pub fn decode_numbers(encoded: &[u8]) -> Result<Vec<i64>, Invalid> {
    let mut numbers = Numbers::decode(encoded)
        .map_err(|_| Invalid("the numbers are damaged"))?
        .differences;
    for at in 1..numbers.len() {
        numbers[at] = numbers[at].wrapping_add(numbers[at - 1]);
    }
    Ok(numbers)
}

/// A quote after a letter or a digit is not escaped and opens no text, so the colon is outside of all texts.
fn ends_with_key(text: &[u8]) -> bool {
    matches!(text, [.., last, b'"', b':'] if last.is_ascii_alphanumeric())
}

fn split(text: &Bytes) -> Vec<Bytes> {
    let (mut pieces, mut piece_start, mut line_start, mut lines) = (Vec::new(), 0, 0, 0);
    for end in memchr_iter(b'\n', text).map(|at| at + 1) {
        lines += 1;
        if end == text.len()
            || lines >= PIECE_LINES_MIN && crc32c::crc32c(&text[line_start..end]).is_multiple_of(END_ONE_IN)
        {
            pieces.push(text.slice(piece_start..end));
            (piece_start, lines) = (end, 0);
        }
        line_start = end;
    }
    pieces
}
