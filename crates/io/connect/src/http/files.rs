//! Moves files between the evidence and requests.

use std::borrow::Cow;

use integration::{Piece, Upload};
use tokio::sync::{Semaphore, SemaphorePermit};
use values::Redactor;

use crate::{Call, CallError, Evidence, codes};

/// The body of one request with files, and one download.
pub(super) const TRANSFER_BYTES_MAX: usize = 100 << 20;
/// Requests of one process that send or download files at once. Each holds its files in memory.
const TRANSFERS_MAX: usize = 4;
static TRANSFERS: Semaphore = Semaphore::const_new(TRANSFERS_MAX);

/// The turn of one request that sends or downloads files.
pub(super) struct Transfer<'a> {
    evidence: &'a dyn Evidence,
    _permit: SemaphorePermit<'static>,
}

impl<'a> Transfer<'a> {
    /// Waits for a turn. Nothing is sent yet, so the wait ends like a read.
    pub(super) async fn begin(call: &Call<'a>) -> Result<Transfer<'a>, CallError> {
        let evidence = call.evidence.ok_or_else(|| {
            let message =
                "only a step of a run can send or download files, because they are evidence of a cluster";
            CallError::failed(codes::UNSUPPORTED, message)
        })?;
        let turn = async { Ok(TRANSFERS.acquire().await.expect("the semaphore is never closed")) };
        Ok(Transfer {
            evidence,
            _permit: call.read_deadline.limit(turn).await?,
        })
    }

    /// Puts the body together. It stays in memory, so that it can be signed, and sent again with a new token.
    pub(super) async fn read(&self, upload: &Upload) -> Result<Vec<u8>, CallError> {
        let mut body = Vec::new();
        for piece in upload.pieces() {
            match piece {
                Piece::Text(text) => body.extend_from_slice(text.as_bytes()),
                Piece::Artifact(sha256) => {
                    let room = TRANSFER_BYTES_MAX.saturating_sub(body.len());
                    body.extend(self.evidence.read(sha256, room as u64).await?);
                }
            }
        }
        Ok(body)
    }

    /// Keeps a download as evidence. Returns its SHA-256 and its size.
    pub(super) async fn store(
        &self,
        name: &str,
        body: Vec<u8>,
        redactor: &Redactor,
    ) -> Result<(String, usize), CallError> {
        let body = super::off_the_runtime(|| without_secrets(body, redactor))?;
        let size_bytes = body.len();
        Ok((self.evidence.store(name, body.into()).await?, size_bytes))
    }
}

/// The body as it came, unless the server has repeated a secret of the connection in it.
pub(super) fn without_secrets(body: Vec<u8>, redactor: &Redactor) -> Result<Vec<u8>, CallError> {
    let (text, is_binary) = match values::text::decode(&body) {
        Ok(text) => (text, false),
        Err(_) => (String::from_utf8_lossy(&body), true),
    };
    let plain = in_plain_escapes(&text);
    let hidden = redactor.hide(&plain);
    if hidden == plain {
        Ok(body)
    } else if is_binary {
        let message =
            "the answer is a binary file that contains a secret of the connection, so it is not kept";
        Err(CallError::failed(codes::BAD_ANSWER, message))
    } else {
        Ok(hidden.into_bytes())
    }
}

/// JSON can write any character of a secret as `\uXXXX`. Such a text is written again, without these escapes.
fn in_plain_escapes(text: &str) -> Cow<'_, str> {
    if text.len() <= integration::RESPONSE_BYTES_MAX
        && text.contains("\\u")
        && let Ok(value) = values::json::parse(text)
    {
        return value.to_string().into();
    }
    text.into()
}

/// The error of a request whose answer was good, but could not be kept. A change must not be repeated for that.
pub(super) fn not_kept(error: &CallError, is_harmless: bool) -> CallError {
    let message = format!("the answer was not kept as evidence: {error}");
    if is_harmless {
        CallError::failed(&error.code, message)
    } else {
        CallError::unknown(&error.code, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_body_is_unchanged_unless_it_has_a_secret() {
        let mut redactor = Redactor::default();
        redactor.add("s3cret==");
        let store = |body: &[u8]| without_secrets(body.to_vec(), &redactor);
        for body in [&b"{ \"a\": \"\\u00fc\" }"[..], b"\x89PNG\xff"] {
            assert_eq!(store(body).unwrap(), body);
        }
        assert_eq!(store(b"no s3cret==!").unwrap(), b"no [secret]!");
        assert_eq!(store(br#"["s3cret\u003d\u003d"]"#).unwrap(), br#"["[secret]"]"#);
        assert_eq!(store(b"\x89PNG s3cret==").unwrap_err().code, "bad_answer");
    }
}
