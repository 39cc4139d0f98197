//! Creates a data directory atomically.

use crate::callers::{Callers, LOCAL};
use crate::{config, data_dir};
use althing_client::{Keystore, shell_word, start_command};
use althing_protocol::{Error, PublicKey, RealmId, Result, SEMANTICS, v1};
use althing_realm::{Founding, Options, Realm};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The name prefix of a data directory that is still being built.
const BUILDING: &str = ".althing-init-";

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
    let (dir, (realm, node, local)) = make_directory(&options.dir, |building| {
        let (node, local) = build_machine(building, &options.settings)?;
        // The local operator has full access until the founder revokes it.
        let subject = format!("key:{local}");
        let program = "*".into();
        let method = "*".into();
        let mut grants = vec![v1::Grant { subject, program, method, ..v1::Grant::default() }];
        grants.extend(crate::features::founding_grants(&[options.founder, local], recovery));
        let founding =
            Founding { name: options.name.clone(), founder: options.founder, node, grants };
        let realm =
            Realm::create_at(&Options::new(data_dir::realm(building)), founding, semantics)?;
        Ok((realm, node, local))
    })?;
    Ok(Initialised { dir, realm, node, local })
}

/// Lets `build` fill a sibling directory, then renames it to `dir`.
pub(crate) fn make_directory<T>(
    dir: &Path,
    build: impl FnOnce(&Path) -> Result<T>,
) -> Result<(PathBuf, T)> {
    let dir = std::path::absolute(dir).map_err(data_dir::failed("find", dir))?;
    if !is_vacant(&dir)? {
        return Err(exists(&dir));
    }
    data_dir::mounts::check_disk_is_mounted(&dir)?;
    let parent = dir.parent().ok_or_else(|| {
        Error::invalid(format!(
            "data directory {}: is the root directory; choose another one",
            dir.display()
        ))
    })?;
    fs::create_dir_all(parent).map_err(data_dir::failed("create", parent))?;
    // Reject a mount point early: the final rename would fail, after a restore had filled the disk of `parent`.
    if althing_capsules::is_top_of_disk(&dir) {
        return Err(Error::invalid(format!(
            "data directory {}: is the top of a disk; name a folder on that disk, like --data {}",
            dir.display(),
            shell_word(&dir.join("althing").to_string_lossy())
        )));
    }
    // Build next to the destination, so that the last step is a single rename.
    let building = tempfile::Builder::new()
        .permissions(fs::Permissions::from_mode(0o700))
        .prefix(BUILDING)
        .tempdir_in(parent)
        .map_err(data_dir::failed("create a directory in", parent))?;
    // Lock before creating any file, so that `remove_abandoned` never deletes a directory in use.
    let _in_use = File::open(building.path()).inspect(|dir| drop(dir.lock()));
    let made = build(building.path())?;
    sync(building.path())?;
    fs::rename(building.path(), &dir).map_err(|error| match error.kind() {
        std::io::ErrorKind::DirectoryNotEmpty | std::io::ErrorKind::NotADirectory => exists(&dir),
        _ => data_dir::failed("create", &dir)(error),
    })?;
    // It has been renamed into place, so there is nothing to remove.
    let _ = building.keep();
    sync(parent)?;
    Ok((dir, made))
}

/// Removes temporary siblings of `dir` left by an interrupted [`make_directory`]. Those from a restore can be large.
pub(crate) fn remove_abandoned(dir: &Path) {
    let beside = dir.parent().and_then(|parent| fs::read_dir(parent).ok());
    for entry in beside.into_iter().flatten().flatten() {
        let path = entry.path();
        let is_abandoned = entry.file_name().to_string_lossy().starts_with(BUILDING)
            && is_vacant(&path) == Ok(false)
            && File::open(&path).is_ok_and(|dir| dir.try_lock().is_ok());
        if is_abandoned && let Err(error) = fs::remove_dir_all(&path) {
            tracing::warn!(path = %path.display(), %error, "cannot remove an unfinished data directory");
        }
    }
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

pub(crate) fn is_vacant(dir: &Path) -> Result<bool> {
    match fs::read_dir(dir).map(|mut entries| entries.next().is_none()) {
        Ok(is_empty) => Ok(is_empty),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(true),
        Err(error) if error.kind() == std::io::ErrorKind::NotADirectory => Ok(false),
        Err(error) => Err(data_dir::failed("read", dir)(error)),
    }
}

fn exists(dir: &Path) -> Error {
    Error::conflict(format!(
        "data directory {}: exists and is not empty; start its node with `{}`, or name another directory",
        dir.display(),
        start_command(dir)
    ))
}

/// Fsyncs a directory so that its entries survive a power loss.
pub(crate) fn sync(dir: &Path) -> Result<()> {
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(data_dir::failed("flush", dir))
}
