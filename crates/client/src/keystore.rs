//! Secret keys on disk, readable by their owner only.
//!
//! ```text
//! althing key v1
//! 64 hexadecimal digits: the seed of RFC 8032
//! # public key 64 hexadecimal digits
//! ```

use althing_protocol::{Error, PublicKey, Result, SecretKey, if_exists, text_of};
use data_encoding::HEXLOWER;
use etcetera::BaseStrategy;
use rand::{TryRng, rngs::SysRng};
use std::{
    fs,
    io::{self, Read, Write},
    os::unix::fs::{DirBuilderExt, PermissionsExt},
    path::{Path, PathBuf},
};
use zeroize::Zeroizing;

const HEADER: &str = "althing key v1";
const COMMENT: &str = "# public key ";
/// Size limit for a key file, with room for a user's comment.
const FILE_BYTES_MAX: u64 = 4 << 10;
const NAME_BYTES_MAX: usize = 64;

/// Generates a key from the operating system's random source.
///
/// # Errors
/// `internal` if that source is unavailable.
pub fn generate() -> Result<SecretKey> {
    let mut seed = Zeroizing::new([0; 32]);
    SysRng.try_fill_bytes(seed.as_mut_slice()).map_err(|e| {
        Error::internal(format!("cannot get random bytes from the operating system: {e}"))
    })?;
    Ok(SecretKey::from_seed(&seed))
}

/// Atomically writes a key file at `path`, with mode 0600. Never overwrites a file.
///
/// # Errors
/// `conflict` if the file already exists.
pub fn write_key(path: &Path, key: &SecretKey) -> Result<()> {
    let seed = Zeroizing::new(HEXLOWER.encode(key.seed().as_slice()));
    let text = Zeroizing::new(format!("{HEADER}\n{}\n{COMMENT}{}\n", *seed, key.public()));
    write_secret(path, &text)
}

/// Atomically writes `text` to a new file that only this user can read.
///
/// # Errors
/// `conflict` when the file exists.
pub fn write_secret(path: &Path, text: &str) -> Result<()> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // The temporary file has mode 0600 from the start.
    let write = || -> io::Result<_> {
        let mut file = tempfile::NamedTempFile::new_in(dir)?;
        file.write_all(text.as_bytes())?;
        file.as_file().sync_all()?;
        Ok(file)
    };
    let file = write().map_err(|e| failed(dir, &e))?;
    file.persist_noclobber(path).map_err(|e| match e.error.kind() {
        io::ErrorKind::AlreadyExists => Error::conflict(format!(
            "key file {}: already exists and is never overwritten; use another name, or move the file",
            path.display()
        )),
        _ => failed(path, &e.error),
    })?;
    fs::File::open(dir).and_then(|dir| dir.sync_all()).map_err(|e| failed(dir, &e))
}

/// Reads a key file.
///
/// # Errors
/// `not-found`; `denied` if other users can read it, with a command to fix that; `invalid` if it is damaged.
pub fn read_key(path: &Path) -> Result<SecretKey> {
    let shown = path.display();
    let file = fs::File::open(path).map_err(|e| match e.kind() {
        io::ErrorKind::NotFound => Error::not_found(format!(
            "key file {shown}: does not exist; see `althing key list`, or create it with `althing key new`"
        )),
        _ => failed(path, &e),
    })?;
    let metadata = file.metadata().map_err(|e| failed(path, &e))?;
    owner_only(path, &metadata, "600")?;
    let mut bytes = Zeroizing::new(Vec::new());
    file.take(FILE_BYTES_MAX).read_to_end(&mut bytes).map_err(|e| damaged(path, &e.to_string()))?;
    let text = text_of("its text", &bytes);
    let text = Zeroizing::new(text.map_err(|e| damaged(path, &e.message))?);
    parse(&text).map_err(|reason| damaged(path, reason))
}

fn parse(text: &str) -> Result<SecretKey, &'static str> {
    let mut lines = text.lines();
    if lines.next() != Some(HEADER) {
        return Err("its first line is not `althing key v1`");
    }
    let digits = lines.next().unwrap_or_default().trim_end();
    let mut seed = Zeroizing::new([0; 32]);
    if digits.len() != 64 || HEXLOWER.decode_mut(digits.as_bytes(), seed.as_mut_slice()).is_err() {
        return Err("its second line is not 64 hexadecimal digits");
    }
    let key = SecretKey::from_seed(&seed);
    let public = key.public().to_string();
    match lines.find_map(|line| line.strip_prefix(COMMENT)) {
        Some(said) if said.trim_end() == public => Ok(key),
        Some(_) => Err("its public key does not belong to its secret key"),
        None => Err("its line `# public key ...` is missing"),
    }
}

/// Public information about a key.
#[derive(Clone, Debug)]
pub struct KeyInfo {
    /// The key's name in the store.
    pub name: String,
    /// The public key, or the error from reading the file.
    pub public: Result<PublicKey>,
}

/// A directory with one `NAME.key` file per key.
#[derive(Clone, Debug)]
pub struct Keystore {
    dir: PathBuf,
}

impl Keystore {
    /// The user's key directory: `$XDG_CONFIG_HOME/althing/keys`, or the platform's equivalent.
    ///
    /// # Errors
    /// `invalid` when the user has no home directory.
    pub fn default_dir() -> Result<PathBuf> {
        let base = etcetera::choose_base_strategy().map_err(|e| {
            Error::invalid(format!("home directory: {e}; set HOME or XDG_CONFIG_HOME"))
        })?;
        Ok(base.config_dir().join("althing").join("keys"))
    }

