//! Commands and responses on one stream (RFC 3501, section 2.2).
//!
//! Responses are cut apart here and parsed later, so that one that cannot be parsed does not end the session.

use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};

use crate::mail_server::{Encryption, MailServer};
use crate::{CallError, Tls, codes};

/// Responses to one command, such as folders.
const IMAP_RESPONSES_MAX: usize = 10_000;
/// All responses to one command. The largest reported mail must fit.
const IMAP_ANSWER_BYTES_MAX: u64 = 128 << 20;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

pub(super) struct Wire {
    stream: BufReader<Box<dyn Stream>>,
    commands: u64,
}

/// The last line of an answer, without its tag: `OK TEXT`, `NO TEXT` or `BAD TEXT`.
pub(super) struct Completion(pub String);

impl Completion {
    pub fn is(&self, status: &str) -> bool {
        self.0
            .split(' ')
            .next()
            .is_some_and(|own| own.eq_ignore_ascii_case(status))
    }
}

impl Wire {
    /// Connects, encrypts as the URL says, and reads the greeting.
    pub async fn connect(server: &MailServer, tls: Option<&Tls>) -> Result<Wire, CallError> {
        let mut tcp = crate::dial(&server.host, server.port).await?;
        let Some(tls) = tls else {
            return Wire::new(tcp).greeted(server).await;
        };
        if server.encryption == Encryption::Tls {
            return Wire::new(tls.connect(&server.host, tcp).await?)
                .greeted(server)
                .await;
        }
        // What this reader has buffered is dropped with it, so nothing unencrypted reaches the session.
        let mut plain = BufReader::new(&mut tcp);
        let answer = exchange(&mut plain, "T", "STARTTLS", None, &mut |_| {}).await?;
        if !answer.is("OK") {
            return Err(lost(format!("{server} does not start TLS: {:.200}", answer.0)));
        }
        Ok(Wire::new(tls.connect(&server.host, tcp).await?))
    }

    fn new(stream: impl Stream + 'static) -> Wire {
        Wire {
            stream: BufReader::new(Box::new(stream)),
            commands: 0,
        }
    }

    async fn greeted(mut self, server: &MailServer) -> Result<Wire, CallError> {
        let greeting = read_response(&mut self.stream, 4 << 10).await;
        match greeting.is_ok_and(|line| keyword(&line) == "OK") {
            true => Ok(self),
            false => Err(lost(format!(
                "{server} sent no IMAP greeting: check the scheme and the port"
            ))),
        }
    }

    /// Sends a command, and passes on each untagged response. `secret` answers the first challenge. After an error the
    /// stream is of no further use.
    pub async fn run(
        &mut self,
        command: &str,
        secret: Option<&str>,
        take: &mut (dyn FnMut(&[u8]) + Send),
    ) -> Result<Completion, CallError> {
        self.commands += 1;
        exchange(
            &mut self.stream,
            &format!("A{}", self.commands),
            command,
            secret,
            take,
        )
        .await
    }
}

