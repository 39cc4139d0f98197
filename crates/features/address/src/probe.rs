//! Has other members try this member's address for clients. A machine cannot see its own firewall or port forwarding.

pub(crate) mod alone;
pub(crate) mod peer_port;

use crate::Address;
use crate::certificates::{is_home, is_within};
use althing_client::{Bytes, Endpoint, Token};
use althing_context::note_error;
use althing_protocol::OFTEN_OFF;
use althing_protocol::{AccessToken, Contact, Error, Result};
use althing_realm::{PeerService, Realm};
use futures::future::BoxFuture;
use if_addrs::IfAddr;
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::{sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

/// The request is a [`Request`], and the response says whether the member was reached. Both are JSON. A member that
/// cannot tell returns an error.
pub(crate) const TOPIC: &str = "address";
const INTERVAL: Duration = Duration::from_secs(10);
/// The interval while there is no verdict.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const CONNECT_WAIT: Duration = Duration::from_secs(4);
const ANSWER_WAIT: Duration = Duration::from_secs(5);

/// Whether other machines reach a member at one of its addresses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reachability {
    /// No other member could tell, or browsers may reject the certificate.
    #[default]
    Unknown,
    /// Another member connected, and verified the member's key.
    Reachable,
    /// Every member that tried has failed, at least twice in a row.
    Unreachable,
}

impl Reachability {
    /// Whether there is no verdict.
    pub fn is_unknown(&self) -> bool {
        *self == Self::Unknown
    }
}

/// The result of probing one address.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Probed {
    pub(crate) address: String,
    pub(crate) reachability: Reachability,
}

/// Counts the rounds in a row that have failed.
#[derive(Default)]
struct Failures(u32);

impl Failures {
    /// Fewer may come from a machine that is busy, starting, or about to publish a new address.
    const LASTING: u32 = 3;
    const PAUSE: Duration = Duration::from_secs(3);

    /// Returns the verdict after one more round.
    fn note(&mut self, round: Reachability) -> Reachability {
        self.0 = if round == Reachability::Unreachable { self.0.saturating_add(1) } else { 0 };
        if (1..Self::LASTING).contains(&self.0) { Reachability::Unknown } else { round }
    }

    /// The time until the next round.
    fn pause(verdict: Reachability) -> Duration {
        if verdict == Reachability::Reachable { INTERVAL } else { Self::PAUSE }
    }
}

#[derive(Serialize, Deserialize)]
struct Request {
    member: u64,
    address: String,
}

/// Keeps this member's reachability up to date until cancelled.
pub(crate) async fn run(feature: &Address) {
    let mut witness = None;
    let mut previous = Probed::default();
    while let Some(address) = feature.own_address() {
        if let Err(error) = feature.renew_if_expired().await {
            note_error(&error);
        }
        let reachability = ask_members(&feature.node.realm, TOPIC, &address, &mut witness)
            .await
            .unwrap_or_default();
        let round = Probed { address: address.clone(), reachability };
        let reachability = match reachability {
            // A busy machine may miss one round.
            Reachability::Unreachable if round != previous => Reachability::Unknown,
            Reachability::Reachable if feature.has_expired_certificate() => Reachability::Unknown,
            verdict => verdict,
        };
        previous = round;
        feature.probed.send_replace(Probed { address, reachability });
        sleep(if reachability.is_unknown() { RETRY_PAUSE } else { INTERVAL }).await;
    }
}

/// Asks one member after another until one gets through. That `witness` is asked first the next time.
async fn ask_members(
    realm: &Realm,
    topic: &str,
    address: &str,
    witness: &mut Option<u64>,
) -> Result<Reachability> {
    let request = Request { member: realm.me(), address: address.to_owned() };
    let request = Bytes::from(serde_json::to_vec(&request).map_err(garbled)?);
    let mut others = realm.members()?;
    let is_often_off =
        others.iter().any(|it| it.id == realm.me() && it.labels().contains_key(OFTEN_OFF));
    others.retain(|member| member.id != realm.me());
    others.sort_by_key(|member| Some(member.id) != *witness);
    let mut verdict = Reachability::Unknown;
    for member in others {
        let asked = realm.ask_member(member.id, topic, request.clone(), ANSWER_WAIT);
        let Ok(Ok(answer)) = timeout(ANSWER_WAIT, asked).await else { continue };
        if serde_json::from_slice::<bool>(&answer).map_err(garbled)? {
            *witness = Some(member.id);
            return Ok(Reachability::Reachable);
        }
        // If either is a laptop, it may be away from home.
        if !is_often_off && !member.labels().contains_key(OFTEN_OFF) {
            verdict = Reachability::Unreachable;
        }
    }
    Ok(verdict)
}

