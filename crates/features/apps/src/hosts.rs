//! Pairs each host of the page with a host for each app. Every redirect leads to one of these, never to a host that a
//! client named.

use althing_address::{Directory, app_label};
use althing_context::words::quoted;
use althing_protocol::{Error, Result};
use axum::http::{Uri, uri::Authority};
use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, SocketAddr};

const LOCALHOST: &str = "localhost";
/// The limit of DNS.
const LABEL_BYTES_MAX: usize = 63;

/// How clients reach this node.
pub struct Site {
    /// The address for clients on this machine.
    pub local: SocketAddr,
    /// The port for other clients, which differs behind published ports.
    pub outer_port: u16,
    /// Whether the node listens beyond loopback.
    pub is_on_network: bool,
    /// Whether the owner supplied the certificate.
    pub has_own_certificate: bool,
    /// All names at which this node serves the page.
    pub names: BTreeSet<String>,
    /// The entries of `http.names`, without IP addresses.
    pub configured: Vec<ConfiguredName>,
}

/// A name of this node or of its proxy. Apps are one level below it.
pub struct ConfiguredName {
    /// In lower case.
    pub host: String,
    /// The port, if the owner gave one.
    pub port: Option<u16>,
}

/// One host of an app.
#[derive(Clone, Debug)]
pub struct AppHost {
    /// The app's name.
    pub app: String,
    host: String,
    /// The host of the page that signs visitors in.
    page: String,
    port: Option<u16>,
}

/// An origin, displayed as browsers send it.
pub(crate) struct Origin {
    pub(crate) is_encrypted: bool,
    pub(crate) host: String,
    port: u16,
}

impl Origin {
    fn new(is_encrypted: bool, host: &str, port: Option<u16>) -> Self {
        let port = port.unwrap_or(standard_port(is_encrypted));
        Self { is_encrypted, host: host.to_ascii_lowercase(), port }
    }

    pub(crate) fn parse(text: &str) -> Result<Self> {
        let uri: Uri = text.parse().unwrap_or_default();
        match (uri.scheme_str(), uri.host()) {
            (Some(scheme @ ("http" | "https")), Some(host)) => {
                Ok(Self::new(scheme == "https", host, uri.port_u16()))
            }
            _ => Err(Error::invalid(format!(
                "origin {} is not a web address; use one like https://home.local:3000",
                quoted(text)
            ))),
        }
    }

    fn is_loopback(&self) -> bool {
        let ip = self.host.trim_matches(['[', ']']).parse::<IpAddr>();
        self.host == LOCALHOST || ip.is_ok_and(|ip| ip.is_loopback())
    }
}

fn standard_port(is_encrypted: bool) -> u16 {
    if is_encrypted { 443 } else { 80 }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_encrypted { "https" } else { "http" };
        write!(f, "{scheme}://{}", self.host)?;
        if self.port != standard_port(self.is_encrypted) {
            write!(f, ":{}", self.port)?;
        }
        Ok(())
    }
}

impl AppHost {
    /// Whether this is `NAME.localhost`, the only host that works without TLS.
    pub fn is_localhost(&self) -> bool {
        self.page == LOCALHOST
    }

    pub(crate) fn is_mdns(&self, directory: &Directory) -> bool {
        self.page == directory.names.local
    }

    /// The app's usual origin, if this is a spare host.
    pub(crate) fn usual_origin(&self, directory: &Directory) -> Option<Origin> {
        directory.spare_host(&self.app).filter(|spare| *spare == self.host)?;
        Some(Origin::new(true, directory.names.hosts_of_app(&self.app).first()?, self.port))
    }

    pub(crate) fn origin(&self, is_encrypted: bool) -> Origin {
        Origin::new(is_encrypted, &self.host, self.port)
    }
}

