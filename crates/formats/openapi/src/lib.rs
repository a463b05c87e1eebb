//! Makes an integration from chosen operations of an OpenAPI 2 or 3 description.
//!
//! | file | job |
//! |---|---|
//! | `description` | reads the file, follows its references, and lists its operations |
//! | `connection` | the URL and the credentials |
//! | `request` | the parameters of an action, and the request that they fill |
//! | `response` | its outputs, and paging |
//! | `types` | names, types and texts |

mod connection;
mod description;
mod request;
mod response;
#[cfg(test)]
mod tests;
mod types;

use serde_json::{Map, Value, json};

pub use self::description::{Description, Operation};
use self::request::Request;

/// The longest name of a custom action.
const ACTION_NAME_BYTES_MAX: usize = 56;
/// The usual places of a server's own words. Few descriptions say where they are.
const ERROR_MESSAGE: &str = "${coalesce(response.json.message, response.json.error.message, response.json.detail, response.json.error)}";

/// An integration, and what it lacks.
#[derive(Debug)]
pub struct Imported {
    /// The contents of its file.
    pub file: Value,
    /// Each has an operation's id and the reason.
    pub left_out: Vec<(String, String)>,
    /// The actions that count as destructive until a person states their impact.
    pub destructive: Vec<String>,
    /// What a person must check in the file.
    pub notes: Vec<String>,
}

/// Makes the integration `name`. Each action in it compiles.
pub fn import(description: &Description, name: &str, chosen: &[&Operation<'_>]) -> Imported {
    let connection = connection::of(description);
    let title = types::sentence(&description.root["info"]["title"]).unwrap_or_else(|| name.to_owned());
    let mut file = json!({
        "integration": name, "summary": title, "tried_against": "No real server. It was imported from an OpenAPI description.",
        "connection": connection.keys, "error_message": ERROR_MESSAGE,
    });
    if let Some(secrets) = &connection.secrets {
        file["secrets"] = secrets.clone();
    }
    let mut imported = Imported {
        file,
        left_out: Vec::new(),
        destructive: Vec::new(),
        notes: connection.notes.clone(),
    };
    let mut actions = Map::new();
    for operation in chosen {
        let whole = format!("{}.{}", types::identifier(name), types::identifier(&operation.id));
        let action_name = types::unused(values::first_bytes(&whole, ACTION_NAME_BYTES_MAX - 2), &actions);
        let mut notes = Vec::new();
        let made = action(description, &connection, operation, &mut notes);
        match made.and_then(|action| checked(&imported.file, &action_name, action)) {
            Ok(action) => {
                imported
                    .destructive
                    .extend((!operation.only_reads()).then(|| action_name.clone()));
                imported
                    .notes
                    .extend(notes.iter().map(|note| format!("{action_name}: {note}")));
                actions.insert(action_name, action);
            }
            Err(why) => imported.left_out.push((operation.id.clone(), why)),
        }
    }
    imported.file["actions"] = actions.into();
    imported
}

fn action(
    description: &Description,
    connection: &connection::Connection,
    operation: &Operation<'_>,
    notes: &mut Vec<String>,
) -> Result<Value, String> {
    let response = response::of(description, operation)?;
    let request = Request::of(
        description,
        connection,
        operation,
        &response.paging_parameters,
        notes,
    )?;
    let summary = operation
        .summary()
        .unwrap_or_else(|| format!("{} {}", operation.method, operation.path));
    let mut action =
        json!({"summary": summary, "impact": if operation.only_reads() { "observe" } else { "destroy" }});
    let is_password =
        |(name, declared): &(&String, &Value)| name.ends_with("password") && declared["type"] == "string";
    notes.extend(request.parameters.iter().filter(is_password).map(|(name, _)| {
        format!("previews show the text of `{name}`. With the type `secret`, it takes only a sealed value of an earlier step")
    }));
    if !request.parameters.is_empty() {
        action["parameters"] = request.parameters.into();
    }
    if !operation.only_reads() {
        if request.subject.is_empty() {
            // Without a parameter that names its object, it can be declared no higher. It counts as destructive anyway.
            action["impact"] = json!("collect");
        } else {
            action["acts_on"] = json!({"resource": request.subject});
        }
    }
    if ["POST", "PATCH"].contains(&operation.method.as_str()) {
        action["idempotent"] = json!(false);
    }
    let mut step = request.step;
    step.extend(response.step);
    if !response.returns.is_empty() {
        action["returns"] = response.returns.into();
    }
    action["steps"] = json!({"call": step});
    if !response.output.is_empty() {
        action["output"] = response.output.into();
    }
    Ok(action)
}

/// The action, if an integration can have it.
fn checked(file: &Value, name: &str, action: Value) -> Result<Value, String> {
    let mut alone = file.clone();
    alone["actions"] = json!({name: action});
    integration::compile(&alone.to_string()).map_err(|problems| problems.in_short())?;
    Ok(action)
}
