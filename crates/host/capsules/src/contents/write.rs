//! Writes capsules for contracts. Records are replicated state, so semantics 2 fixes every byte of the output.

use super::Supplier;
use crate::record::{Details, Record};
use althing_chunks::{
    Part,
    chunk::{Link, Packing},
};
use althing_keys::Keys;
use althing_machine::capsules::{NewCapsule, Writer};
use althing_protocol::{Hash, Result};
use althing_realm::Patience;
use althing_transforms::Encryption;
use std::{future::ready, sync::Arc};

/// Plaintext size of every chunk but the last. Fuel limits a call to about ten chunks, so records never need list
/// chunks.
const PIECE_BYTES: usize = 1 << 20;
/// No compression, because its output varies between versions. ChaCha20 is fast on boards without hardware AES.
const PACKING: Packing = Packing::plainly(Encryption::ChaCha20Poly1305);

pub(super) struct Writing {
    /// Stores the chunks. If `None`, they are discarded.
    supplier: Option<Arc<Supplier>>,
    patience: Patience,
    packer: Packer,
}

impl Writing {
    pub(super) fn create(
        supplier: Arc<Supplier>,
        new: NewCapsule,
        stores: bool,
        patience: Patience,
    ) -> Result<Self> {
        let key = patience.wait("the realm keys", || supplier.key(&new.key, Hash(new.seed)))?;
        // Observers have no chunk store. They fetch the chunks from a member if a later entry reads the capsule.
        let supplier = (stores && supplier.outside.is_none()).then_some(supplier);
        Ok(Self { supplier, patience, packer: Packer::new(key, new) })
    }

    /// Stores the current chunk locally. Even non-keepers do this, so acknowledged chunks never depend on a lagging
    /// node.
    fn store(&mut self) -> Result<()> {
        let stored = self.packer.pack()?;
        let Some(supplier) = &self.supplier else { return Ok(()) };
        let copy = [(Part::copy(Hash::of(&stored)), stored.into())];
        self.patience.wait("room for a capsule", || ready(supplier.local_chunks.put(&copy)))
    }
}

impl Writer for Writing {
    fn write(&mut self, mut bytes: &[u8]) -> Result<()> {
        while !bytes.is_empty() {
            bytes = self.packer.fill(bytes);
            if self.packer.piece.len() == PIECE_BYTES {
                self.store()?;
            }
        }
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<Vec<u8>> {
        if !self.packer.piece.is_empty() {
            self.store()?;
        }
        self.packer.seal()
    }
}

/// Deterministically encodes bytes as chunks and a record.
struct Packer {
    key: Keys,
    new: NewCapsule,
    piece: Vec<u8>,
    hasher: blake3::Hasher,
    links: Vec<Link>,
}

impl Packer {
    fn new(key: Keys, new: NewCapsule) -> Self {
        Self { key, new, piece: Vec::new(), hasher: blake3::Hasher::new(), links: Vec::new() }
    }

    /// Buffers `bytes` for the current chunk and returns the overflow.
    fn fill<'a>(&mut self, bytes: &'a [u8]) -> &'a [u8] {
        let (taken, rest) = bytes.split_at(bytes.len().min(PIECE_BYTES - self.piece.len()));
        self.piece.extend_from_slice(taken);
        rest
    }

    /// Finishes the current chunk and returns its encoded bytes.
    fn pack(&mut self) -> Result<Vec<u8>> {
        let stored = PACKING.pack(&self.key, &self.piece)?;
        let size = self.piece.len() as u64;
        self.links.push(Link { name: Hash::of(&stored), print: None, size, is_list: false });
        self.hasher.update(&self.piece);
        self.piece.clear();
        Ok(stored)
    }

    fn seal(self) -> Result<Vec<u8>> {
        let hash = Hash(self.hasher.finalize().into()).to_string();
        let id = self.key.salt(b"uuid", &[]);
        let details = Details {
            id: uuid::Builder::from_random_bytes(id).into_uuid(),
            etag: format!("{}-1", &hash[..32]),
            hash,
            content_type: "application/octet-stream".into(),
            modified_us: self.new.timestamp_us,
            is_encrypted: true,
            ..Details::default()
        };
        Record { links: self.links, details }.seal(&self.key, &self.new.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_chunks::chunk::unpack;
    use althing_keys::Secret;

    const PATH: &str = "/.althing/written/1";

    /// Packs a two-chunk capsule and returns its chunks and record.
    fn written(keys: &Keys, seed: u8) -> ([Vec<u8>; 2], Vec<u8>) {
        let key = keys.newest_id();
        let seed = [seed; 32];
        let new = NewCapsule { path: PATH.into(), key, seed, index: 9, timestamp_us: 5 };
        let mut packer = Packer::new(keys.seeded(&new.key, Hash(seed)).unwrap(), new);
        let bytes = vec![7; PIECE_BYTES + 3];
        let rest = packer.fill(&bytes);
        let first = packer.pack().unwrap();
        assert_eq!(packer.fill(rest), b"");
        ([first, packer.pack().unwrap()], packer.seal().unwrap())
    }

    /// If this hash changes, state diverges between releases. New `Details` fields must be skipped when they have their
    /// default value.
    #[test]
    fn written_capsule_encoding_is_stable() {
        let keys = Keys::of(Secret::new([1; 32]));
        let (chunks, record) = written(&keys, 2);
        let pinned = "300ef8d2ed9dbd6be6a3256f4d38a502eda2d0a5f05178e76baf0e786ac029c6";
        assert_eq!(Hash::of(&record).to_string(), pinned);
        let opened = Record::open(&keys, PATH.as_bytes(), &record).unwrap().unwrap();
        assert_eq!(opened.size(), PIECE_BYTES as u64 + 3);
        assert_eq!(unpack(&keys, chunks[1].clone(), 3).unwrap(), [7; 3][..]);
        assert_ne!(written(&keys, 3).0[1], chunks[1], "each seed gives other salts");
    }
}
