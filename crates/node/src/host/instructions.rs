//! Guards the instructions that enter the log through this node, whether the client or the node has signed them.

use super::Host;
use crate::callers::revoked;
use crate::futile;
use crate::mounts;
use crate::removal::{self, Removals};
use crate::revocation;
use althing_capsules::Capsules;
use althing_capsules::spelling::{check_keys, may_miss_private_folder, may_reject_keys};
use althing_operations::Caller;
use althing_operations::memory::{BUDGET, Share};
use althing_protocol::{Batch, PublicKey, Result, capsules::MOUNTS, v1, verify};
use futures::FutureExt;
use memchr::memmem;
use prost::Message;

/// The fields of an envelope's body that are needed before it is verified.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Head {
    #[prost(bytes = "vec", tag = "2")]
    author: Vec<u8>,
    #[prost(uint64, tag = "3")]
    pub(crate) session: u64,
    #[prost(uint64, tag = "4")]
    pub(crate) sequence: u64,
    /// Decoded only to count the payloads.
    #[prost(message, repeated, tag = "5")]
    payloads: Vec<()>,
}

/// What remains to be done around instructions that have passed the checks.
pub(super) struct Guards<'a> {
    capsules: &'a Capsules,
    removals: Option<Removals>,
}

impl Guards<'_> {
    pub(super) async fn around(
        self,
        submit: impl Future<Output = Result<Vec<v1::Outcome>>> + Send,
    ) -> Result<Vec<v1::Outcome>> {
        match self.removals {
            Some(removals) => removals.around(self.capsules, submit).boxed().await,
            None => submit.await,
        }
    }
}

impl Host {
    /// Submits a signed envelope, subject to the rate limit of `caller`.
    pub(crate) async fn accept_envelope(
        &self,
        caller: &Caller,
        envelope: v1::Envelope,
        head: Option<&Head>,
    ) -> Result<Vec<v1::Outcome>> {
        let run = async {
            let _permit = self.admission.requests.take()?;
            let author = head.and_then(|head| PublicKey::try_from(head.author.as_slice()).ok());
            // An envelope without an author is charged to the caller. The realm reports the error.
            let author = author.unwrap_or(caller.key);
            let cost = head.map_or(1, |head| head.payloads.len().max(1));
            self.rate(caller, &author, cost)?;
            // A token's holder can derive its key, and could sign with it while authenticating with another token.
            let (grants, now_us) = self.realm.grants()?;
            if grants
                .token_end_us(&grants.person_of(&author))
                .is_some_and(|end_us| end_us <= now_us)
            {
                return Err(revoked(&author.to_string()));
            }
            let Some(batch) = self.guarded_batch(&envelope, &grants.person_of(&author))? else {
                return self.realm.submit(envelope).await;
            };
            let guards =
                self.guards(grants.person_of(&batch.author), &batch.instructions).boxed().await?;
            guards.around(self.realm.submit(envelope)).await
        };
        self.metrics.observe("submit", run).await
    }

    /// Decodes the batch of `person` if it may contain an instruction that needs checking. The realm rejects malformed or
    /// forged envelopes later.
    fn guarded_batch(&self, envelope: &v1::Envelope, person: &PublicKey) -> Result<Option<Batch>> {
        // Fast path: a substring search rules out nearly all envelopes without decoding them.
        let words = [removal::METHOD, revocation::METHOD, "grant", "role_add", MOUNTS];
        let has_word =
            words.iter().any(|word| memmem::find(&envelope.body, word.as_bytes()).is_some());
        if !has_word && !may_reject_keys(&self.realm.privacy()?) {
            return Ok(None);
        }
        let Ok(batch) = Batch::decode(envelope) else { return Ok(None) };
        // Like a denial, this error reveals only that a folder is private, so the signature need not be verified.
        check_keys(&self.realm, &batch.instructions)?;
        let is_guarded =
            has_word || may_miss_private_folder(&self.realm, person, &batch.instructions)?;
        Ok((is_guarded && verify(envelope, &batch.author).is_ok()).then_some(batch))
    }

    /// Checks `instructions` for what the log cannot know. [`Self::guarded_batch`] must find every instruction that matters here.
    pub(super) async fn guards(
        &self,
        author: PublicKey,
        instructions: &[v1::Instruction],
    ) -> Result<Guards<'_>> {
        let capsules = &self.features.capsules;
        revocation::check(&self.realm, &author, instructions).await?;
        futile::check(&self.realm, &self.registry, instructions)?;
        mounts::check(&self.realm, &author, instructions).await?;
        capsules.check_spelling(&author, instructions).await?;
        Ok(Guards { capsules, removals: Removals::among(author, instructions) })
    }
}

/// Waits for the memory to check an envelope and to pass it on, which makes several copies.
pub(crate) async fn memory_for_envelope(bytes: usize) -> Result<Share> {
    BUDGET.take(4 * bytes).await
}

pub(crate) fn head(envelope: &v1::Envelope) -> Option<Head> {
    Head::decode(envelope.body.as_slice()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{RealmId, SecretKey, sign, sys};

    #[test]
    fn the_head_decodes_from_an_envelope_body() {
        let key = SecretKey::from_seed(&[7; 32]);
        let batch = Batch {
            realm: RealmId([1; 32]),
            author: key.public(),
            session: 5,
            sequence: 9,
            instructions: vec![sys::put("a", "b"); 3],
        };
        let head = head(&sign(&key, batch)).unwrap();
        assert_eq!(head.author, key.public().0);
        assert_eq!((head.session, head.sequence, head.payloads.len()), (5, 9, 3));
    }
}
