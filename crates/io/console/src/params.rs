//! The fields of a query or a form.

use std::{collections::HashMap, str::FromStr, time::Duration};

use adhoc::hosts::LabelTest;
use axum::{
    body::{Body, Bytes},
    extract::{FromRequest, Request},
    http::{Method, header},
};
use multer::{Constraints, Multipart, SizeLimit};
use tokio::{sync::Semaphore, time::timeout};

use crate::error::{Error, Result};

/// The largest form.
const FORM_BYTES_MAX: usize = 4 << 20;
/// The largest form with files, and how long it may take to arrive.
const UPLOAD_BYTES_MAX: u64 = 50 << 20;
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(300);
/// Such forms that are read into memory at once. It is more than one session can send.
static UPLOADS: Semaphore = Semaphore::const_new(16);

/// The query of a `GET`, or the form of a `POST`. It must be a handler's last argument.
#[derive(Clone, Debug, Default)]
pub struct Params {
    fields: Vec<(String, String)>,
    files: Vec<(String, Upload)>,
}

/// A file that came with a form.
#[derive(Clone, Debug)]
pub struct Upload {
    /// The sender's name for it. Never use it as a path.
    pub name: String,
    pub content: Bytes,
}

impl Params {
    pub fn parse(encoded: &[u8]) -> Params {
        let mut params = Params::default();
        for (name, value) in url::form_urlencoded::parse(encoded) {
            params.push(&name, &value);
        }
        params
    }

    async fn parse_multipart(body: Body, boundary: String) -> multer::Result<Params> {
        let limit = Constraints::new().size_limit(SizeLimit::new().whole_stream(UPLOAD_BYTES_MAX));
        let mut parts = Multipart::with_constraints(body.into_data_stream(), boundary, limit);
        let mut params = Params::default();
        while let Some(part) = parts.next_field().await? {
            let field = part.name().unwrap_or_default().to_owned();
            let (name, content) = (part.file_name().map(str::to_owned), part.bytes().await?);
            match name {
                None => params.push(&field, &String::from_utf8_lossy(&content)),
                // No file was chosen.
                Some(name) if name.is_empty() => {}
                Some(name) => params.files.push((field, Upload { name, content })),
            }
        }
        Ok(params)
    }

    fn push(&mut self, name: &str, value: &str) {
        // Browsers send the line breaks of a text area as CR LF.
        self.fields.push((name.to_owned(), value.replace("\r\n", "\n")));
    }

    /// The file that was chosen in place of the field's text.
    pub fn file(&self, name: &str) -> Result<Option<&Upload>> {
        match self
            .files
            .iter()
            .find(|(field, _)| field == name)
            .map(|(_, file)| file)
        {
            Some(file) if file.content.is_empty() => Err(Error::invalid(
                format!("{} is empty", file.name),
                "check the export or the download",
            )),
            Some(file) if self.has(name) => Err(Error::invalid(
                format!("`{name}` has both a text and the file {}", file.name),
                "go back and give only one",
            )),
            file => Ok(file),
        }
    }

    /// The field without the blanks around it. A missing field is empty.
    pub fn text(&self, name: &str) -> &str {
        self.all(name).next().unwrap_or_default().trim()
    }

