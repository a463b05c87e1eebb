//! The node's listening sockets.

use std::net::SocketAddr;

use tokio::net::TcpListener;

use super::StartError;
use crate::config::Config;

/// The listeners. They are bound first, so a port conflict is reported before the disk is touched.
pub(super) struct Listeners {
    pub(super) operator: TcpListener,
    pub(super) agent: TcpListener,
    pub(super) peer: TcpListener,
    pub(super) enroll: TcpListener,
    pub(super) hooks: Option<TcpListener>,
    pub(super) metrics: Option<TcpListener>,
}

impl Listeners {
    /// Binds all of them.
    pub fn bind(config: &Config) -> Result<Listeners, StartError> {
        Ok(Listeners {
            operator: bind("operator", "listen.operator", config.listen.operator)?,
            agent: bind("agent", "listen.agent", config.listen.agent)?,
            peer: bind("peer", "listen.peer", config.listen.peer)?,
            enroll: bind("enrolment", "listen.enroll", config.listen.enroll)?,
            hooks: bind_hooks(config)?,
            metrics: (config.metrics.map(|addr| bind("scrape", "metrics.listen", addr))).transpose()?,
        })
    }

    pub(super) fn addresses(&self) -> std::io::Result<[SocketAddr; 4]> {
        Ok([
            self.operator.local_addr()?,
            self.agent.local_addr()?,
            self.peer.local_addr()?,
            self.enroll.local_addr()?,
        ])
    }
}

pub(super) fn bind_hooks(config: &Config) -> Result<Option<TcpListener>, StartError> {
    config
        .hook_address()
        .map(|addr| bind("hook", "hooks.listen", addr))
        .transpose()
}

fn bind(party: &'static str, key: &'static str, addr: SocketAddr) -> Result<TcpListener, StartError> {
    certs::tls::listen(addr).map_err(|source| StartError::Port {
        party,
        key,
        addr,
        source,
    })
}
