//! Determines the address that this node advertises to other members.
//!
//! A node that listens on all interfaces advertises the machine's current address, so it follows DHCP changes.

use super::{
    Cluster, kind,
    message::{Addresses, read},
};
use crate::Realm;
use althing_peers::Peer;
use althing_protocol::{Contact, Error, Result, check_address, limits::JOIN_CONTACTS_MAX};
use bytes::Bytes;
use if_addrs::Interface;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

/// Addresses reserved for documentation, which only match the default routes.
const DEFAULT_ROUTE_PROBES: [SocketAddr; 2] = [
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 9),
    SocketAddr::new(IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1)), 9),
];
const GUEST_BRIDGES: [&str; 7] = ["br-", "cni", "docker", "lxcbr", "lxdbr", "podman", "virbr"];
const ANSWER_WAIT: Duration = Duration::from_secs(2);

impl Realm {
    /// Starts listening for other nodes at `address`, unless this node already listens. Returns the address in use.
    /// On a machine that has IPv6, `0.0.0.0` becomes `[::]`, which accepts both kinds of address.
    ///
    /// # Errors
    /// `unavailable` when the address cannot be bound; `conflict` on a node without peer networking.
    pub async fn listen_for_members(&self, mut address: SocketAddr) -> Result<SocketAddr> {
        let peers = self.core.cluster.links.peers().ok_or_else(|| {
            Error::conflict("this node is not a member, so no machine can join it; try a member")
        })?;
        if address.ip() == Ipv4Addr::UNSPECIFIED && outward_ips().iter().any(IpAddr::is_ipv6) {
            address.set_ip(Ipv6Addr::UNSPECIFIED.into());
        }
        peers.listen(address).await
    }

    /// Returns the address on which this node listens for other nodes, which may be a wildcard.
    pub fn peer_listener(&self) -> Option<SocketAddr> {
        self.core.cluster.bound()
    }

    /// Checks on a new connection that a node proves its key at its address. An existing connection says nothing about
    /// the port, because either side may have dialled it.
    ///
    /// # Errors
    /// `unavailable` if it does not; `conflict` on a node without peer networking.
    pub async fn probe_peer(&self, Contact { address, key }: Contact) -> Result<()> {
        let peers = self.core.cluster.links.peers().ok_or_else(|| {
            Error::conflict("this node is not a member, so it cannot dial one; try a member")
        })?;
        peers.probe(&Peer { key, address }).await
    }

    /// Checks that a wildcard listener covers a network of this machine, if it has any.
    ///
    /// # Errors
    /// `conflict` if the node listens on `0.0.0.0`, but the machine has only IPv6.
    pub fn check_peer_listener(&self) -> Result<()> {
        match self.core.cluster.wildcard() {
            Some(bound) if needs_ipv6(bound) => Err(Error::conflict(format!(
                "peers.listen {bound}: this machine has only IPv6 addresses, so no other machine can connect; run \
                 `althing config set peers.listen '[::]:{}'` and start the node again",
                bound.port()
            ))),
            _ => Ok(()),
        }
    }

    /// Asks `member` for its address on each of its networks. Returns none if its address is configured, if it does
    /// not respond, or if its release is too old.
    pub async fn addresses_of(&self, member: u64) -> Vec<String> {
        let cluster = &self.core.cluster;
        if member == cluster.me {
            return cluster.addresses().addresses;
        }
        let answer = cluster.links.ask(member, kind::ADDRESSES, Bytes::new(), ANSWER_WAIT).await;
        let answer = answer.and_then(|bytes| read::<Addresses>("addresses", &bytes));
        let addresses = answer.unwrap_or_default().addresses.into_iter();
        addresses.filter(|it| check_address(it).is_ok()).take(JOIN_CONTACTS_MAX).collect()
    }
}

impl Cluster {
    /// Returns the advertised address, or an empty string if this node cannot be dialled.
    pub(crate) fn address(&self) -> String {
        let Some(identity) = &self.identity else { return String::new() };
        if let Some(bound) = self.wildcard() {
            return SocketAddr::new(self.present_ip(bound), bound.port()).to_string();
        }
        match (self.bound(), identity.address.strip_suffix(":0")) {
            (Some(bound), Some(host)) => format!("{host}:{}", bound.port()),
            (None, _) if is_provisional(&identity.address) => String::new(),
            _ => identity.address.clone(),
        }
    }

