//! `connection list|test`: the coordinators' connections to other systems.

use std::time::Duration;

use client::{Api, Client, Context};
use proto::v1::{ListConnectionsRequest, TestConnectionReply, TestConnectionRequest};
use serde_json::json;

use super::with_client;
use crate::{
    args::{Connection, Global},
    error::Result,
    exit_codes,
    output::{Output, clean},
};

/// Longer than a coordinator waits for the other system.
const TEST_TIMEOUT: Duration = Duration::from_secs(35);

pub fn run(out: Output, global: &Global, command: Connection) -> Result<u8> {
    with_client(global, async |client| match command {
        Connection::List => list(out, client).await,
        Connection::Test { name } => test(out, super::context(global)?, &name).await,
    })
}

async fn list(out: Output, client: &mut Client) -> Result<u8> {
    let reply = client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await?;
    let (mut rows, mut items) = (Vec::new(), Vec::new());
    for connection in reply.connections {
        items.push(json!({
            "name": connection.name, "kind": connection.kind, "actions": connection.actions,
            "problem": connection.problem, "coordinator": reply.coordinator,
        }));
        rows.push(vec![
            connection.name,
            connection.kind,
            connection.actions.join(" "),
            connection.problem,
        ]);
    }
    out.list(&["name", "kind", "provides", "problem"], &rows, &items)?;
    Ok(exit_codes::OK)
}

/// Asks every endpoint, because each coordinator has its own files and routes, and any of them may lead.
async fn test(out: Output, mut context: Context, name: &str) -> Result<u8> {
    let mut answers = Vec::new();
    for endpoint in std::mem::take(&mut context.endpoints) {
        context.endpoints = vec![endpoint.clone()];
        answers.push((endpoint, test_on(&context, name).await));
    }
    if answers.iter().all(|(_, answer)| answer.is_err())
        && let Some((_, Err(error))) = answers.pop()
    {
        return Err(error);
    }
    let (mut text, mut items, mut works) = (String::new(), Vec::new(), true);
    for (endpoint, answer) in answers {
        let reply = answer.unwrap_or_else(|error| TestConnectionReply {
            coordinator: endpoint,
            error_code: "not_tested".to_owned(),
            message: error.to_string(),
            elapsed_ms: 0,
        });
        let result = if reply.error_code.is_empty() {
            "ok"
        } else {
            &reply.error_code
        };
        works &= reply.error_code.is_empty();
        text += &clean(&format!(
            "{}: {result}: {}",
            reply.coordinator,
            reply.message.replace('\n', " ")
        ));
        text.push('\n');
        items.push(json!({"coordinator": reply.coordinator, "result": result, "message": reply.message, "elapsed_ms": reply.elapsed_ms}));
    }
    out.one(&text, &json!({"name": name, "ok": works, "coordinators": items}))?;
    Ok(if works { exit_codes::OK } else { exit_codes::FAILED })
}

async fn test_on(context: &Context, name: &str) -> Result<TestConnectionReply> {
    let request = TestConnectionRequest {
        name: name.to_owned(),
    };
    Ok(Client::new(context)?
        .call_within(TEST_TIMEOUT, Api::test_connection, &request)
        .await?)
}
