//! A record of systemd's journal, as `journalctl --output=json` prints it.

use serde_json::Value;

/// One record.
pub struct JournalRecord(Value);

impl JournalRecord {
    /// None: the line is not JSON.
    pub fn parse(line: &[u8]) -> Option<JournalRecord> {
        serde_json::from_slice(line).ok().map(JournalRecord)
    }

    /// The first value of a field.
    pub fn first(&self, name: &str) -> Option<String> {
        texts(&self.0[name]).into_iter().next()
    }

    /// All values of a field, with spaces between them.
    pub fn joined(&self, name: &str) -> Option<String> {
        texts(&self.0[name])
            .into_iter()
            .reduce(|all, next| all + " " + &next)
    }
}

/// The journal gives a value that is not printable as a list of bytes, and a repeated field as a list of values.
fn texts(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => vec![text.clone()],
        Value::Array(items) if items.iter().all(Value::is_number) => {
            let bytes = items.iter().filter_map(|byte| u8::try_from(byte.as_u64()?).ok());
            vec![String::from_utf8_lossy(&bytes.collect::<Vec<u8>>()).into_owned()]
        }
        Value::Array(items) => items.iter().flat_map(texts).collect(),
        _ => Vec::new(),
    }
}