impl Site {
    /// Finds the app that `authority` stands for.
    pub(crate) fn recognise<'a>(
        &self,
        directory: &Directory,
        installed: impl Iterator<Item = &'a str>,
        authority: &Authority,
    ) -> Option<AppHost> {
        let host = authority.host().to_ascii_lowercase();
        let (label, _) = host.split_once('.').filter(|(it, _)| it.len() <= LABEL_BYTES_MAX)?;
        let of_app = |app: &str| self.hosts(directory, app).into_iter().find(|it| it.host == host);
        // A label of full length may be shortened, and then does not spell out the app's name.
        let mut shortened = installed.filter(|_| label.len() == LABEL_BYTES_MAX);
        let prefixes = label.rmatch_indices('-').map(|(end, _)| &label[..end]).chain([label]);
        // Two hyphens before the realm's name mark a spare host.
        let mut spelled = prefixes.filter(|app| !app.ends_with('-'));
        let found = shortened.find_map(of_app).or_else(|| spelled.find_map(of_app))?;
        // nginx passes the host on without its port.
        Some(AppHost { port: authority.port_u16().or(found.port), ..found })
    }

    /// The origin of `app` for a client that reaches the page at `page`.
    pub(crate) fn app_origin(
        &self,
        directory: &Directory,
        app: &str,
        page: Option<&Origin>,
    ) -> Result<Origin> {
        let hosts = self.hosts(directory, app);
        let beside = |page: &str, is_encrypted: bool, port: u16| {
            let found = hosts.iter().find(|it| it.page == page)?;
            Some(Origin::new(is_encrypted, &found.host, Some(port)))
        };
        let asked = page.and_then(|page| {
            if page.is_loopback() {
                return beside(LOCALHOST, page.is_encrypted, page.port);
            }
            let is_certified = directory.names.has(&page.host) || self.owner_certifies(page);
            beside(&page.host, true, page.port).filter(|_| page.is_encrypted && is_certified)
        });
        let port = directory.port().unwrap_or(self.outer_port);
        asked
            .or_else(|| beside(directory.names.dns.as_deref()?, true, port))
            .or_else(|| beside(&directory.names.local, true, port))
            .or_else(|| beside(LOCALHOST, false, self.local.port()))
            .ok_or_else(|| {
                Error::conflict(format!(
                    "the page uses all host names of the app {app}; install it under another name"
                ))
            })
    }

    /// This member's stand-in for `usual`. Only an mDNS host has one, since other clients may not resolve such names.
    pub(crate) fn spare_origin(
        &self,
        directory: &Directory,
        app: &str,
        usual: &Origin,
    ) -> Option<Origin> {
        let spare = directory.spare_host(app).filter(|_| directory.is_answering())?;
        let hosts = self.hosts(directory, app);
        let is_served =
            |host: &str| hosts.iter().any(|it| it.host == host && it.is_mdns(directory));
        (is_served(&usual.host) && is_served(&spare))
            .then(|| Origin::new(true, &spare, Some(self.outer_port)))
    }

    /// The origin of the page that signs in the visitors of `host`.
    pub(crate) fn page_origin(&self, host: &AppHost, is_encrypted: bool) -> Origin {
        // `althing page` opens the IP address, so the browser has its token there.
        let page = match self.local.ip() {
            _ if is_encrypted => host.page.clone(),
            IpAddr::V4(ip) => ip.to_string(),
            IpAddr::V6(ip) => format!("[{ip}]"),
        };
        Origin::new(is_encrypted, &page, host.port)
    }

    /// Whether browsers get the owner's certificate at `page`, from a proxy or from this node. The node's own
    /// certificates cover nothing below a configured name.
    fn owner_certifies(&self, page: &Origin) -> bool {
        self.has_own_certificate
            || !self.is_on_network
            || page.port != self.outer_port
            || self.configured.iter().any(|name| name.host == page.host && name.port.is_some())
    }

    fn hosts(&self, directory: &Directory, app: &str) -> Vec<AppHost> {
        let label = app_label(app);
        let pair = |host: String, page: &str, port: Option<u16>| AppHost {
            app: app.to_owned(),
            host,
            page: page.to_owned(),
            port,
        };
        let mut hosts = vec![pair(format!("{label}.{LOCALHOST}"), LOCALHOST, None)];
        if self.is_on_network {
            let of_realm = directory.names.hosts_of_app(app).into_iter().zip(directory.names.all());
            hosts.extend(of_realm.map(|(host, page)| pair(host, page, None)));
            let spare = directory.spare_host(app);
            hosts.extend(spare.map(|host| pair(host, &directory.names.local, None)));
        }
        for name in &self.configured {
            hosts.push(pair(format!("{label}.{}", name.host), &name.host, name.port));
        }
        // At a host of the page, an app could read the page's token.
        hosts.retain(|it| !self.names.contains(&it.host) && !directory.is_page_host(&it.host));
        hosts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn site() -> Site {
        Site {
            local: "127.0.0.1:3000".parse().unwrap(),
            outer_port: 3000,
            is_on_network: true,
            has_own_certificate: false,
            names: ["pi-home.local".to_owned()].into(),
            configured: vec![
                ConfiguredName { host: "proxy.test".into(), port: Some(8443) },
                ConfiguredName { host: "pi.test".into(), port: None },
            ],
        }
    }

    fn recognise(host: &str, installed: &str) -> Option<AppHost> {
        site().recognise(&Directory::default(), [installed].into_iter(), &host.parse().unwrap())
    }

    #[test]
    fn a_host_leads_to_its_app_and_its_page() {
        for (host, is_encrypted, page) in [
            ("My-Shop.localhost:3000", false, "http://127.0.0.1:3000"),
            ("my-shop.localhost:8300", true, "https://localhost:8300"),
            ("my-shop-home.local", true, "https://home.local"),
            ("my-shop.proxy.test", true, "https://proxy.test:8443"),
        ] {
            let found = recognise(host, "other").unwrap();
            assert_eq!(found.app, "my-shop");
            assert_eq!(site().page_origin(&found, is_encrypted).to_string(), page);
        }
        let long = "a".repeat(62);
        let hosts = Directory::default().names.hosts_of_app(&long);
        assert_eq!(recognise(&hosts[0], &long).unwrap().app, long);
    }

    #[test]
    fn no_app_gets_a_host_of_the_page_or_of_a_stranger() {
        for host in [
            "localhost",
            "home.local",
            "pi-home.local",
            "pi-proxy.test",
            "pi.a.localhost",
            "pi-2--home.local",
        ] {
            assert!(recognise(host, "pi").is_none(), "{host}");
        }
    }

    #[test]
    fn the_origin_of_the_page_selects_among_known_hosts() {
        for (page, expected) in [
            ("http://127.0.0.1:3000/", "http://shop.localhost:3000"),
            ("https://localhost:8300", "https://shop.localhost:8300"),
            ("https://home.local:8300", "https://shop-home.local:8300"),
            ("https://proxy.test:8443", "https://shop.proxy.test:8443"),
            ("https://pi.test:3000", "https://shop-home.local:3000"),
            ("https://192.0.2.7:3000", "https://shop-home.local:3000"),
            ("https://stranger.test", "https://shop-home.local:3000"),
        ] {
            let page = Origin::parse(page).unwrap();
            let origin = site().app_origin(&Directory::default(), "shop", Some(&page)).unwrap();
            assert_eq!(origin.to_string(), expected);
        }
        assert!(Origin::parse("javascript:alert(1)").is_err());
    }
}
