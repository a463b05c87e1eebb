//! Offers a heartbeat, so that somebody hears if Cordon itself stops.

use client::{Api, Client};
use connect::http::heartbeat::KIND;
use proto::v1;

use crate::{
    args::{AddConnection, Global, Setup},
    commands::{
        confirm::{ask, can_ask},
        connection,
        local::Local,
    },
    error::Result,
    exit_codes,
    output::print_stderr,
};

const QUESTION: &str = "A monitor such as Healthchecks can tell you if Cordon itself stops. Send it a heartbeat? You need its ping URL. [y/N] ";
const LATER: &str = "Cordon sends no heartbeat. `cordon connection add heartbeat` adds one.";

pub(super) async fn offer(global: &Global, client: &mut Client, args: &Setup) -> Result<()> {
    let listed = client
        .call(Api::list_connections, &v1::ListConnectionsRequest {})
        .await?;
    let present = listed
        .connections
        .iter()
        .find(|connection| connection.kind == KIND);
    let can_add = listed.storing() == v1::Storing::AtOnce || Local::find(global, &args.local).is_ok();
    if args.heartbeat.is_none() {
        if present.is_some() {
            print_stderr("The heartbeat stays as it is.");
            return Ok(());
        }
        // The end of the input is a no, so a script that answers only the other questions goes on.
        if !(can_add && can_ask() && matches!(ask(QUESTION)?.to_lowercase().as_str(), "y" | "yes")) {
            print_stderr(LATER);
            return Ok(());
        }
    }
    let wanted = AddConnection {
        kind: KIND.to_owned(),
        name: present.map(|connection| connection.name.clone()),
        set: Vec::from_iter(args.heartbeat.iter().map(|file| format!("url_file={file}"))),
        replace: present.is_some(),
        ..AddConnection::default()
    };
    let added = connection::add::add(Some(client), global, &args.local, &wanted).await;
    let added = added.map_err(|error| match error.exit_code {
        // The hint of a failed test names a flag that only `connection add` has.
        exit_codes::FAILED => error.with_hint("correct the URL, and run `cordon setup` again"),
        _ => error,
    })?;
    print_stderr(added.text.trim_end());
    Ok(())
}
