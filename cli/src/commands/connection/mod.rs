//! `connection add|remove|list|test|restrict`: the coordinators' connections to other systems.

pub(super) mod add;
pub(super) mod draft;
pub(super) mod form;

use std::time::Duration;

use client::{Api, Client, Context, view};
use proto::v1::{ListConnectionsRequest, TestConnectionReply, TestConnectionRequest};

use super::with_client;
use crate::{
    args::{Connection, Global},
    error::Result,
    exit_codes,
    output::{Output, clean, column},
};

/// Longer than a coordinator waits for the other system.
const TEST_TIMEOUT: Duration = Duration::from_secs(35);

client::view! {
    struct Tested(name: &str, tests: Vec<view::ConnectionTest>) {
        name: String = name.to_owned(),
        ok: bool = tests.iter().all(|test| test.result == "ok"),
        coordinators: Vec<view::ConnectionTest> = tests,
    }
}

pub fn run(out: Output, global: &Global, command: Connection) -> Result<u8> {
    match command {
        Connection::Add(args) => add::run(out, global, &args),
        Connection::Remove { name, local } => add::remove(out, global, &name, &local),
        Connection::List => with_client(global, async |client| list(out, client).await),
        Connection::Test { name } => {
            with_client(global, async |_| test(out, super::context(global)?, &name).await)
        }
        Connection::Restrict(args) => super::online(global, super::guards::restrict, args),
    }
}

async fn list(out: Output, client: &mut Client) -> Result<u8> {
    let reply = client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await?;
    let view = |connection| view::Connection::new(connection, &reply.coordinator);
    let connections: Vec<_> = reply.connections.iter().map(view).collect();
    out.list(
        &connections,
        [
            column::name("name"),
            column::text("kind"),
            column::text("provides"),
            column::text("problem"),
        ],
        |one| {
            [
                one.name.clone(),
                one.kind.clone(),
                one.actions.join(" "),
                one.problem.clone(),
            ]
        },
    )?;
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
    let (mut text, mut tests) = (String::new(), Vec::new());
    for (endpoint, answer) in answers {
        let reply = answer.unwrap_or_else(|error| TestConnectionReply {
            coordinator: endpoint,
            error_code: "not_tested".to_owned(),
            message: error.to_string(),
            elapsed_ms: 0,
        });
        let test = view::ConnectionTest::new(&reply);
        let message = test.message.replace('\n', " ");
        text += &(clean(&format!("{}: {}: {message}", test.coordinator, test.result)) + "\n");
        tests.push(test);
    }
    let tested = Tested::new(name, tests);
    out.one(&text, &tested)?;
    Ok(if tested.ok {
        exit_codes::OK
    } else {
        exit_codes::FAILED
    })
}

async fn test_on(context: &Context, name: &str) -> Result<TestConnectionReply> {
    let request = TestConnectionRequest {
        name: name.to_owned(),
    };
    Ok(super::identity::client(context)?
        .call_within(TEST_TIMEOUT, Api::test_connection, &request)
        .await?)
}
