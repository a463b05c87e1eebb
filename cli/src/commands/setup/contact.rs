//! Connects chat, mail or a pager. It becomes a contact only after it has taken a test message.

use client::{Api, Client, request_id, view::RunStatus};
use proto::v1;
use serde_json::json;

use crate::{
    args::{AddConnection, Global, Setup},
    commands::{
        confirm::{ask_for, can_ask},
        connection, warn, watch,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, print_stderr},
};

const TEST_PLAYBOOK: &str = include_str!("test-message.yaml");
const NONE: &str = "none";

/// Returns all contacts.
pub(super) async fn add(
    out: Output,
    global: &Global,
    client: &mut Client,
    args: &Setup,
    mut contacts: Vec<String>,
) -> Result<Vec<String>> {
    let listed = client
        .call(Api::list_connections, &v1::ListConnectionsRequest {})
        .await?;
    let are_requests_announced = !listed.approval_recipients.is_empty();
    // These are told while there are no contacts, and a first contact must not take them off the list.
    if contacts.is_empty() {
        contacts = listed.approval_recipients;
        contacts.retain(|to| !to.starts_with("log:"));
    }
    if let Some(choice) = choose(args, &contacts)? {
        let name = connect(global, client, args, &choice, &listed.connections).await?;
        send_test(out, client, &name).await?;
        let present = listed
            .connections
            .iter()
            .find(|connection| connection.name == choice);
        let kind = present.map_or(choice.as_str(), |connection| &connection.kind);
        if !are_requests_announced && !connect::PAGERS.contains(&kind) {
            let (name, kind) = (clean(&name), clean(kind));
            print_stderr(format!(
                "Nobody is told yet when a playbook asks a question or waits for approval. To send those to {name} too:\n  \
                 cordon connection add {kind} --name {name} --replace --approvals"
            ));
        }
        let recipient = format!("webhook:{name}");
        if !contacts.contains(&recipient) {
            contacts.push(recipient);
        }
        let request = v1::SetTriageRequest {
            contacts,
            request_id: request_id(),
            ..Default::default()
        };
        contacts = client.call(Api::set_triage, &request).await?.contacts;
    }
    if !contacts.is_empty() {
        print_stderr(clean(&format!(
            "Incidents are announced to {}.",
            contacts.join(", then ")
        )));
    }
    Ok(contacts)
}

fn choose(args: &Setup, contacts: &[String]) -> Result<Option<String>> {
    let (question, default) = match contacts {
        [] => ("where shall Cordon announce incidents?".to_owned(), "slack"),
        _ => (
            format!("incidents go to {}. Where else?", contacts.join(", ")),
            NONE,
        ),
    };
    let choice = match &args.notify {
        Some(given) => given.clone(),
        None if can_ask() => {
            let about = format!("{question} slack, teams, pagerduty, smtp, a connection's name, or {NONE}");
            ask_for("notify", &about, default)?
        }
        None => return Ok(None),
    };
    Ok(Some(choice.to_ascii_lowercase()).filter(|choice| choice != NONE))
}

/// Returns the connection's name.
async fn connect(
    global: &Global,
    client: &mut Client,
    args: &Setup,
    choice: &str,
    connections: &[v1::ConfiguredConnection],
) -> Result<String> {
    let present = connections.iter().find(|connection| connection.name == choice);
    if present.is_some() && !args.replace {
        if !args.set.is_empty() {
            warn(&[format!(
                "the connection {choice} exists, and keeps its keys: `--replace` changes them"
            )]);
        }
        return Ok(choice.to_owned());
    }
    let wanted = AddConnection {
        kind: present.map_or(choice, |connection| &connection.kind).to_owned(),
        name: present.map(|connection| connection.name.clone()),
        set: args.set.clone(),
        replace: args.replace,
        is_for_messages: true,
        ..AddConnection::default()
    };
    let added = connection::add::add(Some(client), global, &args.local, &wanted)
        .await
        .map_err(|error| match error.exit_code {
            // The hint of a failed test names a flag that only `connection add` has.
            exit_codes::FAILED => error.with_hint("correct it, and run `cordon setup` again"),
            _ => error,
        })?;
    print_stderr(added.text.trim_end());
    if added.is_missing_elsewhere {
        let what = format!("the other coordinators lack the connection {}", added.name);
        let hint = format!(
            "run `cordon connection move {0}`, and then `cordon setup --notify {0}`",
            added.name
        );
        return Err(CliError::new(exit_codes::INCOMPLETE, what).with_hint(hint));
    }
    Ok(added.name)
}

/// The leader sends it, so it takes the same way as the announcement of an incident.
async fn send_test(out: Output, client: &mut Client, name: &str) -> Result<()> {
    let run = watch::start_and_wait(
        out,
        client,
        adhoc::start::Source::Text(TEST_PLAYBOOK.to_owned()),
        json!({"connection": name}),
    )
    .await?;
    if run.status != RunStatus::Succeeded {
        let task = adhoc::results::tasks(client, &run.id, "tell").await?.pop();
        let why = task.and_then(|task| task.error).map_or_else(
            || format!("run {} is {}", run.id, run.status),
            |error| error.message,
        );
        let what = format!("the test message to {name} failed, so the contacts are unchanged: {why}");
        return Err(CliError::new(exit_codes::FAILED, what)
            .with_hint(format!("if its service is down, run `cordon setup --notify {name}` later; if its keys are wrong, add `--replace`")));
    }
    print_stderr(clean(&format!(
        "A test message was sent to {name}. Check that it has arrived."
    )));
    Ok(())
}
