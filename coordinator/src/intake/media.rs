//! Turns a form or a text into the JSON object that triggers and mappings read.

use std::borrow::Cow;
use std::convert::Infallible;

use bytes::Bytes;
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use serde_json::map::Entry;
use serde_json::{Map, Value, json};

/// The fields of one form.
const FORM_FIELDS_MAX: usize = 1_000;

/// What a sender says that its body is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Media {
    /// Also a missing or unknown type.
    Json,
    Form,
    Multipart {
        boundary: String,
    },
    /// Any `text/*`, and XML.
    Text,
}

impl Media {
    pub(crate) fn of(headers: &HeaderMap) -> Media {
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let content_type = content_type.unwrap_or_default();
        if let Ok(boundary) = multer::parse_boundary(content_type) {
            return Media::Multipart { boundary };
        }
        let essence = content_type.split(';').next().unwrap_or_default();
        match essence.trim().to_ascii_lowercase().as_str() {
            "application/x-www-form-urlencoded" => Media::Form,
            "text/json" => Media::Json,
            "application/xml" => Media::Text,
            other if other.starts_with("text/") || other.ends_with("+xml") => Media::Text,
            _ => Media::Json,
        }
    }

    /// The body as one object, or why it is refused. None: the body is to be read as JSON.
    ///
    /// Many senders give JSON another type: curl calls it a form, and scripts call it text. So the content counts first.
    pub(super) fn to_object(&self, body: &[u8]) -> Option<Result<Value, String>> {
        let unless_json = || Some(values::text::decode_lossy(body)).filter(|text| !begins_like_json(text));
        match self {
            Media::Json => None,
            Media::Text => Some(Ok(json!({"text": unless_json()?}))),
            Media::Form => read_form(&unless_json()?),
            Media::Multipart { boundary } => {
                Some(futures::executor::block_on(read_multipart(body, boundary)))
            }
        }
    }
}

/// Whether a text begins like an object or a list of objects. `[ALERT] disk full` does not.
fn begins_like_json(text: &str) -> bool {
    let text = values::text::skip_bom(text).trim_start();
    match text.strip_prefix('[') {
        Some(items) => matches!(items.trim_start().chars().next(), None | Some('{' | ']')),
        None => text.starts_with('{'),
    }
}

/// None: the text is not a form, because it has no `=` or has several lines.
fn read_form(text: &str) -> Option<Result<Value, String>> {
    let text = text.trim_end_matches(['\r', '\n']);
    if !text.contains('=') || text.contains('\n') {
        return None;
    }
    let mut form = Form::default();
    let mut pairs = url::form_urlencoded::parse(text.as_bytes());
    let added = pairs.try_for_each(|(name, value)| form.add(name.into_owned(), value));
    Some(added.map(|()| form.fields.into()))
}

async fn read_multipart(body: &[u8], boundary: &str) -> Result<Value, String> {
    let damaged = |error| format!("the multipart body cannot be read: {error}");
    let whole = futures::stream::iter([Ok::<_, Infallible>(Bytes::copy_from_slice(body))]);
    let (mut parts, mut form) = (multer::Multipart::new(whole, boundary), Form::default());
    while let Some(part) = parts.next_field().await.map_err(damaged)? {
        let name = part
            .name()
            .ok_or("a part of the multipart body has no name")?
            .to_owned();
        let is_file = part.file_name().is_some();
        let content = part.bytes().await.map_err(damaged)?;
        if is_file && std::str::from_utf8(&content).is_err() {
            return Err(format!(
                "the part {:?} is a binary file, and an event holds only text: send the form without it",
                values::first_chars(&name, 60)
            ));
        }
        form.add(name, String::from_utf8_lossy(&content))?;
    }
    Ok(form.fields.into())
}

#[derive(Default)]
struct Form {
    fields: Map<String, Value>,
    count: usize,
}

impl Form {
    /// A name that is given several times gets the list of its values.
    fn add(&mut self, name: String, value: Cow<'_, str>) -> Result<(), String> {
        self.count += 1;
        if self.count > FORM_FIELDS_MAX {
            return Err(format!("the form has more than {FORM_FIELDS_MAX} fields"));
        }
        match self.fields.entry(name) {
            Entry::Vacant(entry) => {
                entry.insert(value.into());
            }
            Entry::Occupied(entry) => match entry.into_mut() {
                Value::Array(values) => values.push(value.into()),
                first => *first = json!([first.take(), value]),
            },
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORM: &str = "application/x-www-form-urlencoded";

    fn read(content_type: &str, body: impl AsRef<[u8]>) -> Option<Result<Value, String>> {
        let headers = HeaderMap::from_iter([(CONTENT_TYPE, content_type.parse().unwrap())]);
        Media::of(&headers).to_object(body.as_ref())
    }

    #[test]
    fn media_leaves_json_alone_whatever_its_type() {
        for content_type in [FORM, "text/plain", "application/xml", "application/json"] {
            for body in [
                "{\"a\": \"b=c\"}",
                "\u{feff} [\n{\"a\": \"=\"}]",
                "[]",
                "{\"cut=\": ",
            ] {
                assert_eq!(read(content_type, body), None, "{content_type}: {body}");
            }
        }
        assert_eq!(read(FORM, "not a form"), None);
        assert_eq!(read(FORM, "broken=line\n{\"a\": 1}"), None);
    }

    #[test]
    fn media_reads_forms_and_texts() {
        assert_eq!(
            read(
                "Application/X-WWW-Form-Urlencoded; charset=utf-8",
                "a=x%26y+%C3%BC&b=1&b=2&b=3&c=\n"
            ),
            Some(Ok(json!({"a": "x&y ü", "b": ["1", "2", "3"], "c": ""})))
        );
        for (content_type, text) in [
            ("text/plain", "[ALERT] disk\nfull"),
            ("application/atom+xml", "<a/>"),
        ] {
            assert_eq!(read(content_type, text), Some(Ok(json!({"text": text}))));
        }
        let refused = read(FORM, "a=1&".repeat(FORM_FIELDS_MAX + 1));
        assert!(refused.unwrap().unwrap_err().contains("more than 1000 fields"));
    }

    #[test]
    fn media_refuses_a_cut_multipart_body_and_a_binary_file() {
        let head = b"--x\r\nContent-Disposition: form-data; name=\"f\"; filename=\"f\"\r\n\r\n";
        let read = |rest: &[u8]| read("multipart/form-data; boundary=x", [head, rest].concat()).unwrap();
        assert_eq!(read(b"text\r\n--x--\r\n"), Ok(json!({"f": "text"})));
        assert!(read(b"te").unwrap_err().contains("cannot be read"));
        assert!(read(b"\xff\r\n--x--\r\n").unwrap_err().contains("binary file"));
    }
}
