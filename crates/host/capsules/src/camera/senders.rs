//! Gives each S3 key a directory of its own. A key sees other senders' files, so an app that compares names would take
//! their `IMG_0001.JPG` for its own, and skip the upload. Phones see only their own, and can share a directory.

use super::{
    SyncClient,
    folders::{Camera, Memory},
    naming,
};
use crate::Change;
use althing_media_kinds::litter::Litter;
use althing_protocol::{Error, Result};
use althing_realm::kv;

impl Memory<'_> {
    /// Builds the change that notes `client` as a sender to the directory of `path`. Fails if it cannot share that.
    pub(super) fn claim_directory(&self, client: &SyncClient, path: &str) -> Result<Change> {
        let Some(home) = self.home(client, path)?.filter(|_| Litter::of(path).is_none()) else {
            return Ok(Change::default());
        };
        let directory = path.rsplit_once('/').map_or("", |(directory, _)| directory);
        for camera in self.cameras.folders.iter().filter(|it| it.contains(path)) {
            if self.has_rival(camera, client, directory)? {
                return Err(Error::denied(format!(
                    "file {path} was not stored: another device has sent photos to {directory}, and an S3 app can \
                     mistake another's photo for its own; send to a folder of your own"
                )));
            }
        }
        let key = self.senders_prefix(home, directory) + &self.client_id(home, &client.identity());
        if kv::revision(self.view, &key)? > 0 {
            return Ok(Change::default());
        }
        Ok(Change::default().put(&key, Vec::new()))
    }

    fn has_rival(&self, camera: &Camera, client: &SyncClient, directory: &str) -> Result<bool> {
        let prefix = self.senders_prefix(camera, directory);
        let own = self.client_id(camera, &client.identity());
        if !client.is_phone() {
            // A revoked sender counts too, because its files are still there.
            return Ok(kv::below(self.view, &prefix)?.into_iter().any(|(id, _)| id != own));
        }
        for (id, _) in self.clients(camera)? {
            if id != own
                && kv::revision(self.view, &format!("{prefix}{id}"))? > 0
                && self.phone_state(camera, &id)?.is_none()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn senders_prefix(&self, camera: &Camera, directory: &str) -> String {
        format!("{}senders/{}/", camera.base(), naming::segment(&self.keys, directory))
    }
}
