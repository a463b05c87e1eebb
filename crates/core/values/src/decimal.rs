//! The number before a unit, without the rounding of floating point.

use crate::is_digits;

/// With more digits, the product with a unit could overflow.
const FRACTION_DIGITS_MAX: usize = 18;

pub(crate) const AMBIGUOUS_COMMA: &str = "a comma may mark decimals or thousands; write `1.5` or `1500`";

/// `numerator / denominator`.
pub(crate) struct Decimal {
    numerator: u128,
    denominator: u128,
}

impl Decimal {
    /// Reads `12` or `1.5` at the start of the text, and returns the rest. A huge number saturates.
    pub(crate) fn read(text: &str) -> Option<(Decimal, &str)> {
        let end = text.find(|c: char| !c.is_ascii_digit() && c != '.');
        let (number, rest) = text.split_at(end.unwrap_or(text.len()));
        let fraction_digits = match number.split_once('.') {
            None if !number.is_empty() => 0,
            Some((_, fraction)) if is_digits(fraction) && fraction.len() <= FRACTION_DIGITS_MAX => {
                fraction.len()
            }
            _ => return None,
        };
        let digits = number.bytes().filter(u8::is_ascii_digit);
        let decimal = Decimal {
            numerator: digits.fold(0, |sum: u128, digit| {
                sum.saturating_mul(10).saturating_add((digit - b'0').into())
            }),
            denominator: 10_u128.pow(fraction_digits as u32),
        };
        Some((decimal, rest))
    }

    /// The product, rounded down and saturating, and whether it is exact.
    pub(crate) fn times(&self, unit: u64) -> (u64, bool) {
        let product = self.numerator.saturating_mul(unit.into());
        let whole = u64::try_from(product / self.denominator).unwrap_or(u64::MAX);
        (whole, product.is_multiple_of(self.denominator))
    }
}
