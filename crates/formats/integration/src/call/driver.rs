//! What a call and its driver say to each other.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Map, Value};

use super::{Request, Response};

/// What the connection and the task contribute to a call.
pub struct Context {
    /// The connection's URL.
    pub url: String,
    /// The URLs that replace it for requests with an `api`, by that name.
    pub api_urls: BTreeMap<String, url::Url>,
    /// The connection's settings.
    pub settings: Map<String, Value>,
    /// The contents of the connection's secret files.
    pub secrets: BTreeMap<String, String>,
    /// The attempt's idempotency key.
    pub key: String,
    /// Reads the `records` of responses.
    pub mapper: Mapper,
}

/// Takes a mapping's name, a record as JSON and the Unix time in ms. Gives the record's events, or why it has none.
pub type Mapper = Arc<dyn Fn(&str, &str, i64) -> Result<Vec<Value>, String> + Send + Sync>;

/// What happened since the last [`Next`].
#[derive(Debug)]
pub enum Input {
    /// The call begins, or its pause is over.
    Resume,
    /// The request was answered.
    Response(Response),
    /// The request got no complete response.
    NoResponse {
        /// The error code, such as `unreachable`.
        code: String,
        /// The cause, for people.
        message: String,
        /// False only if the server cannot have seen the request.
        may_have_arrived: bool,
    },
}

/// What the driver does next.
#[derive(Debug)]
pub enum Next {
    /// Send this request.
    Send(Request),
    /// Pause, then resume.
    Wait {
        /// The length of the pause.
        ms: u64,
    },
    /// The action succeeded with this output, which fits its contract.
    Done(Value),
}
