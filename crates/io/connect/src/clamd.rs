//! The kind `clamd`: ClamAV's scanner, over its command `INSTREAM`.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use serde::Deserialize;
use serde_json::Value;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};

use crate::mail_server::split_url;
use crate::{Call, CallError, ConfigError, Connector, ModuleConfig, Setup, Transport, codes};

/// A little more than clamd's own default limit for one file.
const CLAMD_SCAN_MAX: Duration = Duration::from_secs(130);
const CHUNK_BYTES: usize = 64 << 10;
const REPLY_BYTES_MAX: u64 = 1_000;
/// Deeper than any usual `MaxRecursion`, whose default is 17.
const NESTED_ARCHIVES: usize = 101;
const TAR_BLOCK_BYTES: usize = 512;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    url: String,
}

/// A connection to clamd.
pub struct Clamd {
    socket: Socket,
    /// Kept once it is true, because such a clamd logs each test as a find.
    reports_limits: AtomicBool,
}

enum Socket {
    Tcp(String, u16),
    Unix(PathBuf),
}

impl Config {
    fn socket(&self, transport: &Transport) -> Result<Socket, ConfigError> {
        match (self.url.strip_prefix("unix://"), split_url(&self.url)) {
            (Some(path), _) if path.starts_with('/') => Ok(Socket::Unix(path.into())),
            (_, Some((scheme, host, port))) if scheme == "tcp" => {
                transport.check_plain(&host)?;
                Ok(Socket::Tcp(host, port.unwrap_or(3310)))
            }
            _ => Err(ConfigError::new(
                "url",
                "expected tcp://HOST[:PORT] or unix:///PATH",
            )),
        }
    }
}

impl ModuleConfig for Config {
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>> {
        vec![self.socket(transport).map(drop)]
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        Ok(Arc::new(Clamd::new(self.socket(setup.transport)?)))
    }
}

#[async_trait]
impl Connector for Clamd {
    fn provides(&self, action: &str) -> bool {
        action == catalogue::FILE_SCAN.name
    }

    async fn call(&self, _: &Call<'_>) -> Result<Value, CallError> {
        Err(CallError::failed(
            codes::UNSUPPORTED,
            "clamd needs the content of a file: name it as `clamd` in `file.scan`",
        ))
    }

    async fn preflight(&self) -> Result<String, CallError> {
        self.scan(b"A harmless text.\n").await?;
        self.reports_limits.store(false, Ordering::Relaxed);
        Ok(match self.reports_limits().await? {
            true => "clamd scanned a short text, and reports a file that is beyond its limits",
            false => {
                "clamd scanned a short text. Its matches count, but other files stay unknown, because it also calls a file clean \
                 that it scans only in part. To change that, set `AlertExceedsMax yes` and `ScanArchive yes` in clamd.conf"
            }
        }
        .to_owned())
    }
}

impl Clamd {
    fn new(socket: Socket) -> Clamd {
        Clamd {
            socket,
            reports_limits: AtomicBool::new(false),
        }
    }

    /// Whether clamd says so when it gives up. Only then does a scan without a match mean clean.
    ///
    /// # Errors
    /// clamd did not answer.
    pub async fn reports_limits(&self) -> Result<bool, CallError> {
        if !self.reports_limits.load(Ordering::Relaxed) {
            // An attacker can pack a file this deep.
            let nested = (0..NESTED_ARCHIVES).fold(b"A harmless text.\n".to_vec(), |inner, _| tar(&inner));
            match self.scan(&nested).await {
                Ok(None) => return Ok(false),
                Err(error) if error.code != codes::TOO_LARGE => return Err(error),
                _ => self.reports_limits.store(true, Ordering::Relaxed),
            }
        }
        Ok(true)
    }

