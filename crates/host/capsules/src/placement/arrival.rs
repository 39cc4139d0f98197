//! Placement for incoming puts. It is decided before the first chunk is stored, to avoid writing data twice.

use super::{CapsuleFacts, Decisions, Draw, Placed};
use crate::{Attributes, Body, target::Target};
use althing_chunks::{chunk::Packing, limits::check_size, tasks::turn};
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

/// Maximum bytes buffered before placing a put of unknown size.
const FIRST_BYTES: usize = 4 << 20;
/// Length of the file prefix that seeds default placement. Files with equal prefixes land on the same members and can
/// share chunks.
const SEED_BYTES: usize = 64 << 10;
/// How long the leader's list of unresponsive members is cached.
const SILENCE_AGE_MAX: Duration = Duration::from_secs(1);

/// Metadata that a sender declares before the body, for placement programs. It is not verified against the body.
#[derive(Clone, Debug, Default)]
pub struct Announced {
    /// Expected body size in bytes.
    pub size: Option<u64>,
    /// Content type and metadata.
    pub attributes: Attributes,
    /// Multipart upload name, used to place all parts and the assembled file on the same members.
    pub upload: Option<String>,
}

impl Announced {
    /// Validates the declared size and attributes before the body is read.
    pub(crate) fn check(&self) -> Result<()> {
        self.size.map_or(Ok(()), check_size)?;
        self.attributes.check()
    }

    /// Generates a capsule UUID. Its first 8 bytes seed member selection.
    fn id(&self) -> Uuid {
        let mut bytes: [u8; 16] = rand::random();
        if let Some(upload) = &self.upload {
            bytes[..8].copy_from_slice(&Hash::of(upload.as_bytes()).0[..8]);
        }
        uuid::Builder::from_random_bytes(bytes).into_uuid()
    }
}

/// A put's placement decision and the capsule UUID it was made for.
#[derive(Clone)]
pub(crate) struct Plan {
    pub(crate) id: Uuid,
    pub(crate) placed: Placed,
    pub(crate) packing: Packing,
}

impl Decisions {
    /// Chooses a put's placement and hands back the full body. Its start may be buffered, so hold the permit until it
    /// is stored.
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
            path: target.path.to_string(),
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
            // Chunks are immutable, so use the program's cipher even if its layout cannot currently be satisfied.
            let policy = target.packing();
            let decision = placed.decision.as_ref();
            let packing = decision.map_or(policy, |decision| decision.packing(policy));
            Plan { id, placed, packing }
        });
        Ok((Some(place), plan, body))
    }

    /// Chooses members to store `new_bytes` based on free space. `failed` is the earlier plan if a placement program
    /// failed.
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

    /// Returns the unresponsive members. A stale result is harmless, as the data is moved later.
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
    // Truncate to `count`, so that placement does not depend on network framing.
    Ok((first.slice(..first.len().min(count)), stream::iter([Ok(first)]).chain(body).boxed()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collect;

    #[tokio::test]
    async fn first_bytes_peeks_up_to_the_limit_without_losing_data() {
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
