//! The addresses at which clients reach this node, and how they verify its identity.
//!
//! One port accepts both plaintext and TLS. Plaintext is for local clients only: the node never reads a token that
//! crossed a network unencrypted. A hub's `/push` does not use a token, so it is exempt.

#[cfg(test)]
mod app_tests;
mod clock;
mod interfaces;
mod locator;
mod own;
mod realm;
mod tls;
mod validity;

pub(crate) use tls::{Certified, Tls};
pub(crate) use validity::Validity;

use crate::config::{Name, Settings};
use crate::labels;
use althing_address::certificates::{HOME_DOMAINS, is_home};
use althing_address::{Directory, HTTPS_LABEL, Listener, Location, OnChange};
use althing_operations::task::spawn;
use althing_protocol::{Result, SecretKey};
use locator::Locator;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

/// This node's client-facing addresses, host names and certificate.
pub(crate) struct Reach {
    pub(crate) port: u16,
    /// Host names accepted in requests, in lower case.
    pub(crate) names: BTreeSet<String>,
    /// The port that clients use, if the node is behind published ports.
    outer_port: Option<u16>,
    /// Whether local clients can use loopback. If the node is bound to one other address, they must use that.
    has_loopback: bool,
    /// `None` if the node is only reachable locally.
    location: Option<watch::Receiver<Location>>,
    pub(crate) tls: Option<Arc<Tls>>,
    _follower: Option<AbortOnDropHandle<()>>,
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
        let port = listening.port();
        let outer = settings.node.address.0.as_ref();
        let mut http = settings.http.clone();
        http.names.0.extend(outer.cloned());
        let s3 = settings.s3.listen.0.map(|listen| listen.ip());
        let is_on_network = !listening.ip().is_loopback();
        let is_encrypted = http.is_encrypted() || s3.is_some_and(|ip| !ip.is_loopback());
        let host = labels::host_name().map(|name| name.to_ascii_lowercase());
        // On loopback, the machine's network names are not needed.
        let at_home = host.as_deref().filter(|_| is_encrypted);
        let configured = configured(settings).filter(|_| is_on_network);
        let mut names = names(at_home, &http.names.0);
        names.extend(configured.as_ref().map(|name| name.host.clone()));

