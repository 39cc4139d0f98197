//! The host names of apps. Each app has its own, so that browsers keep it apart from the page and from other apps.

use crate::certificates::is_home;
use crate::names::{LABEL_BYTES_MAX, LOCAL, is_label};
use crate::{Directory, Member, Names};
use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

/// The limit of DNS.
const HOST_BYTES_MAX: usize = 253;

/// The label that stands for `app` in host names, as in `LABEL.localhost`.
pub fn app_label(app: &str) -> String {
    shortened(app.to_ascii_lowercase())
}

/// Cuts a label that is too long for DNS. A hash keeps it distinct.
fn shortened(label: String) -> String {
    if label.len() <= LABEL_BYTES_MAX {
        return label;
    }
    let hash = HEXLOWER.encode(&Sha256::digest(label.as_bytes())[..8]);
    let end = label.floor_char_boundary(LABEL_BYTES_MAX - hash.len());
    format!("{}{hash}", &label[..end])
}

fn is_host(host: &str) -> bool {
    host.len() <= HOST_BYTES_MAX && host.split('.').all(is_label)
}

impl Names {
    /// The hosts of `app`, with the mDNS name first, and without `LABEL.localhost`.
    ///
    /// In a home domain, the host is beside the realm's name, like `shop-home.local`, because many mDNS resolvers accept
    /// only two labels. Otherwise it is below the name, like `shop.example.org`: the CA that phones have installed
    /// covers nothing else, and `shop-example.org` may belong to a stranger.
    pub fn hosts_of_app(&self, app: &str) -> Vec<String> {
        let label = app_label(app);
        let host_for = |name: &String| match name.split_once('.') {
            Some((first, domain)) if is_home(name) => {
                format!("{}.{domain}", shortened(format!("{label}-{first}")))
            }
            _ => format!("{label}.{name}"),
        };
        self.all().map(host_for).filter(|host| is_host(host)).collect()
    }
}

impl Directory {
    /// Whether a member serves the page at `host`. No app may have such a host, or it could read the page's token.
    pub fn is_page_host(&self, host: &str) -> bool {
        self.names.has(host)
            || self.members.iter().flat_map(|member| member.hosts()).any(|own| own == host)
    }

    /// The mDNS host of `app` that only this member answers for, like `shop-2--home.local`. No resolver can have another
    /// member's address for it. No other app can have it, because an app's name never ends in a hyphen.
    pub fn spare_host(&self, app: &str) -> Option<String> {
        let realm = self.names.local.strip_suffix(LOCAL)?;
        let label = shortened(format!("{app}-{}--{realm}", self.me?));
        Some(format!("{label}{LOCAL}")).filter(|host| is_host(host))
    }

    /// Whether this member answers mDNS questions.
    pub fn is_answering(&self) -> bool {
        self.members.iter().any(|member| Some(member.id) == self.me && member.answers())
    }

    /// Says what makes `host` lead to `app`, if it derives from a name of the realm and no member answers for it.
    pub fn app_advice(&self, app: &str, host: &str) -> Option<String> {
        if !self.names.hosts_of_app(app).iter().any(|own| own == host) {
            return None;
        }
        if !host.ends_with(LOCAL) {
            return Some(format!(
                "{host} needs its own entry in the router's DNS, with the members' addresses"
            ));
        }
        (!self.members.iter().any(Member::answers)).then(|| {
            format!(
                "no member answers for {host}; `althing address` says why. To use the router's DNS instead, add \
                 house.lan and {}.lan there with the members' addresses, and run `althing address set house.lan`",
                shortened(format!("{app}-house"))
            )
        })
    }

    /// The hosts of all apps at this member, including the spare ones and `LABEL.localhost`.
    pub fn app_hosts(&self) -> Vec<String> {
        let mut hosts = Vec::new();
        for app in &self.apps {
            hosts.extend(self.names.hosts_of_app(app));
            hosts.extend(self.spare_host(app));
            hosts.push(format!("{}.localhost", app_label(app)));
        }
        hosts.retain(|host| is_host(host) && !self.is_page_host(host));
        hosts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_app_is_beside_a_home_name_and_below_a_public_one() {
        for (dns, host) in [
            ("house.lan", "shop-house.lan"),
            ("house.home.arpa", "shop-house.home.arpa"),
            ("home.arpa", "shop.home.arpa"),
            ("example.org", "shop.example.org"),
        ] {
            let names = Names::default().with(dns).unwrap();
            assert_eq!(names.hosts_of_app("shop"), ["shop-home.local", host]);
        }
    }

    #[test]
    fn long_names_get_distinct_hosts_and_malformed_ones_get_none() {
        let names = Names::default();
        let [one, other] = [1, 2].map(|last| names.hosts_of_app(&format!("a{last:062}")));
        assert_eq!((one.len(), other.len()), (1, 1));
        assert_ne!(one, other);
        assert!(names.hosts_of_app(&"ü".repeat(40)).is_empty());
    }
}
