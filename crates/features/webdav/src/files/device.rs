//! What the node remembers about a device: the files that it has opened, and how it spells their names.

use super::{Entry, Files};
use crate::{
    Agent,
    cleanups::Cleanups,
    edits::{Editor, Edits},
    limits::RECENT_NOTES_MAX,
    locks::{Decoded, Locks},
    request::Head,
};
use althing_capsules::{
    camera::is_transient,
    need,
    recent::{Recent, Subject},
    spelling::{Deletion, Spellings},
};
use althing_protocol::{Error, Result};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// How long a phone may read its last upload back, as apps do to test a connection.
const READ_BACK_MAX: Duration = Duration::from_secs(60);

/// What this member has seen of all devices since it started.
#[derive(Default)]
pub(crate) struct Activity {
    pub(crate) cleanups: Cleanups,
    edits: Edits,
    locks: Arc<Decoded>,
    /// Each phone's last upload.
    uploads: Recent<Upload, RECENT_NOTES_MAX>,
}

#[derive(Clone)]
struct Upload {
    path: String,
    at: Instant,
}

/// The device that a request comes from.
#[derive(Clone)]
pub(crate) struct Device {
    pub(crate) name: String,
    pub(crate) agent: Agent,
    pub(crate) activity: Arc<Activity>,
}

impl Files {
    pub(crate) fn editor(&self) -> Editor<'_> {
        Editor::new(&self.device.activity.edits, &self.local, self.locks(), self.device_id())
    }

    /// The locks as they are now.
    pub(crate) fn locks(&self) -> Locks {
        let Device { name, agent, activity } = &self.device;
        let mac = (*agent == Agent::Mac).then(|| name.clone());
        Locks::new(self.local.clone(), Arc::clone(&activity.locks), mac)
    }

    fn device_id(&self) -> Vec<u8> {
        [&self.local.context.caller.key.0[..], self.device.name.as_bytes()].concat()
    }

    pub(super) fn note_upload(&self, path: &str) {
        let upload = Upload { path: path.to_owned(), at: Instant::now() };
        self.device.activity.uploads.insert(Subject::new(&self.device_id(), ""), upload);
    }

    /// Refuses a phone. It sees only what it has sent, so a restore would look complete and be partial.
    pub(crate) async fn begin_download(&self, path: &str) -> Result<()> {
        let Some(phone) = &self.phone else {
            self.editor().note_download(path);
            return Ok(());
        };
        let last = self.device.activity.uploads.get(Subject::new(&self.device_id(), ""));
        let is_test = last.is_some_and(|it| it.path == path && it.at.elapsed() < READ_BACK_MAX);
        // Apps keep their state in dot files. But a new phone sees nothing else, so its restore must fail on them.
        if is_test || (is_transient(path) && phone.has_sent_photos().await?) {
            return Ok(());
        }
        Err(Error::denied(format!(
            "file {path}: a phone's password is for uploads, and sees only part of the folder; to restore photos, \
             use the page or a computer's password"
        )))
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
            self.device.activity.cleanups.check(head, entry.size)?;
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
