//! Checks ports and TLS certificates.

use super::{DAY_US, SECOND_US, as_sentence, date, diagnosis::Notes, members::Members, span};
use crate::{config::Settings, listen, reach::Validity};
use althing_address::{Address, PeerPort, Silence, Standing};
use althing_protocol::{Contact, Result};
use althing_realm::Realm;
use futures::future::join_all;
use std::{io::ErrorKind, net::TcpListener};

/// Minimum remaining certificate validity. Let's Encrypt and the node both renew 30 days before expiry, so less than
/// this means that renewal failed.
pub(super) const LEFT_US_MIN: u64 = 14 * DAY_US;

/// Checks that a stopped node could bind its configured addresses.
pub(super) fn at_rest(settings: &Settings) -> Notes {
    let mut notes = Notes::default();
    // Keep all listeners open, to detect two settings that use the same port.
    let mut bound = Vec::new();
    for (setting, address) in listen::addresses(settings) {
        match TcpListener::bind(address) {
            Ok(listener) => {
                bound.push(listener);
                notes.see(format!("{address} ({setting}) is free."));
            }
            Err(error) => {
                let remedy = match error.kind() {
                    ErrorKind::AddrNotAvailable => format!(
                        "This machine does not have that address. To listen on whichever address it has, run \
                         `althing config set {setting} 0.0.0.0:{}`.",
                        address.port()
                    ),
                    _ => format!(
                        "Stop the program that listens there, or run `althing config set {setting} ADDRESS`."
                    ),
                };
                let finding = format!("The node cannot listen on {address}: {error}.");
                notes.find(format!("port-{setting}"), finding, remedy, None);
            }
        }
    }
    notes
}

/// Dials every responding member, as [`PeerPort`] does on request. A node behind published ports leaves itself out,
/// because its host may not route it back.
pub(super) async fn running(
    realm: &Realm,
    settings: &Settings,
    port: u16,
    members: &Members,
) -> Notes {
    let mut notes = Notes::new(format!("The node listens for clients on port {port}."));
    let is_forwarded = settings.node.address.0.is_some();
    let wanted = members.answering().filter(|member| !is_forwarded || member.id != members.me);
    let dials = wanted.filter_map(|member| {
        let address = member.address.as_deref()?;
        let contact = Contact { address: address.to_owned(), key: member.key.parse().ok()? };
        Some(async move { (member.id, address, realm.probe_peer(contact).await) })
    });
    for (id, address, dialled) in join_all(dials).await {
        let name = members.name(id);
        match dialled {
            Ok(()) => notes.see(format!("{name} listens for members at {address}.")),
            Err(why) => notes.find(
                format!("member-{id}-port"),
                format!("This machine cannot reach {name}: {}", as_sentence(&why)),
                PeerPort::REMEDY,
                None,
            ),
        }
    }
    let hidden = members.all.iter().filter(|it| it.role == "voter" && it.address.is_none());
    if let [first, second, ..] = Vec::from_iter(hidden)[..] {
        let first = members.name(first.id);
        let second = members.name(second.id);
        notes.find(
            "voters-without-port",
            format!(
                "The voters {first} and {second} have no port, so neither can follow the other."
            ),
            "Set peers.listen on these machines.",
            None,
        );
    }
    notes
}

/// Records whether this node announces the realm's mDNS name, and has a certified address. Both are optional, so this
/// is never a finding.
pub(super) fn name(notes: &mut Notes, address: &Address) {
    let name = address.directory().names.local.clone();
    match address.standing() {
        Standing::Listening => notes.see(format!("It is finding out whether {name} is free.")),
        Standing::Answers { .. } => notes.see(format!("It answers for {name}.")),
        Standing::Silent(Silence::Loopback) => {
            notes.see("It listens on loopback, so it does not answer for the realm's name.");
        }
        Standing::Silent(why) => notes.see(format!("It does not answer for {name}: {why}.")),
    }
    if let Some(own) = address.uncertified_address() {
        notes.see(format!(
            "The realm's certificate does not cover {own}, so browsers warn there. Use a private IP address or a name \
             under .lan in node.address or http.names, or give the realm a name with `althing address set NAME`."
        ));
    }
}

/// The origin of a certificate, which decides the remedy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Maker {
    Owner,
    RunningNode,
    StoppedNode,
}

impl Maker {
    pub(super) fn of(settings: &Settings, node: Self) -> Self {
        if settings.http.certificate.as_os_str().is_empty() { node } else { Self::Owner }
    }

    fn remedy(self) -> &'static str {
        match self {
            Self::Owner => {
                "Put a valid certificate and its key into the files of http.certificate and \
                 http.certificate_key. A running node loads them within an hour."
            }
            Self::RunningNode => {
                "Check this machine's clock. If it is right, stop the node, run `althing doctor --accept-clock`, and \
                 start the node again: it renews its certificate."
            }
            Self::StoppedNode => {
                "Remove tls.toml from the data directory: the node makes a new certificate."
            }
        }
    }
}

pub(super) fn certificate(found: Result<Option<Validity>>, maker: Maker, now_us: u64) -> Notes {
    let mut notes = Notes::default();
    match found {
        Ok(Some(validity)) => dates(&mut notes, validity, maker, now_us),
        Ok(None) => notes.see("The node has no certificate. It needs none on loopback."),
        Err(error) => {
            let finding = format!("The certificate cannot be used: {}", as_sentence(&error));
            notes.find("certificate-unreadable", finding, maker.remedy(), None);
        }
    }
    notes
}

fn dates(notes: &mut Notes, validity: Validity, maker: Maker, now_us: u64) {
    let [from_us, until_us] =
        [validity.from_s, validity.until_s].map(|s| s.saturating_mul(SECOND_US));
    notes.see(format!("The certificate is valid from {} until {}.", date(from_us), date(until_us)));
    let (id, finding) = if now_us < from_us {
        let wait = span(from_us - now_us);
        (
            "certificate-early",
            format!("The certificate is not valid for another {wait}. Browsers refuse it."),
        )
    } else if until_us < now_us {
        let age = span(now_us - until_us);
        ("certificate-ended", format!("The certificate expired {age} ago. Browsers refuse it."))
    } else if until_us - now_us < LEFT_US_MIN {
        ("certificate-ends", format!("The certificate expires in {}.", span(until_us - now_us)))
    } else {
        return;
    };
    match maker {
        Maker::StoppedNode => notes.see("The next start renews it."),
        _ => notes.find(id, finding, maker.remedy(), None),
    }
}
