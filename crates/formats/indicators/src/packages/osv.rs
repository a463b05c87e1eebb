//! Reads records in the format of Open Source Vulnerabilities (OSV).

use std::cmp::Ordering;

use serde_json::Value;
use values::version::Scheme;

use super::{Limit, Packages, Range, Sought, kind_of};
use crate::ReadError;

const NEXT_PAGE: &str = "next_page_token";

/// The records of one record, a list, an answer of OSV's API, or a line for each. None: the text is not JSON.
pub(super) fn records(text: &str) -> Option<Result<Vec<Value>, ReadError>> {
    let text = values::text::skip_bom(text).trim_start();
    let unwrap = |mut document: Value| match document.get_mut("vulns").map(Value::take) {
        // What is left of an answer with a further page is read as an entry, and so is named as unread.
        Some(Value::Array(mut records)) => {
            records.extend(document[NEXT_PAGE].is_string().then_some(document));
            records
        }
        _ => match document {
            Value::Array(records) => records,
            record => vec![record],
        },
    };
    text.starts_with(['{', '[']).then(|| {
        let documents: Result<Vec<Value>, _> = serde_json::Deserializer::from_str(text).into_iter().collect();
        let documents = documents.map_err(|error| ReadError::Json(error.to_string()))?;
        Ok(documents.into_iter().flat_map(unwrap).collect())
    })
}

pub(super) fn is_record(record: &Value) -> bool {
    record["id"].is_string() && record["affected"].is_array()
}

pub(super) fn read(record: &Value, packages: &mut Packages) {
    let id = record["id"].as_str().unwrap_or("an entry");
    if record[NEXT_PAGE].is_string() {
        return packages
            .unread
            .push("the answer has a further page: join the records of all pages".to_owned());
    }
    if record["withdrawn"].is_string() {
        return;
    }
    if items(&record["affected"]).is_empty() {
        packages
            .unread
            .push(format!("{id} is no OSV record with affected packages"));
    }
    for affected in items(&record["affected"]) {
        match sought(id, affected) {
            Ok(sought) => packages.sought.push(sought),
            Err(why) => packages.unread.push(format!("{id}: {why}")),
        }
    }
}

fn sought(id: &str, affected: &Value) -> Result<Sought, String> {
    let package = &affected["package"];
    let (ecosystem, name) = (package["ecosystem"].as_str().zip(package["name"].as_str()))
        .ok_or("it names commits, and no package")?;
    let kind = kind_of(ecosystem)
        .ok_or_else(|| format!("{name} is of {ecosystem}, whose packages hosts do not list"))?;
    let mut ranges = Vec::new();
    for range in items(&affected["ranges"])
        .iter()
        .filter(|range| range["type"] != "GIT")
    {
        ranges.extend(ranges_of(kind, items(&range["events"])));
    }
    let mut sought = Sought {
        kind: Some(kind.to_owned()),
        name: name.to_owned(),
        ranges,
        advisory: Some(id.to_owned()),
        system: matches!(kind, "deb" | "rpm").then(|| ecosystem.to_owned()),
    };
    // Records repeat every version of their ranges, which can be hundreds.
    let is_further = |version: &&str| {
        sought.has_version(super::Installed {
            kind,
            name,
            version,
            source: "",
            source_version: "",
            module: "",
        }) != Some(true)
    };
    let versions = items(&affected["versions"])
        .iter()
        .filter_map(Value::as_str)
        .filter(is_further);
    let further = Vec::from_iter(versions.map(|version| vec![(Limit::Exactly, version.to_owned())]));
    sought.ranges.extend(further);
    match sought.ranges.is_empty() {
        true => Err(format!("it names no versions of {name}")),
        false => Ok(sought),
    }
}

/// Each `introduced` begins a range, which the nearest end above it closes. The events may come in any order.
fn ranges_of(kind: &str, events: &[Value]) -> Vec<Range> {
    let order = |one: &str, other: &str| match one {
        // It stands for the beginning, before all pre-releases too.
        "0" => Some(Ordering::Less),
        _ => Scheme::of(kind)?.compare(one, other),
    };
    let all = |key| events.iter().filter_map(move |event: &Value| event[key].as_str());
    let range = |start: &str| {
        let ends = all("fixed")
            .map(|end| (Limit::Before, end))
            .chain(all("last_affected").map(|end| (Limit::Through, end)));
        // An end that cannot be compared stays, so that the range is in doubt instead of open.
        let ends = ends.filter(|(limit, end)| {
            order(start, end).is_none_or(|order| order.is_lt() || (order.is_eq() && *limit == Limit::Through))
        });
        let limits = (start != "0")
            .then_some((Limit::From, start))
            .into_iter()
            .chain(ends);
        limits
            .map(|(limit, version)| (limit, version.to_owned()))
            .collect()
    };
    all("introduced").map(range).collect()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
