//! The outputs of an action, and its paging.

use serde_json::{Map, Value, json};

use crate::description::{Description, Operation, entries, is_json, items};
use crate::types::{self, field};

/// The most fields of an answer that become typed outputs. The output `json` has all.
const TYPED_OUTPUTS_MAX: usize = 12;
/// The fields that say which thing an answer is about, and how it is.
const MAIN_FIELDS: [&str; 6] = ["id", "number", "name", "login", "title", "state"];
/// The usual names of the parameters that choose a page, as [`types::identifier`] spells them.
const PAGE_NUMBERS: [&str; 2] = ["page", "page_number"];
const OFFSETS: [&str; 3] = ["offset", "start_at", "skip"];
const CURSORS: [&str; 5] = ["cursor", "page_token", "next_token", "after", "continue"];
const NEXT_CURSORS: [&str; 4] = ["next_cursor", "next_page_token", "next_token", "cursor"];

#[derive(Default)]
pub(crate) struct Response {
    pub returns: Map<String, Value>,
    pub output: Map<String, Value>,
    /// The fields of the step that are about the response.
    pub step: Map<String, Value>,
    /// The parameters of the query that the step sets by itself.
    pub paging_parameters: Vec<String>,
}

pub(crate) fn of(description: &Description, operation: &Operation<'_>) -> Result<Response, String> {
    let mut response = Response::default();
    let successes = entries(&operation.fields["responses"]).filter(|(status, _)| status.starts_with('2'));
    let successes = successes
        .map(|(_, success)| description.resolve(success))
        .collect::<Result<Vec<_>, _>>()?;
    let Some(success) = successes
        .into_iter()
        .find(|one| one.get("schema").is_some() || entries(&one["content"]).next().is_some())
    else {
        // Whatever it answers, nothing is read.
        response.step.insert("answer".to_owned(), json!("text"));
        return Ok(response);
    };
    let mut produced = items(
        operation
            .fields
            .get("produces")
            .unwrap_or(&description.root["produces"]),
    )
    .peekable();
    let produces_json = produced.peek().is_none() || produced.filter_map(Value::as_str).any(is_json);
    let of_version_3 = entries(&success["content"]).find(|(media_type, _)| is_json(media_type));
    let schema = of_version_3
        .map(|(_, content)| &content["schema"])
        .or(success.get("schema").filter(|_| produces_json));
    let schema = schema.map(|schema| description.resolve(schema)).transpose()?;
    let Some(schema) = schema.filter(|schema| types::kind(schema) != "file") else {
        response.step.insert("answer".to_owned(), json!("file"));
        response.add(
            "file",
            json!({"type": "artifact", "about": "The answer, as evidence."}),
            "steps.call.sha256",
        );
        return Ok(response);
    };
    let properties = description.properties(schema)?;
    let lists = Vec::from_iter(
        properties
            .iter()
            .filter(|(_, property, _)| types::kind(property) == "array"),
    );
    // Such an answer is more than a page around its list.
    let is_about_one_thing = properties.iter().any(|(name, ..)| MAIN_FIELDS.contains(name));
    let list = match lists[..] {
        _ if types::kind(schema) == "array" => Some("coalesce(response.json, [])".to_owned()),
        [(name, ..)] if !is_about_one_thing => {
            Some(format!("coalesce({}, [])", field("response.json", name)))
        }
        _ => None,
    };
    let names = Vec::from_iter(properties.iter().map(|(name, ..)| *name));
    let paging = match list.as_deref().filter(|_| operation.only_reads()) {
        Some(list) => paging(description, operation, success, list, &names)?,
        None => None,
    };
    if let Some(list) = list.filter(|_| paging.is_some() || types::kind(schema) == "array") {
        if let Some((parameter, pages)) = paging {
            response.paging_parameters.push(parameter);
            response.step.insert("pages".to_owned(), pages);
        }
        response
            .step
            .insert("result".to_owned(), json!(format!("${{{list}}}")));
        response.add("items", json!({"type": "list<json>"}), "steps.call");
        // Only an action that declares this may return a long list.
        response.add("truncated", json!({"type": "bool"}), "false");
        return Ok(response);
    }
    let mut scalars = Vec::from_iter(
        properties
            .iter()
            .filter_map(|(name, property, _)| Some((*name, types::scalar(property)?))),
    );
    scalars.retain(|(name, _)| !name.ends_with("_url") && *name != "json");
    scalars.sort_by_key(|(name, _)| !MAIN_FIELDS.contains(name) && *name != "status");
    let creates = operation.method == "POST" && operation.fields["responses"].get("201").is_some();
    for (name, kind) in scalars.into_iter().take(TYPED_OUTPUTS_MAX) {
        let own = types::unused(&types::identifier(name), &response.returns);
        let value = field("steps.call", name);
        // An inverse needs the id of what was created, and takes no optional output.
        if creates && name == "id" {
            response.add(&own, json!({"type": kind}), &value);
        } else {
            response.add(
                &own,
                json!({"type": kind, "optional": true}),
                &format!("coalesce({value})"),
            );
        }
    }
    response.add(
        "json",
        json!({"type": "json", "optional": true, "about": "The whole answer."}),
        "steps.call",
    );
    Ok(response)
}

/// The parameter that chooses a page, and the step's `pages`. `fields` are those of the answer.
fn paging(
    description: &Description,
    operation: &Operation<'_>,
    success: &Value,
    list: &str,
    fields: &[&str],
) -> Result<Option<(String, Value)>, String> {
    let parameters = description.parameters(operation)?;
    let optional = parameters
        .iter()
        .filter(|one| one["in"] == "query" && one["required"] != true);
    let named = |names: &[&str]| {
        optional
            .clone()
            .find(|one| names.contains(&types::identifier(one["name"].as_str().unwrap_or_default()).as_str()))
    };
    let name_of = |parameter: &Value| parameter["name"].as_str().unwrap_or_default().to_owned();
    let by = |parameter: &Value, more: String, next: String| {
        Some((
            name_of(parameter),
            json!({"while": more, "query": {name_of(parameter): format!("${{{next}}}")}}),
        ))
    };
    let has_items = format!("size({list}) > 0");
    let next_cursor = fields
        .iter()
        .find(|name| NEXT_CURSORS.contains(&types::identifier(name).as_str()));
    let has_link = entries(&success["headers"]).any(|(name, _)| name.eq_ignore_ascii_case("link"));
    Ok(
        if let Some((parameter, next)) = named(&CURSORS).zip(next_cursor) {
            let next = field("response.json", next);
            by(parameter, format!(r#"coalesce({next}, "") != """#), next)
        } else if let Some(parameter) = named(&PAGE_NUMBERS).or(named(&CURSORS)).filter(|_| has_link) {
            Some((
                name_of(parameter),
                json!({"while": "has(response.links.next)", "url": "${response.links.next}"}),
            ))
        } else if let Some(parameter) = named(&PAGE_NUMBERS) {
            let begins_at_zero = [*parameter, &parameter["schema"]]
                .iter()
                .any(|schema| schema["default"] == 0);
            by(
                parameter,
                has_items,
                if begins_at_zero {
                    "pages.count"
                } else {
                    "pages.count + 1"
                }
                .to_owned(),
            )
        } else {
            named(&OFFSETS).and_then(|parameter| by(parameter, has_items, "pages.items".to_owned()))
        },
    )
}

impl Response {
    fn add(&mut self, name: &str, declared: Value, expression: &str) {
        self.returns.insert(name.to_owned(), declared);
        self.output
            .insert(name.to_owned(), json!(format!("${{{expression}}}")));
    }
}
