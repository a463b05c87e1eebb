//! The rows of a store for people: reading them in pages, values as people type them, and imports.

mod files;

use std::collections::BTreeMap;

use client::{Api, CALL_TIMEOUT, Client, Error, Result, request_id, view};
use playbook::manifest::Type;
use proto::v1::{self, row_write::Expiry};
use serde_json::Value;

pub use self::files::to_csv;
use crate::invalid;

/// The most rows in one call.
const BATCH_ROWS: usize = 1_000;
/// The most bytes of rows in one call, which becomes one entry of the log.
const BATCH_BYTES: usize = 256 << 10;

/// What an import has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Imported {
    pub written: usize,
    /// Rows of the file that were left out, because they have expired.
    pub expired: usize,
}

/// One page of rows. The store is always present in the reply.
pub async fn page(
    client: &mut Client,
    request: &v1::ListRowsRequest,
) -> Result<(v1::Store, Vec<view::StoreRow>, bool)> {
    let reply = client.call_current(CALL_TIMEOUT, Api::list_rows, request).await?;
    Ok((
        reply.store.unwrap_or_default(),
        view::list(&reply.rows),
        reply.more,
    ))
}

/// A store with all its rows that contain a text.
pub async fn all_rows(
    client: &mut Client,
    name: &str,
    contains: &str,
) -> Result<(v1::Store, Vec<view::StoreRow>)> {
    let mut request = v1::ListRowsRequest {
        store: name.to_owned(),
        contains: contains.to_owned(),
        limit: BATCH_ROWS as u32,
        ..Default::default()
    };
    let mut all = Vec::new();
    loop {
        let (store, rows, more) = page(client, &request).await?;
        all.extend(rows);
        match all.last().filter(|_| more) {
            Some(last) => request.after.clone_from(&last.key),
            None => return Ok((store, all)),
        }
    }
}

/// The definition of a store. It needs no right to read the rows.
pub async fn find(client: &mut Client, name: &str) -> Result<v1::Store> {
    let all = list(client).await?;
    let hint = expr::nearest::hint(name, all.iter().map(|store| store.name.as_str()));
    all.into_iter().find(|store| store.name == name).ok_or_else(|| {
        let hint = if hint.is_empty() {
            "`cordon store create` creates one".to_owned()
        } else {
            hint
        };
        crate::refusal(
            client::ErrorKind::NotFound,
            format!("there is no store {name}"),
            hint,
        )
    })
}

/// All stores.
pub async fn list(client: &mut Client) -> Result<Vec<v1::Store>> {
    let request = v1::ListStoresRequest {};
    Ok(client
        .call_current(CALL_TIMEOUT, Api::list_stores, &request)
        .await?
        .stores)
}

/// Applies all of these writes, or none. Returns their canonical keys.
pub async fn write(
    client: &mut Client,
    store: &str,
    writes: Vec<v1::RowWrite>,
    request_id: String,
) -> Result<Vec<String>> {
    let request = v1::WriteRowsRequest {
        store: store.to_owned(),
        writes,
        check_only: false,
        request_id,
    };
    Ok(client
        .call_current(CALL_TIMEOUT, Api::write_rows, &request)
        .await?
        .keys)
}

/// The value of a field from its text. An empty text is null. A list may be JSON, or have commas or line breaks between
/// its items. The cluster checks the result.
pub fn typed_value(store: &v1::Store, field: &str, text: &str) -> Result<Value> {
    match type_of(store, field) {
        _ if text.is_empty() => Ok(Value::Null),
        Some(Type::List(item)) if !text.trim_start().starts_with('[') => {
            let items = text
                .split([',', '\n'])
                .map(str::trim)
                .filter(|item| !item.is_empty());
            items
                .map(|text| crate::inputs::typed(field, Some(&item), text))
                .collect()
        }
        kind => crate::inputs::typed(field, kind.as_ref(), text),
    }
}

/// The text of a value, which [`typed_value`] reads back.
pub fn text_of(store: &v1::Store, field: &str, value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) if type_of(store, field) != Some(Type::Json) => text.clone(),
        value => value.to_string(),
    }
}

/// Reads how long rows last. `never` is 0, as in the API.
pub fn parse_ttl(text: &str) -> std::result::Result<u64, String> {
    if text.eq_ignore_ascii_case("never") {
        return Ok(0);
    }
    match values::parse_duration(text).map_err(|why| why.to_string())? {
        0 => Err("it must be longer than 0s; `never` keeps rows until they are removed".to_owned()),
        ttl_ms => Ok(ttl_ms),
    }
}

/// Writes the rows of a file of CSV or JSON. Rows that the file does not name stay. The whole file is checked before the
/// first row is written.
pub async fn import(client: &mut Client, name: &str, content: &[u8], now_ms: u64) -> Result<Imported> {
    let store = find(client, name).await?;
    let mut writes = files::read(&store, content)?;
    let in_file = writes.len();
    writes.retain(
        |write| !matches!(write.expiry, Some(Expiry::ExpiresAtMs(at_ms)) if (1..=now_ms).contains(&at_ms)),
    );
    write_all(client, name, &writes).await?;
    Ok(Imported {
        written: writes.len(),
        expired: in_file - writes.len(),
    })
}

/// Applies any number of writes, in several calls. All are checked before the first is applied.
pub(crate) async fn write_all(client: &mut Client, name: &str, writes: &[v1::RowWrite]) -> Result<()> {
    let batches = batches(writes);
    let mut spellings = BTreeMap::new();
    for batch in &batches {
        let request = v1::WriteRowsRequest {
            store: name.to_owned(),
            writes: batch.to_vec(),
            check_only: true,
            request_id: String::new(),
        };
        let reply = client
            .call_current(CALL_TIMEOUT, Api::write_rows, &request)
            .await?;
        for (key, write) in reply.keys.into_iter().zip(*batch) {
            if let Some(earlier) = spellings.insert(key, &write.key) {
                let problem = format!("the file has the same key twice: {earlier:?} and {:?}", write.key);
                return Err(invalid(problem, "keep one of these rows; nothing was written"));
            }
        }
    }
    let mut written = 0;
    for batch in batches {
        write(client, name, batch.to_vec(), request_id())
            .await
            .map_err(|error| Error {
                message: format!(
                    "{} ({written} of {} rows were written before this)",
                    error.message,
                    writes.len()
                ),
                ..error
            })?;
        written += batch.len();
    }
    Ok(())
}

fn type_of(store: &v1::Store, field: &str) -> Option<Type> {
    let field = store.fields.iter().find(|known| known.name == field)?;
    playbook::parse_type(&field.r#type)
}

fn batches(writes: &[v1::RowWrite]) -> Vec<&[v1::RowWrite]> {
    let (mut all, mut start, mut bytes) = (Vec::new(), 0, 0);
    for (index, write) in writes.iter().enumerate() {
        bytes += write.key.len() + write.fields_json.len();
        if bytes >= BATCH_BYTES || index + 1 - start == BATCH_ROWS || index + 1 == writes.len() {
            all.push(&writes[start..=index]);
            (start, bytes) = (index + 1, 0);
        }
    }
    all
}
