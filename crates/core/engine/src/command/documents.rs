//! Publishing and removing documents.

use std::str::FromStr;
use std::sync::Arc;

use catalogue::custom::Custom;
use serde::{Deserialize, Serialize};

/// Publishes the next version of a document, or removes the document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetDocument {
    /// What the document describes.
    pub kind: DocumentKind,
    /// Unique within its kind.
    pub name: String,
    /// The text, validated by the coordinator that took it. None: the document is removed.
    pub text: Option<Arc<str>>,
    /// The custom actions that an integration declares, as that coordinator has read them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub actions: Vec<Custom>,
}

impl SetDocument {
    /// The audit's verb and subject.
    pub(crate) fn name_and_subject(&self) -> (&'static str, String) {
        let verb = match self.text {
            Some(_) => "document.publish",
            None => "document.remove",
        };
        (verb, format!("{}/{}", self.kind.as_str(), self.name))
    }
}

/// What a document describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DocumentKind {
    /// How actions become requests to another system.
    Integration,
    /// How another product's alerts become events.
    Mapping,
    /// A log that hosts follow.
    Source,
    /// Detection rules.
    Ruleset,
}

impl DocumentKind {
    /// The name in the API and the audit.
    pub fn as_str(self) -> &'static str {
        match self {
            DocumentKind::Integration => "integration",
            DocumentKind::Mapping => "mapping",
            DocumentKind::Source => "source",
            DocumentKind::Ruleset => "ruleset",
        }
    }
}

impl FromStr for DocumentKind {
    type Err = String;

    fn from_str(text: &str) -> Result<DocumentKind, String> {
        let all = [Self::Integration, Self::Mapping, Self::Source, Self::Ruleset];
        let found = all.into_iter().find(|kind| kind.as_str() == text);
        found.ok_or_else(|| format!("a document is one of: {}", all.map(Self::as_str).join(", ")))
    }
}
