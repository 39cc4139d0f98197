//! The list of camera folders. It is a single key, so that a request to any other folder costs one lookup.

use super::naming::ROOT;
use crate::{
    Capsules, Change,
    path::{self, composed},
    sealed,
};
use althing_context::records::Record;
use althing_keys::Keys;
use althing_protocol::{Error, Result, is_prefix};
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const KEY: &str = "/.althing/nodes/camera/folders";

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Camera {
    /// Stands for the folder in keys.
    pub(super) id: String,
    /// Ends with a slash.
    pub(super) folder: String,
    /// The private folders that it contained when it was added. Their holders were not asked.
    pub(super) except: Vec<String>,
    /// The log index at which it was added.
    pub(super) since: u64,
}

impl Camera {
    pub(super) fn contains(&self, path: &str) -> bool {
        covers(&self.folder, &self.except, path)
    }

    /// Whether a listing of `prefix` can reach into this folder.
    pub(super) fn overlaps(&self, prefix: &str) -> bool {
        self.contains(prefix) || composed(&self.folder).starts_with(&*composed(prefix))
    }

    /// The prefix of this folder's records.
    pub(super) fn base(&self) -> String {
        format!("{ROOT}{}/", self.id)
    }
}

/// Ignores the Unicode form, since an emptied folder can come back in another one.
pub(super) fn covers(folder: &str, except: &[String], path: &str) -> bool {
    let path = composed(path);
    path.starts_with(&*composed(folder))
        && !path::is_reserved(&path)
        && !except.iter().any(|it| is_prefix(composed(it).as_bytes(), path.as_bytes()))
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Cameras {
    /// Sorted, so that a folder precedes those inside it.
    pub(super) folders: Vec<Camera>,
    #[serde(skip)]
    revision: u64,
}

impl Record for Cameras {
    const NOUN: &str = "list of camera folders";
    const VERSION: u32 = 1;
}

impl Cameras {
    /// Blocks.
    pub(crate) fn read(view: &View, keys: &Keys) -> Result<Self> {
        let stored: Self = sealed::get(view, keys, KEY)?.unwrap_or_default();
        Ok(Self { revision: kv::revision(view, KEY)?, ..stored })
    }

    /// Builds the change that stores this list, unless somebody has changed it since it was read.
    pub(super) fn write(mut self, keys: &Keys) -> Result<Change> {
        self.folders.sort_by_key(|camera| composed(&camera.folder).into_owned());
        Ok(sealed::put(keys, KEY, &self)?.expect(KEY, Some(self.revision)))
    }

    /// The innermost camera folder around `path`.
    pub(super) fn of(&self, path: &str) -> Option<&Camera> {
        self.folders.iter().rfind(|camera| camera.contains(path))
    }
}

/// The records of all camera folders in one view. Its methods block.
pub(super) struct Memory<'a> {
    pub(super) capsules: &'a Capsules,
    pub(super) view: &'a View,
    pub(super) keys: Arc<Keys>,
    pub(super) cameras: Arc<Cameras>,
}

impl Capsules {
    /// Whether `path` belongs to a camera folder, as far as this node has applied the log. Checks no grants.
    pub fn is_in_camera_folder(&self, path: &str) -> Result<bool> {
        Ok(self.cameras(&self.realm.local_view())?.of(path).is_some())
    }

    pub(super) fn cameras(&self, view: &View) -> Result<Arc<Cameras>> {
        let cached = Arc::clone(&self.camera.folders.lock());
        if self.realm.observes() || cached.revision == kv::revision(view, KEY)? {
            return Ok(cached);
        }
        let Some(keys) = self.keyring.get(view)? else { return Ok(Arc::default()) };
        let cameras = Arc::new(Cameras::read(view, &keys)?);
        *self.camera.folders.lock() = Arc::clone(&cameras);
        Ok(cameras)
    }

    /// Runs `reader` on a blocking thread. The realm must have keys, as it does once it has a camera folder.
    pub(super) async fn recall<T: Send + 'static>(
        self: &Arc<Self>,
        read: Freshness,
        reader: impl FnOnce(&Memory<'_>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let recalled = self.inspect(read, move |capsules, view| {
            let keys = capsules.keyring.get(view)?;
            let keys = keys.ok_or_else(|| Error::internal("camera folders: no realm keys"))?;
            reader(&Memory { capsules, view, keys, cameras: capsules.cameras(view)? })
        });
        recalled.await
    }
}