    /// Every value of the field, as it was sent.
    pub fn all<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        let named = self.fields.iter().filter(move |(key, _)| key == name);
        named.map(|(_, value)| value.as_str())
    }

    /// Whether a checkbox is ticked, or a field is filled.
    pub fn has(&self, name: &str) -> bool {
        !self.text(name).is_empty()
    }

    /// The field, which must be filled.
    pub fn required(&self, name: &str) -> Result<&str> {
        match self.text(name) {
            "" => Err(Error::invalid(
                format!("`{name}` is empty"),
                "go back and fill it in",
            )),
            text => Ok(text),
        }
    }

    /// The field as a number. An empty field is 0.
    pub fn number<T: FromStr + Default>(&self, name: &str) -> Result<T> {
        number(name, self.text(name))
    }

    /// The field as a duration such as `30m`. None: it is empty.
    pub fn duration_ms(&self, name: &str) -> Result<Option<u64>> {
        let parsed = self
            .has(name)
            .then(|| values::parse_duration(self.text(name)))
            .transpose();
        parsed.map_err(|why| Error::invalid(format!("`{name}`: {why}"), "go back and correct it"))
    }

    /// The field as labels such as `role=web,site=berlin`. It must be filled, because no labels would mean all hosts.
    pub fn required_labels(&self, name: &str) -> Result<HashMap<String, String>> {
        let mut labels = HashMap::new();
        for test in LabelTest::parse_all(self.required(name)?)? {
            let value = test
                .value
                .clone()
                .filter(|value| !test.is_negated && !value.contains(['*', '|']));
            if value.is_none_or(|value| labels.insert(test.key.clone(), value).is_some()) {
                return Err(Error::invalid(
                    format!("`{test}` does not give a label one exact value"),
                    "name each label once, as in role=web,site=berlin",
                ));
            }
        }
        Ok(labels)
    }

    /// The words of a field, between commas or blanks.
    pub fn words(&self, name: &str) -> Vec<String> {
        let words = self
            .text(name)
            .split(|sign: char| sign == ',' || sign.is_whitespace());
        words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
    }

    /// ` --NAME VALUE` for each of these fields that is filled: the end of a command.
    pub fn flags(&self, names: &[&str]) -> String {
        let filled = names.iter().filter(|name| self.has(name));
        let flags = filled.map(|name| format!(" --{name} {}", crate::ui::shell([self.text(name)])));
        Vec::from_iter(flags).concat()
    }

    /// `path` with these fields as its query, and `name` set to `value`. Empty fields are left out.
    pub fn link(&self, path: &str, name: &str, value: &str) -> String {
        let kept = self.fields.iter().filter(|(key, _)| key != name);
        let mut fields: Vec<_> = kept.map(|(key, value)| (key.as_str(), value.as_str())).collect();
        fields.push((name, value));
        crate::link::with(path, &fields)
    }
}

/// The text of the field `name` as a number. An empty text is 0.
pub fn number<T: FromStr + Default>(name: &str, text: &str) -> Result<T> {
    match text {
        "" => Ok(T::default()),
        text => text
            .parse()
            .map_err(|_| Error::invalid(format!("`{name}` is `{text}`"), "give a whole number")),
    }
}

impl<S: Sync> FromRequest<S> for Params {
    type Rejection = Error;

    async fn from_request(request: Request, _: &S) -> Result<Params> {
        if request.method() != Method::POST {
            return Ok(Params::parse(
                request.uri().query().unwrap_or_default().as_bytes(),
            ));
        }
        let unreadable = |error: &dyn std::error::Error, bytes_max: u64| {
            Error::invalid(
                format!("the form cannot be read: {error}"),
                format!("a form has at most {bytes_max} bytes; the command takes larger inputs from files"),
            )
        };
        let media = request.headers().get(header::CONTENT_TYPE);
        if let Some(boundary) = media.and_then(|media| multer::parse_boundary(media.to_str().ok()?).ok()) {
            let _place = UPLOADS.acquire().await;
            let read = timeout(
                UPLOAD_TIMEOUT,
                Params::parse_multipart(request.into_body(), boundary),
            )
            .await;
            let read = read.map_err(|error| unreadable(&error, UPLOAD_BYTES_MAX))?;
            return read.map_err(|error| unreadable(&error, UPLOAD_BYTES_MAX));
        }
        let body = axum::body::to_bytes(request.into_body(), FORM_BYTES_MAX).await;
        Ok(Params::parse(
            &body.map_err(|error| unreadable(&error, FORM_BYTES_MAX as u64))?,
        ))
    }
}
