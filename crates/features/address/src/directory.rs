//! A point-in-time view of the realm's names, reachable members and CA.

use crate::{
    authority::{Authority, Stored},
    certificates::is_home,
    names::{NAMES, Names},
    presence::{PRESENCES, Presence},
};
use althing_context::records::{self, Folder};
use althing_keys::Keyring;
use althing_protocol::{PublicKey, Result, check_address, v1};
use althing_realm::View;
use std::{cmp::Reverse, collections::BTreeSet};

/// The member label that holds the member's external HTTPS `HOST:PORT`.
pub const HTTPS_LABEL: &str = "https";

/// Where clients reach the realm.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Directory {
    /// The realm's names.
    pub names: Names,
    /// The members that listen on the network, voters first.
    pub members: Vec<Member>,
    /// The realm CA, or `None` if it does not exist yet or this node cannot decrypt it.
    pub authority: Option<Authority>,
    /// The names of the apps that this node serves.
    pub apps: BTreeSet<String>,
    /// This node's id, if it is one of `members`.
    pub(crate) me: Option<u64>,
    /// Whether the stored names failed to decode, in which case `names` holds the defaults.
    pub(crate) has_unreadable_names: bool,
}

/// A member that listens on the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The member's id.
    pub id: u64,
    /// The member's public key.
    pub key: PublicKey,
    /// `HOST:PORT`.
    pub address: String,
    /// `None` until the member has written its record.
    pub(crate) presence: Option<Presence>,
}

impl Member {
    /// `https://HOST:PORT`.
    pub fn url(&self) -> String {
        format!("https://{}", self.address)
    }

    pub(crate) fn answers(&self) -> bool {
        self.presence.as_ref().is_some_and(|presence| presence.answers)
    }

    pub(crate) fn hosts(&self) -> impl Iterator<Item = &String> {
        self.presence.iter().flat_map(|presence| &presence.hosts)
    }

    fn read(view: &View, member: &v1::Member) -> Result<Option<Self>> {
        let labels = member.labels();
        let Some(address) = labels.get(HTTPS_LABEL).filter(|it| check_address(it).is_ok()) else {
            return Ok(None);
        };
        let stored = Folder::<Presence>::new(PRESENCES).get(view, &member.id.to_string())?;
        Ok(Some(Self {
            id: member.id,
            key: PublicKey::try_from(member.key.as_slice())?,
            address: (*address).to_owned(),
            presence: stored.and_then(|entry| entry.record.ok()),
        }))
    }
}

impl Directory {
    /// Loads the directory from `view`. Blocking.
    pub(crate) fn read(keyring: &Keyring, view: &View, apps: BTreeSet<String>) -> Result<Self> {
        let names = match records::get::<Names>(view, NAMES)? {
            Some(entry) => entry.record.ok().filter(Names::are_sound),
            None => Some(Names::default()),
        };
        let mut all = keyring.realm().members()?;
        all.sort_by_key(|member| (!member.is_voter(), member.id));
        let members = all.iter().filter_map(|member| Member::read(view, member).transpose());
        let members: Vec<Member> = members.collect::<Result<_>>()?;
        // Ignore errors: the CA maintenance task reports them, and the node falls back to its own CA.
        let stored = names.as_ref().and_then(|names| Stored::read(keyring, view, names).ok());
        Ok(Self {
            me: members.iter().map(|member| member.id).find(|id| *id == keyring.realm().me()),
            members,
            authority: stored.and_then(|stored| stored.authority),
            apps,
            has_unreadable_names: names.is_none(),
            names: names.unwrap_or_default(),
        })
    }

    /// Returns the port for the realm's names, which is the most common one among members.
    pub fn port(&self) -> Option<u16> {
        let ports =
            || self.members.iter().filter_map(|it| Some((it.id, it.presence.as_ref()?.port)));
        let users = |port| ports().filter(|(_, other)| *other == port).count();
        ports().min_by_key(|&(id, port)| (Reverse(users(port)), id)).map(|(_, port)| port)
    }

    /// Returns member `id`'s position in the mDNS response order. S3 servers rank first, since S3 clients need one.
    pub(crate) fn rank(&self, id: u64) -> usize {
        let mut answering: Vec<_> = self.members.iter().filter(|it| it.answers()).collect();
        answering
            .sort_by_key(|member| member.presence.as_ref().is_none_or(|it| it.s3_port.is_none()));
        answering.iter().position(|member| member.id == id).unwrap_or(answering.len())
    }

    /// Returns the `HOST:PORT` for links. `own` is this node's configured address, which may be a proxy.
    pub(crate) fn address(&self, own: Option<&str>) -> Option<String> {
        let with_port = |name: &String| Some(format!("{name}:{}", self.port()?));
        let local = self.members.iter().any(Member::answers).then_some(&self.names.local);
        (self.names.dns.as_ref().and_then(with_port))
            .or_else(|| own.map(str::to_owned))
            .or_else(|| local.and_then(with_port))
            .or_else(|| Some(self.members.first()?.address.clone()))
    }

    /// Says how to get an address that survives a failure, if `origin` leads to only one of several members.
    pub fn failover_advice(&self, origin: &str) -> Option<String> {
        let member = self.members.iter().find(|member| member.url() == origin)?;
        (self.members.len() > 1 && self.names.dns.is_none()).then(|| {
            format!(
                "{origin} is the address of member {}, so a device that uses it stops while that machine is down. \
                 For a shared address, add a name with every member's address to the router's DNS, run \
                 `althing address set NAME`, and use that name on the device",
                member.id
            )
        })
    }

