//! Exports the realm keys and stored chunks for a backup, and restores them on a stopped node.

use crate::{Capsules, maintenance::each_record, record::Record};
use althing_chunks::{
    Disk, Hold, Roots,
    chunk::{Link, STORED_BYTES_MAX},
};
use althing_context::durable::write_whole;
use althing_keys::Keys;
use althing_protocol::{Error, Hash, PublicKey, RealmId, Result};
use althing_realm::{Freshness, View};
use std::{collections::BTreeSet, path::Path, sync::Arc};
use zeroize::Zeroizing;

pub use althing_chunks::{Refill, Root};

/// Maximum size of a stored chunk.
pub const CHUNK_BYTES_MAX: usize = STORED_BYTES_MAX;

/// The chunks referenced by one state. They are protected from garbage collection until this is dropped.
pub struct Needed {
    roots: Arc<Roots>,
    _hold: Arc<Hold>,
}

impl Needed {
    /// Calls `take` once per distinct root. Copies and versions of a file share roots. Blocks.
    ///
    /// # Errors
    /// When the temporary file or `take` fails.
    pub fn each_root(&self, take: impl FnMut(Root) -> Result<()>) -> Result<()> {
        self.roots.each(take)
    }

    /// Whether a record references this data chunk directly. Lists may reference it too.
    pub fn has_data_root(&self, name: Hash) -> bool {
        self.roots.contains(Root::data(name))
    }
}

impl Capsules {
    /// Waits until all records deleted as of the `read` freshness have been added to the trash.
    ///
    /// # Errors
    /// When the realm is not accepting writes.
    pub async fn fill_trash(&self, read: Freshness) -> Result<()> {
        self.trash.fill(read).await
    }

    /// Returns the realm keys in plaintext, or `None` if the realm has never stored a capsule. Blocks.
    ///
    /// # Errors
    /// `conflict` when no member has the keys, `unavailable` while this node is waiting for them.
    pub fn exposed_keys(&self, view: &View) -> Result<Option<Zeroizing<Vec<u8>>>> {
        Ok(self.keyring.get(view)?.map(|keys| keys.expose()))
    }

    /// Pins the chunks of all capsules in a [`Moment`](althing_realm::Moment)'s view. Garbage collection waits for the
    /// `Moment`, so it sees the pins. Creates a temporary file in `scratch`. Blocks.
    pub fn needed(&self, view: &View, scratch: &Path) -> Result<Needed> {
        let mut roots = Roots::new(scratch)?;
        // Like garbage collection, skip seal checks, since a missing key may be recovered later.
        each_record(view, |_, _, links| {
            links.iter().try_for_each(|link| roots.insert(Root::of(link)))
        })?;
        let roots = Arc::new(roots);
        Ok(Needed { _hold: self.store.ledger.hold_state(Arc::clone(&roots)), roots })
    }

    /// Returns the hashes of `root` and the chunks that it lists, or `None` if no member has the list.
    ///
    /// # Errors
    /// Returns `unavailable` if an unreachable member may have the list.
    pub async fn chunks_of(&self, root: Root) -> Result<Option<Vec<Hash>>> {
        let Root { name, is_list } = root;
        let leaves = self.store.leaves(root.link()).await?;
        let names = |leaves: Vec<Link>| leaves.into_iter().map(|leaf| leaf.name);
        Ok(leaves.map(|leaves| is_list.then_some(name).into_iter().chain(names(leaves)).collect()))
    }

    /// The stored bytes of a chunk, from copies or shards on any members. None if the chunk is lost.
    ///
    /// # Errors
    /// Returns `unavailable` if an unreachable member may have the chunk.
    pub async fn stored_chunk(&self, name: Hash) -> Result<Option<Vec<u8>>> {
        Ok(self.store.get(name).await?.map(Vec::from))
    }

    /// Returns the paths of the capsules in `view` that reference any of `roots`. Blocks.
    pub fn paths_with(&self, view: &View, roots: &BTreeSet<Root>) -> Result<Vec<String>> {
        let mut paths = Vec::new();
        let keys = self.keyring.get(view).ok().flatten();
        each_record(view, |path, value, links| {
            if links.iter().any(|link| roots.contains(&Root::of(link))) {
                let open = |keys| Record::open_any(keys, path, value).ok()??.details.origin;
                paths.push(match keys.as_deref().and_then(open) {
                    Some(origin) => format!("{} (in the trash)", origin.path),
                    None => String::from_utf8_lossy(path).into(),
                });
            }
            Ok(())
        })?;
        Ok(paths)
    }
}

pub(crate) fn keys_of(exposed: &[u8]) -> Result<Keys> {
    Keys::from_exposed(exposed)
        .ok_or_else(|| Error::invalid("realm keys: are damaged in the backup; use another backup"))
}

/// Writes the output of [`Capsules::exposed_keys`] to the capsule directory of the stopped `node`. On startup, the node
/// wraps the keys for all members. Blocks.
///
/// # Errors
/// When the keys are damaged, or the disk fails.
pub fn leave_keys(dir: &Path, exposed: &[u8], realm: &RealmId, node: &PublicKey) -> Result<()> {
    let spare = keys_of(exposed)?.wrap(realm, &[*node])?;
    write_whole(&Disk::new(dir.to_owned(), 0).spare_keys(), &spare)
}