    /// Returns this node's address on each network, unless its address is configured.
    pub(super) fn addresses(&self) -> Addresses {
        let Some(bound) = self.wildcard() else { return Addresses::default() };
        let mut interfaces = interfaces(bound);
        // An invitation has limited room. Tunnels and IPv6 reach further than the bridges of containers.
        interfaces.sort_by_key(|interface| (!interface.is_p2p(), interface.ip().is_ipv4()));
        let addresses = interfaces.iter().map(|it| SocketAddr::new(it.ip(), bound.port()));
        Addresses { addresses: addresses.map(|address| address.to_string()).collect() }
    }

    fn bound(&self) -> Option<SocketAddr> {
        self.links.peers()?.local_addr()
    }

    /// Returns the bound address if it is a wildcard, and no setting says which address to advertise.
    fn wildcard(&self) -> Option<SocketAddr> {
        let configured = &self.identity.as_ref()?.address;
        let is_open = configured.is_empty() || is_any_host(configured);
        self.bound().filter(|bound| is_open && bound.ip().is_unspecified())
    }

    /// Returns the local IP used to reach another member, falling back to the default route, then to any interface.
    fn present_ip(&self, bound: SocketAddr) -> IpAddr {
        let directory = self.links.directory();
        let others = directory.current().filter(|member| member.id != self.me);
        // Only advertised addresses count. If a detour through a tunnel did, the other member would follow this one into
        // the tunnel, and each would keep the other there.
        let others = others.filter_map(|member| member.address.parse::<SocketAddr>().ok());
        // A member that started without a network may advertise its `docker0`, which has the same address on every
        // machine. The route there ends at this machine's own bridge, and all members would keep each other at theirs.
        let others = others.filter(|other| !is_own_bridge(*other));
        let routed =
            others.chain(DEFAULT_ROUTE_PROBES).filter(|to| to.is_ipv4() || bound.is_ipv6());
        let rank = |it: &Interface| (is_guest_bridge(&it.name), it.is_p2p(), it.ip().is_ipv6());
        let of_interface = || interfaces(bound).into_iter().min_by_key(rank).map(|it| it.ip());
        let mut sources = routed.filter_map(source_towards);
        let found = sources.find(|ip| is_dialable(*ip)).or_else(of_interface);
        found.unwrap_or(Ipv4Addr::LOCALHOST.into())
    }
}

/// Lists the connected interfaces on which the wildcard address `bound` accepts other machines.
fn interfaces(bound: SocketAddr) -> Vec<Interface> {
    let mut all = if_addrs::get_if_addrs().unwrap_or_default();
    all.retain(|it| {
        it.is_oper_up() && is_dialable(it.ip()) && (it.ip().is_ipv4() || bound.is_ipv6())
    });
    all
}

/// Whether `interface` is named like a bridge that leads only to this machine's containers or virtual machines.
pub fn is_guest_bridge(interface: &str) -> bool {
    GUEST_BRIDGES.iter().any(|prefix| interface.starts_with(prefix))
}

/// Whether one of this machine's bridges for containers or virtual machines has the IP of `address`.
fn is_own_bridge(address: SocketAddr) -> bool {
    let is_bridge = |it: &Interface| it.ip() == address.ip() && is_guest_bridge(&it.name);
    source_towards(address) == Some(address.ip())
        && if_addrs::get_if_addrs().unwrap_or_default().iter().any(is_bridge)
}

/// A link-local IPv6 address is useless without an interface name, which differs between machines.
fn is_dialable(ip: IpAddr) -> bool {
    !ip.is_loopback() && !matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local())
}

/// Whether `listen` is `0.0.0.0` on a machine that has only IPv6.
fn needs_ipv6(listen: SocketAddr) -> bool {
    let outward = outward_ips();
    listen.ip() == Ipv4Addr::UNSPECIFIED
        && !outward.is_empty()
        && outward.iter().all(IpAddr::is_ipv6)
}

/// Lists this machine's addresses on the networks that lead to other machines.
fn outward_ips() -> Vec<IpAddr> {
    // A bridge that holds a default route, such as `br-lan`, is a real network.
    let routed = default_route_sources();
    let mut outward = interfaces((Ipv6Addr::UNSPECIFIED, 0).into());
    outward.retain(|it| !is_guest_bridge(&it.name) || routed.contains(&it.ip()));
    outward.iter().map(Interface::ip).collect()
}

/// Returns this machine's addresses on its default routes, IPv4 first.
pub fn default_route_sources() -> Vec<IpAddr> {
    DEFAULT_ROUTE_PROBES.into_iter().filter_map(source_towards).collect()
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