        let locator = Locator {
            listening,
            s3,
            names: names.clone(),
            configured: configured.map(|name| name.address(port)),
            host_name: host.unwrap_or_else(|| "localhost".to_owned()),
        };
        let first = locator.locate(None);
        let tls = is_encrypted.then(|| Tls::open(&http, dir, first.certified.clone(), node));
        let tls = tls.transpose()?.map(Arc::new);
        let (published, location) = watch::channel(first.location.clone());
        let follower = tls.clone().map(|tls| spawn(locator.follow(first, tls, published)));
        Ok(Self {
            port,
            names,
            outer_port: outer.map(|outer| outer.port.unwrap_or(port)),
            has_loopback: listening.ip().is_unspecified() || !is_on_network,
            location: is_on_network.then_some(location),
            tls,
            _follower: follower.map(AbortOnDropHandle::new),
        })
    }

    pub(crate) fn is_on_network(&self) -> bool {
        self.location.is_some()
    }

    /// Returns the current `HOST:PORT` for remote HTTPS clients, or `None` if the node is only reachable locally.
    pub(crate) fn address(&self) -> Option<String> {
        Some(self.location.as_ref()?.borrow().address.clone())
    }

    /// Behind published ports, only loopback counts as local, because a port forwarder may connect from the node's own
    /// address.
    pub(crate) fn classify(&self, way: ConnectionInfo) -> ConnectionInfo {
        let may_be_forwarded =
            self.outer_port.is_some() && self.has_loopback && !way.local.is_loopback();
        ConnectionInfo { is_from_here: way.is_from_here && !may_be_forwarded, ..way }
    }

    /// Returns the listener details published to other members, or `None` if the node is only reachable locally.
    pub(crate) fn listener(
        &self,
        settings: &Settings,
        address: SocketAddr,
        s3: Option<SocketAddr>,
    ) -> Option<Listener> {
        let location = self.location.clone()?;
        let tls = self.tls.clone()?;
        let beyond_home = settings.http.names.0.first().filter(|name| !is_home(&name.host));
        let given = settings.node.address.0.as_ref().or(beyond_home);
        let is_self_made = tls.current().authority.is_some();
        let expiry = Arc::clone(&tls);
        let certify: OnChange = Arc::new(move |directory: &Directory| tls.follow(directory));
        Some(Listener {
            address,
            outer_port: self.outer_port,
            location,
            s3_port: s3.filter(|s3| !s3.ip().is_loopback()).map(|s3| s3.port()),
            given_address: given.map(|name| name.address(self.port)),
            may_announce: settings.http.announce,
            certify: is_self_made.then_some(certify),
            expiry,
        })
    }

    /// Returns a URL for this node that works for the client on this connection.
    pub(crate) fn url(&self, way: &ConnectionInfo) -> String {
        match (self.address(), way.is_from_here) {
            (Some(address), false) => format!("https://{address}"),
            _ => format!("http://127.0.0.1:{}", self.port),
        }
    }

    /// Whether a request's `host` is this node. Names whose DNS someone else may control are rejected: through such a
    /// name, any web page could reach any machine that the browser can reach.
    pub(crate) fn is_own(&self, host: &str, way: &ConnectionInfo) -> bool {
        let standard = if way.is_encrypted { 443 } else { 80 };
        let Some((name, port)) = split(host, standard) else { return false };
        let is_here = match name.parse::<IpAddr>() {
            Ok(address) => address.is_loopback() || address.to_canonical() == way.local,
            Err(_) => name == "localhost",
        };
        let is_own_port = port == self.port || Some(port) == self.outer_port;
        (is_here && is_own_port) || self.names.contains(&name)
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

/// The address for clients, if the settings determine it.
fn configured(settings: &Settings) -> Option<Name> {
    let label = settings.node.labels.get(HTTPS_LABEL).and_then(|label| Name::read(label).ok());
    let for_peers = Name::read(&settings.peers.advertise).ok();
    label
        .or_else(|| settings.node.address.0.clone())
        .or_else(|| settings.http.names.0.first().cloned())
        .or_else(|| Some(Name { port: None, ..for_peers? }))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Builds a fixture for a node named `pi`.
    pub(crate) fn reach(port: u16) -> Reach {
        let given = [Name { host: "pi.example.org".into(), port: None }];
        let names = names(Some("pi.fritz.box"), &given);
        Reach {
            port,
            names,
            outer_port: None,
            has_loopback: true,
            location: None,
            tls: None,
            _follower: None,
        }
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

    #[tokio::test]
    async fn the_published_address_is_accepted_as_host() {
        let mut text = String::new();
        for (setting, expected) in [
            ("http.listen = '172.17.0.2:3000'", "172.17.0.2:3000"),
            ("peers.advertise = '192.168.1.4:3001'", "192.168.1.4:3000"),
            ("http.names = 'pi.example.org:8443'", "pi.example.org:8443"),
            ("node.address = '[fd00::4]:8300'", "[fd00::4]:8300"),
        ] {
            text = format!("{text}\n{setting}");
            let settings: Settings = toml::from_str(&text).unwrap();
            let dir = tempfile::tempdir().unwrap();
            let key = SecretKey::from_seed(&[1; 32]);
            let reach = Reach::open(dir.path(), &settings, settings.http.listen, key).unwrap();
            assert_eq!(reach.address().unwrap(), expected);
            assert!(reach.is_own(expected, &way("172.17.0.2", true)), "{expected}");
        }
    }

    #[test]
    fn behind_published_ports_only_loopback_is_local() {
        let forwarded = way("10.0.2.100", false);
        assert!(reach(3000).classify(forwarded).is_from_here);
        let reach = Reach { outer_port: Some(8300), ..reach(3000) };
        assert!(!reach.classify(forwarded).is_from_here);
        assert!(reach.classify(way("127.0.0.1", false)).is_from_here);
    }
}
