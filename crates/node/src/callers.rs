//! Stores this node's callers. Each has a name, a signing key held by the node, and a token hash.
//!
//! A token authenticates a request and selects the signing key. The grant table decides what that key may do. The
//! node's and the founder's keys are never caller keys. The node stores only a token's BLAKE3 hash: with 256 random
//! bits, a slow hash would add no protection.

use crate::data_dir;
use althing_client::Keystore;
use althing_operations::Caller;
use althing_protocol::{Error, Result, SecretKey, TOKEN_ROLE};
use althing_realm::now_us;
use data_encoding::BASE32_NOPAD;
use parking_lot::RwLock;
use rand::Rng;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use zeroize::Zeroizing;

/// Caller name of the local operator. The CLI reads its token from a file.
pub const LOCAL: &str = "local";
/// Maximum number of callers per node.
const CALLERS_MAX: usize = 256;
/// The maximum length of a caller's name, in bytes.
const NAME_BYTES_MAX: usize = 64;
const TOKEN_PREFIX: &str = "althing_";
const FORMAT: u32 = 1;

/// `NAME.toml`. A caller exists only while this file does, so it is written last and removed first.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Record {
    format: u32,
    key: String,
    token_blake3: String,
    created_us: u64,
}

struct StoredCaller {
    secret: SecretKey,
    token: blake3::Hash,
    created_us: u64,
}

impl StoredCaller {
    fn caller(&self, name: &str) -> Caller {
        Caller::new(self.secret.public(), name)
    }
}

/// A newly created caller and its token, which is shown only once.
#[derive(Debug)]
pub(crate) struct Created {
    pub(crate) caller: Caller,
    pub(crate) token: Zeroizing<String>,
}

/// All callers of a node.
pub(crate) struct Callers {
    dir: PathBuf,
    keys: Keystore,
    kept: RwLock<BTreeMap<Arc<str>, StoredCaller>>,
}

impl Callers {
    /// Opens `DATA/callers`, creating it if needed.
    pub(crate) fn open(dir: PathBuf) -> Result<Self> {
        data_dir::make_private(&dir)?;
        let keys = Keystore::open(&dir)?;
        let callers = Self { dir: dir.clone(), keys, kept: RwLock::default() };
        for entry in fs::read_dir(&dir).map_err(data_dir::failed("read", &dir))? {
            let path = entry.map_err(data_dir::failed("read", &dir))?.path();
            let name = path.file_stem().and_then(|stem| stem.to_str());
            if let (Some(name), Some("toml")) = (name, path.extension().and_then(|e| e.to_str())) {
                let kept = callers.load(name)?;
                callers.kept.write().insert(name.into(), kept);
            }
        }
        Ok(callers)
    }

    /// Creates a caller with a new key and token.
    pub(crate) fn create(&self, name: &str) -> Result<Created> {
        check_name(name)?;
        let mut kept = self.kept.write();
        if kept.contains_key(name) {
            return Err(Error::conflict(format!(
                "token {name}: already exists; revoke it first, or choose another name"
            )));
        }
        if kept.len() >= CALLERS_MAX {
            return Err(Error::exhausted(format!(
                "token {name}: this node has {CALLERS_MAX} already; revoke one that is not used"
            )));
        }
        // Remove any orphaned key left by an interrupted creation.
        data_dir::remove(&self.path(name, "key"))?;
        self.record(&mut kept, name, self.keys.create(name)?)
    }

    /// Issues a new token for the `local` caller if its record is missing, reusing any existing key.
    pub(crate) fn renew_local(&self) -> Result<()> {
        let mut kept = self.kept.write();
        if kept.contains_key(LOCAL) {
            return Ok(());
        }
        if !self.path(LOCAL, "key").exists() {
            let key = self.keys.create(LOCAL)?.public();
            tracing::warn!(
                "the key of the caller {LOCAL} was missing, and its new key has no grants; run `althing --key \
                 founder grant key:{key} '*/*'`"
            );
        }
        self.write_token(&self.record(&mut kept, LOCAL, self.keys.load(LOCAL)?)?)
    }

