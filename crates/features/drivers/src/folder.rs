//! The folder of plugins: `NAME.wasm` is a component, `NAME.py` a program for the shared interpreter, and
//! `NAME.toml` has settings.

use althing_protocol::{if_exists, text_of};
use althing_readings::transfer::is_name;
use std::{
    collections::BTreeMap,
    fs,
    io::{self, Read, Write},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// Path of the Python interpreter, relative to the plugin folder.
pub(crate) const INTERPRETER: &str = "interpreters/python.wasm";
/// The subfolder for the plugins' saved state.
pub(crate) const SAVED: &str = "saved";
/// Directory entries created by the node, `althing plugins` or Python.
const EXPECTED: [&str; 4] = ["interpreters", SAVED, "installed-once", "__pycache__"];
/// Plugin names are part of series names, so the same restrictions apply.
pub(crate) const NAME_RULE: &str = "use 1 to 64 of the characters a-z, 0-9, - and _";

/// A file's path and metadata at the time of a scan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct File {
    pub(crate) path: PathBuf,
    stamp: Stamp,
}

/// File metadata used to detect changes.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Stamp {
    modified: Option<SystemTime>,
    bytes: u64,
    inode: u64,
}

impl File {
    pub(crate) fn at(path: PathBuf) -> Option<Self> {
        let metadata = fs::metadata(&path).ok().filter(fs::Metadata::is_file)?;
        let stamp = Stamp {
            modified: metadata.modified().ok(),
            bytes: metadata.len(),
            inode: metadata.ino(),
        };
        Some(Self { path, stamp })
    }

    pub(crate) fn is_python(&self) -> bool {
        self.path.extension().is_some_and(|ending| ending == "py")
    }
}

/// The folder's files, by name without extension.
#[derive(Debug, Default)]
pub(crate) struct Listing {
    pub(crate) programs: BTreeMap<String, File>,
    pub(crate) settings: BTreeMap<String, PathBuf>,
    pub(crate) interpreter: Option<File>,
    /// Warnings about ignored files.
    pub(crate) notices: Vec<String>,
}

/// Lists `dir`. A missing folder counts as empty.
pub(crate) fn list(dir: &Path) -> io::Result<Listing> {
    let Some(entries) = if_exists(fs::read_dir(dir))? else { return Ok(Listing::default()) };
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    let mut listing =
        Listing { interpreter: File::at(dir.join(INTERPRETER)), ..Listing::default() };
    for path in paths {
        let whole = path.file_name().unwrap_or_default().to_string_lossy();
        // Skip temporary files from editors and copy tools.
        if whole.starts_with(['.', '#']) || whole.ends_with('~') || EXPECTED.contains(&&*whole) {
            continue;
        }
        if let Err(reason) = listing.add(&path, &whole) {
            listing.notices.push(format!("{}: {reason}", path.display()));
        }
    }
    Ok(listing)
}

impl Listing {
    fn add(&mut self, path: &Path, whole: &str) -> Result<(), String> {
        let Some((name, ending @ ("wasm" | "py" | "toml"))) = whole.rsplit_once('.') else {
            return Err("is not a plugin; expected NAME.wasm, NAME.py or NAME.toml".into());
        };
        if !is_name(name) {
            return Err(format!("is ignored because of its name; {NAME_RULE}"));
        }
        let file = File::at(path.into()).ok_or("is not a file, or is a broken link")?;
        if ending == "toml" {
            self.settings.insert(name.into(), file.path);
        } else if self.programs.insert(name.into(), file).is_some() {
            // The paths are sorted, so the component comes second.
            return Err(format!("runs instead of {name}.py; remove one of the two"));
        }
        Ok(())
    }
}

/// Reads a file of at most `bytes_max`.
///
/// # Errors
/// A message for the machine's owner.
pub(crate) fn read(path: &Path, bytes_max: u64) -> Result<Vec<u8>, String> {
    let failed = |error: io::Error| format!("{}: {error}", path.display());
    let metadata = fs::metadata(path).map_err(failed)?;
    // Opening a FIFO would block forever.
    if !metadata.is_file() {
        return Err(format!("{}: is not a file", path.display()));
    }
    if metadata.len() > bytes_max {
        let path = path.display();
        let bytes = metadata.len();
        return Err(format!("{path}: has {bytes} bytes, and the limit is {bytes_max}"));
    }
    let mut bytes = Vec::with_capacity(usize::try_from(metadata.len()).unwrap_or_default());
    let file = fs::File::open(path).map_err(failed)?;
    file.take(bytes_max).read_to_end(&mut bytes).map_err(failed)?;
    Ok(bytes)
}

/// Reads a hand-edited text file.
pub(crate) fn read_text(path: &Path, bytes_max: u64) -> Result<String, String> {
    text_of(&path.display().to_string(), &read(path, bytes_max)?).map_err(|error| error.message)
}

/// Writes a file atomically, because the machine may lose power at any time.
pub(crate) fn write(path: &Path, text: &str) -> io::Result<()> {
    let dir = path.parent().unwrap_or(path);
    fs::create_dir_all(dir)?;
    let new = path.with_extension("new");
    let mut file = fs::File::create(&new)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    fs::File::open(dir)?.sync_all()
}
