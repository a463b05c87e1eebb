//! Renders requests.

use std::fmt;

use expr::eval::{Scope, url_encode};
use expr::{Template, TextPart};
use serde_json::{Map, Value};
use url::{Position, Url};

use super::Failure;
use crate::definition::{Answer, Body, Exchange, NamedTemplates, Pages};
use crate::upload::{Upload, read_parts};

/// A request to send. The driver adds the connection's own credentials, and follows no redirect.
#[derive(Clone, PartialEq, Eq)]
pub struct Request {
    /// In upper case.
    pub method: &'static str,
    /// Complete and encoded, at the connection's origin. It can be a secret.
    pub url: String,
    /// Each name once, in lower case.
    pub headers: Vec<(String, String)>,
    /// Its type is in `headers`.
    pub body: Option<Vec<u8>>,
    /// A body with files, instead of `body`. Its type is in `headers` too.
    pub upload: Option<Upload>,
    /// The driver stores the body of a successful response, and hands over [`super::Response::file_body`] instead.
    pub is_download: bool,
    /// Whether it changes nothing.
    pub only_reads: bool,
    /// The part of the API whose own limit of requests it counts against. None: the common limit.
    pub api: Option<String>,
    /// The user in whose name it is made. None: the connection's own account.
    pub as_user: Option<String>,
    /// How often the server has already answered this request with "not yet".
    pub polls: u32,
    /// For `Idempotency-Key`. It differs between the requests of a call, and is the same when the call is repeated.
    pub key: String,
}

/// Leaves out everything that can hold a secret.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request")
            .field("method", &self.method)
            .field("key", &self.key)
            .finish_non_exhaustive()
    }
}

/// How the request for a later page differs from the first one.
#[derive(Default)]
pub(super) struct NextPage {
    url: Option<String>,
    query: Map<String, Value>,
    json: Map<String, Value>,
}

impl NextPage {
    pub fn render(pages: &Pages, scope: &Scope<'_>) -> Result<NextPage, Failure> {
        Ok(NextPage {
            url: pages.url.as_ref().map(|url| scope.render_text(url)).transpose()?,
            query: render_named(&pages.query, scope)?,
            json: render_named(&pages.json, scope)?,
        })
    }
}

impl Exchange {
    /// `common` are the integration's headers. The key is left empty.
    pub(super) fn render(
        &self,
        base: &Url,
        common: &[(String, Template)],
        page: &NextPage,
        scope: &Scope<'_>,
    ) -> Result<Request, Failure> {
        let mut headers = Map::new();
        if self.answer == Answer::Json {
            headers.insert("accept".to_owned(), "application/json".into());
        }
        let body = self
            .body
            .as_ref()
            .map(|body| render_body(body, page, scope))
            .transpose()?;
        let (content_type, body, upload) = match body {
            Some(Rendered::Text(content_type, text)) => (Some(content_type), Some(text.into_bytes()), None),
            Some(Rendered::Upload(upload)) => (None, None, Some(upload)),
            None => (None, None, None),
        };
        let content_type = content_type.or(upload.as_ref().map(|upload| upload.content_type.as_str()));
        headers.insert("content-type".to_owned(), content_type.into());
        for (name, template) in common.iter().chain(&self.headers) {
            headers.insert(name.clone(), scope.render(template)?);
        }
        // Only this type has the boundary.
        if let Some(Body::Multipart { .. }) = self.body {
            headers.insert("content-type".to_owned(), content_type.into());
        }
        headers.retain(|_, value| !value.is_null());
        let headers: Vec<_> = headers
            .into_iter()
            .map(|(name, value)| (name, as_text(value)))
            .collect();
        if let Some((name, _)) = headers.iter().find(|(_, value)| value.contains(char::is_control)) {
            return Err(Failure::new(
                "parameters",
                format!("the header `{name}` would contain a control character"),
            ));
        }
        Ok(Request {
            method: self.method,
            url: self.url(base, page, scope)?.into(),
            headers,
            body,
            upload,
            is_download: self.answer == Answer::File,
            only_reads: self.only_reads,
            api: self.api.clone(),
            as_user: self
                .as_user
                .as_ref()
                .map(|user| scope.render_text(user))
                .transpose()?,
            polls: 0,
            key: String::new(),
        })
    }

    fn url(&self, base: &Url, page: &NextPage, scope: &Scope<'_>) -> Result<Url, Failure> {
        let mut url = base.clone();
        if let Some(path) = &self.path {
            url.set_path(&format!(
                "{}{}",
                base.path().trim_end_matches('/'),
                render_path(path, scope)?
            ));
        }
        if let Some(link) = &page.url {
            let next = url
                .join(link)
                .ok()
                .filter(|next| next[..Position::BeforePath] == base[..Position::BeforePath]);
            return next.ok_or_else(|| {
                Failure::bad_answer(
                    "the next page is not at the connection's scheme, host and port, and is not requested",
                )
            });
        }
        let mut query = render_named(&self.query, scope)?;
        query.extend(page.query.clone());
        let pairs: Vec<String> = base
            .query()
            .map(str::to_owned)
            .into_iter()
            .chain(encode_pairs(query))
            .collect();
        if !pairs.is_empty() {
            url.set_query(Some(&pairs.join("&")));
        }
        Ok(url)
    }
}

