//! Replaces a node's realm with a snapshot. `backup.rs` does the same with a backup.

pub(crate) mod access;
pub(crate) mod backup;
pub(crate) mod rollback;
mod settings;

use crate::config::{Config, Overrides};
use crate::data_dir::{self, Lock, swap};
use crate::{closed, init::build_machine, is_vacant, make_directory, replaced, scratch_dir};
use althing_context::ClosedBy;
use althing_protocol::{Error, Result};
use althing_realm::{
    FormerMember, Options, Owner, Realm, Restoration, RestoredSnapshot, RollCall, blocking,
};
use rollback::Rollback;
use std::fs;
use std::path::{Path, PathBuf};

/// Temporary name of the realm folder during a restore.
const RESTORING: &str = "realm.restoring";

/// Names the folder of the old realm.
const WHY: &str = "restore";

/// What a restore is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// To bring back a realm that no longer runs anywhere.
    Real,
    /// To make a separate copy of a realm that may still be running.
    Drill,
    /// To verify the source, and change nothing.
    DryRun,
}

impl Purpose {
    /// Marks the realm that was built in `folder` as closed. Blocks.
    fn close(self, folder: &Path) -> Result<()> {
        closed::mark(folder, if self == Self::Drill { ClosedBy::Drill } else { ClosedBy::Restore })
    }

    /// For a real restore, checks that the realm is no longer running. Blocks.
    fn check(self, members: &RollCall) -> Result<()> {
        if self == Self::Real { members.check_realm_is_lost() } else { Ok(()) }
    }

    /// Checks that the realm in `dir` may be replaced. Uses that node's member list, which is more current than the
    /// source's. Blocks.
    fn check_replacing(self, dir: &Path) -> Result<()> {
        if self == Self::Drill {
            return Err(Error::conflict(format!(
                "data directory {}: is not empty, and a drill replaces nothing; name an empty one with --data DIR",
                dir.display()
            )));
        }
        RollCall::of_node(&data_dir::realm(dir)).map_or(Ok(()), |members| self.check(&members))
    }
}

/// What a restore did, or would do.
#[derive(Clone, Debug)]
pub struct Restored {
    /// Summary of the snapshot, with the state hash recomputed from every key-value pair.
    pub snapshot: RestoredSnapshot,
    /// Where the previous realm was moved. None for a dry run, or if there was none.
    pub previous: Option<PathBuf>,
    /// Whether the snapshot came from another machine, which this one replaces.
    pub is_elsewhere: bool,
    /// Paths of the snapshot's capsules with chunks missing on this node.
    pub incomplete: Vec<String>,
    /// The snapshot's other members, which must rejoin.
    pub former: Vec<FormerMember>,
    /// What the restore does to access.
    pub rollback: Rollback,
}

/// Restores the snapshot in `file` as the state of the node in `dir`. The log starts after it. The old realm is moved
/// aside, not removed. A dry run checks the whole snapshot and changes nothing.
///
/// The callers, keys and configuration in `dir` are kept. If the snapshot came from another machine, this one replaces
/// it, and the `local` caller gets full access.
///
/// # Errors
/// `unavailable` while the node runs, `conflict` while other members keep the realm running, `invalid`
/// for a snapshot that is broken.
pub async fn restore(dir: &Path, file: &Path, purpose: Purpose) -> Result<Restored> {
    if !is_vacant(dir)? {
        return replace(dir, file, purpose).await;
    }
    let runtime = tokio::runtime::Handle::current();
    let dir = dir.to_owned();
    let file = file.to_owned();
    blocking(move || {
        let build = |building: &Path| {
            let (node, operator) = build_machine(building, &[])?;
            let options = Options::new(data_dir::realm(building));
            let owner = Some(Owner { node, operator });
            let restore = Realm::restore(options, &file, None, owner);
            runtime.block_on(finish(building, data_dir::realm(building), &file, purpose, restore))
        };
        if purpose == Purpose::DryRun {
            return build(scratch_dir(&dir)?.path());
        }
        make_directory(&dir, build)
    })
    .await
}

/// Awaits the restore of the snapshot `file` into `folder`, then checks its access, and which chunks exist in `dir`.
async fn finish(
    dir: &Path,
    folder: PathBuf,
    file: &Path,
    purpose: Purpose,
    restore: impl Future<Output = Result<Restoration>>,
) -> Result<Restored> {
    let Restoration { snapshot, is_elsewhere, member, former, roll_call } = restore.await?;
    blocking(move || purpose.check(&roll_call)).await?;
    let data = dir.to_owned();
    let realm = Realm::of_snapshot(file)?;
    let index = snapshot.index;
    let rollback = blocking(move || {
        let rollback = Rollback::finish(&data, &folder, realm, index)?;
        purpose.close(&folder).map(|()| rollback)
    })
    .await?;
    let options = Config::load(dir, &Overrides::from_environment())?.settings.for_capsules(dir)?;
    let incomplete = althing_capsules::incomplete(&options, file, member).await?;
    Ok(Restored { snapshot, previous: None, is_elsewhere, incomplete, former, rollback })
}

/// Replaces the realm in `dir` with the one in the snapshot.
async fn replace(dir: &Path, file: &Path, purpose: Purpose) -> Result<Restored> {
    let _lock = Lock::take(dir)?;
    let data = dir.to_owned();
    blocking(move || purpose.check_replacing(&data)).await?;
    let realm = data_dir::realm(dir);
    let building = dir.join(RESTORING);
    remove_leftover(&building)?;
    let options = Options::new(&building);
    // Replacing a used realm with a different one would be a mistake.
    let is_unused = !realm.join("log").exists();
    let is_own = !is_unused || Realm::found_in(&realm)? == Some(Realm::of_snapshot(file)?);
    let own = is_own.then_some(realm.as_path());
    let restore = Realm::restore(options, file, own, Some(backup::owner(dir)?));
    let restored = finish(dir, building.clone(), file, purpose, restore).await;
    if purpose == Purpose::DryRun || restored.is_err() {
        remove_leftover(&building)?;
        swap::rehearse(dir, WHY)?;
        return restored;
    }
    let previous = Some(put_in_place(dir, &building)?);
    restored.map(|restored| Restored { previous, ..restored })
}

/// Swaps the realm in `building` into `dir`. Returns where the old one is, whose files stay until they are salvaged.
fn put_in_place(dir: &Path, building: &Path) -> Result<PathBuf> {
    replaced::mark(&data_dir::realm(dir))?;
    swap::swap(dir, building, WHY)
}

pub(crate) fn remove_leftover(dir: &Path) -> Result<()> {
    data_dir::unless_missing(fs::remove_dir_all(dir), "remove", dir).map(drop)
}
