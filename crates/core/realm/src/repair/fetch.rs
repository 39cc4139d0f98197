//! Fetches the state from another member.

use super::own::Own;
use crate::{
    blocking,
    cluster::{
        PartRequest, body_of,
        divergence::{self, ANSWER_WAIT},
        kind, peer,
        repair_source::Seed,
    },
    realm::Core,
    transfer::{Offer, Receiver},
};
use althing_log::SnapshotFile;
use althing_peers::{Peer, Peers};
use althing_protocol::{Contact, Error, PublicKey, Result, decode, realm_id, v1};
use bytes::Bytes;
use prost::Message;
use std::{collections::BTreeSet, path::PathBuf, time::Duration};

/// Timeout for a member's offer. The member may have to write the snapshot first.
const OFFER_WAIT: Duration = Duration::from_secs(600);
const PART_WAIT: Duration = Duration::from_secs(30);

/// A member that offers a state from which this node's log can continue.
pub(super) struct Source<'a> {
    peers: &'a Peers,
    own: &'a Own,
    peer: Peer,
    pub(super) member: u64,
    pub(super) genesis: Vec<u8>,
    pub(super) offer: Offer,
    members: Vec<v1::Member>,
}

impl<'a> Source<'a> {
    /// Finds the first member that offers a usable snapshot.
    pub(super) async fn find(
        peers: &'a Peers,
        own: &'a Own,
        contacts: &[Contact],
    ) -> Result<Source<'a>> {
        let mut refused = Vec::new();
        for peer in candidates(own, contacts) {
            let address = peer.address.clone();
            match Self::ask(peers, own, peer).await {
                Ok(source) => return Ok(source),
                Err(error) => {
                    tracing::warn!(address, %error, "a member refused to send its state");
                    refused.push(format!("{address}: {}", error.message));
                }
            }
        }
        Err(Error::unavailable(match refused.is_empty() {
            true => {
                "no other member is known here; name one with --from KEY@HOST:PORT, as `althing \
                     members --json` shows it on another node"
                    .into()
            }
            false => format!("no other member sent its state: {}", refused.join("; ")),
        }))
    }

    async fn ask(peers: &'a Peers, own: &'a Own, peer: Peer) -> Result<Source<'a>> {
        let answer = peers.call(&peer, &own.realm, kind::SEED, Bytes::new(), OFFER_WAIT).await?;
        let Seed { genesis, offer, members } = decode("offer of a state", &answer)?;
        let found = realm_id(&genesis);
        if found != own.realm {
            return Err(Error::denied(format!("it offers the state of realm {found}")));
        }
        let offer = Offer::decode(&offer)?;
        let current = |key: &PublicKey| {
            members.iter().find(|member| member.is_current() && member.key == key.0)
        };
        let member = current(&peer.key).map_or(0, |member| member.id);
        let me = current(&own.key).filter(|me| me.id == own.log.node).ok_or_else(|| {
            Error::conflict(format!(
                "this node's key {} is not the key of member {}, or that membership has ended; run \
                 `althing join` with an empty data directory",
                own.key, own.log.node
            ))
        })?;
        // The state must reach the beginning of this node's log, and must include this member's join.
        let first = own.log.first.max(me.joined + 1);
        if offer.applied.index + 1 < first {
            return Err(Error::conflict(format!(
                "its state is at entry {}, but this node needs entry {} or later; try again in a few minutes",
                offer.applied.index,
                first - 1
            )));
        }
        Ok(Self { peers, own, peer, member, genesis, offer, members })
    }

    /// The voters other than the source and this node.
    fn witnesses(&self) -> impl Iterator<Item = &v1::Member> {
        let others = move |member: &&v1::Member| {
            member.is_voter() && member.id != self.member && member.id != self.own.log.node
        };
        self.members.iter().filter(others)
    }

    /// Verifies the snapshot's chain hashes with the other voters.
    ///
    /// # Errors
    /// `conflict` unless most nodes that have the hashes agree with the source.
    pub(super) async fn confirm(&self) -> Result<()> {
        let asked = self.witnesses().map(|voter| async move {
            let answer = self.chains_of(voter).await;
            (voter.id, answer.and_then(|bytes| divergence::answer(&bytes)))
        });
        let answers = futures::future::join_all(asked).await;
        divergence::judge(&self.offer.applied, self.member, answers)
    }

    async fn chains_of(&self, voter: &v1::Member) -> Result<Bytes> {
        let peer = peer(voter)
            .ok_or_else(|| Error::unavailable(format!("member {}: has no address", voter.id)))?;
        let question = body_of(self.offer.applied.index);
        self.peers.call(&peer, &self.own.realm, kind::FINGERPRINT, question, ANSWER_WAIT).await
    }

    /// Downloads the snapshot, resuming any partial transfer.
    pub(super) async fn fetch(&self, progress: impl Fn(u64, u64) + Send) -> Result<SnapshotFile> {
        let genesis = self.genesis.clone();
        let offer = self.offer.clone();
        download(self.peers, &self.peer, self.own.dir.clone(), genesis, offer, progress).await
    }
}

