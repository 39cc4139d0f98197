//! A backup's catalog: each stream's name, followed by its pieces. It is stored in packs, in blocks of whole records.

use super::{
    damaged,
    manifest::Manifest,
    medium::Medium,
    pack::{self, Key, Piece, Run},
};
use althing_protocol::{Error, Hash, PublicKey, Result};
use ring::aead::LessSafeKey;
use zeroize::Zeroizing;

pub(super) const NAME_BYTES_MAX: usize = 4 << 10;
const STREAM: u8 = 1;
const PIECE: u8 = 2;

pub(super) enum Record {
    /// `version` is the hash of the name and the caller's version.
    Stream {
        name: String,
        version: Option<Hash>,
    },
    Piece(Piece),
}

impl Record {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        match self {
            Self::Stream { name, version } => {
                let length = (name.len() as u16).to_le_bytes();
                [&[STREAM][..], &version.unwrap_or_default().0, &length, name.as_bytes()].concat()
            }
            Self::Piece(piece) => [&[PIECE][..], &piece.to_bytes()].concat(),
        }
    }

    /// Parses one record and returns it with the remaining bytes.
    fn split(bytes: &[u8]) -> Option<(Self, &[u8])> {
        match bytes.split_first()? {
            (&STREAM, rest) => {
                let (version, rest) = rest.split_first_chunk()?;
                let (length, rest) = rest.split_first_chunk()?;
                let (name, rest) = rest.split_at_checked(u16::from_le_bytes(*length).into())?;
                let version = Some(Hash(*version)).filter(|hash| *hash != Hash::default());
                Some((Self::Stream { name: str::from_utf8(name).ok()?.into(), version }, rest))
            }
            (&PIECE, rest) => {
                let (piece, rest) = rest.split_at_checked(Piece::BYTES)?;
                Some((Self::Piece(Piece::from_bytes(piece)?), rest))
            }
            _ => None,
        }
    }
}

/// Derives a run's catalog key, so later backups can read the catalog without the recovery key. The key depends on the
/// recipient, so different recipients share no data.
pub(super) fn key(secret: &[u8; 32], recipient: Option<&PublicKey>, run: Run) -> Key {
    let recipient = recipient.copied().unwrap_or_default();
    let material = Zeroizing::new([&secret[..], &recipient.0, &run.0.to_le_bytes()].concat());
    Key::new(blake3::derive_key("althing backup catalog v1", &material))
}

/// Reads the packs of one backup.
impl Manifest {
    pub(super) fn block(
        &self,
        medium: &dyn Medium,
        cipher: &LessSafeKey,
        block: &Piece,
    ) -> Result<Vec<Record>> {
        let fault = |fault| self.fault(medium, block, fault);
        let stored = pack::fetch(medium, block.pack, block.range())?.map_err(fault)?;
        let plain = block.decrypt(cipher, stored).filter(|plain| Hash::of(plain) == block.hash);
        let plain = plain.ok_or_else(|| fault("has been altered"))?;
        let mut records = Vec::new();
        let mut rest = &plain[..];
        while !rest.is_empty() {
            let record;
            (record, rest) = Record::split(rest).ok_or_else(|| fault("has been altered"))?;
            records.push(record);
        }
        Ok(records)
    }

    pub(super) fn fault(&self, medium: &dyn Medium, piece: &Piece, fault: &str) -> Error {
        damaged(medium, &self.backup.id, &[format!("packs/{} {fault}", piece.pack)])
    }
}
