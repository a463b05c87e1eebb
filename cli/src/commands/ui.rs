//! `ui`: serves the console on this computer.

use std::{
    convert::Infallible,
    ffi::OsStr,
    io::{self, BufRead as _, IsTerminal as _, Write as _},
};

use client::Client;
use console::{Links, Server};
use tempfile::NamedTempFile;

use super::{login, warn};
use crate::{
    args::Ui,
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, print_stderr},
};

client::view! {
    struct Link(url: &str) { url: String = url.to_owned() }
}

pub async fn run(out: Output, client: &mut Client, args: Ui) -> Result<u8> {
    // A wrong context is reported here, and not in the browser.
    client.status().await?;
    let server = Server::bind(client.clone(), args.port, &args.allow_host).await;
    let server = server.map_err(|error| {
        CliError::new(
            exit_codes::FAILED,
            format!("cannot listen on 127.0.0.1:{}: {error}", args.port),
        )
        .with_hint("name another port, or leave --port out for any free one")
    })?;
    tokio::select! {
        served = serve(server, (!args.no_open).then_some(open_in_browser), out) => match served? {},
        Ok(()) = tokio::signal::ctrl_c() => {}
    }
    Ok(exit_codes::OK)
}

/// Prints a link, has `open` show it in a browser, and serves until the future is dropped.
pub(crate) async fn serve(
    server: Server,
    open: Option<impl FnOnce(&OsStr) -> io::Result<()>>,
    mut out: Output,
) -> Result<Infallible> {
    // More links may follow, so the output cannot be one JSON document.
    if out.format == Format::Json {
        out.format = Format::Jsonl;
    }
    let links = server.links();
    print_stderr(
        "The console is at this link, which works once. Enter prints another, and Ctrl-C ends the console.",
    );
    print(out, &links)?;
    // Without a terminal a program has started this, and it opens the link itself.
    let opened = open
        .filter(|_| io::stderr().is_terminal())
        .map(|open| open_browser(&links, open));
    if let Some(Err(error)) = &opened {
        warn(&[format!(
            "cannot start a browser ({error}): open the link yourself"
        )]);
    }
    // A read of standard input cannot be cancelled, so it gets a thread that nobody waits for.
    std::thread::spawn(move || {
        // A job in the background is stopped when it reads the terminal.
        #[cfg(unix)]
        if rustix::termios::tcgetpgrp(io::stdin()).is_ok_and(|group| group != rustix::process::getpgrp()) {
            return;
        }
        for _ in io::stdin().lock().lines().map_while(io::Result::ok) {
            if let Err(error) = print(out, &links) {
                return print_stderr(error);
            }
        }
    });
    Ok(server.serve().await)
}

pub(crate) fn open_in_browser(file: &OsStr) -> io::Result<()> {
    login::open_in_browser(file)
}

/// Starts a browser with a new link. Other users can read a command line, so the link goes into a private file, which
/// must be kept until the browser has read it.
fn open_browser(links: &Links, open: impl FnOnce(&OsStr) -> io::Result<()>) -> io::Result<NamedTempFile> {
    let mut file = tempfile::Builder::new()
        .prefix("cordon-ui-")
        .suffix(".html")
        .tempfile()?;
    let url = links.issue();
    write!(
        file,
        r#"<!DOCTYPE html><title>Cordon</title><meta http-equiv="refresh" content="0; url={url}">"#
    )?;
    open(file.path().as_os_str())?;
    Ok(file)
}

fn print(out: Output, links: &Links) -> Result<()> {
    let url = links.issue();
    out.one(&format!("{url}\n"), &Link::new(&url))
}
