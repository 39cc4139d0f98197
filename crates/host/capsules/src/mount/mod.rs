//! Mounts: top-level folders whose namespace is managed by a contract, such as `/zfs`.
//!
//! The contract maps paths to the ids of capsules it holds. Its responses are untrusted: the node verifies ordering,
//! holds and seals, and enforces grants and policies itself.
//!
//! Files are stored in the folders of a mount. `FOLDER@NAME` is a read-only snapshot of `FOLDER`.

mod listing;

pub(crate) use listing::Mounted;

use crate::{Found, Rule, halted, record::Record, records::Records};
use althing_context::json;
use althing_machine::capsules::{self as machine, Mount};
use althing_protocol::{Error, Hash, Result};
use althing_realm::View;
use althing_transforms::Trigger;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::runtime::{Handle, RuntimeFlavor};

/// A file or folder returned by a mount's contract.
#[derive(Deserialize)]
pub(crate) struct Item {
    pub(crate) path: String,
    /// The capsule id, or `None` for a folder.
    id: Option<String>,
    #[serde(default)]
    revision: u64,
}

/// The mount that contains `path`. Blocks.
pub(crate) fn of(view: &View, path: &str) -> Result<Option<Mount>> {
    machine::mount_of(view, path).map_err(halted)
}

/// Whether `path` is inside a mount. Blocks.
pub fn is_mounted(view: &View, path: &str) -> Result<bool> {
    Ok(of(view, path)?.is_some())
}

/// Rejects paths inside a mount, whose snapshots would not capture tree entries, metadata or sidecars. Blocks.
///
/// # Errors
/// `invalid`, with the reason.
pub fn check_may_have_entry(view: &View, path: &str) -> Result<()> {
    let Some(mount) = of(view, path)? else { return Ok(()) };
    Err(Error::invalid(format!(
        "path {path}: the files below {} have no entries, metadata of entries or sidecars; use \
         `althing file` for them",
        mount.path
    )))
}

/// Rejects the read-only paths of a mount. Blocks.
pub(crate) fn check_is_writable(view: &View, path: &str) -> Result<()> {
    let Some(mount) = of(view, path)? else { return Ok(()) };
    let top = &mount.path;
    if live(&mount, path).is_some() {
        return Err(Error::invalid(format!(
            "path {path}: has an @ in its first folder below {top}, so it is in a snapshot, which \
             never changes; choose another path"
        )));
    }
    if !path[top.len() + 1..].contains('/') {
        return Err(Error::invalid(format!(
            "path {path}: is directly in {top}, which holds only folders; use a path like \
             {top}/photos/a.jpg"
        )));
    }
    Ok(())
}

/// Maps a `path` in a snapshot to the same path in the live folder, whose grants and policy apply.
pub(crate) fn live(mount: &Mount, path: &str) -> Option<String> {
    let inside = path.strip_prefix(&mount.path)?.strip_prefix('/')?;
    let (first, rest) = inside.split_at(inside.find('/').unwrap_or(inside.len()));
    Some(format!("{}/{}{rest}", mount.path, first.split_once('@')?.0))
}

/// Builds the error for an invalid response from a mount's contract.
fn fault(Mount { path, program }: &Mount, reason: impl std::fmt::Display) -> Error {
    Error::guest_failed(format!(
        "mount {path}: its program {program} {reason}; fix the program, or run `althing rollback {program}`"
    ))
}

impl Records {
    /// The capsule at `path` in `mount`. Blocks.
    pub(crate) fn find_in(&self, view: &View, mount: &Mount, path: &str) -> Result<Option<Found>> {
        let item: Option<Item> = ask(self, view, mount, "get", &json!({ "path": path }))?.flatten();
        let Some(item) = item else { return Ok(None) };
        self.open_in(view, mount, &Item { path: path.to_owned(), ..item })
    }

    /// The capsule that `item` refers to. None if its record's seal is invalid. Blocks.
    pub(crate) fn open_in(&self, view: &View, mount: &Mount, item: &Item) -> Result<Option<Found>> {
        let id = item.id.as_deref().and_then(|id| id.parse::<Hash>().ok());
        let held = id.map(|id| machine::held_by(view, &mount.program, &id)).transpose();
        let held = held.map_err(halted)?.flatten().ok_or_else(|| {
            fault(mount, format_args!("holds no capsule for its file {:?}", item.path))
        })?;
        let Some(keys) = self.keyring.get(view)? else { return Ok(None) };
        let Some(record) = Record::open(&keys, held.path.as_bytes(), &held.record)? else {
            return Ok(None);
        };
        let live = live(mount, &item.path);
        let here = Rule::of(view, live.as_deref().unwrap_or(&item.path))?;
        // Keep the `on-read` transforms of the original path, so that a contract cannot bypass them by renaming.
        let first = Some(Rule::of(view, &held.path)?).filter(|first| {
            first.has(Trigger::OnRead)
                && first.transforms(Trigger::OnRead) != here.transforms(Trigger::OnRead)
        });
        let clash = first.as_ref().filter(|_| here.has(Trigger::OnRead)).map(|first| {
            Error::denied(format!(
                "the policies of {} and of {} have different on-read transforms, and both apply here; \
                 make them equal, or read with --raw",
                first.prefix, here.prefix
            ))
        });
        let first_path = first.is_some().then_some(held.path);
        let found =
            Found::new(view, keys, &item.path, record, item.revision, first.unwrap_or(here))?;
        let trust = clash.map_or(found.trust.clone(), Err);
        Ok(Some(Found { live, first_path, trust, ..found }))
    }
}

/// Queries the mount's contract. Returns `None` if the program no longer exists, in which case its holds and files are
/// gone too.
fn ask<T: DeserializeOwned>(
    records: &Records,
    view: &View,
    mount: &Mount,
    method: &str,
    args: &Value,
) -> Result<Option<T>> {
    if records.realm.program(view, &mount.program)?.is_none() {
        return Ok(None);
    }
    let query = || records.realm.query(view, &mount.program, method, &json::encode(args));
    // A link's grants are also computed on tokio's workers, which must hand over their tasks before they wait.
    let answer = match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(query),
        _ => query(),
    };
    let answer = answer.map_err(|error| error.at(format_args!("mount {}", mount.path)))?;
    serde_json::from_slice(&answer).map(Some).map_err(|error| {
        fault(mount, format_args!("returned an invalid response to {method} ({error})"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_suffix_is_parsed_only_in_the_first_path_segment() {
        let mount = Mount { path: "/zfs".into(), program: "zfs".into() };
        for (path, expected) in [
            ("/zfs/a@x/b@c", Some("/zfs/a/b@c")),
            ("/zfs/a@x@y/", Some("/zfs/a/")),
            ("/zfs/a@", Some("/zfs/a")),
            ("/zfs/a/b@c/d", None),
            ("/zfsa@x/b", None),
        ] {
            assert_eq!(live(&mount, path).as_deref(), expected);
        }
    }
}
