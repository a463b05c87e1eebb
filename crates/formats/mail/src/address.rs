//! Reads the addresses of a header by RFC 5322, sections 3.4 and 4.4.
//!
//! `mail-parser` garbles an address that has quotes, a comment or spaces. A sender could hide from searches that way.

/// None if the header is too malformed for these rules.
pub(crate) fn list(header: &str) -> Option<Vec<String>> {
    let (mut found, mut text) = (Vec::new(), String::new());
    let (mut is_quoted, mut comments, mut has_at, mut had_brackets) = (false, 0, false, false);
    let mut characters = header.chars().chain([',']);
    while let Some(character) = characters.next() {
        match character {
            '\\' if is_quoted || comments > 0 => text.extend(characters.next().filter(|_| is_quoted)),
            '"' if comments == 0 => is_quoted = !is_quoted,
            _ if is_quoted => text.push(character),
            '(' => comments += 1,
            ')' if comments > 0 => comments -= 1,
            _ if comments > 0 => {}
            '<' | ':' | '>' | ',' | ';' => {
                let ends_entry = matches!(character, ',' | ';');
                if has_at && (character == '>' || (ends_entry && !had_brackets)) {
                    found.push(address(&text)?);
                }
                had_brackets = !ends_entry && (had_brackets || character == '>');
                has_at = false;
                text.clear();
            }
            _ => {
                has_at |= character == '@';
                text.push(character);
            }
        }
    }
    (!is_quoted && comments == 0).then_some(found)
}

fn address(text: &str) -> Option<String> {
    let (local, domain) = text.rsplit_once('@')?;
    let address = format!("{}@{}", local.trim(), domain.trim());
    let is_plain = !address.contains(char::is_whitespace) && !address.contains("=?");
    (is_plain && values::parse(values::Kind::Email, &address).is_ok()).then_some(address)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_spelling_does_not_hide_a_sender() {
        for from in [
            "\"eve\"@example.net",
            "eve(a (nested) comment)@example.net",
            "Eve <eve @\r\n example.net>",
            "Eve <IT> <eve@example.net>",
            "boss@example.org <eve@example.net>",
            "\"\\\"<boss@example.org>,\" <eve@example.net> (<boss@example.org>)",
        ] {
            let headers = crate::headers(format!("From: {from}\r\n\r\n").as_bytes()).unwrap();
            assert_eq!(headers.from_all, ["eve@example.net"], "{from}");
        }
    }
}
