//! `ui --listen`: serves the console for the whole team. It reads no identity.

use std::net::SocketAddr;

use certs::tls::CertificateFiles;
use client::credentials::Issuers;
use console::TeamServer;

use super::context;
use crate::{
    args::{Global, Ui},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean},
};

client::view! {
    struct Serving(url: &str, address: SocketAddr) { url: String = url.to_owned(), listen: String = address.to_string() }
}

pub fn run(out: Output, global: &Global, address: SocketAddr, args: Ui) -> Result<u8> {
    let certificate = match args.tls_cert.zip(args.tls_key) {
        Some((chain, key)) => Some(CertificateFiles::load(chain, key).map_err(CliError::invalid)?),
        None if address.ip().is_loopback() && !args.proxy.is_empty() => None,
        None => {
            return Err(CliError::new(exit_codes::USAGE, "the team's console needs TLS").with_hint(
                "give --tls-cert and --tls-key, or listen on 127.0.0.1 behind a proxy that adds it, with --proxy 127.0.0.1",
            ));
        }
    };
    let issuers = match args
        .ca_sha256
        .and_then(|pin| hex::decode(pin).ok()?.try_into().ok())
    {
        Some(pin) => Issuers::pinned(args.endpoints, pin)?,
        None => {
            let context = context(global)
                .map_err(|error| error.with_hint("name the cluster with --endpoint and --ca-sha256"))?;
            Issuers::of(context.enroll_endpoints(), &context)?
        }
    };
    // One person's large page must not hold up the others, so this runtime has several threads.
    let runtime = tokio::runtime::Runtime::new()
        .map_err(|error| CliError::new(exit_codes::INTERNAL, format!("cannot start the runtime: {error}")))?;
    runtime.block_on(async {
        let server = TeamServer::new(issuers, args.proxy).await?;
        let listener = certs::tls::listen(address).map_err(|error| {
            CliError::new(exit_codes::FAILED, format!("cannot listen on {address}: {error}")).with_hint(
                "name an address of this computer and a free port; one below 1024 needs CAP_NET_BIND_SERVICE",
            )
        })?;
        let text = format!("Listening on {address} for {}\n", clean(server.url()));
        out.one(&text, &Serving::new(server.url(), address))?;
        program::daemon::notify_ready();
        tokio::select! {
            never = server.serve(listener, certificate) => match never {},
            Ok(()) = tokio::signal::ctrl_c() => Ok(exit_codes::OK),
        }
    })
}
