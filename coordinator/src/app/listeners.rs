//! The node's listening sockets.

use std::net::SocketAddr;

use tokio::net::TcpListener;

use super::StartError;
use crate::config::Config;

/// The listeners. They are bound first, so a port conflict is reported before the disk is touched.
pub struct Listeners {
    pub(super) operator: TcpListener,
    pub(super) agent: TcpListener,
    pub(super) peer: TcpListener,
    pub(super) enroll: TcpListener,
    pub(super) hooks: Option<TcpListener>,
}

impl Listeners {
    /// Binds all of them.
    pub async fn bind(config: &Config) -> Result<Listeners, StartError> {
        let bind =
            |party, addr| certs::tls::listen(addr).map_err(|source| StartError::Port { party, addr, source });
        Ok(Listeners {
            operator: bind("operator", config.listen.operator)?,
            agent: bind("agent", config.listen.agent)?,
            peer: bind("peer", config.listen.peer)?,
            enroll: bind("enroll", config.listen.enroll)?,
            hooks: config
                .hooks
                .as_ref()
                .map(|hooks| bind("hook", hooks.listen))
                .transpose()?,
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
