//! The network namespace of a container.

use std::fs::File;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, TcpListener, UdpSocket};
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::time::Duration;

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use super::Known;
use crate::confined::code_of_io;
use crate::{ActionError, Refusal};

/// Long enough for one repetition of a lost SYN.
const CONNECT_WITHIN: Duration = Duration::from_secs(2);

/// An open network namespace that is not the host's.
#[derive(Clone, Debug)]
pub struct Network {
    file: Arc<File>,
    /// The same for the containers that share it. The kernel uses the number again once the namespace is gone.
    pub inode: u64,
}

impl Network {
    /// # Errors
    /// `host_network`, `not_found` if the container has ended, or a code as for files.
    pub fn of(known: &Known) -> Result<Network, Refusal> {
        let failed = |error| code_of_io(&error);
        let file = File::open(format!("{}/ns/net", known.container.open()?.path())).map_err(failed)?;
        // The process id may have been reused meanwhile.
        known.container.open()?;
        let inode = file.metadata().map_err(failed)?.ino();
        // An agent may have a namespace of its own, and the machine's is no container's either.
        let mut hosts = ["thread-self", "1"]
            .into_iter()
            .filter_map(|process| std::fs::metadata(format!("/proc/{process}/ns/net")).ok());
        match hosts.any(|host| host.ino() == inode) {
            true => Err("host_network"),
            false => Ok(Network {
                file: Arc::new(file),
                inode,
            }),
        }
    }

    /// Does work within the namespace, on a thread of its own. The work goes on if the future is dropped.
    ///
    /// # Errors
    /// The namespace cannot be entered, or the work's own.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl AsyncFnOnce() -> Result<T, ActionError> + Send + 'static,
    ) -> Result<T, ActionError> {
        let failed = |error: std::io::Error| ActionError::io("entering the network of a container", &error);
        let (file, (done, result)) = (self.file.clone(), tokio::sync::oneshot::channel());
        let within = move || {
            move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network))
                .map_err(|error| failed(error.into()))?;
            tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .map_err(failed)?
                .block_on(work())
        };
        // Nobody may wait for the result any more.
        std::thread::Builder::new()
            .name("container".to_owned())
            .spawn(move || drop(done.send(within())))
            .map_err(failed)?;
        result.await.map_err(|_| {
            ActionError::new("panicked", "the work in a container's network crashed").uncertain()
        })?
    }

    /// Connects from the host to an address of the namespace, as a probe of Kubernetes does. It uses a port of its own, so
    /// that the container's programs get no connection.
    ///
    /// # Errors
    /// No connection was made.
    pub async fn probe(&self, address: IpAddr) -> Result<(), ActionError> {
        let failed = |error: std::io::Error| ActionError::io("connecting to a container", &error);
        let listener = self
            .run(async move || TcpListener::bind((address, 0)).map_err(failed))
            .await?;
        let connecting = tokio::net::TcpStream::connect(listener.local_addr().map_err(failed)?);
        let connected = tokio::time::timeout(CONNECT_WITHIN, connecting).await;
        connected
            .map_err(|elapsed| failed(elapsed.into()))?
            .map(drop)
            .map_err(failed)
    }

    /// The TTL of IPv4 and the hop limit of IPv6 with which the host sends. None: it lacks that protocol.
    pub fn hops_of_host() -> [Option<u8>; 2] {
        ["ipv4/ip_default_ttl", "ipv6/conf/default/hop_limit"].map(|setting| {
            let text = std::fs::read_to_string(format!("/proc/sys/net/{setting}")).ok()?;
            text.trim().parse().ok()
        })
    }

    /// Each address of the namespace, after the address from which the host connects to it.
    ///
    /// # Errors
    /// The addresses cannot be listed.
    pub async fn address_pairs(&self) -> Result<Vec<(IpAddr, IpAddr)>, ActionError> {
        let list = async || {
            crate::identity::interfaces()
                .map_err(|error| ActionError::io("listing a container's addresses", &error))
        };
        let addresses = self
            .run(list)
            .await?
            .into_iter()
            .flat_map(|interface| interface.addresses);
        let pair = |address: String| {
            let address: IpAddr = address.split('/').next()?.parse().ok()?;
            let any = if address.is_ipv4() {
                IpAddr::from(Ipv4Addr::UNSPECIFIED)
            } else {
                Ipv6Addr::UNSPECIFIED.into()
            };
            // This only chooses a route, and sends nothing. It fails for an address that the host cannot reach.
            let socket = UdpSocket::bind((any, 0))
                .ok()
                .filter(|_| !address.is_loopback())?;
            socket.connect((address, 9)).ok()?;
            Some((socket.local_addr().ok()?.ip(), address))
        };
        Ok(addresses.filter_map(pair).collect())
    }
}
