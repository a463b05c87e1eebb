//! Reads an OpenAPI description, follows its references, and lists its operations.

use serde_json::{Map, Value};

use crate::types;

const METHODS: [&str; 6] = ["get", "head", "post", "put", "patch", "delete"];
/// The longest chain of references, and the deepest nesting of `allOf`. A cycle ends there.
const DEPTH_MAX: usize = 16;

/// A description in OpenAPI 2 (Swagger) or 3.
#[derive(Debug)]
pub struct Description {
    pub(crate) root: Value,
}

/// One method of one path.
#[derive(Debug)]
pub struct Operation<'a> {
    /// Its `operationId`, or else a name made of its method and path.
    pub id: String,
    /// In upper case.
    pub method: String,
    pub path: &'a str,
    pub(crate) fields: &'a Value,
    pub(crate) of_path: &'a Value,
}

impl Description {
    /// Reads JSON or YAML.
    ///
    /// # Errors
    /// Why the text is no such description.
    pub fn parse(text: &str) -> Result<Description, String> {
        let root: Value = if text.trim_start().starts_with('{') {
            serde_json::from_str(text).map_err(|error| format!("it is not valid JSON: {error}"))?
        } else {
            let mut options = serde_saphyr::Options::default();
            // The caller limits the size. The default budget refuses the descriptions of large products.
            (options.budget, options.strict_booleans) = (None, true);
            serde_saphyr::from_str_with_options(text, options)
                .map_err(|error| format!("it is not valid YAML: {error}"))?
        };
        let version = root
            .get("openapi")
            .or(root.get("swagger"))
            .map(ToString::to_string)
            .unwrap_or_default();
        if !version.trim_matches('"').starts_with(['2', '3']) || !root["paths"].is_object() {
            return Err(
                "it is no description in OpenAPI 2 or 3, which has `openapi` or `swagger`, and `paths`"
                    .to_owned(),
            );
        }
        Ok(Description { root })
    }

    /// In the order of the file.
    pub fn operations(&self) -> Vec<Operation<'_>> {
        let mut all = Vec::new();
        for (path, item) in entries(&self.root["paths"]) {
            let of_path = self.resolve(item).unwrap_or(item);
            for (method, fields) in METHODS
                .iter()
                .filter_map(|method| Some((method, of_path.get(method)?)))
            {
                let made_up = || types::identifier(&format!("{method} {path}"));
                let id = fields["operationId"].as_str().map_or_else(made_up, str::to_owned);
                all.push(Operation {
                    id,
                    method: method.to_ascii_uppercase(),
                    path,
                    fields,
                    of_path,
                });
            }
        }
        all
    }

    /// The value itself, or what its `$ref` leads to.
    pub(crate) fn resolve<'a>(&'a self, mut value: &'a Value) -> Result<&'a Value, String> {
        for _ in 0..DEPTH_MAX {
            let Some(reference) = value["$ref"].as_str() else {
                return Ok(value);
            };
            let pointer = reference
                .strip_prefix('#')
                .map(|pointer| pointer.replace("%7B", "{").replace("%7D", "}"));
            value = pointer.and_then(|pointer| self.root.pointer(&pointer)).ok_or_else(|| {
                format!("it refers to {reference}, which is not in this file: bundle the description into one file")
            })?;
        }
        Err("its references go in a circle".to_owned())
    }

    /// The properties of an object's schema, also those of its `allOf`. Each has whether it is required.
    pub(crate) fn properties<'a>(
        &'a self,
        schema: &'a Value,
    ) -> Result<Vec<(&'a str, &'a Value, bool)>, String> {
        let (mut parts, mut required) = (vec![(self.resolve(schema)?, 0)], Vec::new());
        let mut found: Vec<(&str, &Value)> = Vec::new();
        let mut next = 0;
        while let Some(&(part, depth)) = parts.get(next) {
            next += 1;
            required.extend(items(&part["required"]).filter_map(Value::as_str));
            for (name, property) in entries(&part["properties"]) {
                if found.iter().all(|(known, _)| known != name) {
                    found.push((name, self.resolve(property)?));
                }
            }
            for further in items(&part["allOf"]).filter(|_| depth < DEPTH_MAX) {
                let further = self.resolve(further)?;
                if parts.iter().all(|(known, _)| !std::ptr::eq(*known, further)) {
                    parts.push((further, depth + 1));
                }
            }
        }
        Ok(found
            .into_iter()
            .map(|(name, schema)| (name, schema, required.contains(&name)))
            .collect())
    }

    /// The operation's parameters, and those of its path that it does not replace.
    pub(crate) fn parameters<'a>(&'a self, operation: &Operation<'a>) -> Result<Vec<&'a Value>, String> {
        let mut all: Vec<&Value> = Vec::new();
        for parameter in items(&operation.of_path["parameters"]).chain(items(&operation.fields["parameters"]))
        {
            let parameter = self.resolve(parameter)?;
            all.retain(|known| (&known["name"], &known["in"]) != (&parameter["name"], &parameter["in"]));
            all.push(parameter);
        }
        Ok(all)
    }
}

impl Operation<'_> {
    pub fn summary(&self) -> Option<String> {
        types::sentence(&self.fields["summary"]).or_else(|| types::sentence(&self.fields["description"]))
    }

    pub fn has_tag(&self, tag: &str) -> bool {
        items(&self.fields["tags"])
            .filter_map(Value::as_str)
            .any(|own| own.eq_ignore_ascii_case(tag))
    }

    pub fn only_reads(&self) -> bool {
        ["GET", "HEAD"].contains(&self.method.as_str())
    }
}

pub(crate) fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flat_map(Map::iter)
}

pub(crate) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(crate) fn is_json(media_type: &str) -> bool {
    media_type.contains("json") || media_type == "*/*"
}
