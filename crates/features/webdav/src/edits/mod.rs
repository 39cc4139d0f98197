//! Tells an edit from "Save As" or a drag, which send the same requests. Only an edit keeps a document's links.
//!
//! The device must have read the document, but a preview does that too. So it must also still hold the lock or the lock
//! file with which it opened the document, or else most of the text must survive. In doubt, it is no edit.

mod holds;
mod text;

pub(crate) use text::Beginning;

use crate::{
    drive::Drive,
    limits::{RECENT_FILES_MAX, RECENT_NOTES_MAX},
    locks::Locks,
};
use althing_capsules::{
    collect,
    recent::{Recent, Subject},
};
use althing_media_kinds::litter::Litter;
use althing_operations::{Context, Freshness};
use holds::{Lock, Read, lock_files};
use std::time::{Duration, Instant};
use text::{COMPARED_BYTES_MAX, Sample};

/// How long a program may have a document open without saving it.
const OPEN_MAX: Duration = Duration::from_hours(7 * 24);

/// What this member has seen all devices do with documents.
#[derive(Default)]
pub(crate) struct Edits {
    reads: Recent<Read, RECENT_FILES_MAX>,
    /// When each was last fetched. Unlike `reads`, this leaves out what a device has only written.
    downloads: Recent<Instant, RECENT_FILES_MAX>,
    locks: Recent<Lock, RECENT_NOTES_MAX>,
    /// When each was created.
    lock_files: Recent<Instant, RECENT_NOTES_MAX>,
    /// Texts that an empty put has replaced. Their links last until the real put can be compared.
    emptied: Recent<Sample, RECENT_NOTES_MAX>,
}

/// The content that is about to replace a document.
#[derive(Clone, Copy)]
pub(crate) enum Replacement<'a> {
    /// The [`Beginning`] of a put.
    Put(&'a [u8]),
    /// The path of a temporary file.
    Draft(&'a str),
}

/// One device's part of the [`Edits`].
pub(crate) struct Editor<'a> {
    edits: &'a Edits,
    drive: &'a Drive,
    locks: Locks,
    device: Vec<u8>,
}

impl<'a> Editor<'a> {
    pub(crate) fn new(edits: &'a Edits, drive: &'a Drive, locks: Locks, device: Vec<u8>) -> Self {
        Self { edits, drive, locks, device }
    }

    fn subject(&self, path: &str) -> Subject {
        Subject::new(&self.device, path)
    }

    fn last_read(&self, path: &str) -> Option<Read> {
        self.edits.reads.get(self.subject(path)).filter(|read| read.at.elapsed() < OPEN_MAX)
    }

    pub(crate) fn note_download(&self, path: &str) {
        self.edits.downloads.insert(self.subject(path), Instant::now());
        self.note_read(path);
    }

    fn note_read(&self, path: &str) {
        let lock_file = self
            .last_read(path)
            .and_then(|read| lock_files(path).iter().find_map(|file| self.opened_with(file, read)));
        self.edits.reads.insert(self.subject(path), Read { at: Instant::now(), lock_file });
    }

    /// A device knows what it has written as well as what it has read.
    pub(crate) fn note_written(&self, path: &str) {
        self.edits.emptied.remove(self.subject(path));
        self.note_read(path);
    }

    pub(crate) fn note_moved(&self, from: &str, to: &str) {
        self.note_deleted(from);
        if self.last_read(from).is_some() {
            self.note_written(to);
        }
    }

    pub(crate) fn note_lock(&self, path: &str, token: &str, is_from_office: bool) {
        let lock = Lock { token: token.to_owned(), taken: Instant::now(), is_from_office };
        self.edits.locks.insert(self.subject(path), lock);
    }

    /// Notes a put, in case it is that of a lock file.
    pub(crate) fn note_lock_file(&self, path: &str, is_new: bool) {
        if matches!(Litter::of(path), Some(Litter::OfficeOwner | Litter::LibreOfficeOwner))
            && (is_new || self.edits.lock_files.get(self.subject(path)).is_none())
        {
            self.edits.lock_files.insert(self.subject(path), Instant::now());
        }
    }

    pub(crate) fn note_deleted(&self, path: &str) {
        self.edits.lock_files.remove(self.subject(path));
    }

    /// Whether `new` is the next version of the document at `path`. It cannot fail, since a damaged file must be
    /// replaceable.
    pub(crate) async fn is_edit(&self, path: &str, new: Replacement<'_>) -> bool {
        let Some(read) = self.last_read(path) else { return false };
        let emptied = self.edits.emptied.get(self.subject(path));
        if emptied.is_none() && self.holds_open(path, read).await {
            return true;
        }
        self.text_survives(path, new).await
    }

    /// As [`Self::is_edit`], for a put without a lock or a condition. A device that only uploads edits nothing, however
    /// alike its files are.
    pub(crate) async fn is_plain_edit(&self, path: &str, new: Replacement<'_>) -> bool {
        let download = self.edits.downloads.get(self.subject(path));
        download.is_some_and(|at| at.elapsed() < OPEN_MAX) && self.text_survives(path, new).await
    }

    async fn text_survives(&self, path: &str, new: Replacement<'_>) -> bool {
        let emptied = self.edits.emptied.get(self.subject(path));
        let Some(old) = self.beginning_of(path).await else { return false };
        let sample = if old.is_empty() { emptied } else { Sample::of(&old) };
        let Some(sample) = sample else { return false };
        match new {
            Replacement::Put([]) => {
                self.edits.emptied.insert(self.subject(path), sample);
                true
            }
            Replacement::Put(content) => sample.survives_in(content),
            Replacement::Draft(draft) => {
                self.beginning_of(draft).await.is_some_and(|content| sample.survives_in(&content))
            }
        }
    }

    /// Asks the realm too, since the device may have let go at another member.
    async fn holds_open(&self, path: &str, read: Read) -> bool {
        let Drive { capsules, context, .. } = self.drive;
        for file in lock_files(path) {
            if self.opened_with(&file, read).is_some()
                && let Ok(stored) = capsules.resolve(context, &file).await
                && capsules.open(context, &stored, false).await.is_ok()
            {
                return true;
            }
        }
        let Some(lock) = self.edits.locks.get(self.subject(path)) else { return false };
        lock.covers(read.at) && self.locks.is_live(&lock.token).await
    }

    /// When the device created `lock_file`, if `read` belongs to it.
    fn opened_with(&self, lock_file: &str, read: Read) -> Option<Instant> {
        self.edits.lock_files.get(self.subject(lock_file)).filter(|it| read.belongs_to(*it))
    }

    async fn beginning_of(&self, path: &str) -> Option<Vec<u8>> {
        let capsules = &self.drive.capsules;
        // This request may just have brought the document back from the trash.
        let context = Context { read: Freshness::Linearizable, ..self.drive.context.clone() };
        let found = capsules.open(&context, path, false).await.ok()?;
        let body = capsules.read(&context, &found, 0..COMPARED_BYTES_MAX as u64).await.ok()?;
        collect(path, body, COMPARED_BYTES_MAX).await.ok()
    }
}