impl PeerService for Address {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let request = serde_json::from_slice(&question).map_err(garbled)?;
            let is_reached = reaches(&self, request).await?;
            Ok(serde_json::to_vec(&is_reached).map_err(garbled)?.into())
        })
    }
}

/// Connects as the command line does, so that another program or another member at that address does not count.
async fn reaches(feature: &Address, Request { member, address }: Request) -> Result<bool> {
    // Clients learn the address from the state, so no other address is worth trying.
    let directory = feature.refresh().await?;
    let published = directory.members.iter().find(|it| it.id == member && it.address == address);
    let published = published.ok_or_else(|| unpublished(member))?;
    // The token only names the expected key. Its secret grants nothing.
    let contact = Contact { address, key: published.key };
    let token = AccessToken::new(&rand::random(), feature.node.realm.id(), vec![contact]);
    let endpoint = Endpoint::new(&published.url(), Token::new(&token.text()));
    let is_reached = matches!(timeout(CONNECT_WAIT, endpoint.get("/v1/identity")).await, Ok(Ok(_)));
    let is_forwarded = feature.listener.as_ref().is_some_and(|it| it.outer_port.is_some());
    if !is_reached {
        check_same_home(member, &published.address, is_forwarded)?;
    }
    Ok(is_reached)
}

fn unpublished(member: u64) -> Error {
    Error::unavailable(format!("member {member}: has not published that address yet; try again"))
}

/// Checks that this node's failure to reach `address` means something.
fn check_same_home(member: u64, address: &str, is_forwarded: bool) -> Result<()> {
    // Behind published ports, a node cannot see which network its host is on.
    if !is_forwarded && is_in_another_home(address, &subnets()) {
        return Err(Error::unavailable(format!(
            "member {member}: is on another private network; ask a member there"
        )));
    }
    Ok(())
}

/// Whether `address` is private and outside `subnets`. A failure to reach it says nothing about the phones there.
fn is_in_another_home(address: &str, subnets: &[(IpAddr, u8)]) -> bool {
    address.parse::<SocketAddr>().is_ok_and(|address| {
        is_home(&address.ip().to_string())
            && !subnets.iter().any(|&(own, bits)| is_within(address.ip(), own, bits))
    })
}

fn subnets() -> Vec<(IpAddr, u8)> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    Vec::from_iter(interfaces.iter().map(|it| match &it.addr {
        IfAddr::V4(own) => (it.ip(), own.prefixlen),
        IfAddr::V6(own) => (it.ip(), own.prefixlen),
    }))
}

fn garbled(error: serde_json::Error) -> Error {
    Error::invalid(format!("probe of an address: {error}; run the same version on all nodes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unbroken_run_of_failures_counts() {
        use Reachability::{Reachable, Unknown, Unreachable};
        let mut failures = Failures::default();
        for round in [Unreachable, Unreachable, Unknown, Unreachable, Unreachable] {
            assert_eq!(failures.note(round), Unknown);
        }
        assert_eq!(failures.note(Unreachable), Unreachable);
        assert_eq!(failures.note(Reachable), Reachable);
    }

    #[test]
    fn only_a_private_address_outside_the_subnets_is_in_another_home() {
        let subnets = [(IpAddr::from([192, 168, 1, 4]), 24)];
        for address in ["192.168.2.7:3000", "[fd00::7]:3000"] {
            assert!(is_in_another_home(address, &subnets), "{address}");
        }
        for address in ["192.168.1.7:3000", "203.0.113.7:3000", "pi.lan:3000"] {
            assert!(!is_in_another_home(address, &subnets), "{address}");
        }
    }
}
