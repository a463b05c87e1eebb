//! Reads responses, and turns bad ones into typed errors.

use std::time::{Duration, SystemTime};

use reqwest::Response;
use reqwest::header::{DATE, HeaderName, RETRY_AFTER};

use crate::{CallError, codes, error_chain};

/// The error for a status that does not mean success.
pub(crate) fn status_error(response: &Response, is_harmless: bool) -> CallError {
    let status = response.status().as_u16();
    let retry_after = retry_after(response);
    let message = match (status, retry_after) {
        (301..=303 | 307 | 308, _) => {
            format!("the answer was {status}; redirects are not followed, so correct the URL")
        }
        (_, Some(pause)) => format!("the answer was {status}, retry after {} s", pause.as_secs()),
        (_, None) => format!("the answer was {status}"),
    };
    let error = match status {
        // A proxy may have lost the server's answer.
        502 | 504 | 520 | 524 if !is_harmless => CallError::unknown(codes::ANSWER_LOST, message),
        401 | 403 => CallError::failed(codes::UNAUTHORIZED, message),
        404 => CallError::failed(codes::NOT_FOUND, message),
        429 => CallError::failed(codes::RATE_LIMITED, message),
        502..=504 | 520..=524 => CallError::failed(codes::UNAVAILABLE, message),
        _ => CallError::failed(codes::REFUSED, message),
    };
    CallError {
        retry_after,
        is_conclusive: is_conclusive(status),
        ..error
    }
}

/// Whether the server has finished with the request. 409 can mean that it still works on one with the same key.
pub(super) fn is_conclusive(status: u16) -> bool {
    !matches!(status, 409 | 502 | 504 | 520 | 524)
}

/// The error for a missing or broken response.
pub(super) fn no_response(error: reqwest::Error, is_harmless: bool) -> CallError {
    let nothing_sent = error.is_connect() || error.is_builder();
    CallError::lost(error_chain(&error.without_url()), nothing_sent || is_harmless)
}

/// Reads a whole body. A part of one is never returned.
pub(crate) async fn read_body(
    mut response: Response,
    bytes_max: usize,
    is_harmless: bool,
) -> Result<Vec<u8>, CallError> {
    let mut body = Vec::new();
    while let Some(chunk) = response
        .chunk()
        .await
        .map_err(|error| no_response(error, is_harmless))?
    {
        if body.len() + chunk.len() > bytes_max {
            let message = format!("the answer has more than {bytes_max} bytes");
            return Err(match is_harmless {
                true => CallError::failed(codes::TOO_LARGE, message),
                false => CallError::unknown(codes::TOO_LARGE, message),
            });
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

pub(super) fn media_type(content_type: &str) -> String {
    content_type
        .split(';')
        .next()
        .unwrap_or_default()
        .trim()
        .to_ascii_lowercase()
}

pub(super) fn header(response: &Response, name: HeaderName) -> Option<&str> {
    response.headers().get(name)?.to_str().ok()
}

/// `Retry-After` as seconds or as a date. A date counts from the server's `Date`, because the clocks may differ.
fn retry_after(response: &Response) -> Option<Duration> {
    if let Ok(seconds) = header(response, RETRY_AFTER)?.parse() {
        return Duration::try_from_secs_f64(seconds).ok();
    }
    let date = |name| httpdate::parse_http_date(header(response, name)?).ok();
    date(RETRY_AFTER)?
        .duration_since(date(DATE).unwrap_or_else(SystemTime::now))
        .ok()
}
