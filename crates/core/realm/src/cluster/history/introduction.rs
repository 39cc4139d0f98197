//! Reintroduces members to a node that was rolled back to before they joined, and would otherwise continue as a
//! separate realm.
//!
//! Each node issues every member a token (a pass) derived from the node's secret key. A member that the node no longer
//! recognises presents the pass to send it the member list.

use crate::{
    cluster::{ADDRESS_OVERRIDE_ENTRIES, kind, members, message, roster::hear_of_members},
    halt::internal,
    realm::Core,
};
use althing_protocol::{Error, PublicKey, Result};
use bytes::Bytes;
use prost::Message;
use std::{sync::Arc, time::Duration};

const ANSWER_WAIT: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Message)]
struct Introduction {
    #[prost(bytes = "vec", tag = "1")]
    pass: Vec<u8>,
    #[prost(message, required, tag = "2")]
    members: message::Members,
}

/// Derives the authentication token that this node issues to the member with `key`.
pub(super) fn pass(core: &Core, key: &PublicKey) -> Result<blake3::Hash> {
    let identity =
        core.cluster.identity.as_ref().ok_or_else(|| internal("this node has no key"))?;
    let mut hasher = blake3::Hasher::new_derive_key("althing member pass v1");
    Ok(hasher.update(&*identity.key.seed()).update(&core.id.0).update(&key.0).finalize())
}

/// Sends the member list to `member`, if it previously issued this node a pass.
pub(super) async fn introduce(core: &Core, member: u64) -> Result<()> {
    let pass = core.cluster.history.memory.get().passes.get(&member).cloned();
    let Some(pass) = pass else { return Ok(()) };
    let body = Introduction { pass, members: members(&core.store, &core.machine)? }.encode_to_vec();
    core.cluster.links.ask(member, kind::INTRODUCE, body.into(), ANSWER_WAIT).await.map(drop)
}

pub(crate) async fn accept_introduction(
    core: &Arc<Core>,
    from: &PublicKey,
    body: &[u8],
) -> Result<Bytes> {
    let Introduction { pass: shown, members: mut told } = message::read("introduction", body)?;
    // Comparing a `blake3::Hash` takes constant time.
    if pass(core, from)? != shown[..] {
        return Err(Error::denied(format!("key {from}: was never a member that this node knew")));
    }
    // While isolated, this node may have written a longer log than its peers and reused their member ids.
    let own = members(&core.store, &core.machine)?;
    told.members.retain(|it| own.members.iter().all(|known| known.id != it.id));
    told.as_of = told.as_of.max(own.as_of + ADDRESS_OVERRIDE_ENTRIES);
    hear_of_members(core, told).await.map(|()| Bytes::new())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{
        key,
        three::{end, found},
    };
    use althing_protocol::Kind;

    #[tokio::test(flavor = "multi_thread")]
    async fn pass_is_only_valid_for_the_key_it_was_issued_to() {
        let dir = tempfile::tempdir().unwrap();
        let realm = found(dir.path()).await;
        let [member, stranger] = [2, 3].map(|seed| key(seed).public());
        let genuine = pass(&realm.core, &member).unwrap().as_bytes().to_vec();
        for (from, pass, refusal) in [
            (member, genuine.clone(), None),
            (stranger, genuine, Some(Kind::Denied)),
            (stranger, Vec::new(), Some(Kind::Denied)),
        ] {
            let body = Introduction { pass, ..Introduction::default() }.encode_to_vec();
            let answer = accept_introduction(&realm.core, &from, &body).await;
            assert_eq!(answer.err().map(|error| error.kind), refusal);
        }
        end(realm).await;
    }
}
