//! IMAP client commands. `open` connects and logs in, and `wire` enforces limits on responses.

#[cfg(test)]
mod fuzz;
mod names;
mod open;
mod wire;

pub(crate) use open::open;
pub use wire::MESSAGE_BYTES_MAX;

use althing_context::words::quoted;
use althing_protocol::{Error, Result};
use imap_proto::{AttributeValue, MailboxDatum, Response, ResponseCode};
use std::{collections::BTreeMap, time::Duration};
use tokio::time::Instant;
use wire::{Ending, Frame, Wire, foreign};

/// Maximum number of messages per listing.
pub(crate) const LISTED_MAX: usize = 1_000;
const FOLDERS_LISTED_MAX: usize = 40;
/// Limit on the total reported message size per download. A single message may exceed it.
pub(crate) const DOWNLOAD_BYTES_MAX: usize = 8 << 20;

/// An authenticated IMAP connection.
pub(crate) struct Session {
    wire: Wire,
    /// The login name on the server.
    pub(crate) user: String,
    /// Whether the server supports IDLE notifications.
    pub(crate) can_idle: bool,
    /// Whether the server may return partial results for a range (RFC 9738).
    pub(crate) has_limit: bool,
}

/// The currently selected folder.
pub(crate) struct Folder {
    /// The `UIDVALIDITY` value. A change invalidates all known UIDs.
    pub(crate) validity: u32,
    /// Upper bound on the UIDs in the folder.
    pub(crate) uid_last: u32,
}

/// A message in a folder listing.
pub(crate) struct Listed {
    pub(crate) uid: u32,
    /// Message size. Some servers report only an estimate.
    pub(crate) bytes: usize,
    /// Arrival date as `YYYY-MM-DD`, if the server reports it.
    pub(crate) day: Option<String>,
}

impl Session {
    /// Selects a folder. Unless `may_change` is set, the server enforces read-only access, even for the `\Recent` flag.
    pub(crate) async fn select(&mut self, name: &str, may_change: bool) -> Result<Folder> {
        let verb = if may_change { "SELECT" } else { "EXAMINE" };
        let mut validity = None;
        let mut uid_next = None;
        let mut is_empty = false;
        let command = format!("{verb} {}", names::quoted(&names::folder(name)));
        let ending = self.wire.command(&command, |response, _| {
            match response {
                Response::Data { outcome, .. } => match outcome.code {
                    Some(ResponseCode::UidValidity(told)) => validity = Some(told),
                    Some(ResponseCode::UidNext(told)) => uid_next = Some(told),
                    _ => {}
                },
                Response::MailboxData(MailboxDatum::Exists(count)) => is_empty = count == 0,
                _ => {}
            }
            Ok(())
        });
        if let Ending::Refused(words) = ending.await? {
            return Err(Error::not_found(format!(
                "the server cannot open the folder {name:?} ({words}); \
                 write the name as your mail program shows it, with its parents"
            )));
        }
        self.wire.has_news = false;
        let uid_last = match uid_next {
            _ if is_empty => 0,
            Some(next) if next > 0 => next - 1,
            _ => self.uid_last().await?,
        };
        let validity = validity.ok_or_else(|| {
            Error::invalid(format!(
                "the folder {name:?} has no persistent UIDs; choose another folder"
            ))
        })?;
        Ok(Folder { validity, uid_last })
    }

