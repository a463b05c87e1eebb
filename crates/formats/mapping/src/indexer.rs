//! Takes the documents out of an export of Elasticsearch or OpenSearch.

use serde_json::Value;

/// The documents of a search's response, of a hit, or of a line of a bulk file. Any other record is its own document.
pub(crate) fn documents(mut record: Value) -> Vec<Value> {
    if let Some(Value::Array(hits)) = record.pointer_mut("/hits/hits").map(Value::take) {
        return hits.into_iter().map(source).collect();
    }
    let is_bulk_action = record.as_object().is_some_and(|fields| fields.len() == 1)
        && (record["index"].is_object() || record["create"].is_object());
    Vec::from_iter((!is_bulk_action).then(|| source(record)))
}

/// Why a search's response lacks documents.
pub(crate) fn missing(record: &Value) -> Option<&'static str> {
    if record["timed_out"] == true || record["_shards"]["failed"].as_u64() > Some(0) {
        return Some("the search failed in part: repeat it");
    }
    let total = &record["hits"]["total"];
    let total = total["value"].as_u64().or(total.as_u64())?;
    (total > record["hits"]["hits"].as_array()?.len() as u64)
        .then_some("the search has further hits: fetch and send them too")
}

/// The document of a hit, with the hit's `_id`.
fn source(mut hit: Value) -> Value {
    let Some(Value::Object(mut fields)) = hit.get_mut("_source").map(Value::take) else {
        return hit;
    };
    if let Some(id) = hit.get_mut("_id") {
        fields.entry("_id").or_insert(id.take());
    }
    fields.into()
}
