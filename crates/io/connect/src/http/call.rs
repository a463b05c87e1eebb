//! `http.call`: one request that a playbook spells out.

use catalogue::{Json, http};
use integration::Upload;
use reqwest::header::{CONTENT_LENGTH, CONTENT_TYPE};
use reqwest::{Method, RequestBuilder};
use serde_json::{Map, Value};

use super::endpoint::{Endpoint, IDEMPOTENCY_KEY};
use super::files::{TRANSFER_BYTES_MAX, Transfer, not_kept};
use super::output::{Answer, BODY_BYTES_MAX};
use super::path::beneath;
use super::response::{media_type, status_error};
use crate::redact::hide_in;
use crate::{Call, CallError, codes};

pub(super) const FORM: &str = "application/x-www-form-urlencoded";

type Parameters = http::Call;

/// Sends the request. Without an answer, only `GET` and `HEAD` are known to have changed nothing.
pub(super) async fn send(endpoint: &Endpoint, call: &Call<'_>) -> Result<Value, CallError> {
    let parameters: Parameters = call.parse()?;
    let method: Method = parameters
        .method
        .parse()
        .map_err(|_| CallError::failed(codes::PARAMETERS, "the HTTP method is not valid"))?;
    let is_harmless = method.is_safe();
    let upload = upload_of(&parameters).map_err(|problem| CallError::failed(codes::PARAMETERS, problem))?;
    let transfer = if upload.is_some() || parameters.download {
        Some(Transfer::begin(call).await?)
    } else {
        None
    };
    let mut session = endpoint.session()?;
    session.read_deadline = call.read_deadline;
    let request = session
        .request(method, beneath(&session.base, &parameters.path)?)
        .header(IDEMPOTENCY_KEY, call.idempotency_key)
        .query(&pairs(&parameters.query));
    let request = match transfer.as_ref().zip(upload) {
        Some((transfer, upload)) => {
            let body = call.read_deadline.limit(transfer.read(&upload)).await?;
            let content_type = parameters.content_type.as_ref().unwrap_or(&upload.content_type);
            // An empty file would go without a length, which some servers refuse.
            request
                .header(CONTENT_TYPE, content_type)
                .header(CONTENT_LENGTH, body.len())
                .body(body)
        }
        // `null` is a body too, which `parameters.json` cannot tell from none.
        None => with_body(request, &parameters, call.parameters.get("json"))?,
    };
    let response = session.send(request, is_harmless).await?;
    let is_accepted = match parameters.accept.as_slice() {
        [] => response.status().is_success(),
        statuses => statuses.contains(&response.status().as_u16()),
    };
    let mut error = (!is_accepted).then(|| status_error(&response, is_harmless));
    let bytes_max = if parameters.download {
        TRANSFER_BYTES_MAX
    } else {
        BODY_BYTES_MAX
    };
    let deadline = call.read_deadline.only_if(is_harmless);
    let answer = deadline
        .limit(Answer::read(response, bytes_max, is_harmless))
        .await?;
    let mut output = super::off_the_runtime(|| answer.to_output());
    let is_kept = is_accepted && (parameters.download || output.truncated == Some(true));
    if let Some(evidence) = call.evidence.filter(|_| is_kept) {
        match answer.keep(evidence, &session.redactor, &mut output).await {
            Ok(()) => {}
            Err(failure) if parameters.download => error = Some(not_kept(&failure, is_harmless)),
            // Nobody asked for the file, so a full disk must not fail a containment. The output is a gap, and says why.
            Err(failure) => output.whole_body_error = Some(values::first_bytes(&failure.message, 256).into()),
        }
    }
    hide_in(
        &session.redactor,
        match error {
            Some(error) => Err(error.with_output(output.to_json())),
            None => Ok(output.to_json()),
        },
    )
}

/// The body, if it is a file or has parts.
fn upload_of(parameters: &Parameters) -> Result<Option<Upload>, String> {
    let Some(files) = &parameters.files else {
        return Ok(parameters.file.clone().map(Upload::file));
    };
    let fields = parameters.form.iter().flat_map(pairs);
    let fields = fields.map(|(name, value)| (name.to_owned(), value)).collect();
    Upload::multipart(fields, files.clone()).map(Some)
}

fn with_body(
    mut request: RequestBuilder,
    parameters: &Parameters,
    json: Option<&Value>,
) -> Result<RequestBuilder, CallError> {
    if let Some(content_type) = &parameters.content_type {
        request = request.header(CONTENT_TYPE, content_type);
    }
    let is_form = parameters
        .content_type
        .as_deref()
        .is_some_and(|text| media_type(text) == FORM);
    if let Some(fields) = &parameters.form {
        if parameters.content_type.is_none() {
            request = request.header(CONTENT_TYPE, FORM);
        }
        return Ok(request.body(encode_form(fields)));
    }
    Ok(match (json, &parameters.text) {
        (Some(Value::Object(fields)), _) if is_form => request.body(encode_form(fields)),
        (Some(_), _) if is_form => {
            return Err(CallError::failed(
                codes::PARAMETERS,
                "`json` must be a map to be sent as a form",
            ));
        }
        (Some(body), _) => request.json(body),
        (None, Some(body)) => request.body(body.clone()),
        (None, None) => request,
    })
}

fn encode_form(fields: &Map<String, Value>) -> String {
    url::form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs(fields))
        .finish()
}

/// The fields of a query or a form. Null is left out, and a list repeats its name.
fn pairs(fields: &Map<String, Value>) -> Vec<(&str, String)> {
    let mut pairs = Vec::new();
    for (name, value) in fields {
        let values = value
            .as_array()
            .map_or(std::slice::from_ref(value), Vec::as_slice);
        for value in values.iter().filter(|value| !value.is_null()) {
            pairs.push((
                name.as_str(),
                value.as_str().map_or_else(|| value.to_string(), str::to_owned),
            ));
        }
    }
    pairs
}
