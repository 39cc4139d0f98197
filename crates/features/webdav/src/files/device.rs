//! What the node remembers about a device: the files that it has opened, and how it spells their names.

use super::{Entry, Files};
use crate::{
    cleanups::Cleanups,
    recent::{Recent, Subject},
    request::Head,
};
use althing_capsules::{
    need,
    spelling::{Deletion, Spellings},
};
use althing_protocol::{Error, Result};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// How long a program may have a document open without saving it.
const OPEN_MAX: Duration = Duration::from_hours(7 * 24);

/// What this member has seen of all devices since it started.
#[derive(Default)]
pub(crate) struct Activity {
    pub(crate) cleanups: Cleanups,
    opened: Recent<Instant>,
}

/// The device that a request comes from.
#[derive(Clone)]
pub(crate) struct Device {
    pub(crate) name: String,
    pub(crate) activity: Arc<Activity>,
}

impl Files {
    /// Notes that the device has read or written the content at `path`.
    pub(crate) fn note_opened(&self, path: &str) {
        if self.phone.is_none() {
            self.device.activity.opened.insert(self.subject(path), Instant::now());
        }
    }

    /// "Save As" and a drag send the same requests as a save, but only a save needs the old content first.
    pub(super) fn has_opened(&self, path: &str) -> bool {
        self.device
            .activity
            .opened
            .get(self.subject(path))
            .is_some_and(|at| at.elapsed() < OPEN_MAX)
    }

    fn subject(&self, path: &str) -> Subject {
        let device = format!("{}@{}", self.device.name, self.local.context.caller.key);
        Subject::new(device.as_bytes(), path)
    }

    pub(super) fn spellings(&self) -> Spellings<'_> {
        Spellings::of(&self.local.capsules, &self.local.context, Some(&self.device.name))
    }

    /// Call this before a write to `stored`. For a folder, both paths end with a slash.
    pub(crate) async fn remember_spelling(&self, stored: &str, sent: &str) -> Result<()> {
        self.local.context.allow(&need("put", stored)).await?;
        self.spellings().remember(stored, sent).await
    }

    /// Refuses the deletes that sync clients send by mistake. Returns the revision that a file's delete must expect.
    pub(crate) async fn guard_delete(&self, head: &Head, entry: &Entry) -> Result<Option<u64>> {
        // A phone's deletes remove no photos.
        if self.phone.is_some() {
            return Ok(None);
        }
        let sent = &head.path.bare;
        let verdict = if entry.is_folder() {
            self.spellings().judge_folder_delete(&entry.path, &format!("{sent}/")).await?
        } else {
            self.device.activity.cleanups.check(head)?;
            self.spellings().judge_delete(&entry.path, sent).await?
        };
        match verdict {
            Deletion::Allowed(revision) => Ok(revision),
            Deletion::Mistaken => Err(Error::denied(format!(
                "{sent}: this device has written the name in another Unicode form, and both mean the same; to delete \
                 it, use the name that a new listing shows"
            ))),
        }
    }
}
