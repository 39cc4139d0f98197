//! Stores commands that were signed offline until a node has answered them.
//!
//! `folder.rs` manages files and locks, `record.rs` defines the file format, and `flush.rs` sends the commands.
//!
//! Each command is applied at most once: its file is marked [`State::Sent`] before the envelope is sent, and only that
//! exact envelope is resent until the realm has decided the outcome. All other commands may be re-signed with any
//! session and sequence number.

mod flush;
mod folder;
mod record;

pub use flush::{Flushed, Report};
pub use record::{Command, State};

use crate::{Keystore, client::check_envelope, kept};
use althing_operations::{Registry, actions};
use althing_protocol::{Batch, Error, RealmId, Result, SecretKey, sign};
use folder::{CommandFile, Folder};
use record::{Head, SessionCursor};
use serde_json::Value;
use std::{collections::BTreeSet, path::PathBuf};

/// Maximum number of commands in one key's outbox.
const COMMANDS_MAX: u64 = 100_000;
/// Maximum total size of the command files.
const BYTES_MAX: u64 = 1 << 30;
/// Longer titles are truncated.
const TITLE_BYTES_MAX: usize = 256;

/// A key's queue of offline commands. Safe to use from several processes. All methods do blocking disk I/O.
#[derive(Debug)]
pub struct Outbox {
    name: String,
    folder: Folder,
    session_file: PathBuf,
}

/// A command's target realm, as far as it is known offline.
#[derive(Clone, Debug)]
pub enum Destination {
    /// The realm with this id.
    Realm(RealmId),
    /// The realm that [`Outbox::open_session`] last found at this address.
    Url(String),
}

/// An item in an outbox listing.
#[derive(Debug)]
pub struct Listed {
    /// The command's number. Later commands have higher numbers.
    pub id: u64,
    /// The command's target realm.
    pub realm: RealmId,
    /// The command, or the reason why its file cannot be read.
    pub command: Result<Command>,
}

impl Outbox {
    /// Returns the outbox for key `name` without creating any files.
    ///
    /// # Errors
    /// `invalid` if `name` is not a valid key name.
    pub fn of(keys: &Keystore, name: &str) -> Result<Self> {
        let folder = Folder(keys.path(name)?.with_extension("outbox"));
        Ok(Self { name: name.to_owned(), folder, session_file: keys.session_file(name)? })
    }

    /// The name of the key.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Signs a replicated action and stores it on disk. `title` is for display. Returns the command's number.
    ///
    /// # Errors
    /// `invalid` for bad input, and for an operation that needs a node; `not-found` when the key has
    /// opened no session in the realm; `exhausted` when the outbox is full.
    pub fn push(
        &self,
        key: &SecretKey,
        to: &Destination,
        title: &str,
        operation: &str,
        input: Value,
    ) -> Result<u64> {
        let actions = Registry::new(actions()).map_err(|e| Error::internal(e.to_string()))?;
        let action = actions.resolve(operation).map_err(|_| {
            Error::invalid(format!(
                "operation {operation:?}: not an action that can be signed without a node; check \
                 the name, or leave out --later"
            ))
        })?;
        let instructions = action.plan(input)?;
        let tail = self.folder.lock_tail()?;
        let mut head = tail.head()?;
        let mut seat = self.seat(&head, to)?;
        let realm = RealmId::try_from(seat.realm.as_slice())?;
        let author = key.public();
        let session = seat.session;
        let sequence = seat.sequence;
        seat.sequence += instructions.len() as u64;
        head.remember(seat);
        let envelope = sign(key, Batch { realm, author, session, sequence, instructions });
        check_envelope(&envelope)?;
        let title = &title[..title.floor_char_boundary(TITLE_BYTES_MAX)];
        let bytes = record::encode(&Command::new(title, operation, envelope));

        let size = bytes.len() as u64;
        let is_full = |head: &Head| head.commands >= COMMANDS_MAX || head.bytes + size > BYTES_MAX;
        if is_full(&head) || self.folder.has(CommandFile { id: head.last_id + 1, realm }) {
            tail.recount(&mut head)?;
        }
        if is_full(&head) {
            return Err(self.full(&head));
        }
        tail.append(head, realm, &bytes)
    }

    fn full(&self, head: &Head) -> Error {
        Error::exhausted(format!(
            "outbox of {}: is full with {} commands of {} bytes, the limits are {COMMANDS_MAX} and \
             {BYTES_MAX}; send the commands with {}",
            self.name,
            head.commands,
            head.bytes,
            self.hint("flush")
        ))
    }

    /// Returns the session and sequence number for the next command.
    fn seat(&self, head: &Head, to: &Destination) -> Result<SessionCursor> {
        let found = match to {
            Destination::Url(url) => head.seats.iter().find(|seat| seat.url == *url).cloned(),
            Destination::Realm(realm) => {
                let noted = head.seats.iter().find(|seat| seat.realm == realm.0).cloned();
                // Only the realm knows which sequence numbers online commands have used. A flush queries it.
                noted.or_else(|| {
                    Some(SessionCursor::new(realm, "", kept::peek(&self.session_file, realm)?, 1))
                })
            }
        };
        found.ok_or_else(|| {
            let place = match to {
                Destination::Realm(realm) => format!("in realm {realm}"),
                Destination::Url(url) => format!("at {url}"),
            };
            Error::not_found(format!(
                "key {}: has no session {place}, which --later requires; while the node is \
                 reachable, open one with {}",
                self.name,
                self.hint("flush")
            ))
        })
    }

