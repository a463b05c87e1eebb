//! `cloud.find_connection`: the connection to the cloud account that a finding names.

use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::parameters;
use crate::schema::{filled_text, text};

pub static CLOUD_FIND_CONNECTION: Action = Action {
    name: "cloud.find_connection",
    summary: "Finds the connection to a cloud account and region, such as those that a finding names.",
    success: "A connection leads to the account. If none has the region, it is one to another region of that account.",
    example: r#"{"kind": "aws", "account": "111122223333", "region": "eu-west-1"}"#,
    levels: Levels::since(5),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Find::schema,
    check: None,
    output: returns_without_gaps::<Found>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `cloud.find_connection`.
    pub struct Find {
        /// The connection's kind, such as `aws`.
        kind: String => filled_text(100),
        /// The account's id, as in `cloud.account.uid` of a finding.
        account: String => filled_text(100),
        /// As in `cloud.region` of a finding. Default: any region.
        region: String = String::new() => text(100),
    }
}

outputs! {
    /// The output of `cloud.find_connection`.
    pub struct Found {
        /// The connection's name.
        connection: String => text(100),
        /// The connection's region.
        region: String => text(100),
    }
}
