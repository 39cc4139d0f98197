//! Reads capsule contents for a contract. Unbuffered, since the state machine caches the current chunk.

use super::{Supplier, quorum::unsealed, sources::ChunkRequest};
use crate::record::Record;
use althing_chunks::{chunk::Link, within};
use althing_machine::capsules::{Capsule, Piece, Reader};
use althing_protocol::{Error, Result};
use althing_realm::Patience;
use std::{future::ready, sync::Arc};

pub(super) struct Reading {
    supplier: Arc<Supplier>,
    patience: Patience,
    wanted: ChunkRequest,
    /// The capsule's name in error messages.
    thing: String,
    links: Vec<Link>,
}

impl Reading {
    pub(super) fn open(
        supplier: Arc<Supplier>,
        capsule: &Capsule,
        entry: Option<u64>,
        patience: Patience,
    ) -> Result<Self> {
        let Capsule { id, path, record, .. } = capsule;
        let thing = match entry {
            // Everybody sees what a stalled node waits for, and the path may be private.
            Some(index) => format!("a capsule that entry {index} reads"),
            None => format!("capsule {path}"),
        };
        let links = match entry {
            // For log entries, the leader has already verified the record's seal.
            Some(index) => {
                patience.wait(&thing, || ready(supplier.folder.note(id, index)))?;
                Record::claimed_links(record)
            }
            // Verify the seal, since a forged record could reference any capsule's chunks.
            None => {
                let open = |keys: Arc<_>| ready(Record::open(&keys, path.as_bytes(), record));
                patience.wait(&thing, || supplier.with_keys(open))?.map(|record| record.links)
            }
        };
        let links = links.ok_or_else(|| unsealed(path))?;
        let wanted = ChunkRequest { id: *id, stays: entry.is_some() };
        Ok(Self { supplier, patience, wanted, thing, links })
    }

    async fn load(&self, offset: u64) -> Result<Piece> {
        let (link, inside) = locate(&self.links, offset)?;
        let (leaf, inside) = locate(&self.supplier.leaves(self.wanted, link).await?, inside)?;
        Ok(Piece { start: offset - inside, bytes: self.supplier.plain(self.wanted, leaf).await? })
    }
}

impl Reader for Reading {
    fn piece(&mut self, offset: u64) -> Result<Piece> {
        self.patience.wait(&self.thing, || self.load(offset))
    }
}

/// Returns the link that contains `offset`, and the relative offset within it.
fn locate(links: &[Link], offset: u64) -> Result<(Link, u64)> {
    let found = within(links, &(offset..offset + 1)).pop().map(|(link, part)| (link, part.start));
    found
        .ok_or_else(|| Error::internal(format!("byte {offset}: is past the end of the last chunk")))
}
