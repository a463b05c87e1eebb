//! Paths as outputs show them.

use base64::Engine as _;
use serde::Serialize;

/// A path as text, plus its exact bytes if it is not valid UTF-8.
///
/// `path` shows bytes that are not UTF-8 as `\xHH`; `path_base64` (standard alphabet, padded) is there
/// only then, and holds the bytes as they are on disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ExactPath {
    /// The path for display.
    pub path: String,
    /// For programs, when `path` is not exact.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path_base64: Option<String>,
}

impl ExactPath {
    /// From the bytes of a path. A host with Windows shows it as people write it there.
    pub fn new(bytes: &[u8]) -> Self {
        if let Ok(text) = std::str::from_utf8(bytes) {
            return ExactPath {
                path: spell(text),
                path_base64: None,
            };
        }
        let mut path = String::with_capacity(bytes.len() + 16);
        for chunk in bytes.utf8_chunks() {
            path.push_str(chunk.valid());
            for byte in chunk.invalid() {
                path.push_str(&format!("\\x{byte:02x}"));
            }
        }
        ExactPath {
            path: spell(&path),
            path_base64: Some(base64::engine::general_purpose::STANDARD.encode(bytes)),
        }
    }
}

fn spell(path: &str) -> String {
    match cfg!(windows) {
        true if path.starts_with("//") => path.replace('/', "\\"),
        true => values::path::for_people(path).into_owned(),
        false => path.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_that_is_no_text_is_kept_exactly() {
        assert_eq!(ExactPath::new(b"/tmp/plain").path_base64, None);
        let odd = ExactPath::new(b"/tmp/a\xff\xfeb");
        assert_eq!(odd.path, "/tmp/a\\xff\\xfeb");
        assert_eq!(odd.path_base64.as_deref(), Some("L3RtcC9h//5i"));
    }
}
