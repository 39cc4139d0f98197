//! The networks on which this machine uses mDNS.

use if_addrs::{IfAddr, Interface};
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};

pub(super) const PORT: u16 = 5353;
pub(super) const GROUP_V4: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 251);
pub(super) const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 0xfb);
/// Limit on the addresses considered. Linux lets one socket join this many IPv4 groups.
const ADDRESSES_MAX: usize = 20;
const IFF_MULTICAST: u32 = 0x1000;

/// A multicast group on one network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Link {
    pub(super) interface: u32,
    pub(super) group: SocketAddr,
    own: IfAddr,
}

impl Link {
    /// The address to give out. Even in the IPv6 group, it is an IPv4 address if the interface has one.
    pub(super) fn address(&self) -> IpAddr {
        self.own.ip()
    }

    /// Whether `other` is in the subnet of [`Self::address`].
    pub(super) fn has(&self, other: IpAddr) -> bool {
        match (&self.own, other) {
            (IfAddr::V4(own), IpAddr::V4(other)) => other & own.netmask == own.ip & own.netmask,
            (IfAddr::V6(own), IpAddr::V6(other)) => other & own.netmask == own.ip & own.netmask,
            _ => false,
        }
    }

    /// Whether the group and the address have the same IP version.
    pub(super) fn is_native(&self) -> bool {
        self.group.is_ipv4() == self.address().is_ipv4()
    }
}

/// Lists the links covered by the bind address `listening`. Fails if there are none.
pub(super) fn links(listening: IpAddr) -> Result<Vec<Link>, String> {
    let mut interfaces = if_addrs::get_if_addrs()
        .map_err(|error| format!("the networks of this machine are unknown: {error}"))?;
    interfaces
        .retain(|it| covers(listening, it.ip()) && !it.is_loopback() && has_multicast(&it.name));
    let links = links_of(interfaces);
    match links.is_empty() {
        true => Err("it listens on no network with multicast".into()),
        false => Ok(links),
    }
}

fn covers(listening: IpAddr, own: IpAddr) -> bool {
    listening == own || (listening.is_unspecified() && (own.is_ipv4() || listening.is_ipv6()))
}

fn links_of(mut interfaces: Vec<Interface>) -> Vec<Link> {
    // An unplugged interface goes last, but stays: otherwise a loose cable would make the realm give up its name.
    interfaces.sort_by_key(|interface| !interface.is_oper_up());
    // Unique local addresses go before global ones, because they outlast the provider's prefix.
    interfaces.sort_by_key(|interface| match interface.ip() {
        IpAddr::V4(_) => 0,
        IpAddr::V6(ip) if ip.is_unique_local() => 1,
        IpAddr::V6(_) => 2,
    });
    let mut links: Vec<Link> = Vec::new();
    let mut seen = Vec::new();
    for Interface { addr: own, index, .. } in interfaces.into_iter().take(ADDRESSES_MAX) {
        let interface = index.unwrap_or_default();
        let is_first = !seen.contains(&interface);
        seen.push(interface);
        // With both a cable and Wi-Fi in one network, two answers would keep replacing each other.
        if links.iter().any(|link| link.has(own.ip())) {
            continue;
        }
        if own.ip().is_ipv4() {
            links.push(Link { interface, group: (GROUP_V4, PORT).into(), own: own.clone() });
        }
        if is_first {
            let group = SocketAddrV6::new(GROUP_V6, PORT, 0, interface).into();
            links.push(Link { interface, group, own });
        }
    }
    // A mere change of order must not restart the responder.
    links.sort_by_key(|link| link.interface);
    links
}

/// Tunnels lack multicast. An interface with unreadable flags is assumed to have it.
fn has_multicast(interface: &str) -> bool {
    let flags = fs::read_to_string(format!("/sys/class/net/{interface}/flags")).unwrap_or_default();
    let flags = u32::from_str_radix(flags.trim().trim_start_matches("0x"), 16);
    flags.map_or(true, |flags| flags & IFF_MULTICAST != 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use if_addrs::{IfOperStatus, Ifv4Addr};

    #[test]
    fn of_two_interfaces_in_one_network_only_the_connected_one_answers() {
        let interface = |index: u8, oper_status| Interface {
            name: format!("eth{index}"),
            addr: IfAddr::V4(Ifv4Addr {
                ip: Ipv4Addr::new(10, 0, 0, index),
                netmask: Ipv4Addr::new(255, 255, 255, 0),
                prefixlen: 24,
                broadcast: None,
            }),
            index: Some(index.into()),
            mac_addr: None,
            oper_status,
            is_p2p: false,
        };
        let links =
            links_of(vec![interface(1, IfOperStatus::Down), interface(2, IfOperStatus::Up)]);
        let groups = Vec::from_iter(links.iter().map(|link| link.group.to_string()));
        assert_eq!(groups, ["224.0.0.251:5353", "[ff02::fb%2]:5353"]);
        assert!(links.iter().all(|link| link.address() == Ipv4Addr::new(10, 0, 0, 2)));
    }
}