    /// Lists the names of the first [`FOLDERS_LISTED_MAX`] folders, quoted for a message.
    pub(crate) async fn folders(&mut self) -> Result<Vec<String>> {
        let mut folders = Vec::new();
        let ending = self.wire.command(r#"LIST "" "*""#, |response, _| {
            if let Response::MailboxData(MailboxDatum::List(folder)) = response
                && folders.len() < FOLDERS_LISTED_MAX
            {
                folders.push(quoted(&names::readable(&folder.name)).to_string());
            }
            Ok(())
        });
        done(ending.await?).map(|()| folders)
    }

    async fn uid_last(&mut self) -> Result<u32> {
        let mut last = 0;
        let fetched = self.fetch("*", "UID", |uid, _, _| {
            last = last.max(uid);
            Ok(())
        });
        done(fetched.await?).map(|()| last)
    }

    /// Lists the first [`LISTED_MAX`] messages in the UID range.
    pub(crate) async fn list(&mut self, first: u32, mut last: u32) -> Result<Vec<Listed>> {
        let mut all = BTreeMap::new();
        loop {
            let set = format!("{first}:{last}");
            let fetched = self.fetch(&set, "UID RFC822.SIZE INTERNALDATE", |uid, values, _| {
                if !(first..=last).contains(&uid) {
                    return Ok(());
                }
                let listed = all.entry(uid).or_insert(Listed { uid, bytes: 0, day: None });
                for value in values {
                    match value {
                        AttributeValue::Rfc822Size(bytes) => listed.bytes = bytes as usize,
                        AttributeValue::InternalDate(date) => listed.day = names::day(&date),
                        _ => {}
                    }
                }
                if all.len() > LISTED_MAX {
                    all.pop_last();
                }
                Ok(())
            });
            done(fetched.await?)?;
            // Some servers return only the newest messages, so lower UIDs need another request.
            match all.keys().next() {
                Some(&lowest) if first < lowest && lowest <= last => last = lowest - 1,
                _ => return Ok(all.into_values().collect()),
            }
        }
    }

    /// Adds the messages with these UIDs to `all`, without changing their flags. An oversized message has no bytes. A
    /// server that cannot read one message rejects the whole command, so a rejection is not an error.
    pub(crate) async fn download(
        &mut self,
        uids: &[u32],
        all: &mut BTreeMap<u32, Option<Vec<u8>>>,
    ) -> Result<()> {
        if uids.is_empty() {
            return Ok(());
        }
        let set = names::set(uids);
        let mut bytes_left = MESSAGE_BYTES_MAX + DOWNLOAD_BYTES_MAX;
        let fetched = self.fetch(&set, "UID BODY.PEEK[]", |uid, values, frame| {
            for value in values.into_iter().filter(|_| uids.contains(&uid)) {
                let AttributeValue::BodySection { data: Some(data), .. } = value else { continue };
                bytes_left = bytes_left.checked_sub(data.len()).ok_or_else(|| {
                    Error::unavailable("the server sent far more than it announced; read its log")
                })?;
                all.insert(uid, (!frame.is_cut).then(|| data.into()));
            }
            Ok(())
        });
        fetched.await.map(drop)
    }

    pub(crate) async fn mark_read(&mut self, uids: &[u32]) -> Result<()> {
        if uids.is_empty() {
            return Ok(());
        }
        let command = format!("UID STORE {} +FLAGS.SILENT (\\Seen)", names::set(uids));
        done(self.wire.command(&command, |_, _| Ok(())).await?)
    }

    /// Waits up to `most` for a possible new message in the selected folder.
    pub(crate) async fn wait(&mut self, most: Duration) -> Result<()> {
        let until = Instant::now() + most;
        if self.can_idle && !self.wire.has_news {
            self.can_idle = self.wire.command("IDLE", |_, _| Ok(())).await? == Ending::GoOn;
            if self.can_idle {
                self.listen(until).await?;
                // This detects a dead connection, because the server must respond.
                return done(self.wire.send("DONE", |_, _| Ok(())).await?);
            }
        }
        self.listen(until).await
    }

    async fn listen(&mut self, until: Instant) -> Result<()> {
        while !self.wire.has_news && Instant::now() < until && self.wire.listen(until).await? {}
        Ok(())
    }

    /// Logs out. The work is done by then, so errors are ignored.
    pub(crate) async fn close(mut self) {
        let _ = self.wire.command("LOGOUT", |_, _| Ok(())).await;
    }

    async fn fetch(
        &mut self,
        set: &str,
        items: &str,
        mut take: impl FnMut(u32, Vec<AttributeValue<'_>>, &Frame) -> Result<()>,
    ) -> Result<Ending> {
        let command = format!("UID FETCH {set} ({items})");
        let ending = self.wire.command(&command, |response, frame| {
            let Response::Fetch(_, values) = response else { return Ok(()) };
            let uid = values.iter().find_map(|value| match value {
                AttributeValue::Uid(uid) => Some(*uid),
                _ => None,
            });
            uid.map_or(Ok(()), |uid| take(uid, values, frame))
        });
        ending.await
    }
}

fn done(ending: Ending) -> Result<()> {
    match ending {
        Ending::Done => Ok(()),
        Ending::GoOn => Err(foreign()),
        Ending::Refused(words) => {
            Err(Error::unavailable(format!("the server refused a command ({words}); read its log")))
        }
    }
}
