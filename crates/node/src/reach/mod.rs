//! The addresses at which clients reach this node, and how they verify its identity.
//!
//! One port accepts both plaintext and TLS. Plaintext is for local clients only: the node never reads a token that
//! crossed a network unencrypted. A hub's `/push` does not use a token, so it is exempt.

mod own;
mod realm;
mod tls;
mod validity;

pub(crate) use tls::{Certified, Tls};
pub(crate) use validity::Validity;

use crate::config::{Name, Settings};
use crate::labels;
use althing_address::certificates::{HOME_DOMAINS, is_home};
use althing_address::{Directory, Listener, OnChange};
use althing_operations::task::spawn;
use althing_protocol::{Result, SecretKey};
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use tokio_util::task::AbortOnDropHandle;

/// This node's client-facing addresses, host names and certificate.
pub(crate) struct Reach {
    pub(crate) port: u16,
    /// Host names accepted in requests, in lower case.
    pub(crate) names: BTreeSet<String>,
    /// `HOST:PORT` for remote HTTPS clients, or `None` if the node is only reachable locally.
    pub(crate) address: Option<String>,
    pub(crate) tls: Option<Arc<Tls>>,
    _renewal: Option<AbortOnDropHandle<()>>,
}

/// Properties of the connection that a request arrived on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConnectionInfo {
    pub(crate) is_encrypted: bool,
    /// Whether the client runs on this machine.
    pub(crate) is_from_here: bool,
    /// The local address that the client connected to.
    pub(crate) local: IpAddr,
}

impl Reach {
    /// Sets up the names and certificate for a node bound to `listening`.
    pub(crate) fn open(
        dir: &Path,
        settings: &Settings,
        listening: SocketAddr,
        node: SecretKey,
    ) -> Result<Self> {
        let http = &settings.http;
        let own = own_addresses(listening.ip());
        let s3 = settings.s3.listen.0.map(|listen| listen.ip());
        // The HTTP and S3 ports share one certificate.
        let is_encrypted = http.is_encrypted() || s3.is_some_and(|ip| !ip.is_loopback());
        let host = labels::host_name().map(|name| name.to_ascii_lowercase());
        // On loopback, the machine's network names are not needed.
        let at_home = host.as_deref().filter(|_| is_encrypted);
        let names = names(at_home, &http.names.0);
        let address = (!listening.ip().is_loopback()).then(|| {
            let advertised = settings.peers.advertise.rsplit_once(':').map(|(host, _)| host);
            address(&http.names.0, &own, advertised, host.as_deref(), listening.port())
        });
        let tls = is_encrypted.then(|| {
            let own = own.iter().copied().chain(s3.into_iter().flat_map(own_addresses));
            let own = own.map(|ip| ip.to_string()).chain(["localhost".to_owned()]);
            let certified: BTreeSet<_> = names.iter().cloned().chain(own).collect();
            Tls::open(http, dir, certified.into_iter().collect(), node).map(Arc::new)
        });
        let tls = tls.transpose()?;
        let _renewal = tls.clone().map(|tls| AbortOnDropHandle::new(spawn(tls.renew())));
        Ok(Self { port: listening.port(), names, address, tls, _renewal })
    }

    /// Returns the listener details published to other members, or `None` if the node is only reachable locally.
    pub(crate) fn listener(
        &self,
        settings: &Settings,
        address: SocketAddr,
        s3: Option<SocketAddr>,
    ) -> Option<Listener> {
        let tls = Arc::clone(self.address.as_ref().and(self.tls.as_ref())?);
        let own = own_addresses(address.ip()).into_iter().filter(|ip| !ip.is_loopback());
        let beyond_home = settings.http.names.0.first().filter(|name| !is_home(&name.host));
        let is_self_made = tls.current().authority.is_some();
        let certify: OnChange = Arc::new(move |directory: &Directory| tls.follow(directory));
        Some(Listener {
            address,
            hosts: self.names.iter().cloned().chain(own.map(|ip| ip.to_string())).collect(),
            s3_port: s3.filter(|s3| !s3.ip().is_loopback()).map(|s3| s3.port()),
            given_address: beyond_home.map(|name| name.address(self.port)),
            may_announce: settings.http.announce,
            certify: is_self_made.then_some(certify),
        })
    }

    /// Returns a URL for this node that works for the client on this connection.
    pub(crate) fn url(&self, way: &ConnectionInfo) -> String {
        match (&self.address, way.is_from_here) {
            (Some(address), false) => format!("https://{address}"),
            _ => format!("http://127.0.0.1:{}", self.port),
        }
    }

    /// Whether a request's `host` is this node. Names whose DNS someone else may control are rejected: through such a
    /// name, any web page could reach any machine that the browser can reach.
    pub(crate) fn is_own(&self, host: &str, way: &ConnectionInfo) -> bool {
        let standard = if way.is_encrypted { 443 } else { 80 };
        let Some((name, port)) = split(host, standard) else { return false };
        if let Ok(address) = name.parse::<IpAddr>() {
            let is_here = address.is_loopback() || address.to_canonical() == way.local;
            return (is_here && port == self.port) || self.names.contains(&name);
        }
        (name == "localhost" && port == self.port) || self.names.contains(&name)
    }
}

