//! The next events of one extension, read from the log.

use crate::{acting::denial, record::Version, seat::Seat, signer::Signer};
use althing_capsules::{Capsules, path::MODELS};
use althing_protocol::{Error, Kind, Need, Result, SYS, is_prefix};
use althing_realm::{Freshness, LogEntry, View, changed_keys};
use serde_json::json;
use std::{collections::VecDeque, sync::Arc};

/// Entries of the log that are read at once, and their bytes.
pub(crate) const ENTRIES_MAX: u64 = 256;
pub(crate) const ENTRIES_BYTES_MAX: usize = 1 << 20;

/// An event as the guest gets it.
#[derive(Clone)]
pub(crate) struct Letter {
    pub(crate) topic: &'static str,
    pub(crate) payload: String,
    /// The event for people.
    pub(crate) subject: String,
    /// From this cursor on, another leader would bring the letter again.
    cursor: u64,
}

impl Letter {
    pub(crate) fn is_resync(&self) -> bool {
        self.topic == "resync"
    }

    pub(crate) fn resync(reason: &str, cursor: u64) -> Self {
        Self {
            topic: "resync",
            payload: json!({"reason": reason}).to_string(),
            subject: "resync".into(),
            cursor,
        }
    }
}

pub(crate) struct Mailbox {
    letters: VecDeque<Letter>,
    /// The last entry of the log that was read, or that holds no event.
    read_to: u64,
}

/// Whether `key` belongs to an entry at one of `paths`, or below one.
pub(crate) fn concerns(paths: &[String], key: &[u8]) -> bool {
    paths.iter().any(|path| is_prefix(path.as_bytes(), key)) && althing_vdfs::owner(key).is_some()
}

/// With a new model, an extension can do work that it had to put off.
pub(crate) fn is_model(key: &[u8]) -> bool {
    is_prefix(MODELS.as_bytes(), key)
}

impl Mailbox {
    pub(crate) fn after(cursor: u64) -> Self {
        Self { letters: VecDeque::new(), read_to: cursor }
    }

    /// All events up to this entry of the log are done.
    pub(crate) fn cursor(&self) -> u64 {
        self.letters.front().map_or(self.read_to, |letter| letter.cursor)
    }

    /// Ends the letter that [`next`](Self::next) gave.
    pub(crate) fn pop(&mut self) {
        self.letters.pop_front();
    }

    /// The oldest letter that is not done. No letter is lost if the future is dropped.
    pub(crate) async fn next(
        &mut self,
        capsules: &Arc<Capsules>,
        seat: &Seat,
        version: &Arc<Version>,
    ) -> Result<Option<Letter>> {
        while self.letters.is_empty() {
            seat.unread.send_if_modified(|unread| {
                unread.take_if(|unread| *unread.end() <= self.read_to).is_some()
            });
            let Some((first, last)) =
                seat.unread.borrow().clone().map(|unread| unread.into_inner())
            else {
                break;
            };
            if version.manifest.events.is_empty() {
                self.read_to = last;
                continue;
            }
            match self.read(capsules, version, first.max(self.read_to + 1), last).await {
                Err(error) if error.kind == Kind::NotFound => {
                    self.letters.push_back(Letter::resync("gap", self.read_to));
                    self.read_to = last;
                }
                read => read?,
            }
        }
        Ok(self.letters.front().cloned())
    }

    async fn read(
        &mut self,
        capsules: &Arc<Capsules>,
        version: &Arc<Version>,
        first: u64,
        last: u64,
    ) -> Result<()> {
        let entries = capsules
            .realm()
            .entries(first, ENTRIES_MAX.min(last + 1 - first), ENTRIES_BYTES_MAX)
            .await?;
        // A snapshot has taken the place of these entries.
        let read_to = entries.last().ok_or_else(|| Error::not_found("entries"))?.index;
        let version = Arc::clone(version);
        self.letters = capsules
            .look(Freshness::Local, move |capsules, view| {
                letters(capsules, view, &version, &entries)
            })
            .await?;
        self.read_to = read_to;
        Ok(())
    }
}

/// If the owner has granted none of the watched paths, the events wait for a grant. Blocks.
fn letters(
    capsules: &Capsules,
    view: &View,
    version: &Version,
    entries: &[LogEntry],
) -> Result<VecDeque<Letter>> {
    let (signer, paths) =
        (Signer::of(capsules, view, &version.manifest.name)?, &version.manifest.events);
    let to_list = |path: &[u8]| Need::new(SYS, "list").at(path);
    if let Some(first) = paths.first()
        && !paths.iter().any(|path| signer.may(&to_list(path.as_bytes())))
    {
        return Err(denial(version, &to_list(first.as_bytes())));
    }
    let mut letters = VecDeque::new();
    for entry in entries {
        let mut changes = changed_keys(entry)?;
        if changes.iter().any(|change| is_model(&change.key) && change.value.is_some()) {
            letters.push_back(Letter::resync("model", entry.index - 1));
        }
        changes.retain(|change| concerns(paths, &change.key) && !signer.is_own(&change.author));
        let events = althing_vdfs::events(capsules, view, entry.index, &changes)?;
        // The owner may have refused one path, or an exclusive grant may hide a part of one.
        for event in events.into_iter().filter(|event| signer.may(&to_list(event.path.as_bytes())))
        {
            letters.push_back(Letter {
                topic: "entry",
                payload: json!(event).to_string(),
                subject: event.path,
                cursor: entry.index - 1,
            });
        }
    }
    Ok(letters)
}
