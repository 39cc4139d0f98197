//! The mDNS socket, whose port is shared with Avahi and other nodes.

use if_addrs::IfAddr;
use socket2::{Domain, Protocol, SockRef, Type};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};
use std::{fs, io};
use tokio::net::UdpSocket;

pub(super) const GROUP: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(224, 0, 0, 251), 5353);
/// Linux lets one socket join this many groups.
const LINKS_MAX: usize = 20;
/// Receivers may drop a packet with a lower TTL, assuming that it has passed a router.
const HOPS: u32 = 255;
const IFF_MULTICAST: u32 = 0x1000;

/// A local network interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Link {
    pub(super) address: Ipv4Addr,
    netmask: Ipv4Addr,
}

impl Link {
    pub(super) fn has(&self, other: Ipv4Addr) -> bool {
        other & self.netmask == self.address & self.netmask
    }
}

/// Lists the multicast interfaces covered by the bind address `listening`. Fails if there are none.
pub(super) fn links(listening: IpAddr) -> Result<Vec<Link>, String> {
    let interfaces = if_addrs::get_if_addrs()
        .map_err(|error| format!("the networks of this machine are unknown: {error}"))?;
    let link = |interface: if_addrs::Interface| {
        let IfAddr::V4(own) = &interface.addr else { return None };
        let is_reached = listening.is_unspecified() || listening == own.ip;
        (is_reached && !own.ip.is_loopback() && has_multicast(&interface.name))
            .then_some(Link { address: own.ip, netmask: own.netmask })
    };
    let links: Vec<_> = interfaces.into_iter().filter_map(link).take(LINKS_MAX).collect();
    match links.is_empty() {
        true => Err("it listens on no IPv4 network with multicast".into()),
        false => Ok(links),
    }
}

/// Tunnels lack multicast. An interface with unreadable flags is assumed to have it.
fn has_multicast(interface: &str) -> bool {
    let flags = fs::read_to_string(format!("/sys/class/net/{interface}/flags")).unwrap_or_default();
    let flags = u32::from_str_radix(flags.trim().trim_start_matches("0x"), 16);
    flags.map_or(true, |flags| flags & IFF_MULTICAST != 0)
}

pub(super) struct Socket(UdpSocket);

impl Socket {
    pub(super) fn open(links: &[Link]) -> io::Result<Self> {
        let socket = socket2::Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
        socket.set_reuse_address(true)?;
        // A unicast packet reaches only one socket. Binding to the group avoids stealing those from Avahi.
        socket.bind(&GROUP.into())?;
        for link in links {
            match socket.join_multicast_v4(GROUP.ip(), &link.address) {
                // An interface with two addresses has joined already.
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                joined => joined?,
            }
        }
        socket.set_multicast_ttl_v4(HOPS)?;
        socket.set_ttl_v4(HOPS)?;
        socket.set_nonblocking(true)?;
        UdpSocket::from_std(socket.into()).map(Self)
    }

    pub(super) async fn receive(&self, bytes: &mut [u8]) -> io::Result<(usize, SocketAddrV4)> {
        loop {
            if let (count, SocketAddr::V4(sender)) = self.0.recv_from(bytes).await? {
                return Ok((count, sender));
            }
        }
    }

    pub(super) async fn send(&self, link: &Link, bytes: &[u8], to: SocketAddrV4) -> io::Result<()> {
        SockRef::from(&self.0).set_multicast_if_v4(&link.address)?;
        self.0.send_to(bytes, to).await.map(drop)
    }
}
