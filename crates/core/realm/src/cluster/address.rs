//! Determines the address that this node advertises to other members.
//!
//! A node that listens on all interfaces advertises the machine's current address, so it follows DHCP changes.

use super::Cluster;
use crate::Realm;
use althing_protocol::{Error, Result};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

/// An address reserved for documentation, which only matches the default route.
const DEFAULT_ROUTE_PROBE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 9);

impl Realm {
    /// Starts listening for other nodes at `address`, unless this node already listens. Returns the address in use.
    ///
    /// # Errors
    /// `unavailable` when the address cannot be bound; `conflict` on a node without peer networking.
    pub async fn listen_for_members(&self, address: SocketAddr) -> Result<SocketAddr> {
        let peers = self.core.cluster.links.peers().ok_or_else(|| {
            Error::conflict("this node is not a member, so no machine can join it; try a member")
        })?;
        peers.listen(address).await
    }
}

impl Cluster {
    /// Returns the advertised address, or an empty string if this node cannot be dialled.
    pub(crate) fn address(&self) -> String {
        let Some(identity) = &self.identity else { return String::new() };
        let Some(bound) = self.links.peers().and_then(|peers| peers.local_addr()) else {
            return identity.address.clone();
        };
        let is_open = identity.address.is_empty() || is_any_host(&identity.address);
        match identity.address.strip_suffix(":0") {
            _ if is_open && bound.ip().is_unspecified() => {
                SocketAddr::new(self.present_ip(bound.is_ipv6()), bound.port()).to_string()
            }
            Some(host) => format!("{host}:{}", bound.port()),
            None => identity.address.clone(),
        }
    }

    /// Returns the local IP used to reach another member, falling back to the default route, then to any interface.
    fn present_ip(&self, takes_ipv6: bool) -> IpAddr {
        let directory = self.links.directory();
        let others = directory.current().filter(|member| member.id != self.me);
        let others = others.filter_map(|member| member.address.parse::<SocketAddr>().ok());
        let routed = others.filter(|to| to.is_ipv4() || takes_ipv6).chain([DEFAULT_ROUTE_PROBE]);
        let of_interface = || {
            let all = if_addrs::get_if_addrs().ok()?;
            all.iter().map(if_addrs::Interface::ip).find(|ip| ip.is_ipv4() && !ip.is_loopback())
        };
        let mut sources = routed.filter_map(source_towards);
        let found = sources.find(|ip| !ip.is_loopback()).or_else(of_interface);
        found.unwrap_or(Ipv4Addr::LOCALHOST.into())
    }
}

/// Whether `address` has a wildcard host or port, which is only resolved once the node listens.
pub(super) fn is_provisional(address: &str) -> bool {
    address.ends_with(":0") || is_any_host(address)
}

fn is_any_host(address: &str) -> bool {
    address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified())
}

/// Queries the system's routing table. No packet is sent.
fn source_towards(to: SocketAddr) -> Option<IpAddr> {
    let socket = UdpSocket::bind(if to.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect(to).ok()?;
    Some(socket.local_addr().ok()?.ip())
}
