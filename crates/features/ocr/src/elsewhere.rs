//! Finds a member that runs a model, for a node that does not.
//!
//! An empty request asks a peer service for its offer. A member that does not do the work answers `null`, and one that
//! should but cannot answers `conflict`. So a text or file is sent only to a member that has said it can use it. Offers
//! and answers are JSON.

use althing_protocol::{Error, Kind, Result};
use althing_realm::Realm;
use bytes::Bytes;
use futures::{StreamExt, stream::FuturesUnordered};
use serde::{Serialize, de::DeserializeOwned};
use std::time::Duration;

/// The timeout for a member's offer.
const OFFER_WAIT: Duration = Duration::from_secs(5);
/// The first semantics version whose binaries have peer services.
const SERVICES_SINCE: u32 = 2;

/// Finds and calls the members that do one kind of work.
pub struct Others {
    /// The topic of their peer services.
    pub topic: &'static str,
    /// The error message if no member does the work, including the fix.
    pub lack: &'static str,
}

impl Others {
    /// Asks all other members concurrently. Returns the first whose offer `is_preferred`, or else the first with any
    /// offer.
    ///
    /// # Errors
    /// `conflict` when no member does the work; `unavailable` when a member that might do it is silent.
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
        if !others.is_empty() && realm.grants()?.0.semantics() < SERVICES_SINCE {
            return Err(Error::conflict(format!(
                "{}; nodes forward requests to each other only after `althing semantics {SERVICES_SINCE}`",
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

    /// The answer of `member`.
    ///
    /// # Errors
    /// The errors of that member's peer service; `unavailable` when no answer comes `within` the time.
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

/// A question, an offer or an answer as bytes.
///
/// # Errors
/// `internal` for a value that JSON cannot hold.
pub fn encode(value: &impl Serialize) -> Result<Bytes> {
    let failed = |error| Error::internal(format!("message for a member: {error}"));
    serde_json::to_vec(value).map(Bytes::from).map_err(failed)
}

/// The value that another member has encoded.
///
/// # Errors
/// `conflict` when the bytes have another shape.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::conflict(format!(
            "message from a member: cannot be read ({error}); run the same version on all nodes"
        ))
    })
}
