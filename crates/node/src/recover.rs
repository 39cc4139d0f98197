//! Recovers a stopped member as a single-member realm. The new realm is built next to the old one, so the user can
//! review exactly what would be lost before committing, and a crash changes nothing.

use crate::callers::LOCAL;
use crate::closed;
use crate::config::Config;
use crate::data_dir::{self, Lock, swap};
use crate::node::realm_options;
use crate::restore::{access::RestoredAccess, remove_leftover};
use althing_capsules::Supplier;
use althing_client::Keystore;
use althing_context::ClosedBy;
use althing_protocol::{Error, Result};
use althing_realm::{Opening, Options, Rebuild, Survived, blocking};
use futures::future::BoxFuture;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// Names the folder of the old realm.
const WHY: &str = "recover";
/// Realm folders with immutable files, which the old and new realms share.
const SHARED: [&str; 3] = ["blobs", "cache", "snapshots"];
/// Realm folders that hold only temporary files and are not copied.
const LEFT_OUT: [&str; 2] = ["transfer", "explain"];

/// A recovered realm that has not yet replaced the old one. Dropping it cancels the recovery.
#[derive(Debug)]
pub struct Recovery {
    /// The new realm, and the entries that it lacks.
    pub survived: Survived,
    /// Paths of capsules with chunks missing on this node.
    pub incomplete: Vec<String>,
    /// Who has access in the new realm.
    pub access: RestoredAccess,
    building: Building,
}

/// The folder of the new realm. It is removed on drop unless it was renamed.
#[derive(Debug)]
pub(crate) struct Building {
    data: PathBuf,
    realm: PathBuf,
    _lock: Lock,
}

impl Drop for Building {
    fn drop(&mut self) {
        if let Err(error) = remove_leftover(&self.realm) {
            tracing::warn!(%error, "removing an unused recovery failed");
        }
    }
}

impl Recovery {
    /// Builds a realm whose only member is the node of `config`. The caller `local` may do everything there.
    ///
    /// # Errors
    /// `unavailable` while the node runs; as [`Opening::recover`].
    pub fn prepare(config: Config) -> BoxFuture<'static, Result<Self>> {
        Box::pin(prepare(config))
    }

    /// Replaces the old realm with the new one. Returns the folder that the old realm was moved to.
    ///
    /// # Errors
    /// On a disk error. The directory then has the old realm, or gets the new one when it is next used.
    pub fn commit(&self) -> Result<PathBuf> {
        swap::swap(&self.building.data, &self.building.realm, WHY)
    }
}

async fn prepare(config: Config) -> Result<Recovery> {
    let (building, opening) = open_copy(&config).await?;
    let capsules = config.settings.for_capsules(&config.dir)?;
    let operator = Keystore::open(data_dir::callers(&config.dir))?.show(LOCAL)?;
    let snapshot = building.realm.join("recovered.snapshot");
    let survived = opening.recover(operator, &snapshot).await?;
    let member = survived.recovered.member;
    let incomplete = althing_capsules::incomplete(&capsules, &snapshot, member).await?;
    let saved = snapshot.clone();
    let access = blocking(move || access_in(&saved)).await?;
    data_dir::remove(&snapshot)?;
    closed::mark(&building.realm, ClosedBy::Restore)?;
    swap::rehearse(&building.data, WHY)?;
    Ok(Recovery { survived, incomplete, access, building })
}

/// Unpacks `snapshot` into a temporary folder beside it, to read who has access. Blocks.
fn access_in(snapshot: &Path) -> Result<RestoredAccess> {
    let file = File::open(snapshot).map_err(data_dir::failed("read", snapshot))?;
    let scratch = snapshot.with_extension("state");
    let state = Rebuild::begin(&scratch, io::BufReader::new(file))?;
    let access = RestoredAccess::at_rest(state.realm(), &state.view())?;
    drop(state);
    remove_leftover(&scratch).map(|()| access)
}

/// Opens a copy of the stopped node's realm.
pub(crate) async fn open_copy(
    Config { dir, settings, .. }: &Config,
) -> Result<(Building, Opening)> {
    let lock = Lock::take(dir)?;
    if data_dir::observed(dir).exists() {
        return Err(Error::conflict(format!(
            "data directory {}: belongs to an observer, which is not a member; recover on a member, or run \
             `althing restore`",
            dir.display()
        )));
    }
    let building = Building { data: dir.clone(), realm: dir.join("realm.recovering"), _lock: lock };
    remove_leftover(&building.realm)?;
    let from = data_dir::realm(dir);
    let to = building.realm.clone();
    let copying = move || copy(&from, &to, false).map_err(data_dir::failed("copy", &from));
    blocking(copying).await?;

    let options = Options { dir: building.realm.clone(), ..realm_options(dir, settings, None)? };
    let capsules = settings.for_capsules(dir)?;
    let node = Keystore::open(dir)?.load(data_dir::NODE_KEY)?;
    let opening = Opening::begin(options).await?;
    // The last entries may call contracts that read capsules.
    Supplier::open(&opening, node, &capsules, None);
    Ok((building, opening))
}

/// Copies a folder of a realm durably. If `is_shared`, files are hard-linked where the file system allows it.
pub(crate) fn copy(from: &Path, to: &Path, is_shared: bool) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        let from = from.join(&name);
        let to = to.join(&name);
        let is_one_of = |names: &[&str]| names.iter().any(|one| name == *one);
        if from.is_dir() {
            if !is_one_of(&LEFT_OUT) {
                copy(&from, &to, is_shared || is_one_of(&SHARED))?;
            }
        } else if !is_shared || fs::hard_link(&from, &to).is_err() {
            fs::copy(&from, &to)?;
            File::open(&to)?.sync_all()?;
        }
    }
    File::open(to)?.sync_all()
}
