//! An address or a network, with or without a port: `10.0.0.5`, `10.0.0.0/24:22`, `[fd00::5]:443`, `10.0.0.5:123/udp`.

use std::net::IpAddr;

use ipnet::IpNet;

/// A port at either end of a conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PeerPort {
    /// Its number.
    pub number: u16,
    /// UDP instead of TCP.
    pub udp: bool,
}

/// The network without its host bits, and the port if there is one.
///
/// # Errors
/// The text has another form. The error shows the valid ones.
pub fn parse(text: &str) -> Result<(IpNet, Option<PeerPort>), String> {
    read(text).ok_or_else(|| {
        format!(
            "{text:?} is not a valid address: write 10.0.0.5, 10.0.0.0/24, 10.0.0.5:22, [fd00::5]:443 or 10.0.0.5:123/udp"
        )
    })
}

fn read(text: &str) -> Option<(IpNet, Option<PeerPort>)> {
    let (text, udp) = match text.strip_suffix("/udp") {
        Some(text) => (text, Some(true)),
        None => match text.strip_suffix("/tcp") {
            Some(text) => (text, Some(false)),
            None => (text, None),
        },
    };
    // Try a bare address first, because the colons in IPv6 do not introduce a port.
    if let Some(net) = parse_net(text) {
        return udp.is_none().then_some((net, None));
    }
    let (net, port) = text.rsplit_once(':')?;
    let net = match net.strip_prefix('[') {
        Some(net) => parse_net(net.strip_suffix(']')?).filter(|net| net.addr().is_ipv6())?,
        None => parse_net(net).filter(|net| net.addr().is_ipv4())?,
    };
    let number = port.parse().ok().filter(|number| *number != 0)?;
    let udp = udp.unwrap_or(false);
    Some((net, Some(PeerPort { number, udp })))
}

fn parse_net(text: &str) -> Option<IpNet> {
    let net = match text.parse::<IpAddr>() {
        Ok(address) => IpNet::from(address.to_canonical()),
        Err(_) => text.parse::<IpNet>().ok()?,
    };
    Some(net.trunc())
}
