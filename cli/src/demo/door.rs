//! The way between the person's browser and the demo, whose network is not the computer's.

use std::{
    convert::Infallible,
    ffi::OsStr,
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, TcpListener},
    os::unix::ffi::OsStrExt as _,
    process::{ChildStdin, Command, ExitCode, Stdio},
};

use client::Client;

use crate::{
    commands::ui,
    output::{Choice, Output, print_stderr},
};

/// The hidden argument of the child that starts the browser.
pub const OPENER_ARGUMENT: &str = "__demo-open";

/// A port and a child process that stay in the computer's network.
pub struct Door {
    listener: TcpListener,
    opener: ChildStdin,
}

impl Door {
    /// Must be called before the process leaves the computer's network.
    pub fn new() -> io::Result<Door> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let mut child = Command::new(std::env::current_exe()?)
            .arg(OPENER_ARGUMENT)
            .stdin(Stdio::piped())
            .spawn()?;
        let opener = child.stdin.take().expect("the child's input is a pipe");
        Ok(Door { listener, opener })
    }

    /// Serves the console of this client until the future is dropped.
    pub async fn serve(self, client: Client) -> anyhow::Result<Infallible> {
        let Door { listener, mut opener } = self;
        let server = console::Server::on(tokio::net::TcpListener::from_std(listener)?, client, &[])?;
        let open = move |file: &OsStr| opener.write_all(file.as_bytes());
        let served = ui::serve(server, Some(open), Output::new(Choice::Table)).await;
        served.map_err(|error| anyhow::anyhow!(error.what))
    }
}

/// The child's program: opens the file that its input names, if it names one.
pub fn opener_main() -> ExitCode {
    let mut file = Vec::new();
    let opened = match io::stdin().read_to_end(&mut file) {
        Ok(0) => Ok(()),
        Ok(_) => ui::open_in_browser(OsStr::from_bytes(&file)),
        Err(error) => Err(error),
    };
    match opened {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_stderr(format_args!(
                "warning: cannot start a browser ({error}): open the link yourself"
            ));
            ExitCode::FAILURE
        }
    }
}
