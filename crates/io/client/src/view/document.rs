//! What people publish: playbooks, integrations, mappings, log sources and rule sets.

use proto::v1;

crate::view! {
    pub struct Playbook(playbook: &v1::PublishedPlaybook) {
        name: String, version: u32, manifest_sha256: String, note: String,
        published_by: String, published_at_ms: u64, warnings: Vec<String>,
        #[serde(skip_serializing_if = "Vec::is_empty")] lacks: Vec<String>,
    }

    /// An armed playbook whose runs would lack something.
    pub struct UnreadyPlaybook(playbook: &v1::UnreadyPlaybook) { name: String, version: u32, lacks: Vec<String> }

    pub struct PlaybookWithText(published: &v1::PublishedPlaybook) {
        #[serde(flatten)] playbook: Playbook = Playbook::new(published),
        playbook_yaml: String,
    }

    pub struct PublishedDocument(document: &v1::Document, unchanged: bool) {
        kind: String, name: String, version: u64, published_by: String, published_at_ms: u64,
        unchanged: bool = unchanged,
    }

    /// The text of a rule set's document has the hash of each version on a line, the newest last.
    pub struct Ruleset(document: &v1::Document) {
        name: String, version: u64,
        sha256: String = document.text.lines().last().unwrap_or_default().to_owned(),
        earlier: Vec<String> = all_but_last(&document.text),
        published_by: String, published_at_ms: u64,
    }
}

fn all_but_last(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    lines.pop();
    lines
}
