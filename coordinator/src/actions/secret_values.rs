//! Opens the secret values of a call for its request, and seals those of its answer.
//!
//! A secret is in the clear only within [`call`]. Nothing that it returns has one.

use catalogue::secret::SECRET_LENGTH_MAX;
use catalogue::{Action, Impact};
use connect::{Call, CallError, Connections, codes};
use serde_json::{Value, json};
use values::Redactor;

use super::seal::Seal;
use super::task_evidence::TaskEvidence;
use super::{Context, Task};

/// Carries out `http.call` or a custom action over a connection.
pub(super) async fn call(
    context: &Context,
    task: &Task<'_>,
    connections: &Connections,
    connection: &str,
) -> Result<Value, CallError> {
    let action = task.assignment.declared_action();
    let action = action.ok_or_else(|| CallError::failed(codes::INTERNAL, "the action is not declared"))?;
    let root = context.view_for(task, |state, run, _| state.root_run(run.id))?;
    let seal = Seal::new(&context.authorities, root);
    let (parameters, mut secrets) = open_parameters(&seal, action, &task.parameters)?;
    let gives_secrets = action.gives_secrets(&task.parameters);
    if secrets.is_empty() && !gives_secrets {
        let evidence = TaskEvidence {
            context,
            task,
            has_secret_values: false,
        };
        return connections
            .call(connection, &evidence.lend_to(task.as_call()))
            .await;
    }
    let evidence = TaskEvidence {
        context,
        task,
        has_secret_values: true,
    };
    let call = Call {
        parameters: &parameters,
        ..task.as_call()
    };
    let mut output = match connections.call(connection, &evidence.lend_to(call)).await {
        Ok(output) => output,
        Err(error) => return Err(withhold(error, action)),
    };
    let mut sealed = Vec::new();
    for pointer in action.secret_places(&task.parameters, &output).output {
        let secret = output.pointer(&pointer).and_then(Value::as_str);
        let Some(secret) = secret.filter(|secret| can_be_sealed(secret)) else {
            return Err(not_sealed(&pointer, task));
        };
        sealed.push((pointer, seal.seal(secret)));
        secrets.push(secret.to_owned());
    }
    // The server may have repeated a secret in any other field.
    let mut redactor = Redactor::default();
    secrets.iter().for_each(|secret| redactor.add_any_length(secret));
    hide_in_texts(&redactor, &secrets, &mut output);
    for (pointer, value) in sealed {
        *output
            .pointer_mut(&pointer)
            .ok_or_else(|| not_sealed(&pointer, task))? = value;
    }
    if action.custom().is_none() {
        drop_raw_body(&mut output);
    }
    Ok(output)
}

/// The parameters with their secrets in the clear, and these secrets.
fn open_parameters(seal: &Seal, action: &Action, given: &Value) -> Result<(Value, Vec<String>), CallError> {
    let (mut parameters, mut secrets) = (given.clone(), Vec::new());
    let mut places = action.secret_places(given, &Value::Null).parameters;
    places.sort();
    places.dedup();
    for pointer in places {
        let refuse =
            |why: &str| CallError::failed(codes::PARAMETERS, format!("`{}` {why}", as_path(&pointer)));
        let value = parameters
            .pointer_mut(&pointer)
            .ok_or_else(|| refuse("is named in `unseal`, but is missing"))?;
        let secret = seal.open(value).map_err(refuse)?;
        *value = secret.as_str().into();
        secrets.push(secret);
    }
    // The other system would take the sealed form for the secret, and might store it as a password.
    if seal.appears_in(&parameters) {
        return Err(CallError::failed(
            codes::PARAMETERS,
            "a secret value would be sent in its sealed form: pass it whole, in a field of `json` that `unseal` names, \
             or in a parameter of the type `secret`",
        ));
    }
    Ok((parameters, secrets))
}

/// A failed call may quote a secret that is not known yet, or a part of one. So only what Cordon wrote itself is kept.
fn withhold(error: CallError, action: &Action) -> CallError {
    let withheld = "the call has secret values, so the answer is not shown";
    // The messages of `http.call` quote nothing of the body.
    let (message, output) = match action.custom() {
        None => {
            let output = error
                .output
                .as_ref()
                .map(|output| json!({"status": output["status"]}));
            (format!("{error}; {withheld}"), output.map(Box::new))
        }
        Some(_) => (format!("{} failed; {withheld}", action.name), None),
    };
    CallError {
        message,
        output,
        ..error
    }
}

/// A text in which the connection has already hidden its own secret is no longer what the server sent.
fn can_be_sealed(text: &str) -> bool {
    (1..=SECRET_LENGTH_MAX).contains(&(text.chars().count() as u64)) && !text.contains(values::HIDDEN)
}

fn not_sealed(pointer: &str, task: &Task<'_>) -> CallError {
    let message = format!(
        "the answer has no new secret of 1 to {SECRET_LENGTH_MAX} characters at `{}`, so it is not kept: check the name of that field",
        as_path(pointer)
    );
    // The other system has accepted the request, so a change must not be repeated.
    if task.assignment.impact >= Impact::Contain {
        CallError::unknown(codes::BAD_ANSWER, message)
    } else {
        CallError::failed(codes::BAD_ANSWER, message)
    }
}

/// Drops each field whose name has a secret. [`Redactor::hide_in_json`] would also rename one that only ends as a
/// secret begins, such as `client_secret` for `secret_4f1d`.
fn hide_in_texts(redactor: &Redactor, secrets: &[String], value: &mut Value) {
    match value {
        Value::String(text) => *text = redactor.hide(text),
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| hide_in_texts(redactor, secrets, item)),
        Value::Object(fields) => {
            fields.retain(|name, _| !secrets.iter().any(|secret| name.contains(secret)));
            fields
                .values_mut()
                .for_each(|field| hide_in_texts(redactor, secrets, field));
        }
        Value::Number(number) if secrets.contains(&number.to_string()) => *value = values::HIDDEN.into(),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Text can have a secret in any encoding, and the body's hash would let anybody test guesses.
fn drop_raw_body(output: &mut Value) {
    if let Some(fields) = output.as_object_mut() {
        fields.retain(|name, _| !matches!(name.as_str(), "text" | "sha256" | "json_error"));
    }
}

fn as_path(pointer: &str) -> String {
    pointer.trim_start_matches('/').replace('/', ".")
}
