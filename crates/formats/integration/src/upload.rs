//! Bodies that carry files of the evidence. The driver reads the files, and this module does the rest.

use catalogue::http::{FILES_MAX, Part};
use serde::Deserialize as _;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

const BINARY: &str = "application/octet-stream";

/// A body whose files are not read yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Upload {
    /// The value for `Content-Type`.
    pub content_type: String,
    pieces: Vec<Piece>,
}

/// A stretch of a body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece {
    /// These bytes.
    Text(String),
    /// The content of the evidence with this SHA-256.
    Artifact(String),
}

impl Upload {
    /// A body that is one file.
    pub fn file(sha256: String) -> Upload {
        Upload {
            content_type: BINARY.to_owned(),
            pieces: vec![Piece::Artifact(sha256)],
        }
    }

    /// A body of `multipart/form-data` (RFC 7578). The fields come first, because some servers demand that.
    ///
    /// # Errors
    /// A part has no content, two contents, or an invalid type.
    pub fn multipart(fields: Vec<(String, String)>, files: Vec<Part>) -> Result<Upload, String> {
        let mut parts: Vec<_> = fields
            .into_iter()
            .map(|(name, value)| (head(&name, None, None), Piece::Text(value)))
            .collect();
        for part in files {
            parts.push(head_and_content(part)?);
        }
        // No content can contain its own hash. A random boundary would change the body of a repeated request, which
        // servers refuse under the same idempotency key.
        let boundary = hex::encode(&Sha256::digest(format!("{parts:?}"))[..20]);
        let mut pieces = Vec::new();
        for (head, content) in parts {
            let head = Piece::Text(format!("--{boundary}\r\n{head}\r\n"));
            pieces.extend([head, content, Piece::Text("\r\n".to_owned())]);
        }
        pieces.push(Piece::Text(format!("--{boundary}--\r\n")));
        Ok(Upload {
            content_type: format!("multipart/form-data; boundary={boundary}"),
            pieces,
        })
    }

    /// The body, in its order.
    pub fn pieces(&self) -> &[Piece] {
        &self.pieces
    }

    /// The SHA-256 of each of its files.
    pub(crate) fn artifacts(&self) -> impl Iterator<Item = &str> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Artifact(sha256) => Some(sha256.as_str()),
            Piece::Text(_) => None,
        })
    }

    /// The body for examples, which have no files: each is `<SHA256>`.
    pub(crate) fn with_placeholders(&self) -> String {
        let text = |piece: &Piece| match piece {
            Piece::Text(text) => text.clone(),
            Piece::Artifact(sha256) => format!("<{sha256}>"),
        };
        self.pieces.iter().map(text).collect()
    }
}

/// Reads the rendered `files` of a step.
pub(crate) fn read_parts(files: &Value) -> Result<Vec<Part>, String> {
    let files = files.as_array().filter(|files| files.len() as u64 <= FILES_MAX);
    let files = files.ok_or_else(|| format!("`files` must be a list of at most {FILES_MAX} parts"))?;
    let mut names = files
        .iter()
        .filter_map(Value::as_object)
        .flat_map(|part| part.keys());
    if let Some(unknown) = names.find(|name| !Part::FIELDS.contains(&name.as_str())) {
        let hint = expr::nearest::hint(unknown, Part::FIELDS);
        return Err(format!("a part of `files` has no field `{unknown}`; {hint}"));
    }
    let read =
        |part| Part::deserialize(part).map_err(|error| format!("a part of `files` is not valid: {error}"));
    files.iter().map(read).collect()
}

fn head_and_content(part: Part) -> Result<(String, Piece), String> {
    let Part {
        name,
        artifact,
        text,
        filename,
        content_type,
    } = part;
    let (filename, content_type) = (filename.as_deref(), content_type.as_deref());
    if content_type.is_some_and(|text| text.contains(char::is_control)) {
        return Err(format!(
            "the `content_type` of the part {name:?} has a control character"
        ));
    }
    match (artifact, text) {
        (Some(sha256), None) => {
            let head = head(&name, filename.or(Some(&sha256)), content_type.or(Some(BINARY)));
            Ok((head, Piece::Artifact(sha256)))
        }
        (None, Some(text)) => Ok((head(&name, filename, content_type), Piece::Text(text))),
        _ => Err(format!("the part {name:?} needs either `artifact` or `text`")),
    }
}

fn head(name: &str, filename: Option<&str>, content_type: Option<&str>) -> String {
    let filename = filename.map_or(String::new(), |filename| {
        format!("; filename=\"{}\"", escape(filename))
    });
    let content_type = content_type.map_or(String::new(), |text| format!("Content-Type: {text}\r\n"));
    format!(
        "Content-Disposition: form-data; name=\"{}\"{filename}\r\n{content_type}",
        escape(name)
    )
}

/// An intruder chooses the names of files, so no character may end the quotes or the header.
fn escape(name: &str) -> String {
    let mut escaped = String::new();
    for c in name.chars() {
        if c == '"' || c == '\\' || c.is_ascii_control() {
            escaped.push_str(&format!("%{:02X}", c as u8));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn multipart(files: Value) -> Result<Upload, String> {
        Upload::multipart(
            vec![("note".to_owned(), "a\r\nb".to_owned())],
            read_parts(&files)?,
        )
    }

    #[test]
    fn multipart_keeps_a_hostile_name_within_its_header() {
        let upload = multipart(json!([
            {"name": "file", "artifact": "ab", "filename": "ü\\\"\r\nX: y"},
            {"name": "meta", "text": "{}", "content_type": "application/json"},
        ]))
        .unwrap();
        let (_, boundary) = upload.content_type.split_once("boundary=").unwrap();
        assert_eq!(
            upload.with_placeholders().replace(boundary, "B"),
            "--B\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\na\r\nb\r\n\
             --B\r\nContent-Disposition: form-data; name=\"file\"; filename=\"ü%5C%22%0D%0AX: y\"\r\n\
             Content-Type: application/octet-stream\r\n\r\n<ab>\r\n\
             --B\r\nContent-Disposition: form-data; name=\"meta\"\r\nContent-Type: application/json\r\n\r\n{}\r\n\
             --B--\r\n"
        );
    }

    #[test]
    fn multipart_refuses_bad_parts() {
        for (files, problem) in [
            (json!({"name": "f"}), "must be a list"),
            (json!([{"name": "f"}]), "either `artifact` or `text`"),
            (json!([{"text": "x"}]), "is not valid"),
            (
                json!([{"name": "f", "text": "x", "file_name": "x"}]),
                "`filename`",
            ),
            (
                json!([{"name": "f", "text": "x", "content_type": "a/b\r\nX: y"}]),
                "control character",
            ),
        ] {
            let found = multipart(files).unwrap_err();
            assert!(found.contains(problem), "{found}");
        }
    }
}
