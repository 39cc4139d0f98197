//! Lists this machine's addresses, and picks the one that clients most likely reach.

use althing_address::certificates::is_home;
use althing_realm::{default_route_sources, is_guest_bridge};
use std::net::IpAddr;

/// What an interface leads to, the best for clients first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Link {
    Router,
    Network,
    Tunnel,
    Unplugged,
    /// Loopback, or a bridge for guests.
    ThisMachine,
}

/// An address at which the node listens.
#[derive(Clone, Copy, Debug)]
pub(super) struct OwnAddress {
    pub(super) ip: IpAddr,
    link: Link,
}

impl OwnAddress {
    /// Whether addresses like this come and go, as guest bridges and temporary IPv6 addresses do.
    pub(super) fn is_transient(&self) -> bool {
        self.link == Link::ThisMachine || (self.ip.is_ipv6() && !is_home(&self.ip.to_string()))
    }
}

/// Returns the addresses that a socket bound to `listening` has at the moment.
pub(super) fn addresses(listening: IpAddr) -> Vec<OwnAddress> {
    if !listening.is_unspecified() {
        return vec![OwnAddress { ip: listening, link: Link::Network }];
    }
    let interfaces = if_addrs::get_if_addrs().unwrap_or_else(|error| {
        tracing::debug!(%error, "the addresses of this machine are not known");
        Vec::new()
    });
    // The source for IPv6 is often a temporary address.
    let routed = default_route_sources().into_iter().find(IpAddr::is_ipv4);
    let used = interfaces
        .iter()
        .filter(|it| !it.is_link_local() && (it.ip().is_ipv4() || listening.is_ipv6()));
    used.map(|it| OwnAddress { ip: it.ip(), link: link(it, routed) }).collect()
}

/// Returns the address to publish, or `None` if the machine is on no network.
pub(super) fn best(addresses: &[OwnAddress]) -> Option<IpAddr> {
    let outward = addresses.iter().filter(|it| it.link != Link::ThisMachine);
    // People read and type IPv4 addresses more easily, and the realm's CA vouches only for private ones.
    let best = outward.min_by_key(|it| (it.link, it.ip.is_ipv6(), !is_home(&it.ip.to_string())));
    best.map(|it| it.ip)
}

fn link(interface: &if_addrs::Interface, routed: Option<IpAddr>) -> Link {
    // A VPN may hold the default route, but phones are not behind it.
    if interface.is_p2p() {
        Link::Tunnel
    } else if routed == Some(interface.ip()) {
        Link::Router
    } else if interface.is_loopback() || is_guest_bridge(&interface.name) {
        Link::ThisMachine
    } else if interface.is_oper_up() {
        Link::Network
    } else {
        Link::Unplugged
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_reachable_address_wins_wherever_it_is_listed() {
        let worst_first = [
            ("172.17.0.1", Link::ThisMachine),
            ("192.168.9.1", Link::Unplugged),
            ("10.8.0.2", Link::Tunnel),
            ("2001:db8::4", Link::Network),
            ("fd00::4", Link::Network),
            ("192.168.2.4", Link::Network),
            ("192.168.1.4", Link::Router),
        ];
        let all = worst_first.map(|(ip, link)| OwnAddress { ip: ip.parse().unwrap(), link });
        assert_eq!(best(&all[..1]), None);
        for (last, expected) in all.iter().enumerate().skip(1) {
            assert_eq!(best(&all[..=last]), Some(expected.ip));
        }
    }
}
