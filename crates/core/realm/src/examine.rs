//! Collects diagnostics for `althing doctor` from a running realm or its directory.

use crate::{
    Fork, MemberShown, Realm, View, cluster, disk,
    divergence::Divergence,
    halt::internal,
    identity,
    images::ImageState,
    log_clock::{self, Lead},
    members::member,
    realm::state_path,
    repair, snapshot,
};
use althing_blobs::Blobs;
use althing_log::LogExtent;
use althing_machine::Machine;
use althing_protocol::{Error, Hash, Result, limits::IMAGE_BYTES_MAX, realm_id, v1};
use althing_state::{Store, check_file};
use std::path::{Path, PathBuf};

/// Diagnostics available for both running and stopped realms.
#[derive(Clone, Debug, Default)]
pub struct Examined {
    /// The realm's folder.
    pub dir: PathBuf,
    /// The active semantics version.
    pub semantics: u32,
    /// How far the log's clock is ahead of this machine's clock.
    pub lead: Lead,
    /// Free disk space in bytes, if the system reports it.
    pub free_bytes: Option<u64>,
    /// The number of programs that have an active image.
    pub programs: u64,
    /// The programs whose active image is missing or corrupt on this node.
    pub without_image: Vec<String>,
}

/// The realm of a stopped node. Its state is the one on disk, which may lack the last entries of the log.
pub struct AtRest {
    store: Store,
    machine: Machine,
    dir: PathBuf,
}

impl Realm {
    /// Fast version of [`examine`](Self::examine) that skips the programs. Blocks.
    pub fn examine_briefly(&self) -> Result<Examined> {
        let found = without_programs(&self.core.options.dir, &self.core.store.view())?;
        Ok(Examined { lead: self.clock_lead()?, ..found })
    }

    /// Reads and hashes each active image. Blocks.
    pub fn examine(&self) -> Result<Examined> {
        let core = &self.core;
        // A newly joined node may still be fetching its images.
        let is_coming = |hash: &Hash| {
            core.execution.images.status(hash).state == ImageState::Compiling
                && core.execution.images.nowhere() != Some(*hash)
        };
        let is_there = |hash: &Hash| is_coming(hash) || is_whole(&core.blobs, hash);
        let found = examine(&core.options.dir, &core.machine, &core.store.view(), is_there)?;
        Ok(Examined { lead: self.clock_lead()?, ..found })
    }
}

impl AtRest {
    /// Verifies every page and row of the state, then opens the realm in `dir`.
    ///
    /// # Errors
    /// Returns a description of any corruption and how to fix it.
    pub fn open(dir: &Path) -> Result<Self> {
        let failed = |error: althing_state::StateError| Error::unavailable(error.to_string());
        check_file(&state_path(dir), &Default::default()).map_err(failed)?;
        let store = Store::open(&state_path(dir)).map_err(failed)?;
        let id = realm_id(&store.genesis());
        identity::check(dir, &id)?;
        Ok(Self { store, machine: repair::machine(id), dir: dir.to_owned() })
    }

    /// Reads the whole log, and checks for markers that prevent a node from starting. Returns the number of entries
    /// that the log has beyond the state.
    ///
    /// # Errors
    /// The reason why the node would not start.
    pub fn check_start(&self) -> Result<u64> {
        cluster::check_is_member(&self.store, cluster::member_of(&self.store)?)?;
        if let Some(found) = Divergence::read(&self.dir)? {
            return Err(Error::conflict(found.reason(&self.dir)));
        }
        let restored = self.store.meta_get(snapshot::RESTORED).map_err(internal)?;
        let applied = self.view().applied().index;
        let is_new = applied == 0 || restored.is_some_and(|it| !it.is_empty());
        let log = self.dir.join("log");
        // The log is only created on first start.
        if is_new && !log.join("wal").exists() {
            return Ok(0);
        }
        Ok(LogExtent::read(&log)?.last.saturating_sub(applied))
    }

    /// Like [`Realm::grant_list`], but for a stopped realm.
    pub fn grant_list(&self) -> Result<Vec<(u64, v1::Grant)>> {
        self.machine.grant_list(&self.view()).map_err(internal)
    }

    /// Like [`Realm::examine`], but for a stopped realm.
    ///
    /// # Errors
    /// When the state or the folder of images cannot be read.
    pub fn examine(&self) -> Result<Examined> {
        let blobs = Blobs::open(self.dir.join("blobs")).map_err(Error::from)?;
        let found = examine(&self.dir, &self.machine, &self.view(), |hash| is_whole(&blobs, hash))?;
        Ok(Examined { lead: log_clock::lead_at_rest(&self.store)?, ..found })
    }

    /// Returns the forks recorded when the node last ran.
    pub fn forks(&self) -> Result<Vec<Fork>> {
        Ok(cluster::History::open(&self.dir, None)?.forks())
    }

    /// The current members.
    pub fn members(&self) -> Result<Vec<MemberShown>> {
        let members = self.machine.members(&self.view()).map_err(internal)?;
        Ok(members.into_iter().filter(v1::Member::is_current).map(member).collect())
    }

    /// Like [`Realm::accept_clock`], but for a stopped realm.
    pub fn accept_clock(&self) -> Result<u64> {
        log_clock::accept(&self.store, log_clock::lead_at_rest(&self.store)?)
    }

    /// Returns a view of the state on disk.
    pub fn view(&self) -> View {
        self.store.view()
    }
}

fn without_programs(dir: &Path, view: &View) -> Result<Examined> {
    Ok(Examined {
        dir: dir.to_owned(),
        semantics: view.semantics().map_err(internal)?,
        free_bytes: disk::free_bytes(dir),
        ..Examined::default()
    })
}

fn examine(
    dir: &Path,
    machine: &Machine,
    view: &View,
    is_there: impl Fn(&Hash) -> bool,
) -> Result<Examined> {
    let mut found = without_programs(dir, view)?;
    for info in machine.programs(view).map_err(internal)? {
        let Some(active) = info.active else { continue };
        found.programs += 1;
        if !is_there(&Hash::try_from(active.image.as_slice())?) {
            found.without_image.push(info.program);
        }
    }
    Ok(found)
}

/// Verifies a blob's hash without side effects. `Blobs::get` would quarantine a corrupt file.
fn is_whole(blobs: &Blobs, hash: &Hash) -> bool {
    let read = blobs.part(hash, 0, IMAGE_BYTES_MAX + 1);
    read.is_ok_and(|found| found.is_some_and(|(_, bytes)| Hash::of(&bytes) == *hash))
}
