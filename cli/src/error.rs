//! Errors for people: what happened, why, and how to mend it, with an exit code.

use std::{
    fmt, fs,
    io::{self, Read as _},
    path::Path,
};

use certs::{person::PersonError, tls::ConnectError};
use tonic::{Code, Status};

use crate::{exit_codes, output::clean};

/// An error that ends a command. `what` is a sentence without a full stop; `hint` suggests a fix.
#[derive(Debug)]
pub(crate) struct CliError {
    pub what: String,
    pub hint: Option<String>,
    /// The server's stable error code, for scripts.
    pub server_code: Option<String>,
    /// The approval that the requested change waits for, if any.
    pub approval_id: Option<u64>,
    pub exit_code: u8,
}

/// The server's code for a revoked certificate.
const REVOKED: &str = "revoked";

/// The largest text file that is read. It exceeds what any coordinator accepts.
const TEXT_BYTES_MAX: u64 = 8 << 20;

pub type Result<T> = std::result::Result<T, CliError>;

impl CliError {
    pub fn new(exit_code: u8, what: impl Into<String>) -> CliError {
        CliError {
            what: what.into(),
            hint: None,
            server_code: None,
            approval_id: None,
            exit_code,
        }
    }

    pub fn invalid(what: impl Into<String>) -> CliError {
        CliError::new(exit_codes::INVALID, what)
    }

    /// The server refuses this operator's certificate.
    pub fn denied(why: impl Into<String>) -> CliError {
        let mut error = CliError::new(exit_codes::DENIED, why);
        // A TLS alert has no metadata. Scripts get the same code as from a refused call.
        if error.what.ends_with("this certificate has been revoked") {
            error.server_code = Some(REVOKED.to_owned());
            return error.with_hint("ask an admin: `cordon auth revocations` shows who revoked it, and why");
        }
        error.with_hint(
            "look at the certificate in your identity folder; `cordon auth request` asks for a new one",
        )
    }

    /// Whether the server says that this operator's certificate is revoked.
    pub fn is_revoked(&self) -> bool {
        self.server_code.as_deref() == Some(REVOKED)
    }

    pub(crate) fn with_hint(mut self, hint: impl Into<String>) -> CliError {
        self.hint = Some(hint.into());
        self
    }

    /// A local file that could not be read or written.
    pub fn file(verb: &str, path: &Path, error: &io::Error) -> CliError {
        let what = format!("cannot {verb} {}: {error}", path.display());
        let error_kind = error.kind();
        let cannot = CliError::new(exit_codes::INVALID, what);
        match error_kind {
            io::ErrorKind::NotFound => cannot.with_hint("check the path, and that its folder exists"),
            io::ErrorKind::PermissionDenied => {
                cannot.with_hint("check the owner and the mode: `ls -l` shows them")
            }
            io::ErrorKind::InvalidData => cannot.with_hint("save the file as UTF-8 text"),
            io::ErrorKind::IsADirectory => cannot.with_hint("name a file, not a folder"),
            _ => cannot,
        }
    }

    /// The text of a local file, in UTF-8 or UTF-16.
    pub fn read(verb: &str, path: &Path) -> Result<String> {
        let mut bytes = Vec::new();
        fs::File::open(path)
            .and_then(|file| file.take(TEXT_BYTES_MAX + 1).read_to_end(&mut bytes))
            .map_err(|error| CliError::file(verb, path, &error))?;
        if bytes.len() as u64 > TEXT_BYTES_MAX {
            let what = format!(
                "cannot {verb} {}: it is longer than {TEXT_BYTES_MAX} bytes",
                path.display()
            );
            return Err(CliError::invalid(what).with_hint("check that this is the right file"));
        }
        CliError::decode(verb, path, &bytes)
    }

    /// The text of a file's bytes, without a byte-order mark.
    pub fn decode(verb: &str, path: &Path, bytes: &[u8]) -> Result<String> {
        let invalid = |why: &dyn std::fmt::Display| {
            CliError::invalid(format!("cannot {verb} {}: {why}", path.display()))
        };
        values::text::decode(bytes)
            .map(String::from)
            .map_err(|error| match certs::text::der(bytes) {
                Some(_) => invalid(&"it is a key or certificate in DER, not text")
                    .with_hint("convert it to PEM; for a certificate, use `openssl x509 -inform der`"),
                None => invalid(&error),
            })
    }
}

impl fmt::Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The message can contain untrusted text from a server or an agent.
        write!(f, "error: {}", clean_lines(&self.what))?;
        if let Some(code) = &self.server_code {
            write!(f, "\n  code: {}", clean(code))?;
        }
        if let Some(hint) = &self.hint {
            write!(f, "\n  help: {}", clean_lines(hint))?;
        }
        Ok(())
    }
}

