//! Decodes the base 64 and hex values of a document.

/// Decodes padded base 64. None: the text is invalid.
pub(super) fn bytes(encoded: &str) -> Option<Vec<u8>> {
    data_encoding::BASE64.decode(encoded.as_bytes()).ok()
}

/// Decodes to text. None: the content is binary. `kind` is the command type, because PowerShell scripts are UTF-16.
pub(super) fn decoded(kind: &str, encoded: &str) -> Option<String> {
    let bytes = bytes(encoded)?;
    let text = match std::str::from_utf8(&bytes) {
        // UTF-16 of ASCII is UTF-8 too, with a zero behind each character.
        Ok(text) if !text.contains('\0') => values::text::skip_bom(text).to_owned(),
        _ if kind == "powershell" => utf16(&bytes)?,
        _ => return None,
    };
    (!text.contains('\0')).then_some(text)
}

/// The digits of a hex string, in lower case and without `0x`. None: the text is not hex.
pub(super) fn hex_digits(text: &str) -> Option<String> {
    let text = text.to_ascii_lowercase();
    let digits = text.strip_prefix("0x").unwrap_or(&text);
    digits
        .bytes()
        .all(|b| b.is_ascii_hexdigit())
        .then(|| digits.to_owned())
}

fn utf16(bytes: &[u8]) -> Option<String> {
    let (pairs, []) = bytes.as_chunks() else {
        return None;
    };
    let units: Vec<u16> = pairs.iter().map(|pair| u16::from_le_bytes(*pair)).collect();
    let text = String::from_utf16(&units).ok()?;
    // Nearly any bytes are valid UTF-16, so require letters and no invisible characters.
    let is_script = text.contains(|c: char| c.is_ascii_alphabetic())
        && !text.contains(|c: char| c.is_control() && !c.is_whitespace());
    is_script.then(|| text.trim_start_matches('\u{feff}').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn powershell_is_read_as_it_encodes_itself() {
        let encoded = |text: &str| {
            let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            data_encoding::BASE64.encode(&bytes)
        };
        for text in ["Get-Process", "Write-Host é日"] {
            assert_eq!(decoded("powershell", &encoded(text)).as_deref(), Some(text));
            assert_eq!(
                decoded("powershell", &encoded(&format!("\u{feff}{text}"))).as_deref(),
                Some(text)
            );
            assert_eq!(decoded("bash", &encoded(text)), None);
        }
        assert_eq!(decoded("powershell", "R2V0LURhdGU=").as_deref(), Some("Get-Date"));
        assert_eq!(decoded("powershell", "H4sA/w=="), None, "no text in either");
    }
}
