//! The audit.

use proto::v1;

use super::Json;

crate::view! {
    pub struct AuditRecord(record: &v1::AuditRecord) {
        sequence: u64, index: u64, at_ms: u64, actor: String, verb: String, subject: String,
        detail: Json = Json::new(&record.detail_json),
        hash: String, person: String, action: String, hosts: Vec<String>, hosts_total: u32,
    }
}

impl AuditRecord {
    /// The actor, and the person on whose behalf it acted.
    pub fn who(&self) -> String {
        let (actor, person) = (&self.actor, self.person.as_str());
        match person.is_empty() || actor.strip_prefix("operator/") == Some(person) {
            true => actor.clone(),
            false => format!("{actor} for {person}"),
        }
    }
}
