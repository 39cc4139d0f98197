//! Per-pack indexes in a bucket, which let a backup reuse the packs of an interrupted run.

use super::{
    Plan, catalog,
    known::KnownPieces,
    manifest::Pack,
    medium::{Group, Medium},
    pack::{self, PackId, Piece, Run},
};
use althing_protocol::{Error, Kind, Result};
use ring::aead::{Aad, LessSafeKey};
use serde::{Deserialize, Serialize};
use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

/// An index is named after its pack, with this suffix.
pub(super) const SUFFIX: &str = ".index";
/// Maximum index size. Fits a full pack of minimum-size pieces.
const INDEX_BYTES_MAX: u64 = 64 << 20;
/// Maximum number of interrupted runs to keep. Those with the fewest packs are evicted first.
pub(super) const RUNS_MAX: usize = 100;

#[derive(Serialize, Deserialize)]
struct Index {
    pack: Pack,
    pieces: Vec<Piece>,
    wrapped_key: String,
    capsules: bool,
}

/// Writes the indexes of one run.
pub(super) struct Indexer {
    pub(super) catalog_cipher: Arc<LessSafeKey>,
    /// The run's wrapped data key, in manifest format.
    pub(super) wrapped_key: String,
    /// Whether the run includes capsule contents.
    pub(super) capsules: bool,
}

impl Indexer {
    pub(super) fn store(
        &self,
        medium: &dyn Medium,
        id: PackId,
        pack: Pack,
        pieces: &[(Piece, Arc<LessSafeKey>)],
    ) -> Result<()> {
        // Exclude catalog blocks, which the data key cannot decrypt.
        let data = pieces.iter().filter(|(_, cipher)| !Arc::ptr_eq(cipher, &self.catalog_cipher));
        let pieces = data.map(|it| it.0).collect();
        let wrapped_key = self.wrapped_key.clone();
        let mut bytes =
            serde_json::to_vec(&Index { pack, pieces, wrapped_key, capsules: self.capsules })
                .map_err(|error| Error::internal(format!("index of packs/{id}: {error}")))?;
        self.catalog_cipher
            .seal_in_place_append_tag(id.index_nonce(), Aad::empty(), &mut bytes)
            .map_err(pack::refused)?;
        medium.put(Group::Packs, &format!("{id}{SUFFIX}"), bytes)
    }
}

/// Loads the indexes of unfinished runs. Returns each indexed pack, and whether it may hold capsules.
pub(super) fn learn(
    medium: &dyn Medium,
    plan: &Plan,
    known: &mut KnownPieces,
) -> Result<Vec<(PackId, bool)>> {
    let listing = pack::list(medium)?;
    let mut found = Vec::new();
    for (&id, &bytes) in &listing.indexes {
        let index = load(medium, plan, id, bytes)?.filter(|index| {
            listing.sizes.get(&id) == Some(&index.pack.bytes) && !listing.damaged.contains(&id)
        });
        found.push((id, index.as_ref().is_some_and(|index| index.capsules)));
        let Some(Index { pack, pieces, wrapped_key, .. }) = index else { continue };
        known.packs.entry(id).or_insert(pack);
        known.keys.entry(id.run).or_insert(wrapped_key);
        pieces.into_iter().try_for_each(|piece| known.insert(piece))?;
    }
    Ok(found)
}

/// Loads a pack's index. Returns `None` if it is missing, corrupt, or for a different recovery key.
fn load(medium: &dyn Medium, plan: &Plan, id: PackId, bytes: u64) -> Result<Option<Index>> {
    let name = format!("{id}{SUFFIX}");
    let range = 0..bytes.min(INDEX_BYTES_MAX);
    let mut stored = match medium.get(Group::Packs, &name, range) {
        Err(error) if error.kind == Kind::NotFound => return Ok(None),
        stored => stored?,
    };
    let cipher = pack::cipher(&catalog::key(&plan.secret, plan.recipient.as_ref(), id.run))?;
    let plain = cipher.open_in_place(id.index_nonce(), Aad::empty(), &mut stored);
    Ok(plain.ok().and_then(|plain| serde_json::from_slice(plain).ok()))
}

/// Removes the indexes of runs beyond [`RUNS_MAX`]. Returns whether there were any.
pub(super) fn trim(medium: &dyn Medium) -> Result<bool> {
    let mut runs = BTreeMap::<Run, Vec<PackId>>::new();
    pack::list(medium)?.indexes.into_keys().for_each(|id| runs.entry(id.run).or_default().push(id));
    let mut runs: Vec<_> = runs.into_values().collect();
    runs.sort_by_key(|packs| Reverse(packs.len()));
    runs.iter().skip(RUNS_MAX).flatten().try_for_each(|id| remove(medium, *id))?;
    Ok(runs.len() > RUNS_MAX)
}

/// Removes a pack's index, making the pack collectable unless a manifest references it.
pub(super) fn remove(medium: &dyn Medium, id: PackId) -> Result<()> {
    medium.remove(Group::Packs, &format!("{id}{SUFFIX}"))
}
