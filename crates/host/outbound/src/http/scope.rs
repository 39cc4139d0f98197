//! The only place that classifies IP addresses.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The kind of network that an address belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    /// The internet.
    Public,
    /// This machine.
    Loopback,
    /// A home, corporate or carrier network.
    Private,
    /// The local link. Cloud providers serve instance secrets here.
    LinkLocal,
    /// Not a valid unicast destination. No grant can allow it.
    Unusable,
}

/// The scope of `address`. An IPv6 address that wraps an IPv4 address has the scope of that address.
pub(super) fn scope(address: IpAddr) -> Scope {
    match address {
        IpAddr::V4(address) => of_v4(address),
        IpAddr::V6(address) => of_v6(address),
    }
}

fn of_v4(address: Ipv4Addr) -> Scope {
    match address.octets() {
        // Linux treats 0.0.0.0 as this machine. Multicast and broadcast begin at 224.
        [0 | 224.., ..] => Scope::Unusable,
        [127, ..] => Scope::Loopback,
        [169, 254, ..] => Scope::LinkLocal,
        [10, ..] | [172, 16..=31, ..] | [192, 168, ..] => Scope::Private,
        // Carrier-grade NAT range, also used by VPNs.
        [100, 64..=127, ..] => Scope::Private,
        // The protocol, benchmarking and documentation ranges are not routed on the internet, but may be locally.
        [192, 0, 0 | 2, _] | [192, 88, 99, _] | [198, 18 | 19, ..] => Scope::Private,
        [198, 51, 100, _] | [203, 0, 113, _] => Scope::Private,
        // Azure's platform services endpoint for VMs.
        [168, 63, 129, 16] => Scope::LinkLocal,
        _ => Scope::Public,
    }
}

fn of_v6(address: Ipv6Addr) -> Scope {
    let wrapped = |high: u16, low: u16| of_v4((u32::from(high) << 16 | u32::from(low)).into());
    match address.segments() {
        [0, 0, 0, 0, 0, 0, 0, 1] => Scope::Loopback,
        // Mapped addresses, NAT64 and 6to4.
        [0, 0, 0, 0, 0, 0xffff, high, low]
        | [0x64, 0xff9b, 0, 0, 0, 0, high, low]
        | [0x2002, high, low, ..] => wrapped(high, low),
        [0xfe80..=0xfebf, ..] => Scope::LinkLocal,
        // Unique local, site-local, and the NAT64 of a local network.
        [0xfc00..=0xfdff | 0xfec0..=0xfeff, ..] | [0x64, 0xff9b, 1, ..] => Scope::Private,
        // The protocol range, including Teredo, and the documentation ranges.
        [0x2001, 0..=0x1ff | 0xdb8, ..] | [0x3fff, 0..=0xfff, ..] => Scope::Private,
        [0x2000..=0x3fff, ..] => Scope::Public,
        _ => Scope::Unusable,
    }
}

#[cfg(test)]
mod tests {
    use super::{Scope::*, *};

    /// The first and last address of each range, plus the addresses just outside it.
    const TABLE: [(Scope, &str); 5] = [
        (
            Public,
            "1.0.0.0 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 126.255.255.255 128.0.0.0
             169.253.255.255 169.255.0.0 172.15.255.255 172.32.0.0 192.0.1.1 192.0.3.0 192.167.255.255
             192.169.0.0 198.17.255.255 198.20.0.0 223.255.255.255 168.63.129.17
             2000:: 2001:200:: 2001:db7::1 2001:db9:: 2a00::1 3fff:1000::
             ::ffff:11.0.0.1 64:ff9b::11.0.0.1 2002:b00:1::",
        ),
        (
            Loopback,
            "127.0.0.0 127.0.0.1 127.255.255.255 ::1 ::ffff:127.0.0.1 64:ff9b::127.0.0.1 2002:7f00:1::",
        ),
        (
            Private,
            "10.0.0.0 10.255.255.255 172.16.0.0 172.31.255.255 192.168.0.0 192.168.255.255 100.64.0.0
             100.100.100.200 100.127.255.255 192.0.0.192 192.0.2.1 192.88.99.1 198.18.0.0 198.19.255.255
             198.51.100.1 203.0.113.1 fc00:: fd00:ec2::254 fdff:ffff:: fec0::1 64:ff9b:1::1 2001::1
             2001:1ff:: 2001:db8::1 3fff::1 ::ffff:10.0.0.1 64:ff9b::192.168.1.1 2002:c0a8:101::",
        ),
        (
            LinkLocal,
            "169.254.0.0 169.254.169.254 169.254.255.255 168.63.129.16 fe80::1 febf:ffff::
             ::ffff:169.254.169.254 64:ff9b::a9fe:a9fe",
        ),
        (
            Unusable,
            "0.0.0.0 0.255.255.255 224.0.0.1 239.255.255.255 240.0.0.0 255.255.255.255
             :: ::127.0.0.1 ::ffff:0.0.0.0 ::ffff:0:127.0.0.1 100::1 1fff:: 4000:: ff02::1",
        ),
    ];

    #[test]
    fn addresses_are_classified_correctly_at_range_boundaries() {
        for (expected, addresses) in TABLE {
            for address in addresses.split_whitespace() {
                assert_eq!(scope(address.parse().unwrap()), expected, "{address}");
            }
        }
    }
}