    /// Returns the `HOST:PORT` for S3 clients.
    pub(crate) fn s3_address(&self) -> Option<String> {
        let mut members = self.members.iter();
        let (member, port) = members.find_map(|it| Some((it, it.presence.as_ref()?.s3_port?)))?;
        let local = member.answers().then_some(&self.names.local);
        let host = match self.names.dns.as_ref().or(local) {
            Some(name) => name,
            None => member.address.rsplit_once(':')?.0,
        };
        Some(format!("{host}:{port}"))
    }

    /// Whether member `id` has a name or a published address that the realm's CA may certify.
    pub(crate) fn vouches_for(&self, id: u64) -> bool {
        let Some(member) = self.members.iter().find(|member| member.id == id) else { return false };
        let (host, _) = member.address.rsplit_once(':').unwrap_or_default();
        is_home(host.trim_matches(['[', ']'])) || member.answers() || self.names.dns.is_some()
    }

    /// Whether the origin `https://HOST:PORT` belongs to a member.
    pub fn is_origin(&self, host: &str, port: u16) -> bool {
        let address =
            if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        self.members.iter().any(|member| {
            let has_port = member.presence.as_ref().is_some_and(|it| it.port == port);
            let has_host = self.names.has(host) || member.hosts().any(|own| own == host);
            member.address.eq_ignore_ascii_case(&address) || (has_port && has_host)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn house(ports: &[u16]) -> Directory {
        let member = |(id, &port)| Member {
            id,
            key: PublicKey([1; 32]),
            address: format!("10.0.0.{id}:{port}"),
            presence: Some(Presence {
                hosts: vec![format!("m{id}.lan")],
                port,
                s3_port: None,
                answers: true,
            }),
        };
        Directory { members: (1..).zip(ports).map(member).collect(), ..Directory::default() }
    }

    #[test]
    fn links_use_the_realm_name_only_if_it_resolves() {
        assert_eq!(house(&[]).address(None), None);
        assert_eq!(house(&[3401, 3402]).address(None).unwrap(), "home.local:3401");
        let mut house = house(&[8080, 3000, 3000]);
        assert_eq!(house.address(None).unwrap(), "home.local:3000");
        assert_eq!(house.address(Some("proxy.example.org:443")).unwrap(), "proxy.example.org:443");
        house.members.iter_mut().flat_map(|it| &mut it.presence).for_each(|it| it.answers = false);
        assert_eq!(house.address(None).unwrap(), "10.0.0.1:8080");
        house.names.dns = Some("house.lan".into());
        assert_eq!(house.address(Some("pi.lan:3000")).unwrap(), "house.lan:3000");
    }

    #[test]
    fn s3_members_rank_first_for_mdns() {
        let mut house = house(&[3000; 3]);
        assert_eq!([1, 2, 3, 4].map(|id| house.rank(id)), [0, 1, 2, 3]);
        house.members[2].presence.as_mut().unwrap().s3_port = Some(9000);
        assert_eq!([1, 2, 3].map(|id| house.rank(id)), [1, 2, 0]);
        assert_eq!(house.s3_address().unwrap(), "home.local:9000");
    }

    #[test]
    fn the_ca_does_not_vouch_for_a_member_with_only_a_bare_or_public_name() {
        let mut house = house(&[3000]);
        house.members[0].presence = None;
        for (address, expected) in
            [("[fd00::7]:1", true), ("nas:1", false), ("a.example.org:1", false)]
        {
            house.members[0].address = address.into();
            assert_eq!(house.vouches_for(1), expected, "{address}");
        }
    }

    #[test]
    fn only_member_origins_are_accepted() {
        let house = house(&[3000, 3002]);
        for (host, port) in [("home.local", 3000), ("10.0.0.2", 3002), ("m1.lan", 3000)] {
            assert!(house.is_origin(host, port), "{host}");
        }
        for (host, port) in [("home.local", 8443), ("10.0.0.3", 3000), ("m1.lan", 3002)] {
            assert!(!house.is_origin(host, port), "{host}");
        }
    }

    #[test]
    fn a_member_publishes_only_its_own_spare_hosts() {
        let mut house = house(&[3000; 3]);
        house.apps = ["shop".to_owned()].into();
        house.me = Some(2);
        assert_eq!(house.app_hosts(), ["shop-home.local", "shop-2--home.local", "shop.localhost"]);
        assert!(house.is_answering());
        house.members[1].presence = None;
        assert!(!house.is_answering());
    }

    #[test]
    fn no_host_belongs_to_both_an_app_and_the_page() {
        let mut house = house(&[3000]);
        house.apps = ["pi".to_owned(), "shop".to_owned()].into();
        house.members[0].presence.as_mut().unwrap().hosts.push("pi-home.local".into());
        let hosts = house.app_hosts();
        assert_eq!(hosts, ["pi.localhost", "shop-home.local", "shop.localhost"]);
        assert!(!hosts.iter().any(|host| house.is_origin(host, 3000)));
    }

    #[test]
    fn an_app_host_that_nobody_answers_for_comes_with_advice() {
        let mut house = house(&[3000]);
        assert_eq!(house.app_advice("warm", "warm-home.local"), None);
        house.members[0].presence = None;
        assert!(house.app_advice("warm", "warm-home.local").unwrap().contains("warm-house.lan"));
        assert_eq!(house.app_advice("warm", "warm.localhost"), None);
        house.names.dns = Some("attic.lan".into());
        assert!(house.app_advice("warm", "warm-attic.lan").unwrap().contains("its own entry"));
    }

    #[test]
    fn the_address_of_one_among_several_members_comes_with_advice() {
        let first = "https://10.0.0.1:3000";
        assert_eq!(house(&[3000]).failover_advice(first), None);
        let house = house(&[3000; 3]);
        assert!(house.failover_advice(first).unwrap().contains("member 1"));
        assert_eq!(house.failover_advice("https://home.local:3000"), None);
    }
}