    /// Lists the commands for all realms, oldest first. Files are read lazily.
    pub fn list(&self) -> Result<impl Iterator<Item = Listed>> {
        Ok(self.folder.places()?.into_iter().filter_map(|place| {
            let command = self.folder.read(place).transpose()?;
            Some(Listed { id: place.id, realm: place.realm, command })
        }))
    }

    /// Deletes commands. Returns the numbers of those that may have taken effect.
    ///
    /// # Errors
    /// `not-found` if any of `ids` is not in the outbox; `conflict` if another process is flushing. Nothing is deleted
    /// in either case.
    pub fn remove(&self, ids: &BTreeSet<u64>) -> Result<Vec<u64>> {
        let front = self.folder.try_lock_front()?.ok_or_else(|| self.busy())?;
        let mut places = self.folder.places()?;
        places.retain(|place| ids.contains(&place.id));
        let is_missing = |id: &&u64| places.binary_search_by_key(*id, |place| place.id).is_err();
        if let Some(id) = ids.iter().find(is_missing) {
            return Err(Error::not_found(format!(
                "command {id}: is not in the outbox of {}; see {}",
                self.name,
                self.hint("list")
            )));
        }
        let mut doubtful = Vec::new();
        // Delete newest first, so that a crash cannot leave a command that depends on a deleted one.
        for place in places.into_iter().rev() {
            let state = self.folder.read(place).ok().flatten().map(|command| command.state());
            if !matches!(state, Some(State::Waiting | State::Refused)) {
                doubtful.push(place.id);
            }
            front.remove(place)?;
        }
        self.folder.sync()?;
        doubtful.reverse();
        Ok(doubtful)
    }

    fn busy(&self) -> Error {
        Error::conflict(format!(
            "outbox of {}: another process is sending its commands; try again when it has finished",
            self.name
        ))
    }

    /// Formats an `althing outbox` command for this key, for the user to copy.
    pub fn hint(&self, subcommand: &str) -> String {
        format!("`althing --key {} outbox {subcommand}`", self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use serde_json::json;
    use std::fs;

    const REALM: RealmId = RealmId([7; 32]);

    /// Returns an outbox without a head file, and a function from command id to file path.
    fn outbox(home: &tempfile::TempDir) -> (Outbox, impl Fn(u64) -> PathBuf) {
        let keys = Keystore::open(home.path().join("keys")).unwrap();
        kept::KeptSession::take(&keys.session_file("phone").unwrap()).unwrap().keep(&REALM, 256);
        let dir = home.path().join("keys/phone.outbox");
        fs::create_dir(&dir).unwrap();
        (Outbox::of(&keys, "phone").unwrap(), move |id| dir.join(format!("{id}.{REALM}")))
    }

    fn push(outbox: &Outbox) -> Result<u64> {
        let (key, input) = (SecretKey::from_seed(&[1; 32]), json!({"key": "/a", "value": "1"}));
        outbox.push(&key, &Destination::Realm(REALM), &"€".repeat(99), "action:kv.put.v1", input)
    }

    #[test]
    fn push_fails_at_the_command_limit_until_one_is_removed() {
        let home = tempfile::tempdir().unwrap();
        let (outbox, path) = outbox(&home);
        // Hard links are much cheaper than new files, but each file allows only a limited number.
        for id in 1..COMMANDS_MAX {
            match (id - 1) % 1_000 {
                0 => fs::write(path(id), "").unwrap(),
                back => fs::hard_link(path(id - back), path(id)).unwrap(),
            }
        }
        assert_eq!(push(&outbox), Ok(COMMANDS_MAX));
        assert_eq!(push(&outbox).unwrap_err().kind, Kind::Exhausted);
        fs::remove_file(path(5)).unwrap();
        assert_eq!(push(&outbox), Ok(COMMANDS_MAX + 1));
    }

    #[test]
    fn push_fails_at_the_size_limit_until_space_is_freed() {
        let home = tempfile::tempdir().unwrap();
        let (outbox, path) = outbox(&home);
        fs::File::create(path(1)).unwrap().set_len(BYTES_MAX - 700).unwrap();
        assert_eq!(push(&outbox), Ok(2));
        assert_eq!(push(&outbox).unwrap_err().kind, Kind::Exhausted);
        assert_eq!(outbox.remove(&[1].into()), Ok(vec![1]));
        assert_eq!(push(&outbox), Ok(3));
    }

    #[test]
    fn stale_head_file_does_not_overwrite_commands() {
        let home = tempfile::tempdir().unwrap();
        let (outbox, path) = outbox(&home);
        let head = path(0).with_file_name("head");
        push(&outbox).unwrap();
        let old = fs::read(&head).unwrap();
        push(&outbox).unwrap();
        fs::write(head, old).unwrap();
        assert_eq!(push(&outbox), Ok(3));
    }
}
