//! The fields of a query or a form.

use std::str::FromStr;

use axum::{
    extract::{FromRequest, Request},
    http::Method,
};

use crate::error::{Error, Result};

/// The largest form.
const FORM_BYTES_MAX: usize = 4 << 20;

/// The query of a `GET`, or the form of a `POST`. It must be a handler's last argument.
#[derive(Clone, Debug, Default)]
pub struct Params(Vec<(String, String)>);

impl Params {
    pub fn parse(encoded: &[u8]) -> Params {
        // Browsers send the line breaks of a text area as CR LF.
        let fields = url::form_urlencoded::parse(encoded);
        Params(
            fields
                .map(|(name, value)| (name.into_owned(), value.replace("\r\n", "\n")))
                .collect(),
        )
    }

    /// The field without the blanks around it. A missing field is empty.
    pub fn text(&self, name: &str) -> &str {
        self.all(name).next().unwrap_or_default().trim()
    }

    /// Every value of the field, as it was sent.
    pub fn all<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        let named = self.0.iter().filter(move |(key, _)| key == name);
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
        match self.text(name) {
            "" => Ok(T::default()),
            text => text
                .parse()
                .map_err(|_| Error::invalid(format!("`{name}` is `{text}`"), "give a whole number")),
        }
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
        let kept = self.0.iter().filter(|(key, _)| key != name);
        let mut fields: Vec<_> = kept.map(|(key, value)| (key.as_str(), value.as_str())).collect();
        fields.push((name, value));
        crate::link::with(path, &fields)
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
        let body = axum::body::to_bytes(request.into_body(), FORM_BYTES_MAX).await;
        let body = body.map_err(|error| {
            Error::invalid(
                format!("the form cannot be read: {error}"),
                format!(
                    "a form has at most {FORM_BYTES_MAX} bytes; the command takes larger inputs from files"
                ),
            )
        })?;
        Ok(Params::parse(&body))
    }
}
