//! Finds the CACAO documents that STIX objects carry in `playbook_bin`, as the Open Cybersecurity Alliance shares them.

use serde_json::Value;

use super::{encoded, json};

/// A CACAO document within a STIX object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Embedded {
    /// The identifier of the STIX object.
    pub id: String,
    /// The name of the STIX object.
    pub name: String,
    /// The document. None: it is not base 64 of a text.
    pub document: Option<String>,
}

/// The documents of a STIX bundle or playbook object. None: the text is neither.
pub fn embedded(text: &str) -> Option<Vec<Embedded>> {
    let root = json::read(text).ok()?;
    let objects = match root["type"].as_str()? {
        "bundle" => root["objects"].as_array()?,
        "x-oca-playbook" => std::slice::from_ref(&root),
        _ => return None,
    };
    Some(objects.iter().filter_map(of_object).collect())
}

fn of_object(object: &Value) -> Option<Embedded> {
    let text = |name: &str| object[name].as_str().unwrap_or_default();
    let content: String = object["playbook_bin"].as_str()?.split_whitespace().collect();
    let is_cacao = text("playbook_format").to_ascii_lowercase().contains("cacao");
    is_cacao.then(|| Embedded {
        id: text("id").to_owned(),
        name: text("name").to_owned(),
        document: encoded::decoded("json", &content),
    })
}

#[cfg(test)]
mod tests {
    use super::embedded;

    #[test]
    fn only_cacao_is_taken_from_a_bundle() {
        let bundle = r#"{"type": "bundle", "objects": [
            {"playbook_format": "BPMN", "playbook_bin": "e30="},
            {"playbook_format": "application/cacao+json", "playbook_bin": "e30="},
            {"playbook_format": "CACAO", "playbook_bin": "?"}]}"#;
        let found = embedded(bundle).expect("a bundle");
        let documents: Vec<_> = found.iter().map(|one| one.document.as_deref()).collect();
        assert_eq!(documents, [Some("{}"), None]);
        assert_eq!(embedded(r#"{"type": "playbook"}"#), None);
    }
}
