//! A router between the world's network and a machine that plays the internet.

use std::net::{IpAddr, Ipv4Addr};

use crate::{LINK, Machine, WorldError};

/// The addresses of the machine outside the gateway, from a range for documentation (RFC 5737).
pub const OUTSIDE_ADDRESSES: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(192, 0, 2, 66)),
    IpAddr::V4(Ipv4Addr::new(192, 0, 2, 67)),
];

/// Moves `outside` to [`OUTSIDE_ADDRESSES`]. Its packets to and from `inside` then pass the forward hook of `gateway`,
/// where nftables can drop them.
pub async fn route_through(gateway: &Machine, outside: &Machine, inside: &Machine) -> Result<(), WorldError> {
    // Machines on the loopback share the computer's network, which must stay as it is.
    if gateway.address().is_loopback() {
        return Err(WorldError::Unsupported(
            "a gateway needs network namespaces; run this as root".to_owned(),
        ));
    }
    // All three are on one bridge, so an ICMP redirect would let packets bypass the gateway.
    let forward = format!(
        "ip address add 192.0.2.1/24 dev {LINK}
         echo 1 >/proc/sys/net/ipv4/ip_forward
         echo 0 | tee /proc/sys/net/ipv4/conf/*/send_redirects"
    );
    gateway.shell(&forward).await?;
    let [first, second] = OUTSIDE_ADDRESSES;
    let move_out = format!(
        "ip address flush dev {LINK}
         ip address add {first}/24 dev {LINK}
         ip address add {second}/24 dev {LINK}
         ip route add default via 192.0.2.1"
    );
    outside.shell(&move_out).await?;
    let route_back = format!("ip route add 192.0.2.0/24 via {}", gateway.address());
    inside.shell(&route_back).await.map(drop)
}
