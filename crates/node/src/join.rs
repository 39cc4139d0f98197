//! Joins a realm: creates a data directory, and asks a member to admit this machine.

mod settings;

use crate::callers::{Callers, LOCAL};
use crate::config::{self, Config, Overrides};
use crate::data_dir::{self, LOCK_FILE, Lock, create};
use crate::node::realm_options;
use crate::{init, is_vacant, listen, make_directory};
use althing_client::Keystore;
use althing_protocol::{Error, JoinToken, Kind, PublicKey, Result};
use althing_realm::Realm;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Options for joining a realm.
#[derive(Clone, Debug)]
pub struct JoinOptions {
    /// The data directory. It must be empty, missing, or left over from an earlier attempt.
    pub dir: PathBuf,
    /// The invitation.
    pub token: JoinToken,
    /// Settings as `section.key` and value pairs. They are saved unless an earlier join has finished.
    pub settings: Vec<(String, String)>,
    /// The value of `peers.listen`, unless something else sets it.
    pub default_peers_listen: String,
    /// Further overrides of the directory's config file.
    pub overrides: Overrides,
}

impl JoinOptions {
    fn config(&self, dir: &Path) -> Result<Config> {
        let mut overrides = self.overrides.clone();
        overrides.flags.extend(self.settings.iter().cloned());
        Config::load(dir, &overrides)
    }
}

/// The result of a successful join.
#[derive(Clone, Debug)]
pub struct Joined {
    /// The configuration for starting its node.
    pub config: Config,
    /// The node's own key.
    pub node: PublicKey,
    /// Public key of the `local` caller, which has no grants.
    pub local: PublicKey,
    /// Whether `http.listen` is still to be chosen, to match the other members.
    pub follows_members: bool,
}

impl Joined {
    /// Records that the node has caught up and has its final settings. Blocks.
    ///
    /// # Errors
    /// If the data directory cannot be written.
    pub fn finish(&self) -> Result<()> {
        data_dir::remove(&data_dir::joining(&self.config.dir))?;
        data_dir::sync(&self.config.dir)
    }
}

/// Returns whether a join has begun in `dir`, and has not [finished](Joined::finish).
pub fn is_joining(dir: &Path) -> bool {
    data_dir::joining(dir).exists()
}

/// Joins this machine to the token's realm. Fetches only the genesis; the rest is replicated once the node starts.
/// Idempotent: repeating an interrupted or completed join yields the same member.
///
/// # Errors
/// `conflict` when the directory holds something else; a member's refusal, in which case a first attempt leaves no
/// files; `unavailable` when a port is taken, or no member in the token responds.
pub async fn join(options: JoinOptions) -> Result<Joined> {
    let dir = &options.dir;
    if !is_vacant(dir)? {
        let _lock = Lock::take(dir)?;
        return enter(&options).await;
    }
    let before = create::Before::of(dir);
    let mut made = make_directory(dir, |building| prepare(building, &options))?;
    // Held until the files are removed, so that no other attempt is admitted with this key meanwhile.
    let _lock = Lock::take(dir)?;
    match enter(&options).await {
        // If the outcome is unknown, the members may have admitted this key, so it must be kept.
        Err(error) if !matches!(error.kind, Kind::Unavailable | Kind::Internal) => {
            made.push(LOCK_FILE.into());
            create::vacate(dir, &made)?;
            before.restore(dir);
            Err(error)
        }
        entered => entered,
    }
}

/// Creates the files that a data directory needs before it has a realm. Returns their names.
fn prepare(dir: &Path, options: &JoinOptions) -> Result<Vec<OsString>> {
    init::build_machine(dir, &[])?;
    data_dir::make_private(&data_dir::realm(dir))?;
    settings::save(dir, options)?;
    let config = options.config(dir)?;
    listen::check_free(&config.settings)?;
    // Joining needs the worker's key. Creating it now gets its file listed.
    if config.settings.worker.is_some() {
        crate::worker::key(dir)?;
    }
    create::entries(dir)
}

async fn enter(options: &JoinOptions) -> Result<Joined> {
    let JoinOptions { dir, token, .. } = options;
    let node = Keystore::open(dir)?.show(data_dir::NODE_KEY)?;
    let callers = Callers::open(data_dir::callers(dir))?;
    let local = callers.list().into_iter().find(|(caller, _)| caller.name == LOCAL);
    let local = local.map(|(caller, _)| caller.key).ok_or_else(|| {
        Error::unavailable(format!(
            "data directory {}: has no caller {LOCAL}; join with an empty one",
            dir.display()
        ))
    })?;
    let found = Realm::found_in(&data_dir::realm(dir))?;
    if let Some(realm) = found.filter(|realm| *realm != token.realm) {
        return Err(Error::conflict(format!(
            "data directory {}: holds realm {realm}, and the token is for realm {}; name another directory",
            dir.display(),
            token.realm
        )));
    }
    let mut follows_members = false;
    // A directory without a realm is a failed attempt, even if it has no marker.
    if is_joining(dir) || found.is_none() {
        settings::save(dir, options)?;
        let text = config::read(&data_dir::config_file(dir), false)?;
        follows_members = !settings::is_chosen("http.listen", &text, options)?;
    }
    let config = options.config(dir)?;
    if found.is_none() {
        // The realm must not get a member that cannot start.
        listen::check_free(&config.settings)?;
        Realm::join(&realm_options(dir, &config.settings, None)?, token).await?;
    }
    Ok(Joined { config, node, local, follows_members })
}