    /// Generates a token for the key `secret` and stores the caller's record.
    fn record(
        &self,
        kept: &mut BTreeMap<Arc<str>, StoredCaller>,
        name: &str,
        secret: SecretKey,
    ) -> Result<Created> {
        let token = new_token();
        let fresh =
            StoredCaller { secret, token: blake3::hash(token.as_bytes()), created_us: now_us() };
        let record = Record {
            format: FORMAT,
            key: fresh.secret.public().to_string(),
            token_blake3: fresh.token.to_hex().to_string(),
            created_us: fresh.created_us,
        };
        let text = toml::to_string(&record)
            .map_err(|error| Error::internal(format!("token {name}: {error}")))?;
        data_dir::write_private(&self.path(name, "toml"), text.as_bytes())?;
        let caller = fresh.caller(name);
        kept.insert(name.into(), fresh);
        Ok(Created { caller, token })
    }

    /// Writes the caller's token file, for use by the local CLI.
    pub(crate) fn write_token(&self, created: &Created) -> Result<()> {
        let line = Zeroizing::new(format!("{}\n", *created.token));
        data_dir::write_private(&self.path(&created.caller.name, "token"), line.as_bytes())
    }

    /// Deletes a caller's token and key, immediately and permanently.
    pub(crate) fn revoke(&self, name: &str) -> Result<()> {
        if name == LOCAL {
            return Err(Error::invalid(format!(
                "token {LOCAL}: this machine uses it for its own access, so it cannot be revoked; revoke its grants \
                 instead"
            )));
        }
        let mut kept = self.kept.write();
        if !kept.contains_key(name) {
            return Err(Error::not_found(format!(
                "token {name:?}: there is none of that name; `althing token list` lists them"
            )));
        }
        data_dir::remove(&self.path(name, "toml"))?;
        kept.remove(name);
        data_dir::remove(&self.path(name, "key"))
    }

    pub(crate) fn authenticate(&self, token: &str) -> Option<Caller> {
        let presented = blake3::hash(token.as_bytes());
        // Avoid timing leaks: `blake3::Hash` compares in constant time, and the loop never exits early.
        let mut found = None;
        for (name, kept) in self.kept.read().iter() {
            if kept.token == presented {
                found = Some(kept.caller(name));
            }
        }
        found
    }

    /// Whether the caller is still valid. Long-lived requests check this repeatedly.
    pub(crate) fn knows(&self, caller: &Caller) -> bool {
        let kept = self.kept.read();
        kept.get(caller.name.as_str()).is_some_and(|kept| kept.secret.public() == caller.key)
    }

    pub(crate) fn secret(&self, caller: &Caller) -> Result<SecretKey> {
        match self.kept.read().get(caller.name.as_str()) {
            Some(kept) if kept.secret.public() == caller.key => Ok(kept.secret.clone()),
            _ => Err(revoked(&caller.name)),
        }
    }

    /// Lists all callers with their creation times, sorted by name.
    pub(crate) fn list(&self) -> Vec<(Caller, u64)> {
        self.kept.read().iter().map(|(name, kept)| (kept.caller(name), kept.created_us)).collect()
    }

    fn load(&self, name: &str) -> Result<StoredCaller> {
        let path = self.path(name, "toml");
        let refused = |reason: String| {
            Error::unavailable(format!(
                "caller {name}: {}: {reason}; restore the file, or remove it and make a new token",
                path.display()
            ))
        };
        let text = fs::read_to_string(&path).map_err(|error| refused(error.to_string()))?;
        let record: Record = toml::from_str(&text).map_err(|error| refused(error.to_string()))?;
        if record.format != FORMAT {
            return Err(refused(format!(
                "has format {}, but this node reads format {FORMAT}",
                record.format
            )));
        }
        let token = blake3::Hash::from_hex(&record.token_blake3)
            .map_err(|error| refused(format!("token_blake3: {error}")))?;
        let remedy = format!("put it back, or drop the caller by removing {}", path.display());
        data_dir::require(&self.path(name, "key"), &remedy)?;
        let secret = self.keys.load(name)?;
        if secret.public().to_string() != record.key {
            return Err(refused(format!("is for key {}, not the stored key", record.key)));
        }
        Ok(StoredCaller { secret, token, created_us: record.created_us })
    }

    fn path(&self, name: &str, extension: &str) -> PathBuf {
        self.dir.join(format!("{name}.{extension}"))
    }
}

/// The error for a revoked caller.
pub(crate) fn revoked(name: &str) -> Error {
    let name = name.strip_prefix(TOKEN_ROLE).unwrap_or(name);
    Error::denied(format!(
        "token {name}: was revoked, or has expired; ask the operator for a new one"
    ))
}