/// Splits a `Host` header into host and port. Lower-cases the host and strips IPv6 brackets.
pub(crate) fn split(host: &str, standard: u16) -> Option<(String, u16)> {
    let (name, port) = match host.rsplit_once(':') {
        Some((name, digits)) if !host.ends_with(']') => {
            let is_number = digits.bytes().all(|b| b.is_ascii_digit());
            (name, is_number.then(|| digits.parse().ok())??)
        }
        _ => (host, standard),
    };
    let bare = match name.strip_prefix('[').and_then(|name| name.strip_suffix(']')) {
        Some(bare) => bare,
        None if name.contains(':') => return None,
        None => name,
    };
    Some((bare.to_ascii_lowercase(), port))
}

/// This machine's names on the home network, and those that the owner configured.
fn names(host: Option<&str>, given: &[Name]) -> BTreeSet<String> {
    let is_name =
        |host: &&str| host.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'.');
    let host = host.filter(|host| !host.is_empty()).filter(is_name);
    let at_home = host.into_iter().flat_map(|host| {
        // The host name may be fully qualified.
        let short = host.split('.').next().unwrap_or(host);
        let under = HOME_DOMAINS.map(|domain| format!("{short}.{domain}"));
        under.into_iter().chain([short.to_owned()])
    });
    at_home.chain(given.iter().map(|name| name.host.clone())).collect()
}

/// The addresses of this machine at which the node listens.
fn own_addresses(listening: IpAddr) -> Vec<IpAddr> {
    if !listening.is_unspecified() {
        return vec![listening];
    }
    let found = if_addrs::get_if_addrs().unwrap_or_else(|error| {
        tracing::warn!(%error, "the addresses of this machine are not known: set http.names");
        Vec::new()
    });
    let is_used = |address: &IpAddr| match address {
        IpAddr::V4(address) => !address.is_link_local(),
        IpAddr::V6(address) => listening.is_ipv6() && !address.is_unicast_link_local(),
    };
    let mut found: Vec<_> = found.iter().map(if_addrs::Interface::ip).filter(is_used).collect();
    // People read and type IPv4 addresses more easily.
    found.sort_by_key(|address| (address.is_loopback(), address.is_ipv6()));
    found
}

/// The advertised address: the configured one, or else the one most likely to work.
fn address(
    given: &[Name],
    own: &[IpAddr],
    advertised: Option<&str>,
    host: Option<&str>,
    port: u16,
) -> String {
    if let Some(name) = given.first() {
        return name.address(port);
    }
    match (advertised, own.iter().find(|own| !own.is_loopback()), host) {
        (Some(advertised), _, _) => format!("{advertised}:{port}"),
        (None, Some(own), _) => SocketAddr::new(*own, port).to_string(),
        (None, None, host) => format!("{}:{port}", host.unwrap_or("localhost")),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Builds a fixture for a node named `pi`.
    pub(crate) fn reach(port: u16) -> Reach {
        let given = [Name { host: "pi.example.org".into(), port: None }];
        let names = names(Some("pi.fritz.box"), &given);
        Reach { port, names, address: None, tls: None, _renewal: None }
    }

    /// Builds a fixture for a connection to `local`.
    pub(crate) fn way(local: &str, is_encrypted: bool) -> ConnectionInfo {
        ConnectionInfo { is_encrypted, is_from_here: true, local: local.parse().unwrap() }
    }

    #[test]
    fn host_check_on_a_loopback_node() {
        let reach = reach(3000);
        let way = way("127.0.0.1", false);
        for own in
            ["127.0.0.1:3000", "localhost:3000", "LOCALHOST:3000", "[::1]:3000", "127.0.0.9:3000"]
        {
            assert!(reach.is_own(own, &way), "{own}");
        }
        for foreign in [
            "",
            ":3000",
            "evil.example",
            "evil.example:3000",
            "127.0.0.1",
            "localhost",
            "[::1]",
            "127.0.0.1:3001",
            "localhost:03000x",
            "localhost:+3000",
            "localhost.evil.example:3000",
            "127.0.0.1.evil:3000",
            "192.168.1.4:3000",
            "[::2]:3000",
            "::1:3000",
            "0.0.0.0:3000",
            "localhost:3000:3000",
            "user@localhost:3000",
            "pi.fritz.box:3000",
        ] {
            assert!(!reach.is_own(foreign, &way), "{foreign}");
        }
        let reach = self::reach(80);
        assert!(["localhost", "[::1]", "127.0.0.1"].iter().all(|host| reach.is_own(host, &way)));
    }

    #[test]
    fn host_check_on_a_networked_node() {
        let reach = reach(3000);
        let way = way("192.168.1.4", true);
        for own in ["192.168.1.4:3000", "pi:3000", "Pi.Lan:3000", "pi.local", "pi.example.org:8443"]
        {
            assert!(reach.is_own(own, &way), "{own}");
        }
        for foreign in ["192.168.1.5:3000", "192.168.1.4", "pi.example.com", "x.pi.lan:3000"] {
            assert!(!reach.is_own(foreign, &way), "{foreign}");
        }
    }

    #[test]
    fn a_reachable_address_is_advertised() {
        let own = ["192.168.1.4", "fd00::4", "127.0.0.1"].map(|ip| ip.parse().unwrap());
        let given = [Name { host: "pi.example.org".into(), port: Some(8443) }];
        assert_eq!(address(&given, &own, Some("pi.lan"), None, 3000), "pi.example.org:8443");
        assert_eq!(address(&[], &own, Some("pi.lan"), None, 3000), "pi.lan:3000");
        assert_eq!(address(&[], &own, None, Some("pi"), 3000), "192.168.1.4:3000");
        assert_eq!(address(&[], &own[1..], None, Some("pi"), 3000), "[fd00::4]:3000");
        assert_eq!(address(&[], &own[2..], None, Some("pi"), 3000), "pi:3000");
    }
}
