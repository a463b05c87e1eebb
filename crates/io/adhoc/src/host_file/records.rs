//! Turns the JSON or YAML of hypervisors, clouds and Cordon's own commands into a table.

use client::Result;
use serde_json::{Map, Value};

use super::{Table, columns, quote};
use crate::invalid;

/// The keys under which exports keep their lists of machines.
const ENVELOPES: &[&str] = &[
    "reservations",
    "instances",
    "virtualmachines",
    "vms",
    "servers",
    "hosts",
    "droplets",
    "results",
    "items",
    "value",
    "data",
];
/// Where an export says that it has a further page: NetBox, Azure, Google, EC2 and Hetzner.
const NEXT_PAGES: &[&str] = &[
    "/next",
    "/nextLink",
    "/nextPageToken",
    "/NextToken",
    "/meta/pagination/next_page",
];
/// The inner values that become columns, each with its header.
const INNER_FIELDS: &[(&str, &str)] = &[
    // EC2
    ("/State/Name", "State"),
    // Azure
    ("/osProfile/computerName", "Guest host name"),
    ("/properties/osProfile/computerName", "Guest host name"),
    // Google
    ("/networkInterfaces/0/networkIP", "Private IP"),
    // Hetzner
    ("/public_net/ipv4/ip", "Public IP"),
    ("/private_net/0/ip", "Private IP"),
    // NetBox
    ("/primary_ip/address", "Primary IP"),
    // vSphere
    ("/guest/hostName", "Guest host name"),
    ("/guest/ipAddress", "IP address"),
    ("/config/template", "Template"),
];
const HINT: &str = "give a list of names, or of objects that have `name` or `host`";

type Record = Map<String, Value>;

pub(super) fn to_table(documents: Vec<Value>) -> Result<Table> {
    let has_next_page = |last: &Value| {
        let mut next = NEXT_PAGES.iter().filter_map(|pointer| last.pointer(pointer));
        next.any(|next| !next.is_null() && next != "")
    };
    if documents.last().is_some_and(has_next_page) {
        let hint = "export all machines at once, or put all pages into the file, one after the other";
        return Err(invalid("it is only one page of a longer list", hint));
    }
    let mut records = Vec::new();
    for document in documents {
        collect(document, &mut records)?;
    }
    let mut header = Vec::<String>::new();
    for key in records.iter().flat_map(Record::keys) {
        if !header.contains(key) {
            header.push(key.clone());
        }
    }
    let row = |record: &Record| Vec::from_iter(header.iter().map(|key| cell(record.get(key))));
    Ok(Table {
        rows: records.iter().map(row).collect(),
        header,
        ..Table::default()
    })
}

fn collect(value: Value, records: &mut Vec<Record>) -> Result<()> {
    let names_no_host = |value: &Value| invalid(format!("{} names no host", quote(&value.to_string())), HINT);
    let object = match value {
        Value::Array(items) => {
            // As in the answer to `aws ec2 describe-instances --query`, which does not say what its values are.
            let is_bare_row = |item: &&Value| {
                item.as_array()
                    .is_some_and(|row| row.len() > 1 && !row[0].is_object())
            };
            if let Some(row) = items.iter().find(is_bare_row) {
                return Err(names_no_host(row));
            }
            return items.into_iter().try_for_each(|item| collect(item, records));
        }
        Value::String(_) => Record::from_iter([("agent".to_owned(), value)]),
        Value::Object(object) => object,
        other => return Err(names_no_host(&other)),
    };
    // The result of a command such as `ps`. Each of its groups lists its hosts.
    let is_result = object.contains_key("run_id") && object.contains_key("rows");
    let is_named = object
        .iter()
        .any(|(key, value)| value.is_string() && columns::is_naming(key));
    let is_list = |key: &String, value: &Value| match key.as_str() {
        "rows" | "groups" => is_result,
        "agents" => value.is_array(),
        _ => {
            !is_named
                && (value.is_array() || value.is_object())
                && ENVELOPES.contains(&columns::plain(key).as_str())
        }
    };
    if !object.iter().any(|(key, value)| is_list(key, value)) {
        records.push(flatten(object));
        return Ok(());
    }
    for (_, list) in object.into_iter().filter(|(key, value)| is_list(key, value)) {
        match list {
            // Google's aggregated list has an entry for each zone.
            Value::Object(zones) if zones.keys().all(|key| key.starts_with("zones/")) => {
                let mut lists = zones.values().filter_map(|zone| zone.get("instances"));
                lists.try_for_each(|list| collect(list.clone(), records))?;
            }
            list => collect(list, records)?,
        }
    }
    Ok(())
}

/// The plain fields of a record, and the inner ones that say which machine it is.
fn flatten(object: Record) -> Record {
    let (mut record, whole) = (object.clone(), Value::Object(object));
    record.retain(|_, value| !value.is_object() && !value.is_array());
    for (pointer, header) in INNER_FIELDS {
        record.extend(
            whole
                .pointer(pointer)
                .map(|value| ((*header).to_owned(), value.clone())),
        );
    }
    let mut tags = whole["Tags"].as_array().into_iter().flatten();
    if let Some(tag) = tags.find(|tag| tag["Key"] == "Name") {
        record.insert("Name".to_owned(), tag["Value"].clone());
    }
    record
}

fn cell(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => text.trim().to_owned(),
        Some(other) => other.to_string(),
    }
}
