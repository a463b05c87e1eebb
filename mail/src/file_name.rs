//! The file name of a part. The parser decodes each piece of a long name alone, which breaks a character that is cut
//! between two pieces. So the pieces are joined first.

use std::collections::BTreeMap;

use mail_parser::{MessageParser, MimeHeaders as _};

use crate::encoded_words;

/// The name in a part's headers, which end with an empty line.
pub(crate) fn of(head: &[u8]) -> Option<String> {
    let text = values::text::decode_lossy(head).replace("\r\n", "\n");
    let text = text.replace("\n ", " ").replace("\n\t", " ");
    let name = parse(&text)?;
    if !name.contains('\u{fffd}') {
        return Some(name);
    }
    // Joining may repair characters, but must not change what else the name says, such as its extension.
    let ascii = |name: &str| name.replace(|c: char| !c.is_ascii_graphic(), "");
    let mut joined = ["filename", "name"].into_iter().filter_map(|parameter| {
        let value = join_sections(&text, parameter)?;
        parse(&format!("Content-Disposition: attachment; filename{value}\n\n"))
    });
    Some(
        joined
            .find(|joined| ascii(joined) == ascii(&name))
            .unwrap_or(name),
    )
}

fn parse(head: &str) -> Option<String> {
    let head = encoded_words::join(head);
    let parsed = MessageParser::new().parse_headers(&head)?;
    parsed.parts.first()?.attachment_name().map(str::to_owned)
}

/// Joins the numbered sections of a parameter (RFC 2231) into `*=VALUE` or `="VALUE"`. None: it has no sections, or only
/// some are percent-encoded.
fn join_sections(head: &str, parameter: &str) -> Option<String> {
    let mut sections = BTreeMap::new();
    for field in fields(head) {
        let section = field.trim().split_once('=').and_then(|(name, value)| {
            let (name, number) = name.trim().split_once('*')?;
            let is_encoded = number.ends_with('*');
            let number: u32 = number.trim_end_matches('*').parse().ok()?;
            let value = value.trim();
            let value = value
                .strip_prefix('"')
                .and_then(|value| value.strip_suffix('"'))
                .unwrap_or(value);
            name.eq_ignore_ascii_case(parameter)
                .then_some((number, (is_encoded, value)))
        });
        sections.extend(section);
    }
    let (is_encoded, _) = *sections.values().next()?;
    if sections.values().any(|(other, _)| *other != is_encoded) {
        return None;
    }
    let value: String = sections.values().map(|(_, value)| *value).collect();
    Some(if is_encoded {
        format!("*={value}")
    } else {
        format!("=\"{value}\"")
    })
}

/// The texts between the semicolons and line ends that stand outside quotes.
fn fields(head: &str) -> impl Iterator<Item = &str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    head.split(move |c| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        // A stray quote must not hide the next lines.
        is_quoted &= c != '\n';
        !is_quoted && matches!(c, ';' | '\n')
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
