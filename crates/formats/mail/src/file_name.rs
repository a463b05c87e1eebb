//! The file name of a part. The parser decodes each piece of a long name alone, which breaks a character that is cut
//! between two pieces. So the pieces are joined first.

use mail_parser::{MessageParser, MimeHeaders as _};

use crate::encoded_words;

/// The name in a part's headers, which end with an empty line.
pub(crate) fn of(head: &[u8]) -> Option<String> {
    let head = encoded_words::escape_raw_bytes(head);
    let text = values::text::decode_lossy(&head).replace("\r\n", "\n");
    let text = text.replace("\n ", " ").replace("\n\t", " ");
    let header = |name: &str| {
        let mut values = text.lines().filter_map(|line| line.split_once(':'));
        values
            .rfind(|(found, _)| found.trim().eq_ignore_ascii_case(name))
            .map_or("", |(_, value)| value)
    };
    // `filename` wins over the older `name`.
    let disposition = header("Content-Disposition");
    let value = match disposition.to_ascii_lowercase().contains("filename") {
        true => join_sections(disposition, "filename"),
        false => join_sections(header("Content-Type"), "name"),
    };
    match value {
        Some(value) => parse(&format!("Content-Disposition: attachment; filename{value}\n\n")),
        None => parse(&text),
    }
}

fn parse(head: &str) -> Option<String> {
    let head = encoded_words::join(head);
    let parsed = MessageParser::new().parse_headers(&head)?;
    parsed.parts.first()?.attachment_name().map(str::to_owned)
}

/// Joins the numbered sections of a header's parameter (RFC 2231) into `*=VALUE` or `="VALUE"`. None: it has no
/// sections, or anything irregular, where a wrong guess could hide an extension.
fn join_sections(header: &str, parameter: &str) -> Option<String> {
    let mut sections = Vec::new();
    for field in fields(header).filter(|field| field.to_ascii_lowercase().contains(parameter)) {
        let (name, value) = field.split_once('=')?;
        let name = name.trim().to_ascii_lowercase();
        let number = name.strip_prefix(parameter)?.strip_prefix('*')?;
        let is_encoded = number.ends_with('*');
        let number: usize = number.trim_end_matches('*').parse().ok()?;
        let quoted = value
            .trim()
            .strip_prefix('"')
            .and_then(|value| value.strip_suffix('"'));
        let value = quoted.unwrap_or(value.trim());
        let must_be_token = is_encoded || quoted.is_none();
        if value.contains(['"', '\\']) || (must_be_token && value.contains([' ', '\t', ';', '('])) {
            return None;
        }
        sections.push((number, is_encoded, value));
    }
    sections.sort_unstable();
    let (_, is_encoded, _) = *sections.first()?;
    let mut numbered = sections.iter().enumerate();
    if !numbered.all(|(position, section)| (section.0, section.1) == (position, is_encoded)) {
        return None;
    }
    let value: String = sections.iter().map(|(_, _, value)| *value).collect();
    Some(if is_encoded {
        format!("*={value}")
    } else {
        format!("=\"{value}\"")
    })
}

/// The texts between the semicolons that stand outside quotes.
fn fields(header: &str) -> impl Iterator<Item = &str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    header.split(move |c| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        !is_quoted && c == ';'
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn pieces_are_joined_and_hide_no_extension() {
        for (parameters, name) in [
            (
                &b"filename*0*=utf-8''%D0%A1%D1;\r\n filename*1*=%87.exe"[..],
                "Сч.exe",
            ),
            (
                b"filename*0=\"=?utf-8?Q?=D0=A1=D1?= \"; filename*1=\"=?utf-8?Q?=87;.exe?=\"",
                "Сч;.exe",
            ),
            (
                b"filename=\"=?utf-8?Q?=D0?= =?utf-8?Q?=A1?=\"\nContent-Description: Gr\xfc\xdfe",
                "С",
            ),
            (
                b"filename=\"=?iso-2022-jp?B?GyRCRnwbKEI=?= =?iso-2022-jp?B?GyRCS1wbKEI=?=\"",
                "日本",
            ),
            (b"filename*0=\"a.pdf\"; filename*1*=%2Eexe", "a.pdf.exe"),
            (
                b"filename*0*=utf-16be''%00a%00.%00e%00; filename*1*=x%00e",
                "a.exe",
            ),
            (b"filename*1*=%65.exe; filename*0*=shift_jis''a%83", "aテ.exe"),
            (b"filename=\"a.exe\"; filename*0=\"a.pdf\"", "a.exe"),
            (b"filename*0=\"a.pdf\"; filename*1=\r\n \".exe\"", "a.pdf.exe"),
            (b"filename*0=\"a.pdf\"; (c) filename*1=\".exe\"", "a.pdf.exe"),
            (b"filename=\"a.exe\"\nX-Scan: ok; filename*0=\"a.pdf\"", "a.exe"),
            (
                b"filename*=utf-8''%D0.exe\nX-Scan: ok; filename*0=\"a.pdf\"",
                "\u{fffd}.exe",
            ),
        ] {
            let head = [b"Content-Disposition: attachment; ", parameters, b"\n\n"].concat();
            assert_eq!(super::of(&head).as_deref(), Some(name));
        }
    }
}
