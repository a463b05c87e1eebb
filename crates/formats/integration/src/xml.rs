//! Reads an answer in XML as JSON, for expressions.

use quick_xml::events::Event;
use serde_json::{Map, Value};

/// The deepest nesting of elements.
const XML_DEPTH_MAX: usize = 32;
/// The names with which APIs wrap each entry of a list.
const ENTRY_NAMES: [&str; 2] = ["item", "member"];

#[derive(Default)]
struct Element {
    name: String,
    text: String,
    children: Vec<(String, Value)>,
}

/// A map with the root element. None: the text is not well-formed XML, or is nested too deeply.
///
/// An element becomes its text, a map of its children, a list if they are all called `item` or `member`, or null if it is
/// empty. Other children that share a name become a list under that name. Attributes and namespaces are left out.
pub fn read(text: &str) -> Option<Value> {
    let (mut reader, mut open) = (quick_xml::Reader::from_str(text), vec![Element::default()]);
    reader.config_mut().expand_empty_elements = true;
    loop {
        match reader.read_event().ok()? {
            Event::Start(_) if open.len() > XML_DEPTH_MAX => return None,
            Event::Start(start) => open.push(Element {
                name: start.local_name().as_ref().to_owned(),
                ..Element::default()
            }),
            Event::End(_) => {
                let element = open.pop()?;
                open.last_mut()?
                    .children
                    .push((element.name.clone(), element.into_value()));
            }
            Event::Text(text) => open.last_mut()?.text.push_str(&text),
            Event::CData(text) => open.last_mut()?.text.push_str(&text),
            Event::GeneralRef(name) => open
                .last_mut()?
                .text
                .push_str(&quick_xml::escape::unescape(&format!("&{};", &*name)).ok()?),
            Event::Eof => {
                let document = open
                    .pop()
                    .filter(|document| open.is_empty() && document.children.len() == 1)?;
                return Some(Value::from_iter(document.children));
            }
            _ => {}
        }
    }
}

impl Element {
    fn into_value(self) -> Value {
        if self.children.is_empty() {
            return Some(self.text).filter(|text| !text.trim().is_empty()).into();
        }
        if self
            .children
            .iter()
            .all(|(name, _)| ENTRY_NAMES.contains(&name.as_str()))
        {
            return self.children.into_iter().map(|(_, value)| value).collect();
        }
        let mut by_name = std::collections::BTreeMap::<String, Vec<Value>>::new();
        for (name, value) in self.children {
            by_name.entry(name).or_default().push(value);
        }
        let one_or_all = |(name, mut all): (String, Vec<Value>)| {
            (name, if all.len() == 1 { all.remove(0) } else { all.into() })
        };
        Map::from_iter(by_name.into_iter().map(one_or_all)).into()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn elements_become_maps_lists_and_texts() {
        let text = "<?xml version='1.0'?><x:a xmlns:x='u'>\n<set><item>1 &lt; &#50;</item></set><none/><b>1</b><b><![CDATA[<]]></b></x:a>";
        assert_eq!(
            read(text),
            Some(json!({"a": {"set": ["1 < 2"], "none": null, "b": ["1", "<"]}}))
        );
    }

    #[test]
    fn broken_or_hostile_text_is_not_xml() {
        let deep = "<a>".repeat(100) + &"</a>".repeat(100);
        for text in [
            "",
            "{}",
            "<a><b></b>",
            "<a></b>",
            "<a/><a/>",
            "<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>",
            &deep,
        ] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
