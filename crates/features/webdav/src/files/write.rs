//! Changes files and folders, by a person's rules or by a phone's.

use super::{Files, Place};
use crate::{
    drive::Drive,
    moves,
    reply::except,
    request::parent_of,
    saves::{self, Put},
};
use althing_capsules::FileTime;
use althing_capsules::{
    Announced, Attributes, DeleteInput, FolderPath, Found, Received, body_of,
    moves::{MoveFailure, MoveInput, Route},
    need,
};
use althing_operations::Freshness;
use althing_protocol::{Error, Kind, Result};
use futures::FutureExt;

impl Files {
    /// Commits a put. Returns the new ETag, unless somebody has replaced the file again already.
    pub(crate) async fn put(&self, put: Put<'_>) -> Result<Option<String>> {
        let path = put.path;
        if let Some(phone) = &self.phone {
            phone.put(put.received, put.attributes).boxed().await?;
            self.note_upload(path);
            return Ok(self.file(path).await.ok().and_then(|place| place.entry?.etag));
        }
        let editor = self.editor();
        let has_content = !put.beginning.is_empty();
        let index = saves::put(&self.drive, put, &editor).boxed().await?;
        let Some(index) = index else { return Ok(None) };
        if has_content {
            editor.note_written(path);
        }
        let mut context = self.drive.context.clone();
        context.read = Freshness::AtLeast(index);
        let found = self.drive.capsules.open(&context, path, false).await.ok();
        Ok(found
            .filter(|found| found.show(&context).revision == index)
            .map(|found| found.version()))
    }

    pub(crate) async fn receive_empty(&self, path: &str) -> Result<Received> {
        let Drive { capsules, context, .. } = &self.drive;
        let announced = Announced { size: Some(0), ..Announced::default() };
        capsules.receive(context, path, false, announced, body_of(Vec::new())).boxed().await
    }

    pub(crate) async fn set_time(&self, place: &Place, time: FileTime) -> Result<()> {
        let Drive { capsules, context, .. } = &self.drive;
        let (name, value) = time.field();
        if let Some(phone) = &self.phone {
            phone.set_metadata(&place.path, [(name.clone(), value.clone())].into()).await?;
        }
        let Some(found) = place.found.clone() else { return Ok(()) };
        capsules.set_metadata(context, found, name, value).boxed().await
    }

    pub(crate) async fn make_folder(&self, path: &str) -> Result<()> {
        let Drive { capsules, context, .. } = &self.drive;
        let marker = self.receive_empty(&FolderPath::new(path)).await?;
        let change = capsules.seal(context, &marker, Attributes::default()).await?;
        capsules.commit(context, change.noting_litter(&marker)?).await.map(drop)
    }

    /// Keeps a folder from vanishing with its last file, since the client may be about to save into it.
    pub(crate) async fn keep_parent(&self, path: &str) -> Result<()> {
        let parent = parent_of(path);
        if self.phone.is_some() || !self.may("list", parent) {
            return Ok(());
        }
        self.drive.capsules.realm().view(Freshness::Linearizable).await?;
        if self.has_folder(parent).await? { Ok(()) } else { self.make_folder(parent).await }
    }

    /// Deletes a file or a marker.
    pub(crate) async fn delete_file(&self, path: &str, revision: Option<u64>) -> Result<()> {
        if let Some(phone) = &self.phone {
            return phone.delete_file(path).boxed().await;
        }
        self.prepare_deletion(path).await?;
        saves::delete_file(&self.drive, path, revision).boxed().await
    }

    async fn prepare_deletion(&self, path: &str) -> Result<()> {
        self.drive.context.allow(&need("delete", path)).await?;
        if self.drive.capsules.has_lossy_copy(path).await? {
            return Err(Error::denied(format!(
                "file {path}: the copy just made has only the transformed file; move the original, or delete it with \
                 `althing file rm`"
            )));
        }
        self.editor().note_deleted(path);
        Ok(())
    }

    pub(crate) async fn delete_if_present(&self, path: &str) -> Result<()> {
        except(&[Kind::NotFound], self.delete_file(path, None).await).map(drop)
    }

    /// Deletes what the caller sees in a folder, provided that it may delete all of that.
    pub(crate) async fn delete_folder(&self, path: &str) -> Result<()> {
        if let Some(phone) = &self.phone {
            return phone.delete_folder(&FolderPath::new(path)).boxed().await;
        }
        self.walk(path, |file: Found| {
            async move { self.prepare_deletion(file.path()).await }.boxed()
        })
        .await?;
        let Drive { capsules, context, .. } = &self.drive;
        let mut input = DeleteInput { path: path.to_owned(), ..DeleteInput::default() };
        loop {
            // A folder may show only because of other people's private files.
            let step =
                except(&[Kind::NotFound], capsules.delete_folder(context, &input).boxed().await)?;
            let Some(step) = step.filter(|step| step.next.is_some()) else { return Ok(()) };
            check_none_stayed(path, step.failures)?;
            input.after = step.next;
        }
    }

    pub(crate) async fn move_file(&self, from: &str, to: &str, replace: bool) -> Result<()> {
        let route = Route { from: from.to_owned(), to: to.to_owned() };
        moves::check_file(&self.local, &route).boxed().await?;
        if let Some(phone) = &self.phone {
            phone.move_file(from, to).boxed().await?;
            self.note_upload(to);
            return Ok(());
        }
        let editor = self.editor();
        saves::move_file(&self.drive, route, replace, &editor).boxed().await?;
        editor.note_moved(from, to);
        Ok(())
    }

    /// Merges into an existing folder, so repeating an interrupted move finishes it.
    pub(crate) async fn move_folder(&self, from: &str, to: &str, replace: bool) -> Result<()> {
        self.refuse_phone("move a folder")?;
        let mut after = None;
        let mut failures = Vec::new();
        loop {
            let input = MoveInput {
                from: format!("{from}/"),
                to: format!("{to}/"),
                replace,
                after,
                ..MoveInput::default()
            };
            let step = moves::step(&self.drive, input).await?;
            failures.extend(step.failures.into_iter().take(1));
            after = step.next;
            if after.is_none() {
                break;
            }
        }
        check_none_stayed(from, failures)
    }

    pub(super) fn refuse_phone(&self, action: &str) -> Result<()> {
        match self.phone {
            Some(_) => {
                Err(Error::denied(format!("a phone's password cannot {action}; use the page")))
            }
            None => Ok(()),
        }
    }
}

fn check_none_stayed(folder: &str, failures: Vec<MoveFailure>) -> Result<()> {
    let Some(MoveFailure { path, message, .. }) = failures.into_iter().next() else {
        return Ok(());
    };
    Err(Error::conflict(format!("some files stayed in {folder}, such as {path}: {message}")))
}
