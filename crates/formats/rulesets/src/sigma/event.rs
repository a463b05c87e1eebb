//! What a rule is tested with.

use super::{FILE_EVENT, NETWORK_CONNECTION, PROCESS_CREATION, WINDOWS_PROCESS_CREATION};

/// Stands for the folder of a file whose name alone is known.
pub const UNKNOWN_FOLDER: &str = "...";

/// A process, or a record of a log.
#[derive(Clone, Debug)]
pub struct Event {
    /// The sources of the rules that apply, as in [`super::Rule::source`].
    pub sources: Vec<String>,
    /// When it happened, if the log says so.
    pub at_ms: Option<u64>,
    /// With the second of `at_ms`, this identifies the event in every log that has it.
    pub identity: String,
    pub(super) text: Value,
    fields: Vec<(String, Value)>,
    pub(super) aliases: Vec<(String, Value)>,
    pub(super) unknown: Vec<&'static str>,
}

/// A text, folded once for all the comparisons that ignore case.
#[derive(Clone, Debug)]
pub(super) struct Value {
    pub exact: String,
    pub folded: String,
}

impl Event {
    /// An event of one source, without fields. Keywords are searched in `text`, and a match shows it.
    pub fn new(source: &str, at_ms: Option<u64>, text: &str) -> Event {
        Event {
            sources: vec![source.to_owned()],
            at_ms,
            identity: text.to_owned(),
            text: Value::new(text),
            fields: Vec::new(),
            aliases: Vec::new(),
            unknown: Vec::new(),
        }
    }

    /// An event whose text lists its fields.
    pub fn of_fields(source: &str, at_ms: Option<u64>, fields: &[(&str, String)]) -> Event {
        let pairs: Vec<_> = fields
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        let mut event = Event::new(source, at_ms, &pairs.join(" "));
        fields.iter().for_each(|(name, value)| event.add(name, value));
        event
    }

    /// Adds a field. Of two fields with one name, the first counts.
    pub fn add(&mut self, name: &str, value: &str) {
        self.fields.push((name.to_owned(), Value::new(value)));
    }

    /// Adds another value of a field, such as the link by which a program was started.
    pub fn add_alias(&mut self, name: &str, value: &str) {
        if self.get(name).is_some_and(|own| own != value) {
            self.aliases.push((name.to_owned(), Value::new(value)));
        }
    }

    /// Notes that the field's true value is not known, or only in part.
    pub fn mark_unknown(&mut self, name: &'static str) {
        self.unknown.push(name);
    }

    /// Marks the fields that every event of its category has in truth, as far as the log did not give them.
    pub fn mark_absent_unknown(&mut self) {
        let own: &[&'static str] = match self.sources[0].as_str() {
            PROCESS_CREATION => &[
                "CommandLine",
                "CurrentDirectory",
                "LogonId",
                "ParentImage",
                "ParentCommandLine",
                "ParentUser",
            ],
            WINDOWS_PROCESS_CREATION => &[
                "CommandLine",
                "Company",
                "CurrentDirectory",
                "Description",
                "FileVersion",
                "Hashes",
                "IntegrityLevel",
                "LogonId",
                "OriginalFileName",
                "ParentCommandLine",
                "ParentImage",
                "ParentUser",
                "Product",
            ],
            FILE_EVENT => &["TargetFilename"],
            NETWORK_CONNECTION => &[
                "DestinationIp",
                "DestinationPort",
                "DestinationHostname",
                "DestinationIsIpv6",
                "SourceIp",
                "SourcePort",
                "Protocol",
            ],
            _ => return,
        };
        for name in own.iter().chain(&["Image", "User"]) {
            if self.field(name).is_none() {
                self.mark_unknown(name);
            }
        }
    }

    pub(crate) fn extend_text(&mut self, more: &str) {
        self.text.exact.push_str(more);
        self.text.folded.push_str(&fold(more));
    }

    /// The event as text.
    pub fn text(&self) -> &str {
        &self.text.exact
    }

    /// The value of a field.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.field(name).map(|value| value.exact.as_str())
    }

    /// The first other value of a field, see [`Event::add_alias`].
    pub fn alias(&self, name: &str) -> Option<&str> {
        let found = self.aliases.iter().find(|(own, _)| own == name);
        found.map(|(_, value)| value.exact.as_str())
    }

    pub(super) fn field(&self, name: &str) -> Option<&Value> {
        let found = self.fields.iter().find(|(own, _)| own == name);
        found.map(|(_, value)| value)
    }
}

impl Value {
    fn new(text: &str) -> Value {
        Value {
            exact: text.to_owned(),
            folded: fold(text),
        }
    }
}

/// Lower case, letter by letter, so that a part of a text folds as it does within the text.
pub(super) fn fold(text: &str) -> String {
    match text.is_ascii() {
        true => text.to_ascii_lowercase(),
        false => text.chars().flat_map(char::to_lowercase).collect(),
    }
}
