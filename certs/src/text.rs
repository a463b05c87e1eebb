//! Keys and their names as other tools write them.

use zeroize::Zeroizing;

/// The text of a PEM file in any encoding.
///
/// PEM is ASCII. Dropping all other bytes removes byte-order marks, and reads the UTF-16 that PowerShell writes.
pub fn pem_text(file: &[u8]) -> Zeroizing<String> {
    // A growing buffer would leave copies of a key in memory.
    let mut text = Zeroizing::new(String::with_capacity(file.len()));
    let ascii = file.iter().filter(|byte| (1..128).contains(*byte));
    text.extend(ascii.map(|byte| char::from(*byte)));
    text
}

/// The DER in a file, without the line end that a transfer may have added. None: the file is not one DER sequence.
pub fn der(file: &[u8]) -> Option<&[u8]> {
    let length = match *file {
        [0x30, 0x81, length, ..] => 3 + usize::from(length),
        [0x30, 0x82, high, low, ..] => 4 + usize::from(u16::from_be_bytes([high, low])),
        // A short sequence is a key, which begins with a sequence or an integer.
        [0x30, length @ ..=0x7f, 0x30 | 0x02, ..] => 2 + usize::from(length),
        _ => return None,
    };
    let (der, rest) = file.split_at_checked(length)?;
    rest.trim_ascii().is_empty().then_some(der)
}

/// The digits of a fingerprint or serial number, without what openssl prints and Windows copies around them.
pub fn hex_digits(typed: &str) -> String {
    let is_filler = |c: char| c.is_whitespace() || matches!(c, '\u{200e}' | '\u{feff}');
    let typed = typed.replace(is_filler, "").to_ascii_lowercase();
    let bare = ["sha256:", "serial=", "0x"]
        .iter()
        .find_map(|prefix| typed.strip_prefix(prefix));
    bare.unwrap_or(&typed).replace(':', "")
}

#[cfg(test)]
mod tests {
    #[test]
    fn der_ends_where_its_length_says() {
        let der = [&[0x30, 0x81, 0x80][..], &[b'\n'; 0x80]].concat();
        assert_eq!(super::der(&[&der[..], b"\r\n"].concat()), Some(&der[..]));
        assert_eq!(super::der(&[&der[..], b"more"].concat()), None);
        assert_eq!(super::der(&der[..100]), None);
    }

    #[test]
    fn pem_is_read_in_utf16() {
        let file = "\u{feff}-----BEGIN CERTIFICATE-----\r\nAQID\r\n-----END CERTIFICATE-----\r\n";
        let file: Vec<u8> = file.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let read = crate::roots::certificates_from_pem(&file, "a.pem".as_ref()).unwrap();
        assert_eq!(read[0].to_vec(), [1, 2, 3]);
    }
}
