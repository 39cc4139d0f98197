//! Finds out which parts of an index are outdated.

use super::index::{Index, Scope};
use crate::Media;
use althing_capsules::FolderPath;
use althing_context::{Followed, Follower};
use althing_machine::capsules::mounts;
use althing_operations::Context;
use althing_protocol::{
    Error, Result, SYS,
    capsules::{CALL, MOUNTS, POLICIES, WRITE},
    v1::{Grant, Instruction},
};
use althing_realm::{Freshness, GrantTable, LogEntry, View, changed_keys};
use std::collections::{BTreeSet, HashSet};

const FOLLOWER: Follower = Follower { entries_max: 1_024, bytes_max: 4 << 20 };
/// Followed by `UUID/NAME`.
const FACTS: &str = "/.althing/nodes/facts/";

/// Everything that decides which files a caller sees.
#[derive(PartialEq)]
pub(super) struct Rights {
    /// Detects a change of the grants that was undone during a scan.
    table_version: Vec<u8>,
    /// Grants expire and links end without a new version of the table.
    live: Vec<Grant>,
}

impl Rights {
    pub(super) async fn of(media: &Media, context: &Context) -> Result<Self> {
        let key = context.caller.key;
        let rights = media.capsules.inspect(Freshness::Local, move |capsules, view| {
            let version = GrantTable::version(view)
                .map_err(|error| Error::internal(format!("grants: {error}")))?;
            let grantee = capsules.realm().grantee(&key)?;
            let live =
                grantee.grants().chain(grantee.privacy().exclusive_grants()).cloned().collect();
            Ok(Self { table_version: version.to_vec(), live })
        });
        rights.await
    }
}

#[derive(Default)]
pub(super) struct Changes {
    /// The entries to list again.
    pub(super) paths: BTreeSet<String>,
    /// The folders to scan again.
    pub(super) folders: Vec<FolderPath>,
    /// The UUIDs of the capsules that have new facts.
    ids: HashSet<String>,
    /// Whether a policy or a mount was set, which can affect any file.
    has_new_rules: bool,
}

impl Changes {
    /// Reads the log up to `goal`. Returns `None` if a full scan is necessary, or cheaper.
    pub(super) async fn since(index: &Index, media: &Media, goal: u64) -> Result<Option<Self>> {
        let budget = FOLLOWER.entries_max.max(index.len() as u64);
        if goal.checked_sub(index.position).is_none_or(|behind| behind > budget) {
            return Ok(None);
        }
        let mut changes = Self::default();
        let mut position = index.position;
        while position < goal {
            let scope = index.scope.clone();
            let note = |entries: Vec<LogEntry>| {
                media.capsules.inspect(Freshness::Local, move |_, view| {
                    entries.iter().try_for_each(|entry| changes.note(view, &scope, entry))?;
                    Ok(changes)
                })
            };
            let followed =
                FOLLOWER.follow(media.capsules.realm(), position + 1, goal, note).await?;
            let Followed::Entries(last, noted) = followed else { return Ok(None) };
            if noted.has_new_rules || (noted.paths.len() + noted.ids.len()) as u64 > budget {
                return Ok(None);
            }
            position = last;
            changes = noted;
        }
        if !changes.ids.is_empty() {
            let dated = index.files().filter(|file| changes.ids.contains(&file.id));
            changes.paths.extend(dated.map(|file| file.path.to_string()));
        }
        Ok(Some(changes))
    }

    fn note(&mut self, view: &View, scope: &Scope, entry: &LogEntry) -> Result<()> {
        for changed in changed_keys(entry)? {
            let Ok(key) = str::from_utf8(&changed.key) else { continue };
            if let Some(path) = althing_vdfs::owner(&changed.key) {
                self.paths.extend(scope.entry_of(path).map(str::to_owned));
            } else if let Some(fact) = key.strip_prefix(FACTS) {
                self.ids.extend(fact.split('/').next().map(str::to_owned));
            } else {
                self.has_new_rules |= key.starts_with(POLICIES) || key.starts_with(MOUNTS);
            }
        }
        if self.folders.is_empty() && may_run_contracts(entry)? {
            self.note_mounts(view, scope)?;
        }
        Ok(())
    }

    /// A mount's contract keeps its files, so the log does not say which of them changed.
    fn note_mounts(&mut self, view: &View, scope: &Scope) -> Result<()> {
        for mount in mounts(view).map_err(|halt| Error::internal(format!("mounts: {halt}")))? {
            let mount = FolderPath::new(&mount.path);
            if scope.is_recursive && scope.folder.contains(&mount) {
                self.folders.push(mount);
            } else if mount.contains(&scope.folder) {
                self.folders.push(scope.folder.clone());
            } else {
                self.paths.extend(scope.entry_of(&mount).map(str::to_owned));
            }
        }
        Ok(())
    }
}

fn may_run_contracts(entry: &LogEntry) -> Result<bool> {
    let calls = |it: &Instruction| it.program_id != SYS || [WRITE, CALL].contains(&&*it.method);
    Ok(entry.signed()?.is_none_or(|(_, batch)| batch.instructions.iter().any(calls)))
}
