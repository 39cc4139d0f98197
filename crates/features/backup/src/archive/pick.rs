//! Random access to the streams of a backup.

use super::{
    catalog::Record,
    damaged,
    manifest::{self, Manifest},
    medium::Medium,
    pack::{self, PackId, Piece, Run},
    split_damage,
};
use althing_protocol::{Error, Hash, Result, SecretKey};
use bytes::{Bytes, BytesMut};
use ring::aead::LessSafeKey;
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

/// A random-access backup reader. All returned data is hash-verified.
pub struct Picker {
    medium: Arc<dyn Medium>,
    manifest: Manifest,
    catalog_cipher: Arc<LessSafeKey>,
    data_ciphers: BTreeMap<Run, Arc<LessSafeKey>>,
    /// The size of each pack on the medium.
    stored: BTreeMap<PackId, u64>,
}

/// The pieces of one stream.
pub struct Located(Vec<Piece>);

impl Picker {
    pub(super) fn open(
        medium: Arc<dyn Medium>,
        manifest: Manifest,
        key: Option<&SecretKey>,
    ) -> Result<Self> {
        let id = &manifest.backup.id;
        let refused =
            |why: String| Error::denied(format!("backup {id} in {}: {why}", medium.place()));
        let fitting = |wanted: &String| match key {
            Some(key) if *wanted == key.public().to_string() => Ok(key),
            Some(key) => Err(refused(format!(
                "is encrypted to the recovery key {wanted}, but these words are the key {}; give the words \
                 that the realm had at the time of the backup",
                key.public()
            ))),
            None => Err(refused("is encrypted; give the words of the recovery key".into())),
        };
        let key = manifest.backup.recipient.as_ref().map(fitting).transpose()?;
        let open = |context: &[u8], wrap: &str| match manifest::unwrap(key, context, wrap) {
            Some(key) => pack::cipher(&key),
            None => Err(damaged(&*medium, id, &[format!("backups/{id} has been altered")])),
        };
        let catalog_cipher = open(&manifest.context(), &manifest.catalog_key)?;
        let runs =
            manifest.keys.iter().map(|(run, wrap)| Ok((*run, open(&run.0.to_le_bytes(), wrap)?)));
        let data_ciphers = runs.collect::<Result<_>>()?;
        let stored = pack::list(&*medium)?.sizes;
        Ok(Self { medium, manifest, catalog_cipher, data_ciphers, stored })
    }

    /// Locates the selected streams by name, reading only the catalog. Skips streams in corrupt catalog blocks.
    pub fn locate(&self, is_wanted: impl Fn(&str) -> bool) -> Result<HashMap<String, Located>> {
        let mut found = HashMap::new();
        let mut open = None;
        for block in self.blocks() {
            let Ok(records) = split_damage(block)? else {
                // Discard the current stream, which may continue in the corrupt block.
                open = None;
                continue;
            };
            for record in records {
                match (record, &mut open) {
                    (Record::Stream { name, .. }, open) => {
                        found.extend(open.take());
                        *open = is_wanted(&name).then(|| (name, Located(Vec::new())));
                    }
                    (Record::Piece(piece), Some((_, Located(pieces)))) => pieces.push(piece),
                    (Record::Piece(_), None) => {}
                }
            }
        }
        found.extend(open);
        Ok(found)
    }

    /// Finds a stream by name. Returns `None` only if the catalog is intact and does not list it.
    ///
    /// # Errors
    /// `invalid` if the stream may be listed in a corrupt catalog block.
    pub fn find(&self, name: &str) -> Result<Option<Located>> {
        match self.locate(|it| it == name)?.remove(name) {
            None => self.blocks().try_for_each(|block| block.map(drop)).map(|()| None),
            found => Ok(found),
        }
    }

    /// Reads an entire stream.
    ///
    /// # Errors
    /// `invalid` if the stream is damaged, or has more than `bytes_max` bytes.
    pub fn bytes(&self, Located(pieces): &Located, bytes_max: usize) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        for piece in pieces {
            let plain = self.decrypt(piece, self.fetch(piece, piece.range().end)?)?;
            bytes.extend_from_slice(&self.verify(piece, plain)?);
            check_size(bytes.len(), bytes_max)?;
        }
        Ok(bytes)
    }

    /// Iterates over the catalog's blocks, decoding their records.
    pub(super) fn blocks(&self) -> impl Iterator<Item = Result<Vec<Record>>> {
        let Self { medium, manifest, catalog_cipher, .. } = self;
        manifest.catalog.iter().map(|block| manifest.block(&**medium, catalog_cipher, block))
    }

    /// The stored bytes from the start of `first` to `end`.
    pub(super) fn fetch(&self, first: &Piece, end: u64) -> Result<BytesMut> {
        // A bucket would return its own error for a range past the end.
        let fetched = match self.stored.get(&first.pack) {
            Some(bytes) if *bytes < end => Err("is truncated"),
            _ => pack::fetch(&*self.medium, first.pack, first.range().start..end)?,
        };
        fetched.map_err(|fault| self.manifest.fault(&*self.medium, first, fault))
    }

    pub(super) fn decrypt(&self, piece: &Piece, stored: BytesMut) -> Result<Bytes> {
        let cipher = self.data_ciphers.get(&piece.pack.run);
        cipher.and_then(|it| piece.decrypt(it, stored)).ok_or_else(|| self.altered(piece))
    }

    pub(super) fn verify(&self, piece: &Piece, plain: Bytes) -> Result<Bytes> {
        if Hash::of(&plain) == piece.hash { Ok(plain) } else { Err(self.altered(piece)) }
    }

    fn altered(&self, piece: &Piece) -> Error {
        // Ignore errors, since restoring from read-only storage must work.
        drop(pack::mark(&*self.medium, piece.pack));
        self.manifest.fault(&*self.medium, piece, "has been altered")
    }
}

pub(super) fn check_size(bytes: usize, bytes_max: usize) -> Result<()> {
    if bytes <= bytes_max {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "backup: a part has more than {bytes_max} bytes; use another backup, or a newer althing"
    )))
}
