//! The files of an archive. They are listed before its first byte, so a file that vanishes later causes an error.

use crate::{
    Downloads,
    limits::{ZIP_FILES_MAX, ZIP_PATH_BYTES},
};
use althing_capsules::{Capsules, Selection, limits::PAGE_ITEMS_MAX, need};
use althing_operations::{Context, Freshness};
use althing_protocol::{Error, Result};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

pub(crate) struct Contents {
    pub(super) folder: String,
    /// Sorted bytewise. Each starts with the folder.
    pub(super) paths: Vec<String>,
    room: OwnedSemaphorePermit,
}

impl Contents {
    /// Lists the files in `folder`, or only those in `chosen`. Skips other users' private folders.
    pub(crate) async fn list(
        downloads: &Downloads,
        context: &Context,
        folder: &str,
        chosen: Option<&[String]>,
    ) -> Result<Self> {
        let capsules = &downloads.capsules;
        // One round trip to the leader is enough for all files.
        capsules.realm().view(context.read).await?;
        let context = Context { read: Freshness::Local, ..context.clone() };
        let mut contents = Self::empty(folder, &downloads.room)?;
        for path in chosen.unwrap_or(&[folder.to_owned()]) {
            if path.ends_with('/') {
                contents.add_folder(capsules, &context, path).await?;
            } else {
                capsules.open(&context, path, false).await?;
                contents.add(path.clone())?;
            }
        }
        Ok(contents)
    }

    fn empty(folder: &str, room: &Arc<Semaphore>) -> Result<Self> {
        Ok(Self { folder: folder.to_owned(), paths: Vec::new(), room: take(room, 0)? })
    }

    async fn add_folder(
        &mut self,
        capsules: &Arc<Capsules>,
        context: &Context,
        folder: &str,
    ) -> Result<()> {
        let count_before = self.paths.len();
        let mut selection =
            Selection { prefix: folder.to_owned(), limit: PAGE_ITEMS_MAX, ..Selection::default() };
        loop {
            let page = capsules.list(context, selection.clone()).await?;
            for found in page.capsules {
                let path = found.show(context).path;
                context.allow(&need("get", &path)).await?;
                self.add(path)?;
            }
            let Some(next) = page.next else { break };
            selection.after = Some(next);
        }
        if self.paths.len() == count_before {
            return Err(Error::not_found(format!(
                "folder {folder}: has no files; `althing file list` shows the folders"
            )));
        }
        Ok(())
    }

    fn add(&mut self, path: String) -> Result<()> {
        let weight = path.len().div_ceil(ZIP_PATH_BYTES);
        if self.room.num_permits() + weight > ZIP_FILES_MAX {
            return Err(Error::invalid(format!(
                "folder {}: has more than the {} files that fit into one ZIP; download its subfolders one by one, \
                 or use `althing file get`",
                self.folder,
                self.paths.len()
            )));
        }
        self.room.merge(take(self.room.semaphore(), weight)?);
        self.paths.push(path);
        Ok(())
    }
}

fn take(room: &Arc<Semaphore>, weight: usize) -> Result<OwnedSemaphorePermit> {
    Arc::clone(room).try_acquire_many_owned(weight as u32).map_err(|_| {
        Error::exhausted(
            "ZIP: this node is busy with other large ZIPs; try again when they are done",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::ZIP_FILES_AT_ONCE_MAX;
    use althing_protocol::Kind;

    #[test]
    fn limits_apply_per_archive_and_in_total() {
        let room = Arc::new(Semaphore::new(ZIP_FILES_AT_ONCE_MAX));
        let mut large = [(); 2].map(|()| Contents::empty("/", &room).unwrap());
        for contents in &mut large {
            for _ in 0..ZIP_FILES_MAX / 10 {
                contents.add("a".repeat(10 * ZIP_PATH_BYTES)).unwrap();
            }
            assert_eq!(contents.add("/a".into()).unwrap_err().kind, Kind::Invalid);
        }
        let mut small = Contents::empty("/", &room).unwrap();
        assert_eq!(small.add("/a".into()).unwrap_err().kind, Kind::Exhausted);
        drop(large);
        small.add("/a".into()).unwrap();
    }
}