async fn exchange(
    stream: &mut BufReader<impl Stream>,
    tag: &str,
    command: &str,
    mut secret: Option<&str>,
    take: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<Completion, CallError> {
    let tag = format!("{tag} ");
    send(stream, &format!("{tag}{command}")).await?;
    let (mut room, mut goodbye) = (IMAP_ANSWER_BYTES_MAX, String::new());
    for _ in 0..IMAP_RESPONSES_MAX {
        let response = read_response(stream, room).await.map_err(|mut error| {
            error.message += &goodbye;
            error
        })?;
        room -= response.len() as u64;
        let text = |line: &[u8]| format!("{:.200}", String::from_utf8_lossy(line).trim());
        if let Some(completion) = response.strip_prefix(tag.as_bytes()) {
            return Ok(Completion(text(completion)));
        } else if response.starts_with(b"+") {
            // A second challenge says why XOAUTH2 has failed, and wants an empty line.
            send(stream, secret.take().unwrap_or_default()).await?;
        } else if keyword(&response) == "BYE" {
            goodbye = format!(" ({})", text(&response));
        } else {
            take(&response);
        }
    }
    let message = format!("the IMAP server sent more than {IMAP_RESPONSES_MAX} responses to one command");
    Err(CallError::failed(codes::TOO_LARGE, message))
}

async fn send(stream: &mut BufReader<impl Stream>, line: &str) -> Result<(), CallError> {
    stream
        .write_all(format!("{line}\r\n").as_bytes())
        .await
        .map_err(lost)?;
    stream.flush().await.map_err(lost)
}

/// A line, with its literals and the lines that continue it.
async fn read_response(stream: &mut BufReader<impl Stream>, bytes_max: u64) -> Result<Vec<u8>, CallError> {
    let (mut stream, mut response) = (stream.take(bytes_max), Vec::new());
    loop {
        let start = response.len();
        stream.read_until(b'\n', &mut response).await.map_err(lost)?;
        if !response[start..].ends_with(b"\n") {
            return Err(match stream.limit() {
                0 => CallError::failed(codes::TOO_LARGE, "the answer of the IMAP server is too large"),
                _ => lost("the server hung up"),
            });
        }
        // The text of a status may quote a folder's name, which can end like the start of a literal.
        let is_data = !matches!(keyword(&response).as_str(), "" | "OK" | "NO" | "BAD" | "BYE");
        let Some(length) = literal_length(&response[start..]).filter(|_| is_data) else {
            return Ok(response);
        };
        (&mut stream)
            .take(length)
            .read_to_end(&mut response)
            .await
            .map_err(lost)?;
    }
}

/// The number in `{NUMBER}` at the end of a line.
fn literal_length(line: &[u8]) -> Option<u64> {
    let digits = line.strip_suffix(b"}\r\n")?.rsplit(|byte| *byte == b'{').next()?;
    str::from_utf8(digits).ok()?.parse().ok()
}

/// What an untagged response is, in upper case: `FETCH` for `* 1 FETCH (...)`. Empty for other lines.
pub(super) fn keyword(response: &[u8]) -> String {
    let words = response
        .strip_prefix(b"* ")
        .unwrap_or_default()
        .split(u8::is_ascii_whitespace);
    let word = words.take(2).find(|word| !word.iter().all(u8::is_ascii_digit));
    String::from_utf8_lossy(word.unwrap_or_default()).to_ascii_uppercase()
}

pub(super) fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// The response codes of RFC 5530 say whether another try can help.
pub(super) fn refusal(code: &str, message: String) -> CallError {
    let is_temporary = ["[UNAVAILABLE]", "[INUSE]", "[SERVERBUG]"]
        .iter()
        .any(|code| message.contains(code));
    CallError::failed(if is_temporary { codes::UNAVAILABLE } else { code }, message)
}

pub(super) fn lost(why: impl std::fmt::Display) -> CallError {
    CallError::failed(codes::UNREACHABLE, format!("IMAP: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn answer(sent: &str) -> Result<(Vec<String>, String), CallError> {
        let (client, mut server) = tokio::io::duplex(4 << 10);
        server.write_all(sent.as_bytes()).await.unwrap();
        server.shutdown().await.unwrap();
        let mut keywords = Vec::new();
        let completion = Wire::new(client)
            .run("NOOP", None, &mut |response| keywords.push(keyword(response)))
            .await?;
        Ok((keywords, completion.0))
    }

    #[tokio::test]
    async fn responses_are_cut_apart_whatever_they_contain() {
        let sent =
            "[COPYUID 7 1 1]\r\n* 1 FETCH (BODY[] {12}\r\nA1 OK {9}\r\nx)\r\n* NO a{5}\r\nA1 NO b{5}\r\n";
        let (keywords, completion) = answer(sent).await.unwrap();
        assert_eq!(keywords, ["", "FETCH", "NO"]);
        assert_eq!(completion, "NO b{5}");
    }

    #[tokio::test]
    async fn an_answer_without_its_end_is_an_error() {
        for sent in ["* SEARCH\r\n", "* 1 FETCH (BODY[] {99}\r\nA1 OK\r\n", "A1 OK"] {
            assert_eq!(answer(sent).await.unwrap_err().code, codes::UNREACHABLE, "{sent}");
        }
        assert!(
            answer("* BYE no disk\r\n")
                .await
                .unwrap_err()
                .message
                .contains("no disk")
        );
    }
}
