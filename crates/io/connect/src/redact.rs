//! Removes secrets from the result of a call.

use serde_json::Value;
use values::Redactor;

use crate::CallError;

pub(crate) fn hide_in(redactor: &Redactor, result: Result<Value, CallError>) -> Result<Value, CallError> {
    result
        .map(|output| redactor.hide_in_json(output))
        .map_err(|error| hide_in_error(redactor, error))
}

pub(crate) fn hide_in_error(redactor: &Redactor, error: CallError) -> CallError {
    CallError {
        message: redactor.hide(&error.message),
        output: error
            .output
            .map(|output| Box::new(redactor.hide_in_json(*output))),
        ..error
    }
}
