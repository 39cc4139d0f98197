//! Joins a realm: creates a data directory, and asks a member to admit this machine.

use crate::callers::{Callers, LOCAL};
use crate::config::{Config, Overrides};
use crate::data_dir::{self, Lock};
use crate::init::{self, make_directory};
use crate::node::realm_options;
use althing_client::Keystore;
use althing_protocol::{Error, JoinToken, Kind, PublicKey, Result};
use althing_realm::Realm;
use std::fs;
use std::path::{Path, PathBuf};

/// Options for joining a realm.
#[derive(Clone, Debug)]
pub struct JoinOptions {
    /// The data directory. It must be empty, missing, or left over from an earlier attempt.
    pub dir: PathBuf,
    /// The invitation.
    pub token: JoinToken,
    /// Settings as `section.key` and value pairs. They are saved if the directory is newly created.
    pub settings: Vec<(String, String)>,
    /// Further overrides of the directory's config file.
    pub overrides: Overrides,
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
}

/// Joins this machine to the token's realm. Fetches only the genesis; the rest is replicated once the node starts.
/// Idempotent: repeating an interrupted or completed join yields the same member.
///
/// # Errors
/// `conflict` when the directory holds something else; a member's refusal, in which case a newly created directory is
/// removed; `unavailable` when no member in the token responds.
pub async fn join(options: JoinOptions) -> Result<Joined> {
    let JoinOptions { dir, token, settings, mut overrides } = options;
    let is_new = init::is_vacant(&dir)?;
    let dir = match is_new {
        true => make_directory(&dir, |building| prepare(building, &settings))?.0,
        false => dir,
    };
    overrides.flags.extend(settings);
    match enter(&dir, &token, &overrides).await {
        // If the outcome is unknown, the members may have admitted this key, so it must be kept.
        Err(error) if is_new && !matches!(error.kind, Kind::Unavailable | Kind::Internal) => {
            fs::remove_dir_all(&dir).map_err(data_dir::failed("remove", &dir))?;
            Err(error)
        }
        entered => entered,
    }
}

/// Creates the files that a data directory needs before it has a realm.
fn prepare(dir: &Path, settings: &[(String, String)]) -> Result<()> {
    init::build_machine(dir, settings)?;
    data_dir::make_private(&data_dir::realm(dir))
}

async fn enter(dir: &Path, token: &JoinToken, overrides: &Overrides) -> Result<Joined> {
    let config = Config::load(dir, overrides)?;
    let _lock = Lock::take(dir)?;
    let node = Keystore::open(dir)?.show(data_dir::NODE_KEY)?;
    let callers = Callers::open(data_dir::callers(dir))?;
    let local = callers.list().into_iter().find(|(caller, _)| caller.name == LOCAL);
    let local = local.map(|(caller, _)| caller.key).ok_or_else(|| {
        Error::unavailable(format!(
            "data directory {}: has no caller {LOCAL}; join with an empty one",
            dir.display()
        ))
    })?;
    let options = realm_options(dir, &config.settings, None)?;
    match Realm::found_in(&options.dir)? {
        None => Realm::join(&options, token).await.map(drop)?,
        Some(realm) if realm == token.realm => {}
        Some(realm) => {
            return Err(Error::conflict(format!(
                "data directory {}: holds realm {realm}, and the token is for realm {}; name another \
                 directory",
                dir.display(),
                token.realm
            )));
        }
    }
    Ok(Joined { config, node, local })
}
