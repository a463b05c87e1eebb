//! The parameters of an action, and the request that they fill.

use serde_json::{Map, Value, json};

use crate::connection::Connection;
use crate::description::{Description, Operation, entries, is_json, items};
use crate::types;

const FORM: &str = "application/x-www-form-urlencoded";
/// The connection or the body's format sets these.
const OWN_HEADERS: [&str; 2] = ["content-type", "authorization"];

#[derive(Default)]
pub(crate) struct Request {
    pub parameters: Map<String, Value>,
    /// The parameters that name what it acts on: those of its path, or else its first required text.
    pub subject: Vec<String>,
    pub step: Map<String, Value>,
}

impl Request {
    /// `paging` are the parameters of the query that the step sets by itself.
    pub(crate) fn of(
        description: &Description,
        connection: &Connection,
        operation: &Operation<'_>,
        paging: &[String],
        notes: &mut Vec<String>,
    ) -> Result<Request, String> {
        let mut request = Request::default();
        let mut path = format!("{}{}", connection.prefix, operation.path);
        request.step.extend([
            ("method".to_owned(), json!(operation.method)),
            ("path".to_owned(), Value::Null),
        ]);
        let mut parameters = description.parameters(operation)?;
        parameters.sort_by_key(|parameter| {
            operation
                .path
                .find(&format!("{{{}}}", name_of(parameter)))
                .unwrap_or(usize::MAX)
        });
        for parameter in parameters {
            let (name, is_required) = (name_of(parameter), parameter["required"] == true);
            let schema = description.resolve(parameter.get("schema").unwrap_or(parameter))?;
            let is_supplied = |place| match place {
                "query" => {
                    paging.iter().any(|own| own == name) || connection.key_in_query.as_deref() == Some(name)
                }
                _ => OWN_HEADERS.contains(&name.to_ascii_lowercase().as_str()),
            };
            match parameter["in"].as_str().unwrap_or_default() {
                "path" => {
                    let own = request.declare(name, types::parameter(description, schema, parameter, true)?);
                    // The mark keeps a later placeholder from matching within this one.
                    path = path.replace(&format!("{{{name}}}"), &format!("\0with.{own}\u{1}"));
                    request.subject.push(own);
                }
                "body" => request.add_body(description, "json", schema, is_required)?,
                "formData" if types::kind(schema) == "file" => return Err("it uploads a file".to_owned()),
                "formData" => request.add(description, "form", name, schema, parameter, is_required)?,
                place @ ("query" | "header")
                    if is_supplied(place) || (!is_required && parameter["deprecated"] == true) => {}
                "query" if types::kind(schema) == "object" && !is_required => {
                    notes.push(format!(
                        "the optional parameter `{name}` is an object in the query, and is left out"
                    ));
                }
                "query" if types::kind(schema) == "object" => {
                    return Err(format!("`{name}` is an object in the query"));
                }
                "query" => request.add(description, "query", name, schema, parameter, is_required)?,
                "header" => match schema.get("default").filter(|_| is_required) {
                    Some(fixed) => request.set("headers", name, fixed.clone()),
                    None => request.add(description, "headers", name, schema, parameter, is_required)?,
                },
                place if is_required => return Err(format!("`{name}` is sent in a {place}")),
                _ => {}
            }
        }
        if path.contains('{') {
            return Err(format!(
                "its path {} has a part that no parameter describes",
                operation.path
            ));
        }
        request.step["path"] = json!(path.replace('\0', "${").replace('\u{1}', "}"));
        if let Some(name) = &connection.key_in_query {
            request.set("query", name, json!("${secrets.api_key}"));
        }
        request.add_body_of_version_3(description, operation)?;
        let is_required_text =
            |declared: &Value| declared["type"] == "string" && declared["optional"].is_null();
        if request.subject.is_empty() {
            let first = request
                .parameters
                .iter()
                .find(|(_, declared)| is_required_text(declared));
            request.subject.extend(first.map(|(name, _)| name.clone()));
        }
        request.subject.retain(|name| {
            ["string", "int"]
                .iter()
                .any(|kind| request.parameters[name]["type"] == *kind)
        });
        Ok(request)
    }

    fn add_body_of_version_3(
        &mut self,
        description: &Description,
        operation: &Operation<'_>,
    ) -> Result<(), String> {
        let body = description.resolve(&operation.fields["requestBody"])?;
        let content = || entries(&body["content"]);
        let json = content()
            .find(|(media_type, _)| is_json(media_type))
            .map(|(_, content)| ("json", content));
        match (
            json.or_else(|| Some(("form", body["content"].get(FORM)?))),
            content().next(),
        ) {
            (Some((place, content)), _) => self.add_body(
                description,
                place,
                description.resolve(&content["schema"])?,
                body["required"] == true,
            ),
            (None, Some((media_type, _))) => Err(format!("its body is {media_type}")),
            (None, None) => Ok(()),
        }
    }

    /// Each property of the body becomes a parameter. A body of another shape is one parameter.
    fn add_body(
        &mut self,
        description: &Description,
        place: &str,
        schema: &Value,
        is_required: bool,
    ) -> Result<(), String> {
        let mut properties = description.properties(schema)?;
        properties.retain(|(_, property, _)| property["readOnly"] != true);
        let has_variants = items(&schema["oneOf"])
            .chain(items(&schema["anyOf"]))
            .any(|variant| variant.get("required").is_none());
        if properties.is_empty() || has_variants {
            let value = self.declare_value(
                "body",
                types::parameter(description, schema, schema, is_required)?,
            );
            self.step.insert(place.to_owned(), json!(format!("${{{value}}}")));
            return Ok(());
        }
        for (name, property, is_required) in properties {
            self.add(description, place, name, property, property, is_required)?;
        }
        Ok(())
    }

    fn add(
        &mut self,
        description: &Description,
        place: &str,
        name: &str,
        schema: &Value,
        described: &Value,
        is_required: bool,
    ) -> Result<(), String> {
        let mut declared = types::parameter(description, schema, described, is_required)?;
        // OpenAPI 2 joins a list with commas by default, and OpenAPI 3 repeats its name.
        let is_version_2 = described.get("schema").is_none() && described.get("in").is_some();
        let is_joined =
            described["explode"] == false || (is_version_2 && described["collectionFormat"] != "multi");
        if place != "json" && types::kind(schema) == "array" && is_joined {
            declared["type"] = json!("string");
            let about = declared["about"].as_str().unwrap_or_default();
            declared["about"] = json!(format!("{about} (with commas between the values)").trim_start());
        }
        let value = self.declare_value(name, declared);
        self.set(place, name, json!(format!("${{{value}}}")));
        Ok(())
    }

    /// Declares a parameter, and returns the expression that reads it. A request leaves out what is null.
    fn declare_value(&mut self, name: &str, declared: Value) -> String {
        let is_optional = declared["optional"] == true;
        let own = self.declare(name, declared);
        if is_optional {
            format!("coalesce(with.{own})")
        } else {
            format!("with.{own}")
        }
    }

    fn declare(&mut self, name: &str, declared: Value) -> String {
        let own = types::unused(&types::identifier(name), &self.parameters);
        self.parameters.insert(own.clone(), declared);
        own
    }

    fn set(&mut self, place: &str, name: &str, value: Value) {
        if let Value::Object(fields) = self.step.entry(place).or_insert(json!({})) {
            fields.insert(name.to_owned(), value);
        }
    }
}

fn name_of(parameter: &Value) -> &str {
    parameter["name"].as_str().unwrap_or_default()
}