/// Maps a coordinator's error status to an exit code.
impl From<Status> for CliError {
    fn from(status: Status) -> CliError {
        // A certificate that the server refuses shows up here, on the first call of a connection.
        if let Some(explained) = certs::tls::explain(&status) {
            return CliError::denied(explained);
        }
        // A status with a source error is local: the connection broke.
        if let Some(cause) = last_cause(&status) {
            return CliError::new(exit_codes::CONNECTION, format!("the connection broke: {cause}"));
        }
        // Older coordinators do not name these limits themselves.
        if let Some((size_bytes, limit_bytes)) = proto::limits::oversized(&status) {
            let message = match limit_bytes {
                proto::limits::ANSWER_BYTES_MAX => "answer",
                _ => "request",
            };
            let what =
                format!("the {message} has {size_bytes} bytes; the limit `{message} size` is {limit_bytes}");
            return CliError {
                server_code: Some("too_large".to_owned()),
                ..CliError::invalid(what)
            };
        }
        let exit_code = match status.code() {
            Code::Ok => exit_codes::OK,
            Code::NotFound => exit_codes::NOT_FOUND,
            Code::Unavailable | Code::DeadlineExceeded => exit_codes::CONNECTION,
            Code::PermissionDenied | Code::Unauthenticated => exit_codes::DENIED,
            Code::FailedPrecondition | Code::Aborted | Code::AlreadyExists | Code::ResourceExhausted => {
                exit_codes::REFUSED
            }
            Code::InvalidArgument | Code::OutOfRange => exit_codes::INVALID,
            Code::Cancelled | Code::Unknown | Code::Unimplemented | Code::Internal | Code::DataLoss => {
                exit_codes::INTERNAL
            }
        };
        let text = |key: &str| {
            let value = status.metadata().get(key)?;
            Some(value.to_str().ok()?.to_owned())
        };
        let what = match status.message() {
            "" => format!("the coordinator answered {:?} without details", status.code()),
            message => message.to_owned(),
        };
        CliError {
            what,
            hint: text("cordon-hint"),
            server_code: text("cordon-code"),
            approval_id: text("cordon-approval").and_then(|id| id.parse().ok()),
            exit_code,
        }
    }
}

impl From<ConnectError> for CliError {
    fn from(error: ConnectError) -> CliError {
        let exit_code = match error {
            ConnectError::Endpoint(_) => exit_codes::INVALID,
            _ => exit_codes::CONNECTION,
        };
        CliError::new(exit_code, error.to_string())
    }
}

impl From<certs::init::InitError> for CliError {
    fn from(error: certs::init::InitError) -> CliError {
        use certs::init::InitError;
        let exit_code = match error {
            InitError::NotEmpty { .. } | InitError::NotAFolder { .. } | InitError::FolderThere { .. } => {
                exit_codes::REFUSED
            }
            InitError::NoSuchMember { .. } => exit_codes::NOT_FOUND,
            _ => exit_codes::INVALID,
        };
        let hint = match error {
            InitError::File(certs::files::FileError::Content { .. }) => None,
            InitError::File(_) => Some("name the folder that `cordon init` made, as the user who owns it"),
            _ => None,
        };
        let error = CliError::new(exit_code, error.to_string());
        match hint {
            Some(hint) => error.with_hint(hint),
            None => error,
        }
    }
}

impl From<PersonError> for CliError {
    fn from(error: PersonError) -> CliError {
        let (exit_code, hint) = match error {
            PersonError::OtherPerson { .. } | PersonError::OtherCluster { .. } => (
                exit_codes::REFUSED,
                "ask the signer; for a second identity, give a new --context to `auth request` and `auth install`",
            ),
            PersonError::OtherKey { .. } => (
                exit_codes::REFUSED,
                "use the machine, --config and --context of `cordon auth request`, or name the key with --key-file",
            ),
            PersonError::Expired => (
                exit_codes::DENIED,
                "have the request signed again, or check the clocks",
            ),
            PersonError::Blocks { .. } => (
                exit_codes::INVALID,
                "pass the whole output of `auth request` to `operator sign`, and the whole output of \
                 `operator sign` to `auth install`",
            ),
            _ => return CliError::invalid(error.to_string()),
        };
        CliError::new(exit_code, error.to_string()).with_hint(hint)
    }
}

/// The root cause of an error, which is the most specific one.
fn last_cause(error: &dyn std::error::Error) -> Option<String> {
    let mut cause = error.source()?;
    // Bounded, although causes have no loops.
    for _ in 0..16 {
        match cause.source() {
            Some(next) => cause = next,
            None => break,
        }
    }
    Some(cause.to_string())
}

/// Escapes all but the line breaks, which our own messages and a compiler's problems have.
fn clean_lines(text: &str) -> String {
    text.lines().map(clean).collect::<Vec<_>>().join("\n")
}
