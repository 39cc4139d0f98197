//! The data directory: its layout, permissions and lock.

mod lock;
pub(crate) mod mounts;

pub(crate) use lock::Lock;

use althing_client::Keystore;
use althing_protocol::{Error, Result, SecretKey, if_exists};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

/// `DATA/config/host.toml`.
pub(crate) fn config_file(dir: &Path) -> PathBuf {
    dir.join("config").join("host.toml")
}

/// `DATA/callers`: a key and a token's hash for each caller.
pub(crate) fn callers(dir: &Path) -> PathBuf {
    dir.join("callers")
}

/// `DATA/tls.toml`: the certificate that the node made for itself.
pub(crate) fn tls(dir: &Path) -> PathBuf {
    dir.join("tls.toml")
}

/// `DATA/tls-realm.toml`: the node's certificates for the names of its realm.
pub(crate) fn tls_of_realm(dir: &Path) -> PathBuf {
    dir.join("tls-realm.toml")
}

/// `DATA/observe.token`: the token of an observer. No member has this file.
pub(crate) fn observed(dir: &Path) -> PathBuf {
    dir.join("observe.token")
}

/// `DATA/realm`: the realm's own directory.
pub(crate) fn realm(dir: &Path) -> PathBuf {
    dir.join("realm")
}

/// `DATA/capsules`: chunks, and the caches of transforms.
pub(crate) fn capsules(dir: &Path) -> PathBuf {
    dir.join("capsules")
}

/// The folders of saved snapshots: that of the realm, and those that restores have moved aside.
pub(crate) fn snapshots(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for entry in fs::read_dir(dir).map_err(failed("read", dir))? {
        let path = entry.map_err(failed("read", dir))?.path();
        if path.file_stem() == realm(dir).file_name() && path.is_dir() {
            folders.push(path.join("snapshots"));
        }
    }
    Ok(folders)
}

/// `DATA/plugins`: the plugins of this machine.
pub(crate) fn plugins(dir: &Path) -> PathBuf {
    dir.join("plugins")
}

/// The keystore name of the node's own key, beside the data: `DATA/node.key`.
pub(crate) const NODE_KEY: &str = "node";

/// `DATA/address`: where the node listens while it runs.
pub(crate) fn address(dir: &Path) -> PathBuf {
    dir.join("address")
}

/// The node's own key. A new key would be no member, and would open no capsule.
pub(crate) fn node_key(dir: &Path) -> Result<SecretKey> {
    let remedy = "put it back from a copy. Otherwise keep this directory, and use an empty one: with `althing join` if \
                  the realm has other members, or with `althing restore` and a backup";
    require(&dir.join(NODE_KEY).with_extension("key"), remedy)?;
    Keystore::open(dir)?.load(NODE_KEY)
}

/// Refuses a realm that has run, and has lost the file with its id.
pub(crate) fn require_realm_id(dir: &Path) -> Result<()> {
    let remedy = "copy it from another member, or write it again: the line `althing realm 1`, and a line with the \
                  realm's id. Otherwise run `althing restore` with a backup";
    if realm(dir).join("log").exists() { require(&realm(dir).join("id"), remedy) } else { Ok(()) }
}

/// Refuses a missing file with a `remedy` that keeps the other data.
pub(crate) fn require(file: &Path, remedy: &str) -> Result<()> {
    match file.try_exists() {
        Ok(false) => Err(Error::not_found(format!("{}: is missing; {remedy}", file.display()))),
        _ => Ok(()),
    }
}

/// Creates a directory and its parents, accessible only to the owner.
pub(crate) fn make_private(dir: &Path) -> Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(failed("create", dir))
}

/// Writes a file atomically and durably, readable only by the owner.
pub(crate) fn write_private(path: &Path, bytes: &[u8]) -> Result<()> {
    write_whole(path, bytes, None)
}

/// As [`write_private`], for a file that people edit. A link stays a link, and the file keeps its owner and its mode.
pub(crate) fn rewrite(path: &Path, text: &str) -> Result<()> {
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.into());
    write_whole(&target, text.as_bytes(), fs::metadata(&target).ok().as_ref())
}

fn write_whole(path: &Path, bytes: &[u8], old: Option<&fs::Metadata>) -> Result<()> {
    let dir = path.parent().unwrap_or(Path::new("."));
    let write = || -> io::Result<()> {
        let mut file = tempfile::Builder::new()
            .prefix(".new-")
            .permissions(fs::Permissions::from_mode(0o600))
            .tempfile_in(dir)?;
        if let Some(old) = old {
            fchown(file.as_file(), Some(old.uid()), Some(old.gid()))?;
            file.as_file().set_permissions(old.permissions())?;
        }
        file.write_all(bytes)?;
        file.as_file().sync_all()?;
        file.persist(path).map_err(|error| error.error)?;
        File::open(dir)?.sync_all()
    };
    write().map_err(failed("write", path))
}

/// Removes a file that may be gone already.
pub(crate) fn remove(path: &Path) -> Result<()> {
    unless_missing(fs::remove_file(path), "remove", path).map(drop)
}

/// The result of an access to `path`. None if `path` does not exist.
pub(crate) fn unless_missing<T>(done: io::Result<T>, verb: &str, path: &Path) -> Result<Option<T>> {
    if_exists(done).map_err(failed(verb, path))
}

pub(crate) fn failed<'a>(verb: &'a str, path: &'a Path) -> impl Fn(io::Error) -> Error + 'a {
    move |error| Error::unavailable(format!("{}: cannot {verb} it: {error}", path.display()))
}