/// Fetches the state of `member` for a node that is starting.
pub(crate) async fn fetch_state(core: &Core, member: u64) -> Result<SnapshotFile> {
    let (peers, peer) = core.cluster.links.to(member)?;
    let answer = peers.call(&peer, &core.id, kind::SEED, Bytes::new(), OFFER_WAIT).await?;
    let offer = Offer::decode(&decode::<Seed>("offer of a state", &answer)?.offer)?;
    let dir = core.options.dir.clone();
    let genesis = core.store.genesis().to_vec();
    download(&peers, &peer, dir, genesis, offer, |_, _| {}).await
}

async fn download(
    peers: &Peers,
    from: &Peer,
    dir: PathBuf,
    genesis: Vec<u8>,
    offer: Offer,
    progress: impl Fn(u64, u64) + Send,
) -> Result<SnapshotFile> {
    let realm = realm_id(&genesis);
    let file = offer.file_hash.0.to_vec();
    let bytes = offer.bytes;
    let free = crate::disk::free_bytes(&dir).unwrap_or(u64::MAX);
    let mut receiver = blocking(move || Receiver::open(&dir, &genesis, offer, free)).await?;
    while !receiver.is_complete() {
        progress(receiver.have(), bytes);
        let wanted = PartRequest { hash: file.clone(), offset: receiver.have() };
        let wanted = wanted.encode_to_vec().into();
        let part = peers.call(from, &realm, kind::SEED_PART, wanted, PART_WAIT).await?;
        if part.is_empty() {
            return Err(Error::invalid("the other node sent an incomplete state"));
        }
        receiver = blocking(move || receiver.put(receiver.have(), &part).map(|_| receiver)).await?;
    }
    progress(bytes, bytes);
    blocking(move || receiver.finish()).await
}

/// The peers to ask: `contacts` if given, or else the known members, with the checkpoint's signers first.
fn candidates(own: &Own, contacts: &[Contact]) -> Vec<Peer> {
    if !contacts.is_empty() {
        let peer = |contact: &Contact| Peer { key: contact.key, address: contact.address.clone() };
        return contacts.iter().map(peer).collect();
    }
    let signers: BTreeSet<&str> = own.signers.iter().map(String::as_str).collect();
    let others =
        own.members.iter().filter(|member| member.is_current() && member.id != own.log.node);
    let mut others: Vec<_> = others.filter_map(|member| Some((member, peer(member)?))).collect();
    others.sort_by_key(|(member, peer)| {
        (!signers.contains(peer.key.to_string().as_str()), !member.is_voter(), member.id)
    });
    others.into_iter().map(|(_, peer)| peer).collect()
}
