//! Delegates model work to another member when this node cannot run it.
//!
//! An empty request queries a peer's offer. The peer returns `null` if it does not do this work, or `conflict` if it is
//! configured to but cannot. Texts and files are therefore only sent to members that can process them. Offers and
//! responses are JSON.

use althing_protocol::{Error, Kind, Result};
use althing_realm::Realm;
use bytes::Bytes;
use futures::{StreamExt, stream::FuturesUnordered};
use serde::{Serialize, de::DeserializeOwned};
use std::time::Duration;

/// Timeout for asking a member whether it offers the service.
const OFFER_WAIT: Duration = Duration::from_secs(5);

/// A client for a peer service offered by other members.
pub struct Others {
    /// The peer service's topic.
    pub topic: &'static str,
    /// The error message if no member does the work, including the fix.
    pub lack: &'static str,
}

impl Others {
    /// Asks all other members concurrently. Returns the first whose offer `is_preferred`, or else the first with any
    /// offer.
    ///
    /// # Errors
    /// Returns `conflict` if no member offers the service, or `unavailable` if a possible provider does not respond.
    pub async fn find<T: DeserializeOwned>(
        &self,
        realm: &Realm,
        is_preferred: impl Fn(&T) -> bool,
    ) -> Result<(u64, T)> {
        let members = realm.members()?.into_iter().map(|member| member.id);
        let others: Vec<u64> = members.filter(|id| *id != realm.me()).collect();
        if realm.observes() {
            return Err(Error::conflict(format!(
                "{}; an observer does not forward requests to members",
                self.lack
            )));
        }
        let ask = |id| async move {
            (id, self.ask::<Option<T>>(realm, id, Bytes::new(), OFFER_WAIT).await)
        };
        let mut answers: FuturesUnordered<_> = others.into_iter().map(ask).collect();
        let mut first = None;
        let mut silent = None;
        let mut hindered = None;
        while let Some((id, answer)) = answers.next().await {
            match answer {
                Ok(Some(offer)) if is_preferred(&offer) => return Ok((id, offer)),
                Ok(offer) => first = first.or(offer.map(|offer| (id, offer))),
                Err(error) if error.kind == Kind::Conflict => {
                    hindered = Some(error.at(format!("member {id}")));
                }
                Err(_) => silent = Some(id),
            }
        }
        first.ok_or_else(|| match silent {
            Some(id) => Error::unavailable(format!(
                "member {id} is not responding, and apart from that member {}",
                self.lack
            )),
            None => hindered.unwrap_or_else(|| Error::conflict(self.lack)),
        })
    }

    /// Sends a request to `member` and decodes the response.
    ///
    /// # Errors
    /// Returns the peer service's error, or `unavailable` if the `within` timeout expires.
    pub async fn ask<T: DeserializeOwned>(
        &self,
        realm: &Realm,
        member: u64,
        question: Bytes,
        within: Duration,
    ) -> Result<T> {
        decode(&realm.ask_member(member, self.topic, question, within).await?)
    }
}

/// Encodes a peer message as JSON.
///
/// # Errors
/// Returns `internal` if the value cannot be represented in JSON.
pub fn encode(value: &impl Serialize) -> Result<Bytes> {
    let failed = |error| Error::internal(format!("message for a member: {error}"));
    serde_json::to_vec(value).map(Bytes::from).map_err(failed)
}

/// Decodes a JSON message from another member.
///
/// # Errors
/// Returns `conflict` if the message does not deserialise as `T`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::conflict(format!(
            "message from a member: cannot be read ({error}); run the same version on all nodes"
        ))
    })
}
