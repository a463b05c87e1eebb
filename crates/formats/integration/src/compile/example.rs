//! Compiles example exchanges.

use expr::document::Fields;
use expr::yaml::{Data, Node};
use serde_json::{Map, Value, json};

use super::Compiler;
use super::schema::{EXAMPLE, EXCHANGE, EXPECTED_ERROR, METHODS, REQUEST, RESPONSE};
use crate::call::{Response, as_text};
use crate::example::{Example, Expected, ExpectedExchange};

impl Compiler {
    pub(super) fn examples(&mut self, fields: &Fields<'_>) -> Vec<Example> {
        let entries = self.entries(fields, "examples").iter();
        entries
            .filter_map(|(key, node)| self.example(&key.name, node))
            .collect()
    }

    fn example(&mut self, name: &str, node: &Node) -> Option<Example> {
        let fields = self.reader.fields(node, "an example", EXAMPLE)?;
        self.at_most_one(&fields, &["output", "error"]);
        let action = self.required_text(&fields, "action");
        let exchanges = self.items(&fields, "exchanges").iter();
        Some(Example {
            name: name.to_owned(),
            parameters: self.map(&fields, "with").into(),
            settings: self.map(&fields, "settings"),
            secrets: self.texts(&fields, "secrets").into_iter().collect(),
            now_ms: fields.get("now").and_then(|node| self.time_ms(node)),
            exchanges: exchanges
                .filter_map(|node| self.expected_exchange(node))
                .collect(),
            expected: match fields.get("error") {
                Some(node) => self.expected_error(node)?,
                None => Expected::Output(self.map(&fields, "output").into()),
            },
            action: action?,
        })
    }

    fn expected_error(&mut self, node: &Node) -> Option<Expected> {
        if let Data::Text(code) = &node.data {
            return Some(Expected::Error {
                code: code.clone(),
                message: None,
                retry_after_ms: None,
                is_effect_unknown: false,
            });
        }
        let fields = self.reader.fields(node, "`error`", EXPECTED_ERROR)?;
        Some(Expected::Error {
            message: fields
                .get("message")
                .and_then(|node| self.reader.text(node, "`message`")),
            retry_after_ms: fields
                .get("retry_after")
                .and_then(|node| self.reader.duration(node, "`retry_after`")),
            is_effect_unknown: self.flag(&fields, "unknown"),
            code: self.required_text(&fields, "code")?,
        })
    }

    fn expected_exchange(&mut self, node: &Node) -> Option<ExpectedExchange> {
        let fields = self.reader.fields(node, "an exchange", EXCHANGE)?;
        let request = self
            .reader
            .required(&fields, "request")
            .and_then(|node| self.expected_request(node));
        let response = self.reader.required(&fields, "response")?;
        let response = match &response.data {
            Data::Text(word) if word == "lost" => None,
            _ => Some(self.response(response)?),
        };
        Some(ExpectedExchange {
            request: request?,
            response,
        })
    }

    fn expected_request(&mut self, node: &Node) -> Option<Value> {
        let fields = self.reader.fields(node, "a request", REQUEST)?;
        let mut request = node.to_json();
        let method = self.reader.required(&fields, "method")?;
        request["method"] = json!(self.reader.one_of(method, "`method`", METHODS)?);
        for part in ["query", "headers", "form"]
            .into_iter()
            .filter(|part| fields.get(part).is_some())
        {
            let entries = self.map(&fields, part).into_iter().map(|(name, value)| {
                let name = if part == "headers" {
                    name.to_ascii_lowercase()
                } else {
                    name
                };
                (name, as_sent(value))
            });
            request[part] = Value::Object(entries.collect());
        }
        Some(request)
    }

    fn response(&mut self, node: &Node) -> Option<Response> {
        let fields = self.reader.fields(node, "a response", RESPONSE)?;
        self.at_most_one(&fields, &["json", "body"]);
        let status = fields
            .get("status")
            .and_then(|node| self.reader.count(node, "`status`", 200, 599));
        let json = fields.get("json").map(|node| node.to_json().to_string());
        let text = fields
            .get("body")
            .and_then(|node| self.reader.text(node, "`body`"));
        Some(Response {
            status: status.unwrap_or(200) as u16,
            headers: self.texts(&fields, "headers"),
            body: json.or(text).unwrap_or_default().into_bytes(),
        })
    }

    fn time_ms(&mut self, node: &Node) -> Option<u64> {
        let time = self.reader.text(node, "`now`")?.parse::<jiff::Timestamp>().ok();
        let ms = time.and_then(|time| u64::try_from(time.as_millisecond()).ok());
        if ms.is_none() {
            self.reader.invalid(
                node.place,
                "`now` is not a time after 1970",
                "write it as in 2026-01-31T12:00:00Z",
            );
        }
        ms
    }

    fn map(&mut self, fields: &Fields<'_>, name: &str) -> Map<String, Value> {
        let entries = self.entries(fields, name).iter();
        entries
            .map(|(key, node)| (key.name.clone(), node.to_json()))
            .collect()
    }

    fn texts(&mut self, fields: &Fields<'_>, name: &str) -> Vec<(String, String)> {
        self.map(fields, name)
            .into_iter()
            .map(|(name, value)| (name, as_text(value)))
            .collect()
    }
}

/// Queries, headers and forms carry only text, and a list of one value looks like that value.
fn as_sent(value: Value) -> Value {
    match value {
        Value::Null => Value::Null,
        Value::Array(mut items) if items.len() <= 1 => as_sent(items.pop().unwrap_or_default()),
        Value::Array(items) => items.into_iter().map(as_sent).collect(),
        value => as_text(value).into(),
    }
}
