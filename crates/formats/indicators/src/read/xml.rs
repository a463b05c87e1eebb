//! XML such as OpenIOC, STIX 1 and MISP's export. It is converted to JSON, and read by the names of its elements.

use std::mem::replace;

use serde_json::{Map, Value, json};

use super::markup::{self, Token};
use crate::ReadError;
use crate::collector::Collector;

const XML_DEPTH_MAX: usize = 64;

pub(super) fn read(text: &str, columns: &[String], out: &mut Collector<'_>) -> Result<(), ReadError> {
    let (mut element, mut parents) = (Element::default(), Vec::new());
    markup::read_xml(text, out, &mut |token| {
        match token {
            Token::Text(piece) => element.text.push_str(piece),
            Token::Open(..) if parents.len() == XML_DEPTH_MAX => {
                return Err(ReadError::Format(
                    "XML that is nested too deeply",
                    "export it as CSV",
                ));
            }
            Token::Open(_, attributes) => {
                // The texts before and after a child are different words.
                element.text.push(' ');
                parents.push(replace(&mut element, Element::new(attributes)));
            }
            Token::Close(name) => {
                let child = replace(&mut element, parents.pop().unwrap_or_default());
                append(&mut element.fields, name, child.into_value(name));
            }
        }
        Ok(())
    })?;
    if element.fields.is_empty() {
        return Err(ReadError::Format("XML without an element", "export it again"));
    }
    out.report.format = "xml";
    super::json::read_value(&element.into_value(""), columns, out)
}

/// An element that is being read. Attributes and children become fields, and repeated children an array.
#[derive(Default)]
struct Element {
    fields: Map<String, Value>,
    text: String,
    /// The comparison of OpenIOC and STIX 1, such as `is` or `Equals`.
    condition: Option<String>,
}

impl Element {
    fn new(attributes: Vec<(String, String)>) -> Element {
        let mut element = Element::default();
        for (name, value) in attributes {
            match name.split_once(':') {
                Some(("xml" | "xmlns" | "xsi", _)) => {}
                None if name == "xmlns" => {}
                None if name == "condition" && value.chars().all(char::is_alphabetic) => {
                    element.condition = Some(value);
                }
                _ => append(&mut element.fields, &name, value.into()),
            }
        }
        element
    }

    fn into_value(mut self, name: &str) -> Value {
        // STIX 1 joins values in this way.
        let text = self.text.trim().replace("##comma##", "\n");
        if self.fields.is_empty() {
            return text.into();
        }
        if !text.is_empty() {
            append(&mut self.fields, name, text.into());
        }
        let value = Value::Object(self.fields);
        match value.get("Content") {
            Some(content) if name == "IndicatorItem" => json!({
                "type": value["Context"]["search"],
                "value": content.get("Content").unwrap_or(content),
                "negated": value["negate"] == "true" || matches!(self.condition.as_deref(), Some("isnot" | "containsnot")),
            }),
            _ => value,
        }
    }
}

fn append(fields: &mut Map<String, Value>, name: &str, value: Value) {
    match fields.entry(name).or_insert(Value::Null) {
        Value::Array(items) => values::json::push_folded(items, value),
        // MISP's JSON has arrays here, also of one item.
        field @ Value::Null if value.get("to_ids").or(value.get("meta-category")).is_some() => {
            *field = json!([value]);
        }
        field @ Value::Null => *field = value,
        field => *field = Value::Array(vec![field.take(), value]),
    }
}
