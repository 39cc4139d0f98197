//! Selects the data directory files to back up, besides the realm and capsules.

use althing_protocol::{Error, Result, text_of};
use std::{
    fs, io,
    path::{Component, Path},
};
use toml::{Table, Value};

/// The node's settings.
pub const SETTINGS: &str = "config/host.toml";
/// Files and folders that every backup holds.
const ALWAYS: [&str; 5] = [SETTINGS, "config/permission.toml", "hub.pin", "pages", "plugins"];
/// Files and folders that may hold secret keys.
const SECRET: [&str; 5] = ["callers", "config", "node.key", "tls.toml", "worker.token"];
/// Maximum size of a backed-up file.
pub(crate) const FILE_BYTES_MAX: usize = 64 << 20;
/// Limits the folder depth, because symlinks may form a cycle.
const DEPTH_MAX: usize = 16;

/// Returns the file paths under `dir`, and a warning for each skipped file.
pub(crate) fn list(dir: &Path, with_secrets: bool) -> (Vec<String>, Vec<String>) {
    let mut paths = Vec::new();
    let mut gaps = Vec::new();
    let mut open = Vec::from(ALWAYS.map(String::from));
    open.extend(SECRET.into_iter().filter(|_| with_secrets).map(String::from));
    while let Some(path) = open.pop() {
        match children(dir, &path) {
            Ok(Some(inside)) => open.extend(inside),
            Ok(None) => paths.push(path),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => gaps.push(left_out(&path, &error)),
        }
    }
    paths.sort_unstable();
    paths.dedup();
    (paths, gaps)
}

/// Lists a folder's children. Returns `None` for a file.
fn children(dir: &Path, path: &str) -> io::Result<Option<Vec<String>>> {
    let found = fs::metadata(dir.join(path))?;
    if found.is_file() && found.len() <= FILE_BYTES_MAX as u64 {
        return Ok(None);
    }
    if found.is_file() {
        return Err(io::Error::other(format!("it has more than {FILE_BYTES_MAX} bytes")));
    }
    if path.split('/').count() > DEPTH_MAX {
        return Err(io::Error::other(format!("it is more than {DEPTH_MAX} folders deep")));
    }
    let inside = |entry: io::Result<fs::DirEntry>| match entry?.file_name().to_str() {
        Some(name) => Ok(format!("{path}/{name}")),
        None => Err(io::Error::other("it contains a name that is not UTF-8")),
    };
    fs::read_dir(dir.join(path))?.map(inside).collect::<io::Result<_>>().map(Some)
}

/// Returns a file's contents, or the reason for skipping it.
pub(crate) fn read(dir: &Path, path: &str, with_secrets: bool) -> Result<Vec<u8>, String> {
    let bytes = fs::read(dir.join(path)).map_err(|error| left_out(path, &error))?;
    if with_secrets || path != SETTINGS {
        return Ok(bytes);
    }
    let redacted = without(bytes, |_, key, _| key == "secret_key");
    redacted.map(|(bytes, _)| bytes).map_err(|error| left_out(path, &error.message))
}

fn left_out(path: &str, reason: &dyn std::fmt::Display) -> String {
    format!("{path} of the data directory is not in the backup: {reason}")
}

/// Rejects paths outside the backed-up set, since anyone with the public key can forge a backup.
pub(crate) fn check_path(path: &str) -> Result<()> {
    let is_inside = Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    let is_known = ALWAYS.iter().chain(&SECRET).any(|root| Path::new(path).starts_with(root));
    if is_inside && is_known {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "backup: contains the file {path:?}, which does not belong in a data directory; use another backup"
    )))
}

/// Removes the settings for which `goes(section, key, value)` is true, and returns their names. If there are none, the
/// bytes are unchanged, including comments.
///
/// # Errors
/// `invalid` if the bytes are not valid TOML.
pub fn without(
    settings: Vec<u8>,
    goes: impl Fn(&str, &str, &Value) -> bool,
) -> Result<(Vec<u8>, Vec<String>)> {
    // Use only the message, since the full error quotes a line that may contain a secret.
    let broken =
        |error: toml::de::Error| Error::invalid(format!("{SETTINGS}: {}", error.message()));
    let mut table: Table = text_of(SETTINGS, &settings)?.parse().map_err(broken)?;
    let mut gone = Vec::new();
    table.retain(|section, keys| {
        let Some(keys) = keys.as_table_mut() else { return true };
        let before = keys.len();
        keys.retain(|key, value| {
            let stays = !goes(section, key, value);
            gone.extend((!stays).then(|| format!("{section}.{key}")));
            stays
        });
        before == 0 || !keys.is_empty()
    });
    Ok((if gone.is_empty() { settings } else { table.to_string().into_bytes() }, gone))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_only_backed_up_on_request() {
        let dir = tempfile::tempdir().unwrap();
        let text = "\u{feff}[bucket]\r\nurl = \"kept\"\r\nsecret_key = \"hush\"\r\n[worker]\r\n";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        fs::create_dir(dir.path().join("config")).unwrap();
        fs::write(dir.path().join("node.key"), "hush").unwrap();
        for bytes in [text.as_bytes(), &utf16] {
            fs::write(dir.path().join(SETTINGS), bytes).unwrap();
            let kept = String::from_utf8(read(dir.path(), SETTINGS, false).unwrap()).unwrap();
            assert!(kept.contains("kept") && kept.contains("[worker]") && !kept.contains("hush"));
            assert_eq!(read(dir.path(), SETTINGS, true).unwrap(), bytes);
        }
        assert_eq!(list(dir.path(), false).0, [SETTINGS]);
        assert_eq!(list(dir.path(), true).0, [SETTINGS, "node.key"]);
        fs::write(dir.path().join(SETTINGS), "secret_key = \"hush").unwrap();
        assert!(!read(dir.path(), SETTINGS, false).unwrap_err().contains("hush"));
    }

    #[test]
    fn files_exceeding_the_limits_are_reported() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir_all(dir.path().join("pages").join("a/".repeat(DEPTH_MAX))).unwrap();
        let large = fs::File::create(dir.path().join("pages/large")).unwrap();
        large.set_len(FILE_BYTES_MAX as u64 + 1).unwrap();
        let (paths, gaps) = list(dir.path(), false);
        assert_eq!((paths.len(), gaps.len()), (0, 2), "{gaps:?}");
    }

    #[test]
    fn rejects_paths_outside_the_backed_up_files() {
        assert_eq!(check_path("pages/a/index.html"), Ok(()));
        for path in ["", "/pages/a", "pages/../../a", "../pages", "realm/id", "pagesx/a"] {
            assert!(check_path(path).is_err(), "{path}");
        }
    }
}
