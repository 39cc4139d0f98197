//! The one gate of an upgrade, and the snapshot from before it.
//!
//! A realm switches to the newest semantics once all members run this version, and no older binary can run it
//! afterwards. So the number in the state is lasting proof that the upgrade is over, also while members are off.

use crate::{
    Realm, blocking_with,
    halt::internal,
    realm::Core,
    snapshot::{read_header, save, sync, unsaved},
};
use althing_protocol::{Error, Result, SEMANTICS, if_exists};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

/// How long the snapshot from before a switch is kept. Until then, it keeps gc from freeing its files.
const SNAPSHOT_AGE_MAX: Duration = Duration::from_secs(30 * 86_400);
/// Switches to lower numbers were made by hand, and their snapshots stay until the owner deletes them.
const FIRST_EXPIRING: u32 = 4;

impl Realm {
    /// Whether the realm has switched to this version's semantics. Until then, the previous release may still lead, so
    /// nothing may be stored that it would misread.
    pub fn is_upgraded(&self) -> Result<bool> {
        // The table is cached, so this seldom reads the disk.
        let table = self.core.machine.grants(&self.core.store.view()).map_err(internal)?;
        Ok(table.semantics() == SEMANTICS)
    }

    /// # Errors
    /// `conflict`, naming `thing`, unless the realm [is upgraded](Self::is_upgraded).
    pub fn check_upgraded(&self, thing: &str) -> Result<()> {
        if self.is_upgraded()? { Ok(()) } else { Err(Error::awaits_upgrade(thing)) }
    }
}

fn snapshot_path(realm_dir: &Path, to: u32) -> PathBuf {
    realm_dir.join(format!("snapshots/before-semantics-{to}.snapshot"))
}

/// Saves the snapshot `before-semantics-N`, overwriting any left by an interrupted switch.
pub(crate) async fn save_before_switch(core: &Arc<Core>, to: u32) -> Result<()> {
    let save = move |core: &Core| {
        let held = core.flusher.hold_to_save(&core.store);
        // If the switch already happened, keep its snapshot, which is the only way to roll back.
        if held.view.semantics().map_err(internal)? >= to {
            return Ok(());
        }
        let dir = &core.options.dir;
        let path = snapshot_path(dir, to);
        let made = fs::create_dir_all(dir.join("snapshots")).and_then(|()| sync(dir));
        made.map_err(|error| unsaved(&path, &error))?;
        save(&held.view, &path, |temp| temp.persist(&path)).map(drop)
    };
    blocking_with(core, save).await
}

/// Deletes the snapshots from before switches that have had their time. Blocks.
pub(crate) fn expire_snapshots(core: &Core) -> Result<()> {
    let now = Duration::from_micros(core.earliest_now_us());
    (FIRST_EXPIRING..=SEMANTICS)
        .try_for_each(|to| expire(&snapshot_path(&core.options.dir, to), now))
}

/// `now` counts from the Unix epoch.
fn expire(path: &Path, now: Duration) -> Result<()> {
    let failed = |error| unsaved(path, &error);
    let modified = fs::metadata(path).and_then(|file| file.modified());
    let Some(modified) = if_exists(modified).map_err(failed)? else { return Ok(()) };
    // Either time can be too early: the file's on a machine whose clock was not set, and the log's in an idle realm.
    let by_file = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
    let by_log = Duration::from_micros(read_header(path)?.applied.timestamp_us);
    if now.saturating_sub(by_file.max(by_log)) > SNAPSHOT_AGE_MAX {
        fs::remove_file(path).map_err(failed)?;
        tracing::info!(path = %path.display(), "removed the snapshot from before the last upgrade");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{realm, run};
    use althing_protocol::sys;
    use std::fs::File;

    const DAY: Duration = Duration::from_secs(86_400);

    #[tokio::test(flavor = "multi_thread")]
    async fn a_snapshot_expires_once_both_the_file_and_its_last_entry_are_thirty_days_old() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        run(&realm, sys::put("/a", "1")).await;
        let path = dir.path().join("before.snapshot");
        let last_entry = Duration::from_micros(crate::now_us());

        for (modified, saved) in
            [(Duration::ZERO, last_entry), (last_entry + 100 * DAY, last_entry + 100 * DAY)]
        {
            realm.save_snapshot(&path).await.unwrap();
            File::open(&path).unwrap().set_modified(UNIX_EPOCH + modified).unwrap();
            expire(&path, saved + 29 * DAY).unwrap();
            assert!(path.exists());
            expire(&path, saved + 31 * DAY).unwrap();
            assert!(!path.exists());
        }
        realm.shutdown().await.unwrap();
    }
}
