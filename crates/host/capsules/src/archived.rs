//! Reads the capsules in the state of a backup, without a node. The caller brings the chunks. All functions block.

use crate::{
    attached,
    chunk::{self, Link},
    keys::Keys,
    path::is_reserved,
    record::Record,
};
use althing_protocol::{Error, Hash, Result, is_prefix};
use althing_realm::{View, kv};
use bytes::Bytes;
use std::{ops::ControlFlow, sync::Arc};

/// A capsule of a backup.
pub struct Archived {
    /// Its path.
    pub path: String,
    /// The time of its put, in microseconds since the Unix epoch.
    pub modified_us: u64,
    links: Vec<Link>,
    keys: Arc<Keys>,
}

impl Archived {
    /// The capsules at `top` and below it. `exposed` is the output of
    /// [`Capsules::exposed_keys`](crate::Capsules::exposed_keys). Sidecars and the realm's own files are left out.
    ///
    /// # Errors
    /// When the keys are damaged, or the state cannot be read.
    pub fn below(view: &View, exposed: &[u8], top: &str) -> Result<Vec<Self>> {
        let (keys, mut found) = (Arc::new(crate::backup::keys_of(exposed)?), Vec::new());
        kv::each(view, top, None, |key, stored| {
            if is_prefix(top.as_bytes(), &key)
                && let Some(Record { links, details }) = Record::open(&keys, &key, &stored.value)?
                && let Ok(path) = String::from_utf8(key)
                && !is_reserved(&path)
                && attached::split(&path).is_none()
            {
                let (modified_us, keys) = (details.modified_us, Arc::clone(&keys));
                found.push(Self { path, modified_us, links, keys });
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(found)
    }

    /// The names of its chunks. Until [`open_lists`](Self::open_lists), a list stands for its chunks.
    pub fn chunks(&self) -> impl Iterator<Item = Hash> {
        self.links.iter().map(|link| link.name)
    }

    /// Puts its chunks in the place of each list. `stored` gives the bytes of a chunk.
    ///
    /// # Errors
    /// Those of `stored`. The capsule is unchanged then.
    pub fn open_lists(&mut self, stored: impl Fn(Hash) -> Result<Vec<u8>>) -> Result<()> {
        let mut leaves = Vec::new();
        for link in &self.links {
            match link.is_list {
                true => leaves.extend(chunk::unpack_list(&stored(link.name)?).ok_or_else(no_list)?),
                false => leaves.push(*link),
            }
        }
        self.links = leaves;
        Ok(())
    }

    /// The original bytes, chunk by chunk.
    pub fn read(
        &self,
        stored: impl Fn(Hash) -> Result<Vec<u8>>,
    ) -> impl Iterator<Item = Result<Bytes>> {
        self.links.iter().map(move |link| match link.is_list {
            true => Err(no_list()),
            false => chunk::unpack(&self.keys, stored(link.name)?, link.size),
        })
    }
}

fn no_list() -> Error {
    Error::invalid(
        "the list of its chunks is missing or damaged in the backup; try an older backup",
    )
}
