//! Finds where a server lists other people's folders (RFC 2342).
//!
//! `async-imap` cannot parse the response to `NAMESPACE`, so this one command uses the stream directly.

use std::io;

use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};

const RESPONSE_BYTES_MAX: u64 = 64 << 10;

/// The prefixes of other people's folders. No folder may be open, so that the server sends nothing after its answer.
pub(super) async fn of_other_users(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
) -> io::Result<Vec<String>> {
    stream.write_all(b"N NAMESPACE\r\n").await?;
    stream.flush().await?;
    let mut lines = BufReader::new(stream.take(RESPONSE_BYTES_MAX)).lines();
    let mut prefixes = None;
    while let Some(line) = lines.next_line().await? {
        let upper = line.to_ascii_uppercase();
        if upper.starts_with("* NAMESPACE ") {
            prefixes = parse(&line);
        } else if upper.starts_with("N BAD") {
            // The server lacks the extension.
            return Ok(Vec::new());
        } else if upper.starts_with("N ") {
            return prefixes.ok_or_else(|| io::Error::other("the answer to NAMESPACE cannot be read"));
        }
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}

/// The response has three lists: personal, other users' and public. Each is `NIL` or `(("PREFIX" "SEPARATOR")...)`.
fn parse(line: &str) -> Option<Vec<String>> {
    let mut characters = line.splitn(3, ' ').nth(2)?.chars();
    let (mut prefixes, mut list, mut depth, mut previous) = (Vec::new(), 0, 0, ' ');
    while let Some(character) = characters.next() {
        match character {
            '(' => depth += 1,
            ')' => depth -= 1,
            ' ' if depth == 0 && previous != ' ' => list += 1,
            '"' => {
                let mut text = String::new();
                loop {
                    match characters.next()? {
                        '"' => break,
                        '\\' => text.push(characters.next()?),
                        other => text.push(other),
                    }
                }
                // An empty prefix would hide the owner's folders too.
                if (list, depth, previous) == (1, 2, '(') && !text.is_empty() {
                    prefixes.push(text);
                }
            }
            _ => {}
        }
        previous = character;
    }
    (list >= 2).then_some(prefixes)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn only_the_prefixes_of_other_users_are_read() {
        let line = r#"* NAMESPACE (("" "/")) (("Other Users/" "/" "X" ("y"))("~" NIL)) (("Public/" "/"))"#;
        assert_eq!(parse(line).unwrap(), ["Other Users/", "~"]);
        assert_eq!(parse(r#"* NAMESPACE (("INBOX." ".")) NIL NIL"#), Some(Vec::new()));
        assert_eq!(parse("* NAMESPACE NIL (({5}"), None);
    }
}
