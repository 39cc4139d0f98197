//! Founds a realm in a new data directory.

use crate::callers::{Callers, LOCAL};
use crate::{config, data_dir, make_directory};
use althing_client::Keystore;
use althing_protocol::{PublicKey, RealmId, Result, SEMANTICS, v1};
use althing_realm::{Founding, Options, Realm};
use std::path::{Path, PathBuf};

/// Options for a new data directory.
#[derive(Clone, Debug)]
pub struct InitOptions {
    /// The directory. It must be empty or not exist.
    pub dir: PathBuf,
    /// The realm's display name.
    pub name: String,
    /// The public key that holds every grant. Its secret key stays with the user and is never stored on the node.
    pub founder: PublicKey,
    /// Non-default settings, as `section.key` and a value.
    pub settings: Vec<(String, String)>,
}

/// A newly created data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Initialised {
    /// The data directory.
    pub dir: PathBuf,
    /// The realm's id.
    pub realm: RealmId,
    /// The node's own key.
    pub node: PublicKey,
    /// Public key of the `local` caller.
    pub local: PublicKey,
}

/// Creates a data directory with a new realm, a node key, and a `local` caller with full operator permissions.
///
/// # Errors
/// `conflict` if the directory is not empty. No files are left behind on any error.
pub fn init(options: &InitOptions) -> Result<Initialised> {
    init_at(options, SEMANTICS, None)
}

/// Creates a data directory whose realm starts with the given semantics version and recovery key.
///
/// # Errors
/// Same as [`init`]. Also fails if this binary does not support `semantics`.
pub fn init_at(
    options: &InitOptions,
    semantics: u32,
    recovery: Option<&PublicKey>,
) -> Result<Initialised> {
    let dir = std::path::absolute(&options.dir).map_err(data_dir::failed("find", &options.dir))?;
    make_directory(&dir, |building| {
        let (node, local) = build_machine(building, &options.settings)?;
        // The local operator has full access until the founder revokes it.
        let subject = format!("key:{local}");
        let program = "*".into();
        let method = "*".into();
        let mut grants = vec![v1::Grant { subject, program, method, ..v1::Grant::default() }];
        grants.extend(crate::founding::grants(&[options.founder, local], recovery));
        let founding =
            Founding { name: options.name.clone(), founder: options.founder, node, grants };
        let realm =
            Realm::create_at(&Options::new(data_dir::realm(building)), founding, semantics)?;
        Ok(Initialised { dir: dir.clone(), realm, node, local })
    })
}

/// Creates what a node needs before it has a realm: configuration, key, and the caller `local`. Returns both keys.
pub(crate) fn build_machine(
    dir: &Path,
    settings: &[(String, String)],
) -> Result<(PublicKey, PublicKey)> {
    let file = config::file_with(settings)?;
    let config = data_dir::config_file(dir);
    if let Some(parent) = config.parent() {
        data_dir::make_private(parent)?;
    }
    data_dir::write_private(&config, file.as_bytes())?;
    let node = Keystore::open(dir)?.create(data_dir::NODE_KEY)?.public();
    let callers = Callers::open(data_dir::callers(dir))?;
    let local = callers.create(LOCAL)?;
    callers.write_token(&local)?;
    Ok((node, local.caller.key))
}
