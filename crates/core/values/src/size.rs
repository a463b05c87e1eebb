//! Sizes: `4096`, `10 MB`, `1.5 GiB`.

use crate::decimal::{AMBIGUOUS_COMMA, Decimal};
use crate::{Cause, Kind, ValueError, trim};

/// A size must fit an int of CEL.
const BYTES_MAX: u64 = i64::MAX as u64;

const UNITS: [(&str, u64); 16] = [
    ("", 1),
    ("B", 1),
    ("byte", 1),
    ("bytes", 1),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("TB", 1_000_000_000_000),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
    // As Kubernetes writes them.
    ("Ki", 1 << 10),
    ("Mi", 1 << 20),
    ("Gi", 1 << 30),
    ("Ti", 1 << 40),
];

pub(crate) const FORM: &str =
    "write a number of bytes, or text such as `200MiB` (units: B, KiB, MiB, GiB, TiB, kB, MB, GB, TB)";

/// The bytes of a size, rounded down.
///
/// # Errors
/// The text is no size, is ambiguous, or does not fit 63 bits.
pub fn parse_size(text: &str) -> Result<u64, ValueError> {
    bytes(trim(text)).map_err(|cause| ValueError::new(Kind::Size, text, cause))
}

pub(crate) fn bytes(text: &str) -> Result<u64, Cause> {
    let (number, unit) = Decimal::read(text).ok_or(FORM)?;
    let unit = unit.trim_start();
    let Some((_, unit_bytes)) = UNITS.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit)) else {
        return Err(match unit.to_ascii_uppercase().as_str() {
            unit @ ("K" | "M" | "G" | "T") => {
                format!("`{unit}` may mean powers of 1000 or of 1024; write `{unit}B` or `{unit}iB`").into()
            }
            unit if unit.starts_with(',') => AMBIGUOUS_COMMA.into(),
            _ => FORM.into(),
        });
    };
    if *unit_bytes == 1 && text.contains('.') {
        return Err("a number of bytes must be whole; write only digits, or add a unit such as `MiB`".into());
    }
    match number.times(*unit_bytes) {
        (bytes @ ..=BYTES_MAX, _) => Ok(bytes),
        _ => Err(format!("it is too large; the largest size is {BYTES_MAX} bytes").into()),
    }
}