    /// The name of the signature that matches, if any.
    ///
    /// # Errors
    /// The content was not scanned to its end.
    pub async fn scan(&self, content: &[u8]) -> Result<Option<String>, CallError> {
        let reply = match &self.socket {
            Socket::Tcp(host, port) => exchange(crate::dial(host, *port).await?, content).await,
            #[cfg(windows)]
            Socket::Unix(path) => Err(std::io::Error::other(format!(
                "Windows cannot open the socket {path:?}"
            ))),
            #[cfg(unix)]
            Socket::Unix(path) => match tokio::net::UnixStream::connect(path).await {
                Ok(stream) => exchange(stream, content).await,
                Err(error) => Err(error),
            },
        };
        let reply = reply.map_err(|error| CallError::lost(format!("clamd: {error}"), true))?;
        verdict(&String::from_utf8_lossy(&reply))
    }
}

async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    content: &[u8],
) -> std::io::Result<Vec<u8>> {
    tokio::time::timeout(CLAMD_SCAN_MAX, async {
        let sending = async {
            stream.write_all(b"zINSTREAM\0").await?;
            for chunk in content.chunks(CHUNK_BYTES) {
                stream.write_u32(chunk.len() as u32).await?;
                stream.write_all(chunk).await?;
            }
            stream.write_u32(0).await
        };
        let sent = sending.await;
        let mut reply = Vec::new();
        let read = BufReader::new(stream.take(REPLY_BYTES_MAX))
            .read_until(0, &mut reply)
            .await;
        // At its limit, clamd says why and closes while the file is still being sent.
        if !reply.ends_with(b"ERROR\0") {
            sent.and(read)?;
        }
        Ok(reply)
    })
    .await?
}

/// An archive in the format ustar with one file.
fn tar(content: &[u8]) -> Vec<u8> {
    let mut archive = vec![0; TAR_BLOCK_BYTES];
    let size = format!("{:011o}", content.len());
    // The name, the mode, the size, the checksum as blanks, the type "file", and the format with its version.
    for (offset, field) in [
        (0, "test"),
        (100, "0000644"),
        (124, &size),
        (148, "        "),
        (156, "0"),
        (257, "ustar\x0000"),
    ] {
        archive[offset..offset + field.len()].copy_from_slice(field.as_bytes());
    }
    let checksum: u32 = archive.iter().copied().map(u32::from).sum();
    archive[148..155].copy_from_slice(format!("{checksum:06o}\0").as_bytes());
    archive.extend(content);
    archive.resize(
        archive.len().next_multiple_of(TAR_BLOCK_BYTES) + 2 * TAR_BLOCK_BYTES,
        0,
    );
    archive
}

fn verdict(reply: &str) -> Result<Option<String>, CallError> {
    let found = reply
        .strip_prefix("stream: ")
        .and_then(|rest| rest.strip_suffix(" FOUND\0"));
    match found {
        _ if reply == "stream: OK\0" => Ok(None),
        _ if reply.contains("size limit exceeded") || reply.contains("Heuristics.Limits.Exceeded") => {
            Err(CallError::failed(
                codes::TOO_LARGE,
                "the file is beyond clamd's limits: raise StreamMaxLength, MaxFileSize or MaxScanSize in clamd.conf",
            ))
        }
        Some(name) => Ok(Some(name.to_owned())),
        None => Err(CallError::failed(
            codes::BAD_ANSWER,
            format!("clamd answered {reply:?}"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn clamd_that_calls_everything_clean_is_not_believed() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("clamd");
        let listener = tokio::net::UnixListener::bind(&path).unwrap();
        tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                stream.write_all(b"stream: OK\0").await.unwrap();
                stream.read_to_end(&mut Vec::new()).await.unwrap();
            }
        });
        let clamd = Clamd::new(Socket::Unix(path));
        assert!(clamd.preflight().await.unwrap().contains("AlertExceedsMax"));
        assert!(!clamd.reports_limits().await.unwrap());
    }

    #[test]
    fn only_a_whole_ok_is_clean() {
        assert_eq!(verdict("stream: OK\0").unwrap(), None);
        for reply in [
            "",
            "stream: OK",
            "HTTP/1.1 200 OK\0",
            "stream: Heuristics.Limits.Exceeded.MaxFiles FOUND\0",
        ] {
            assert!(verdict(reply).is_err(), "{reply}");
        }
    }
}