/// Whether URL parsers leave the segments of a path as they are.
pub(crate) fn is_plain_path(path: &str) -> bool {
    let dots = path.to_ascii_lowercase().replace("%2e", ".");
    path.chars().all(|c| c.is_ascii_graphic() && c != '\\')
        && dots.split('/').all(|segment| segment != "." && segment != "..")
}

/// A text as it is, anything else as JSON.
pub(crate) fn as_text(value: Value) -> String {
    match value {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

fn render_path(template: &Template, scope: &Scope<'_>) -> Result<String, Failure> {
    let Template::Text(parts) = template else {
        return Ok(scope.render_text(template)?);
    };
    let misleading = || {
        Failure::new(
            "parameters",
            format!(
                "a value in the path `{template}` is empty, not text, or has `..`, and would lead elsewhere"
            ),
        )
    };
    let mut path = String::new();
    for part in parts {
        match part {
            TextPart::Text(text) => path.push_str(text),
            TextPart::Expression(expression) => {
                let value = match scope.eval(expression)? {
                    Value::Null | Value::Array(_) | Value::Object(_) => String::new(),
                    value => as_text(value),
                };
                // Some proxies decode `%2F` before they resolve `..`.
                if value.is_empty() || value.split(['/', '\\']).any(|piece| piece == "..") {
                    return Err(misleading());
                }
                // These two have no meaning in a segment, and not every server decodes them.
                path.push_str(&url_encode(&value).replace("%3A", ":").replace("%40", "@"));
            }
        }
    }
    if is_plain_path(&path) {
        Ok(path)
    } else {
        Err(misleading())
    }
}

enum Rendered {
    /// With its content type.
    Text(&'static str, String),
    Upload(Upload),
}

fn render_body(body: &Body, page: &NextPage, scope: &Scope<'_>) -> Result<Rendered, Failure> {
    Ok(match body {
        Body::Json(template) => {
            let mut json = render_json(template, scope)?;
            if let Some(fields) = json.as_object_mut() {
                fields.extend(page.json.clone());
            }
            Rendered::Text("application/json", json.to_string())
        }
        Body::Form(fields) => Rendered::Text(
            "application/x-www-form-urlencoded",
            encode_pairs(render_named(fields, scope)?).join("&"),
        ),
        Body::Text(template) => Rendered::Text("text/plain; charset=utf-8", scope.render_text(template)?),
        Body::File(template) => Rendered::Upload(Upload::file(scope.render_text(template)?)),
        Body::Multipart { form, files } => {
            let fields = pairs(render_named(form, scope)?);
            let upload =
                read_parts(&render_json(files, scope)?).and_then(|parts| Upload::multipart(fields, parts));
            Rendered::Upload(upload.map_err(|problem| Failure::new("parameters", problem))?)
        }
    })
}

/// Leaves out a field whose expression gives null. A null that is written out stays.
fn render_json(template: &Template, scope: &Scope<'_>) -> Result<Value, Failure> {
    match template {
        Template::List(items) => items.iter().map(|item| render_json(item, scope)).collect(),
        Template::Map(entries) => {
            let mut fields = Map::new();
            for (name, template) in entries {
                let value = render_json(template, scope)?;
                if !value.is_null() || matches!(template, Template::Literal(_)) {
                    fields.insert(name.clone(), value);
                }
            }
            Ok(fields.into())
        }
        _ => Ok(scope.render(template)?),
    }
}

fn render_named(named: &NamedTemplates, scope: &Scope<'_>) -> Result<Map<String, Value>, Failure> {
    named
        .iter()
        .map(|(name, template)| Ok((name.clone(), scope.render(template)?)))
        .collect()
}

fn encode_pairs(fields: Map<String, Value>) -> Vec<String> {
    let encode = |(name, value): (String, String)| format!("{}={}", url_encode(&name), url_encode(&value));
    pairs(fields).into_iter().map(encode).collect()
}

/// A list repeats its name, and null leaves it out. A name that ends in `.N` numbers its values from 1.
fn pairs(fields: Map<String, Value>) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    for (name, value) in fields {
        let values = match value {
            Value::Null => continue,
            Value::Array(values) => values,
            value => vec![value],
        };
        for (number, value) in (1..).zip(values) {
            let name = name
                .strip_suffix(".N")
                .map_or(name.clone(), |stem| format!("{stem}.{number}"));
            pairs.push((name, as_text(value)));
        }
    }
    pairs
}