fn check_name(name: &str) -> Result<()> {
    let inner = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-' || b == b'_';
    let first = name.as_bytes().first().is_some_and(u8::is_ascii_lowercase);
    if first && name.len() <= NAME_BYTES_MAX && name.bytes().all(inner) {
        return Ok(());
    }
    let shown: String = name.chars().take(NAME_BYTES_MAX).collect();
    Err(Error::invalid(format!(
        "token {shown:?}: not a valid name; use 1 to {NAME_BYTES_MAX} of a-z 0-9 - _, starting with a letter"
    )))
}

pub(crate) fn new_token() -> Zeroizing<String> {
    let mut random = Zeroizing::new([0; 32]);
    rand::rng().fill_bytes(random.as_mut_slice());
    Zeroizing::new(format!(
        "{TOKEN_PREFIX}{}",
        BASE32_NOPAD.encode(random.as_slice()).to_lowercase()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use std::os::unix::fs::PermissionsExt;

    fn open() -> (tempfile::TempDir, Callers) {
        let dir = tempfile::tempdir().unwrap();
        let callers = Callers::open(dir.path().join("callers")).unwrap();
        (dir, callers)
    }

    #[test]
    fn a_token_identifies_its_caller_and_survives_a_restart() {
        let (dir, callers) = open();
        let created = callers.create("phone").unwrap();
        callers.create("tablet").unwrap();
        assert_eq!(callers.authenticate(&created.token), Some(created.caller.clone()));
        drop(callers);
        let callers = Callers::open(dir.path().join("callers")).unwrap();
        assert_eq!(callers.authenticate(&created.token), Some(created.caller.clone()));
        assert_eq!(callers.secret(&created.caller).unwrap().public(), created.caller.key);
        assert_eq!(callers.list().len(), 2);
    }

    #[test]
    fn only_the_exact_token_authenticates() {
        let (_dir, callers) = open();
        let created = callers.create("phone").unwrap();
        let shorter = &created.token[..created.token.len() - 1];
        for wrong in ["", shorter, "phone", &created.caller.key.to_string()] {
            assert_eq!(callers.authenticate(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn the_token_is_not_stored_and_all_files_are_private() {
        let (_dir, callers) = open();
        let created = callers.create("phone").unwrap();
        for entry in fs::read_dir(&callers.dir).unwrap() {
            let path = entry.unwrap().path();
            let mode = fs::metadata(&path).unwrap().permissions().mode() & 0o777;
            assert_eq!(mode, 0o600, "{}", path.display());
            let bytes = fs::read(&path).unwrap();
            assert!(!String::from_utf8_lossy(&bytes).contains(&created.token[8..]));
        }
    }

    #[test]
    fn revoking_removes_the_caller_and_frees_its_name() {
        let (_dir, callers) = open();
        let first = callers.create("phone").unwrap();
        callers.revoke("phone").unwrap();
        assert_eq!(callers.authenticate(&first.token), None);
        assert!(!callers.knows(&first.caller));
        assert_eq!(callers.revoke("phone").unwrap_err().kind, Kind::NotFound);
        let second = callers.create("phone").unwrap();
        assert_ne!(first.caller.key, second.caller.key);
        assert_eq!(callers.secret(&first.caller).unwrap_err().kind, Kind::Denied);
    }

    #[test]
    fn duplicate_or_invalid_names_are_refused() {
        let (_dir, callers) = open();
        callers.create(LOCAL).unwrap();
        assert_eq!(callers.create(LOCAL).unwrap_err().kind, Kind::Conflict);
        assert_eq!(callers.revoke(LOCAL).unwrap_err().kind, Kind::Invalid);
        for bad in ["", "../key", "Phone", "a.b", &"a".repeat(65)] {
            assert_eq!(callers.create(bad).unwrap_err().kind, Kind::Invalid, "{bad}");
        }
    }

    #[test]
    fn interrupted_creation_does_not_leave_a_caller() {
        let (dir, callers) = open();
        let created = callers.create("phone").unwrap();
        fs::remove_file(callers.path("phone", "toml")).unwrap();
        let callers = Callers::open(dir.path().join("callers")).unwrap();
        assert!(callers.list().is_empty());
        assert_ne!(callers.create("phone").unwrap().caller.key, created.caller.key);
    }

    #[test]
    fn error_identifies_the_corrupt_record() {
        let (dir, callers) = open();
        callers.create("phone").unwrap();
        fs::write(callers.path("phone", "toml"), "format = 2\n").unwrap();
        let error = Callers::open(dir.path().join("callers")).err().unwrap();
        assert!(error.message.contains("phone.toml"), "{error}");
    }
}
