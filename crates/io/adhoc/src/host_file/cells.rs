//! What a cell looks like.

use std::net::IpAddr;

/// What exports write into a cell that has no value.
const PLACEHOLDERS: &[&str] = &["-", "–", "—", "n/a", "#n/a", "null", "none", "<none>"];
const FLAGS: &[&str] = &["true", "false", "yes", "no"];
/// The first words of a row of totals, in the languages of common spreadsheets.
const TOTALS: &[&str] = &[
    "total",
    "totals",
    "subtotal",
    "grand",
    "sum",
    "count",
    "summe",
    "gesamt",
    "gesamtergebnis",
    "totale",
    "totaal",
];

pub(super) fn is_empty(cell: &str) -> bool {
    cell.is_empty() || PLACEHOLDERS.iter().any(|word| cell.eq_ignore_ascii_case(word))
}

pub(super) fn is_address(cell: &str) -> bool {
    cell.parse::<IpAddr>().is_ok()
}

pub(super) fn is_loopback(cell: &str) -> bool {
    cell == "localhost"
        || cell.starts_with("localhost.")
        || cell.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// The first address in a cell such as `10.0.0.2/24` or `10.0.0.2 (nic0)`. Later ones are often those of bridges.
pub(super) fn first_address(cell: &str) -> Option<&str> {
    let mut words = cell.split(|c: char| c.is_whitespace() || ",;/()".contains(c));
    words.find(|word| is_address(word))
}

pub(super) fn is_number(cell: &str) -> bool {
    cell.replace(',', ".").parse::<f64>().is_ok_and(f64::is_finite)
}

/// Whether a cell could be what somebody calls a machine. At a hypervisor, that can have blanks.
pub(super) fn can_name(cell: &str) -> bool {
    let is_flag = FLAGS.iter().any(|word| cell.eq_ignore_ascii_case(word));
    is_address(cell) || cell.contains(char::is_alphabetic) && !is_flag && !is_empty(cell)
}

/// Whether a cell is one word that could be a host's name or address.
pub(super) fn is_name(cell: &str) -> bool {
    is_address(cell) || can_name(cell) && cell.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c))
}

/// Whether a cell is a host's name or address, and hardly a word of a title or a header. `web-1` is, and `mail` is not.
pub(super) fn is_surely_name(cell: &str) -> bool {
    is_name(cell) && cell.contains(|c: char| c.is_ascii_digit() || "-.:".contains(c))
}

/// Whether a cell is like `Total`, `Total: 12`, `Grand total` or `12 servers`.
pub(super) fn is_total(cell: &str) -> bool {
    let cell = cell.to_lowercase();
    let words = cell.split(|c: char| c.is_whitespace() || ":*()".contains(c));
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    let is_about_totals = |word: &&str| {
        is_number(word)
            || TOTALS.contains(word)
            || ["servers", "hosts", "vms", "machines", "rows"].contains(word)
    };
    words.iter().all(is_about_totals)
        && match words[..] {
            [] => false,
            [word] => TOTALS.contains(&word),
            _ => true,
        }
}
