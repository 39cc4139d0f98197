//! Adds, lists and removes camera folders.

use super::{
    CameraClient,
    folders::{Camera, Cameras, Memory, covers},
    naming,
};
use crate::{Capsules, FilePath, FolderPath, limits::CAMERA_FOLDERS_MAX, mount, path};
use althing_context::Retries;
use althing_operations::Context;
use althing_protocol::{Error, Kind, Result, limits::TXN_OPS_MAX};
use althing_realm::{
    Freshness,
    access::{ReadCheck, Visible},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// A folder that remembers what it has received.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CameraFolder {
    /// The path, with a trailing slash.
    pub folder: String,
    /// The private folders inside it that do not belong to it, because they were there first.
    pub except: Vec<String>,
    /// The phones and S3 keys that send to it.
    pub clients: Vec<CameraClient>,
    /// Whether the realm has files that cannot be read, so that a listed file may have to be sent again.
    pub has_losses: bool,
}

impl CameraFolder {
    /// Whether `path` belongs to this folder.
    pub fn contains(&self, path: &str) -> bool {
        covers(&self.folder, &self.except, path)
    }
}

impl Capsules {
    /// Makes `folder` a camera folder, which remembers its present files too. Can be repeated. Checks no grants.
    ///
    /// # Errors
    /// `invalid` for the root, a reserved path or a mount; `exhausted` if there are too many.
    pub async fn add_camera_folder(self: &Arc<Self>, folder: &FolderPath) -> Result<()> {
        path::check_is_free(&FilePath::parse(folder)?)?;
        let added = folder.clone();
        self.edit_cameras(move |memory, folders| {
            let camera = memory.new_camera(&added)?;
            add_within_limit(folders, camera)
        })
        .await?;
        self.adopt_files(folder).await
    }

    /// Makes `folder` an ordinary folder, and deletes its receipts. Checks no grants.
    ///
    /// # Errors
    /// `not-found` if it is no camera folder; `conflict` while a phone sends to it.
    pub async fn remove_camera_folder(self: &Arc<Self>, folder: &FolderPath) -> Result<()> {
        let folder = folder.clone();
        let removed = self.edit_cameras(move |memory, folders| {
            let id = naming::segment(&memory.keys, &folder);
            let at = folders
                .iter()
                .position(|camera| camera.id == id)
                .ok_or_else(|| no_camera_folder(&folder))?;
            memory.check_has_no_phones(&folders[at])?;
            Ok(folders.remove(at))
        });
        let base = removed.await?.base();
        let this = Arc::clone(self);
        // A client that disconnects must not leave receipts behind.
        self.tasks.spawn(async move { this.delete_records(&base).await }).await
    }

    /// Returns the camera folders that the caller may list.
    pub async fn camera_folders(
        self: &Arc<Self>,
        context: &Context,
    ) -> Result<Visible<CameraFolder>> {
        if !self.has_cameras(context.read).await? {
            return Ok(Visible::default());
        }
        let check = ReadCheck::of_list(&self.realm, context, "/")?;
        let folders = self.recall(Freshness::Local, move |memory| {
            let has_losses = memory.capsules.records.index().census.has_losses();
            check.filter(&memory.cameras.folders, |it| it.folder.clone()).try_map(|camera| {
                let except = check.filter(camera.except.clone(), String::clone).into();
                let clients = memory.clients(camera)?.into_iter().map(|(_, it)| it).collect();
                Ok(CameraFolder { folder: camera.folder.clone(), except, clients, has_losses })
            })
        });
        folders.await
    }

    pub(super) async fn has_cameras(self: &Arc<Self>, read: Freshness) -> Result<bool> {
        self.inspect(read, |this, view| Ok(!this.cameras(view)?.folders.is_empty())).await
    }

    async fn edit_cameras<T: Send + 'static>(
        self: &Arc<Self>,
        edit: impl FnOnce(&Memory<'_>, &mut Vec<Camera>) -> Result<T> + Clone + Send + 'static,
    ) -> Result<T> {
        self.keyring.provide_keys().await?;
        let mut retries = Retries::default();
        loop {
            let edit = edit.clone();
            let edited = self.recall(Freshness::Linearizable, move |memory| {
                let mut cameras = Cameras::read(memory.view, &memory.keys)?;
                let output = edit(memory, &mut cameras.folders)?;
                Ok((cameras.write(&memory.keys)?, output))
            });
            let (change, output) = edited.await?;
            match self.commit_as_node(change).await {
                Err(error) if error.kind == Kind::Conflict => {
                    retries.wait_or_give_up("camera folders").await?;
                }
                committed => return committed.map(|()| output),
            }
        }
    }

    pub(super) async fn delete_records(self: &Arc<Self>, prefix: &str) -> Result<()> {
        loop {
            let prefix = prefix.to_owned();
            let keys = self.inspect(Freshness::Linearizable, move |_, view| {
                let names = althing_context::records::names(view, &prefix, 8 * TXN_OPS_MAX)?;
                Ok(names.iter().map(|name| format!("{prefix}{name}")).collect::<Vec<_>>())
            });
            let keys = keys.await?;
            if keys.is_empty() {
                return Ok(());
            }
            self.records.delete(keys).await?;
        }
    }
}

pub(super) fn no_camera_folder(folder: &FolderPath) -> Error {
    Error::not_found(format!("{folder} is not a camera folder; `althing camera list` shows them"))
}

fn add_within_limit(folders: &mut Vec<Camera>, camera: Camera) -> Result<()> {
    if folders.iter().any(|it| it.id == camera.id) {
        return Ok(());
    }
    if folders.len() >= CAMERA_FOLDERS_MAX {
        return Err(Error::exhausted(format!(
            "the realm already has {CAMERA_FOLDERS_MAX} camera folders; end one with `althing camera remove`"
        )));
    }
    folders.push(camera);
    Ok(())
}

impl Memory<'_> {
    fn new_camera(&self, folder: &FolderPath) -> Result<Camera> {
        if mount::is_mounted(self.view, folder)? {
            return Err(Error::invalid(format!(
                "{folder} is managed by a program, so it cannot be a camera folder; choose another folder"
            )));
        }
        let privacy = self.capsules.realm.privacy()?;
        let except: BTreeSet<_> = privacy
            .exclusive_grants()
            .filter(|it| it.prefix.len() > folder.len() && privacy.is_private(&it.prefix))
            .map(|grant| String::from_utf8_lossy(&grant.prefix).into_owned())
            .filter(|private| folder.contains(private))
            .collect();
        Ok(Camera {
            id: naming::segment(&self.keys, folder),
            folder: folder.to_string(),
            except: except.into_iter().collect(),
            since: self.view.applied().index,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_folders_count_towards_the_limit() {
        let mut folders = Vec::new();
        let mut add = |number: usize| {
            let folder = format!("/{number}/");
            let camera = Camera { id: number.to_string(), folder, except: Vec::new(), since: 0 };
            add_within_limit(&mut folders, camera)
        };
        (0..CAMERA_FOLDERS_MAX).chain([0]).try_for_each(&mut add).unwrap();
        assert_eq!(add(CAMERA_FOLDERS_MAX).unwrap_err().kind, Kind::Exhausted);
    }
}