    /// Opens the current user's keystore.
    ///
    /// # Errors
    /// See [`Self::default_dir`] and [`Self::open`].
    pub fn open_default() -> Result<Self> {
        let dir = Self::default_dir()?;
        Self::open(&dir).map_err(|error| {
            if dir.exists() {
                return error;
            }
            Error::denied(format!(
                "keystore: cannot create {}; set HOME or XDG_CONFIG_HOME to a folder that you can \
                 write to",
                error.message
            ))
        })
    }

    /// Opens the store in `dir`, creating it with mode 0700 if needed.
    ///
    /// # Errors
    /// `denied` if other users can access the directory, with a command to fix that.
    pub fn open(dir: impl Into<PathBuf>) -> Result<Self> {
        let dir = dir.into();
        // Missing parent directories get the same mode.
        let made = fs::DirBuilder::new().mode(0o700).recursive(true).create(&dir);
        made.map_err(|e| failed(&dir, &e))?;
        let metadata = fs::metadata(&dir).map_err(|e| failed(&dir, &e))?;
        owner_only(&dir, &metadata, "700")?;
        Ok(Self { dir })
    }

    /// The file that stores the session number for the key `name`.
    ///
    /// # Errors
    /// `invalid` if `name` is not a valid key name.
    pub fn session_file(&self, name: &str) -> Result<PathBuf> {
        Ok(self.path(name)?.with_extension("session"))
    }

    /// Generates a key and stores it as `name`.
    ///
    /// # Errors
    /// `conflict` if the key already exists.
    pub fn create(&self, name: &str) -> Result<SecretKey> {
        let path = self.path(name)?;
        let key = generate()?;
        write_key(&path, &key)?;
        Ok(key)
    }

    /// Stores `key` under `name`. Does nothing if it is already stored under that name.
    ///
    /// # Errors
    /// `conflict` when another key has the name.
    pub fn import(&self, name: &str, key: &SecretKey) -> Result<()> {
        write_key(&self.path(name)?, key).or_else(|error| match self.show(name) {
            Ok(present) if present == key.public() => Ok(()),
            _ => Err(error),
        })
    }

    /// Renames the key `name` to `former`, and `successor` to `name`. After a crash, both keys still exist, and `name`
    /// refers to one of them.
    ///
    /// # Errors
    /// Any error from [`read_key`], or `conflict` if another key is named `former`.
    pub fn succeed(&self, name: &str, successor: &str, former: &str) -> Result<()> {
        self.load(successor)?;
        self.import(former, &self.load(name)?)?;
        let path = self.path(name)?;
        // The session and the outbox belong to the key, not to the name.
        for ending in ["session", "outbox"] {
            let from = path.with_extension(ending);
            let moved = fs::rename(&from, self.path(former)?.with_extension(ending));
            if_exists(moved).map_err(|e| failed(&from, &e))?;
        }
        fs::rename(self.path(successor)?, &path).map_err(|e| failed(&path, &e))?;
        fs::File::open(&self.dir).and_then(|dir| dir.sync_all()).map_err(|e| failed(&self.dir, &e))
    }

    /// Loads the secret key `name`.
    pub fn load(&self, name: &str) -> Result<SecretKey> {
        read_key(&self.path(name)?)
    }

    /// Returns the public key for `name`.
    pub fn show(&self, name: &str) -> Result<PublicKey> {
        Ok(self.load(name)?.public())
    }

    /// Lists all keys by name, including damaged ones with their errors.
    pub fn list(&self) -> Result<Vec<KeyInfo>> {
        let mut names = Vec::new();
        for file in fs::read_dir(&self.dir).map_err(|e| failed(&self.dir, &e))? {
            let name = file.map_err(|e| failed(&self.dir, &e))?.file_name();
            let name = name.to_str().and_then(|name| name.strip_suffix(".key"));
            names.extend(name.filter(|name| is_name(name)).map(str::to_owned));
        }
        names.sort_unstable();
        let info = |name: String| KeyInfo { public: self.show(&name), name };
        Ok(names.into_iter().map(info).collect())
    }

    /// The path of the key called `name`.
    ///
    /// # Errors
    /// `invalid` if `name` is not a valid key name.
    pub fn path(&self, name: &str) -> Result<PathBuf> {
        if is_name(name) {
            return Ok(self.dir.join(format!("{name}.key")));
        }
        Err(Error::invalid(format!(
            "key {name:?}: not a valid name; use 1 to {NAME_BYTES_MAX} characters of A-Z a-z 0-9 - _ ., with no \
             leading dot"
        )))
    }
}

fn is_name(name: &str) -> bool {
    let allowed = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    !name.is_empty()
        && name.len() <= NAME_BYTES_MAX
        && !name.starts_with('.')
        && name.bytes().all(allowed)
}

fn owner_only(path: &Path, metadata: &fs::Metadata, mode: &str) -> Result<()> {
    let found = metadata.permissions().mode() & 0o777;
    if found & 0o077 == 0 {
        return Ok(());
    }
    Err(Error::denied(format!(
        "{}: other users have access to it (mode {found:03o}), so it is not secret; run: chmod {mode} '{}'",
        path.display(),
        path.display()
    )))
}

fn damaged(path: &Path, reason: &str) -> Error {
    Error::invalid(format!(
        "key file {}: damaged, {reason}; restore it from a backup, or move it elsewhere",
        path.display()
    ))
}

pub(crate) fn failed(path: &Path, error: &io::Error) -> Error {
    let message = format!("{}: {error}", path.display());
    match error.kind() {
        io::ErrorKind::PermissionDenied => Error::denied(message),
        _ => Error::internal(message),
    }
}
