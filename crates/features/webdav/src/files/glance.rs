//! Answers the questions of every put from a few keys, without a blocking thread or a wait for the catalog.

use super::Files;
use althing_capsules::{FolderPath, attached, mount::is_mounted};
use althing_protocol::Result;
use althing_realm::kv;

impl Files {
    /// Whether `path` certainly has no file.
    pub(super) fn is_vacant(&self, path: &str) -> Result<bool> {
        let view = self.local.capsules.realm().local_view();
        Ok(kv::revision(&view, path)? == 0 && !is_mounted(&view, path)?)
    }

    /// Whether `folder` exists for the caller, or `None` if only a listing can tell.
    pub(super) fn glance_at_folder(&self, folder: &FolderPath) -> Result<Option<bool>> {
        let capsules = &self.local.capsules;
        let view = capsules.realm().local_view();
        if is_mounted(&view, folder)? {
            return Ok(None);
        }
        let Some(key) = kv::first(&view, folder, folder.as_bytes())? else {
            return Ok(Some(false));
        };
        let Ok(first) = str::from_utf8(&key) else { return Ok(None) };
        let is_listed = attached::split(first).is_none()
            && self.may("list", first)
            && matches!(capsules.find(&view, first), Ok(Some(_)));
        Ok(is_listed.then_some(true))
    }
}
