//! A folder's capsules in the realm, and the marks that identify the ones this ingest wrote.

use super::local::{self, Stamp};
use althing_capsules::{
    Capsule,
    api::{CAPSULE_LIST, ListInput},
    limits::PAGE_ITEMS_MAX,
};
use althing_client::Client;
use althing_operations::Freshness;
use althing_protocol::{Hash, Result, is_prefix};
use std::{collections::BTreeMap, path::Path};

/// Capsule metadata keys. A put by another writer drops them.
const SOURCE: &str = althing_capsules::INGEST_SOURCE;
const STAMP: &str = "ingest-stamp";
const FOLDER: &str = "ingest-folder";

/// The facts about a capsule that an ingest needs.
pub(super) struct StoredCapsule {
    pub revision: u64,
    pub size: u64,
    pub hash: Option<String>,
    /// Whether an ingest of this folder on this machine put the capsule at this path.
    pub is_own: bool,
    /// [`Stamp::text`] at that time.
    pub stamp: String,
    /// The [mark](super::folders::mark) of the folders at that time.
    pub folders: String,
}

/// Makes and reads the marks of one folder and prefix.
pub(super) struct Marks(Vec<u8>);

impl Marks {
    pub(super) fn new(root: &Path, prefix: &str) -> Self {
        let machine = local::machine();
        let root = root.as_os_str().as_encoded_bytes();
        Self([machine.as_bytes(), root, prefix.as_bytes()].join(&0))
    }

    /// Covers `path`, because a capsule that a person copies or moves keeps its metadata.
    fn source(&self, path: &str) -> String {
        Hash::of(&[&self.0, path.as_bytes()].join(&0)).to_string()
    }

    pub(super) fn metadata(
        &self,
        path: &str,
        stamp: &Stamp,
        folders: &str,
    ) -> BTreeMap<String, String> {
        let marks = [(SOURCE, self.source(path)), (STAMP, stamp.text()), (FOLDER, folders.into())];
        marks.map(|(name, value)| (name.into(), value)).into()
    }

    /// The capsules at `top` and below it, by path.
    pub(super) async fn list(
        &self,
        client: &Client,
        read: Freshness,
        top: &str,
    ) -> Result<BTreeMap<String, StoredCapsule>> {
        let limit = Some(PAGE_ITEMS_MAX);
        let mut input = ListInput { prefix: top.into(), recursive: true, after: None, limit };
        let mut all = BTreeMap::new();
        loop {
            let mut page = client.send(CAPSULE_LIST, &input, read).await?;
            page.capsules.retain(|capsule| is_prefix(top.as_bytes(), capsule.path.as_bytes()));
            all.extend(page.capsules.into_iter().map(|capsule| self.read(capsule)));
            let Some(next) = page.next else { return Ok(all) };
            input.after = Some(next);
        }
    }

    fn read(&self, capsule: Capsule) -> (String, StoredCapsule) {
        let Capsule { path, revision, size, hash, mut metadata, .. } = capsule;
        let [source, stamp, folders] =
            [SOURCE, STAMP, FOLDER].map(|name| metadata.remove(name).unwrap_or_default());
        let is_own = source == self.source(&path);
        (path, StoredCapsule { revision, size, hash, is_own, stamp, folders })
    }
}
