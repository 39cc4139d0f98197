//! References to capsules (paths, holds and trash entries), and their compact encoding.

use crate::{records::Path, trash::Position};
use althing_chunks::{
    packed::{Number, Numbering, Packed},
    packed_fields,
};
use althing_context::json;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A reference to a capsule: a path, hold or trash entry.
#[derive(Clone)]
pub(crate) struct Name {
    /// For a held capsule, its path at the first hold. For a capsule in the trash, its last path.
    pub(crate) path: Path,
    pub(crate) place: Place,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Place {
    Path,
    /// The hold with this id.
    Hold(String),
    Trash(Position),
}

impl Name {
    /// Encodes the name as an index key, which sorts by capsule id and then path.
    pub(super) fn key(&self, id: Uuid) -> Vec<u8> {
        [&id.as_bytes()[..], self.path.as_bytes(), b"\0", &json::encode(&self.place)].concat()
    }

    pub(super) fn of_key(key: &[u8]) -> Option<(Uuid, Self)> {
        let (id, text) = key.split_first_chunk()?;
        let (path, place) = str::from_utf8(text).ok()?.rsplit_once('\0')?;
        let place = serde_json::from_str(place).ok()?;
        Some((Uuid::from_bytes(*id), Self { path: path.into(), place }))
    }
}

/// A UUID prefix. Collisions are rare, and are resolved by comparing names.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Hint {
    bits: u32,
}

packed_fields!(Hint { bits });

impl Hint {
    /// Keeps the top 21 bits, which encode to three bytes.
    const SHIFT: u32 = 128 - 21;

    pub(crate) fn of(id: Uuid) -> Self {
        Self { bits: (id.as_u128() >> Self::SHIFT) as u32 }
    }

    pub(super) fn first_id(self) -> Uuid {
        Uuid::from_u128(u128::from(self.bits) << Self::SHIFT)
    }
}

/// A compact [`Name`] with an interned folder.
pub(super) struct ShortName {
    folder: Number,
    /// The last path component.
    file: String,
    place: Place,
}

packed_fields!(ShortName { folder, file, place });

/// Interned folder paths for [`ShortName`].
#[derive(Default)]
pub(super) struct Folders(pub(super) Numbering<String>);

impl Folders {
    /// Interns the name's folder, which is retained until the result is [released](Self::release).
    pub(super) fn shorten(&mut self, name: Name) -> ShortName {
        let (folder, file) = name.path.split_at(name.path.rfind('/').map_or(0, |slash| slash + 1));
        ShortName { folder: self.0.take(folder.to_owned()), file: file.into(), place: name.place }
    }

    pub(super) fn release(&mut self, short: ShortName) {
        self.0.release(short.folder);
    }

    pub(super) fn expand(&self, short: &ShortName) -> Option<Name> {
        let path = [self.0.get(short.folder)?.as_str(), &short.file].concat();
        Some(Name { path: path.into(), place: short.place.clone() })
    }
}

const PATH: u8 = 0;
const HOLD: u8 = 1;
const TRASH: u8 = 2;

impl Packed for Place {
    fn pack(&self, out: &mut Vec<u8>) {
        match self {
            Self::Path => out.push(PATH),
            Self::Hold(id) => {
                out.push(HOLD);
                id.pack(out);
            }
            Self::Trash(position) => {
                out.push(TRASH);
                position.pack(out);
            }
        }
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        match *bytes.split_off_first()? {
            PATH => Some(Self::Path),
            HOLD => String::unpack(bytes).map(Self::Hold),
            TRASH => Position::unpack(bytes).map(Self::Trash),
            _ => None,
        }
    }
}
