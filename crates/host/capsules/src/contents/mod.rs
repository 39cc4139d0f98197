//! Gives contracts read and write access to capsule contents. See `docs/internals/contents.md` for the design.
//!
//! ```text
//!   quorum   the leader waits for the voters       stock    a member fetches and checks a whole capsule
//!   read     a contract's reader                   write    a contract's writer
//!   sources  finds chunks and keys                 serve    serves them to other nodes
//!   folder   the chunks that entries need          sweep    deletes them once those entries leave the log
//! ```

mod folder;
mod quorum;
mod read;
mod serve;
mod sources;
mod stock;
mod sweep;
mod write;

pub use sources::Outside;

use crate::{Capsules, Options};
use althing_chunks::Disk;
use althing_context::Runs;
use althing_keys::Known;
use althing_machine::capsules::{Capsule, NewCapsule, Reader, Writer};
use althing_peers::Pipe;
use althing_protocol::{Error, Result, SecretKey};
use althing_realm::{Fellows, Opening, Patience, Supply};
use folder::Folder;
use futures::{FutureExt, future::BoxFuture};
use std::{
    collections::BTreeSet,
    sync::{Arc, OnceLock, Weak, atomic::AtomicU64},
};

/// The `sys` grant method that lets an observer fetch the realm keys and all chunks.
pub const GET_KEYS: &str = "get_keys";

/// Supplies chunks and keys to the entries that a node applies. Created before [`Capsules`], because a node replays
/// entries at startup.
pub struct Supplier {
    fellows: Fellows,
    /// Connection to the members. Only set on an observer.
    outside: Option<Arc<dyn Outside>>,
    /// Weak to avoid a reference cycle: `Capsules` owns the realm, which owns this supplier.
    capsules: OnceLock<Weak<Capsules>>,
    /// The local store's disk, ignoring its free space reserve, since committed entries must always be applied.
    local_chunks: Disk,
    folder: Folder,
    known: Known,
    /// Where the last chunk came from. Tried first, so that a dead member causes only one timeout.
    source: AtomicU64,
    stock: stock::Stock,
    asks: quorum::Asks,
}

impl Supplier {
    /// Creates a supplier for the realm being opened. `node` is this node's key, and `outside` is set for observers.
    pub fn open(
        opening: &Opening,
        node: SecretKey,
        options: &Options,
        outside: Option<Arc<dyn Outside>>,
    ) -> Arc<Self> {
        let fellows = opening.fellows();
        let dir = options.dir.join("contents");
        let supplier = Arc::new(Self {
            known: Known::open(fellows.realm, node, dir.join("keys.json")),
            fellows,
            outside,
            capsules: OnceLock::new(),
            local_chunks: Disk::new(options.dir.clone(), 0),
            folder: Folder::new(dir),
            source: AtomicU64::default(),
            stock: stock::Stock::default(),
            asks: quorum::Asks::default(),
        });
        opening.supplied_by(Arc::<Self>::clone(&supplier));
        supplier
    }

    /// Connects the supplier to the store, and runs background cleanup until `capsules` stops.
    pub fn attach(self: &Arc<Self>, capsules: &Arc<Capsules>) {
        self.capsules.get_or_init(|| Arc::downgrade(capsules));
        let realm = Arc::clone(&capsules.realm);
        let sweeper = move |supplier| sweep::Sweeper::new(supplier, Arc::clone(&realm));
        capsules.tasks.0.work(
            "deleting the capsules of old entries",
            Runs::Everywhere,
            self,
            sweeper,
        );
    }

    /// Returns the capsule service. Fails on observers, which have no store or keyring.
    fn member(&self) -> Result<Arc<Capsules>> {
        let capsules = self.capsules.get().and_then(Weak::upgrade);
        let capsules = capsules.filter(|_| self.outside.is_none());
        capsules.ok_or_else(|| {
            Error::unavailable("node: is starting, shutting down or only an observer")
        })
    }
}

impl Supply for Supplier {
    fn serve(self: Arc<Self>, pipe: Pipe) -> BoxFuture<'static, ()> {
        serve::serve(self, pipe).boxed()
    }

    fn prepare(
        self: Arc<Self>,
        capsules: Vec<Capsule>,
        voters: BTreeSet<u64>,
    ) -> BoxFuture<'static, Result<Vec<u8>>> {
        quorum::prepare(self, capsules, voters).boxed()
    }

    fn open(
        self: Arc<Self>,
        capsule: &Capsule,
        entry: Option<u64>,
        patience: Patience,
    ) -> Result<Box<dyn Reader>> {
        Ok(Box::new(read::Reading::open(self, capsule, entry, patience)?))
    }

    fn create(
        self: Arc<Self>,
        new: NewCapsule,
        stores: bool,
        patience: Patience,
    ) -> Result<Box<dyn Writer>> {
        Ok(Box::new(write::Writing::create(self, new, stores, patience)?))
    }
}
