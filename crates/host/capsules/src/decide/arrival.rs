//! The decision for a put. It comes before the first chunk is stored, so that no byte is written twice.

use super::{CapsuleFacts, Decisions, Draw, Placed};
use crate::{Attributes, Body, chunk::Packing, limits::check_size, put::Target, tasks::turn};
use althing_protocol::{Hash, Result};
use althing_realm::Freshness;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::OwnedSemaphorePermit;
use uuid::Uuid;

/// If the size is unknown, a put waits for this many bytes, or for the end.
const FIRST_BYTES: usize = 4 << 20;
/// Files that begin with the same bytes get the same members by default, so that they can share their chunks.
const SEED_BYTES: usize = 64 << 10;
/// How long the leader's list of unresponsive members is cached.
const SILENCE_AGE_MAX: Duration = Duration::from_secs(1);

/// Metadata that a sender declares before the body, for placement programs. It is not verified against the body.
#[derive(Clone, Debug, Default)]
pub struct Announced {
    /// The number of bytes to come.
    pub size: Option<u64>,
    /// The type and the metadata.
    pub attributes: Attributes,
    /// The parts of an upload and the assembled file share this name, and so get the same members.
    pub upload: Option<String>,
}

impl Announced {
    /// Checks the limits before the first byte.
    pub(crate) fn check(&self) -> Result<()> {
        self.size.map_or(Ok(()), check_size)?;
        self.attributes.check()
    }

    /// A new UUID. Its first half picks the members.
    fn id(&self) -> Uuid {
        let mut bytes: [u8; 16] = rand::random();
        if let Some(upload) = &self.upload {
            bytes[..8].copy_from_slice(&Hash::of(upload.as_bytes()).0[..8]);
        }
        uuid::Builder::from_random_bytes(bytes).into_uuid()
    }
}

/// The decision that a put followed, and the UUID for which the decision holds.
#[derive(Clone)]
pub(crate) struct Plan {
    pub(crate) id: Uuid,
    pub(crate) placed: Placed,
    pub(crate) packing: Packing,
}

impl Decisions {
    /// Also returns the complete body. Its first bytes may be buffered, so the caller holds the permit until it is
    /// stored.
    pub(crate) async fn plan(
        self: &Arc<Self>,
        target: &Target,
        known_size: Option<u64>,
        body: Body,
    ) -> Result<(Option<OwnedSemaphorePermit>, Option<Plan>, Body)> {
        let place = turn(&self.puts, "puts").await?;
        let (size, body) = match known_size {
            Some(size) => (size, body),
            None => first_bytes(body, FIRST_BYTES)
                .await
                .map(|(first, body)| (first.len() as u64, body))?,
        };
        let attributes = &target.announced.attributes;
        let capsule = CapsuleFacts {
            path: target.path.clone(),
            size,
            content_type: attributes.content_type(&target.path, &[]),
            labels: attributes.metadata.clone(),
            reads_a_day: 0,
        };
        let id = target.announced.id();
        let rule = target.rule.clone();
        let silent = self.silent().await;
        let placed = self.records.inspect_with(self, Freshness::Local, move |this, view| {
            let draw = Draw { seed: id, old: None, silent: &silent, by_size: true };
            Ok(this.decide(view, &rule, capsule, &this.records.nodes(view)?, draw))
        });
        let plan = placed.await?.map(|placed| {
            // Stored chunks never change. So the program's cipher holds even if its layout is impossible today.
            let policy = target.packing();
            let decision = placed.decision.as_ref();
            let packing = decision.map_or(policy, |decision| decision.packing(policy));
            Plan { id, placed, packing }
        });
        Ok((Some(place), plan, body))
    }

    /// Chooses the members for `new_bytes` by their room. `failed` is the plan of a program that gave no layout.
    pub(crate) async fn plan_default(
        &self,
        target: &Target,
        failed: Option<Plan>,
        new_bytes: u64,
        body: Body,
    ) -> Result<(Plan, Body)> {
        let id = target.announced.id();
        let packing = target.packing();
        let mut plan = failed.unwrap_or(Plan { id, placed: Placed::default(), packing });
        let (first, body) = first_bytes(body, SEED_BYTES).await?;
        let print =
            packing.print(&target.keys, &first).filter(|_| target.announced.upload.is_none());
        let seed = print.map_or(plan.id, Uuid::from_bytes);
        plan.placed.layout = Some(target.rooms.layout(seed, new_bytes, &self.silent().await));
        Ok((plan, body))
    }

    /// The members that do not answer now. A wrong list costs only a later move.
    pub(crate) async fn silent(&self) -> Vec<u64> {
        let mut known = self.silent.lock().await;
        if let Some((since, members)) = &*known
            && since.elapsed() < SILENCE_AGE_MAX
        {
            return members.clone();
        }
        let members: Vec<_> =
            self.records.realm.silences().await.unwrap_or_default().into_keys().collect();
        *known = Some((Instant::now(), members.clone()));
        members
    }
}

/// Peeks at up to `count` bytes. Returns them and the complete body.
async fn first_bytes(body: Body, count: usize) -> Result<(Bytes, Body)> {
    let mut body = body.fuse();
    let mut first = Vec::new();
    while first.len() < count
        && let Some(piece) = body.try_next().await?
    {
        first.extend_from_slice(&piece);
    }
    let first = Bytes::from(first);
    // How the network splits the body must not change the facts.
    Ok((first.slice(..first.len().min(count)), stream::iter([Ok(first)]).chain(body).boxed()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collect;

    #[tokio::test]
    async fn the_first_bytes_are_bounded_and_none_is_lost() {
        for length in [0, 5, FIRST_BYTES, FIRST_BYTES + 70_001] {
            let bytes: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
            let pieces: Vec<_> = bytes.chunks(60_000).map(|it| Ok(it.to_vec().into())).collect();
            let (first, body) =
                first_bytes(stream::iter(pieces).boxed(), FIRST_BYTES).await.unwrap();
            assert_eq!(first.len(), length.min(FIRST_BYTES));
            assert!(collect("body", body, length).await.unwrap() == bytes);
        }
    }
}
