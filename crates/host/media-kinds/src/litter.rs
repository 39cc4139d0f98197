//! Recognises the files that file managers and editors create for their own use.

const EXIFTOOL_BACKUP: &str = "_original";
/// What programs and people append to a file's name for another version of it.
const VERSION_SUFFIXES: [&str; 5] = [EXIFTOOL_BACKUP, "_exiftool_tmp", "~", ".bak", ".orig"];

/// A file that a program keeps beside a person's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Litter {
    /// `._NAME`, in which macOS keeps a file's attributes.
    AppleDouble,
    /// `.DS_Store`.
    FinderView,
    /// `Thumbs.db`.
    Thumbnails,
    /// `~$NAME`, which says who has a document open in Microsoft Office.
    OfficeOwner,
    /// `.~lock.NAME#`, which says the same for LibreOffice.
    LibreOfficeOwner,
}

impl Litter {
    /// Goes by the name alone.
    pub fn of(path: &str) -> Option<Self> {
        match split(path).1 {
            ".DS_Store" => Some(Self::FinderView),
            "Thumbs.db" => Some(Self::Thumbnails),
            name if name.starts_with("._") => Some(Self::AppleDouble),
            name if name.starts_with("~$") => Some(Self::OfficeOwner),
            name if name.starts_with(".~lock.") && name.ends_with('#') => {
                Some(Self::LibreOfficeOwner)
            }
            _ => None,
        }
    }

    /// Whether a file of `size` bytes that begins with `head` is what its name suggests.
    pub fn matches(self, head: &[u8], size: u64) -> bool {
        match self {
            // A larger one may have a resource fork, which is the whole content of some old files.
            Self::AppleDouble => head.starts_with(b"\x00\x05\x16\x07") && size <= 4_096,
            Self::FinderView => head.starts_with(b"\x00\x00\x00\x01Bud1"),
            Self::Thumbnails => head.starts_with(b"\xd0\xcf\x11\xe0"),
            // The sizes that Word, and Excel and PowerPoint, write.
            Self::OfficeOwner => matches!(size, 162 | 165),
            Self::LibreOfficeOwner => size <= 1_024,
        }
    }
}

/// Whether `path` is one that programs use only while they save.
pub fn is_temporary(path: &str) -> bool {
    let (folder, name) = split(path);
    let name = name.to_ascii_lowercase();
    name.ends_with(".tmp")
        || name.starts_with(".goutputstream-")
        || is_safe_save(&name)
        || is_safe_save(split(folder).1)
}

/// Whether a move from `path` to `document` completes a save, or undoes one that failed. The names of unfinished
/// downloads and copies, such as `.part`, do not count: those bring another file.
pub fn is_draft_of(path: &str, document: &str) -> bool {
    // Excel's drafts may have no extension.
    let is_from_excel = is_hex_id(split(path).1) && split(document).1.contains(".xls");
    ((is_temporary(path) || is_from_excel || is_from_sed(split(path).1))
        && is_beside(path, document))
        || is_backup_of(path, document)
}

/// Whether a move from `document` to `path` begins a save. Names that a person would choose do not count.
pub fn is_backup_of(path: &str, document: &str) -> bool {
    let (folder, name) = split(path);
    let name = name.to_ascii_lowercase();
    let is_from_windows = name
        .strip_suffix(".tmp")
        .is_some_and(|stem| stem.starts_with("~wrl") || stem.contains("~rf") || is_hex_id(stem));
    let is_from_macos = is_safe_save(&name) || is_safe_save(split(folder).1);
    let is_from_exiftool = path.strip_suffix(EXIFTOOL_BACKUP) == Some(document);
    (is_from_windows || is_from_macos || is_from_exiftool || path == editor_backup(document))
        && is_beside(path, document)
}

/// The path to which text editors move `document` before they write it anew.
pub fn editor_backup(document: &str) -> String {
    format!("{document}~")
}

/// The paths at which backups and drafts of `document` may lie.
pub fn version_paths(document: &str) -> [String; VERSION_SUFFIXES.len()] {
    VERSION_SUFFIXES.map(|suffix| format!("{document}{suffix}"))
}

/// Splits one of the [`version_paths`] into its document and its suffix.
pub fn split_version(path: &str) -> Option<(&str, &str)> {
    VERSION_SUFFIXES.into_iter().find_map(|suffix| Some((path.strip_suffix(suffix)?, suffix)))
}

/// Whether `document` is a person's file, and `path` is in its folder or in a safe-save folder there.
fn is_beside(path: &str, document: &str) -> bool {
    let (folder, _) = split(path);
    let (parent, folder_name) = split(folder);
    let home = if is_safe_save(folder_name) { parent } else { folder };
    home == split(document).0
        && path != document
        && !is_temporary(document)
        && Litter::of(document).is_none()
}

/// macOS saves through files and folders with names like `a.txt.sb-0c4f77e1-Qx3bTa`.
fn is_safe_save(name: &str) -> bool {
    let ids = name.rsplit_once(".sb-").and_then(|(_, ids)| ids.split_once('-'));
    ids.is_some_and(|(first, second)| is_hex_id(first) && second.len() == 6)
        || name.starts_with("(A Document Being Saved By ")
}

/// `sed -i` writes to a name like `sedAbC123`. Words such as `sediments` do not count.
fn is_from_sed(name: &str) -> bool {
    name.strip_prefix("sed").is_some_and(|id| {
        id.len() == 6
            && id.bytes().all(|byte| byte.is_ascii_alphanumeric())
            && !id.bytes().all(|byte| byte.is_ascii_lowercase())
    })
}

/// Whether `text` looks like a random 32-bit number.
fn is_hex_id(text: &str) -> bool {
    (6..=8).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Splits a path into its folder and its name.
fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_programs_choose_are_part_of_a_save() {
        for path in ["/d/~WRL0001.tmp", "/d/0C4F77E1.tmp", "/d/a~", "/d/a.sb-0c4f77e1-Qx3bTa/a"] {
            assert!(is_backup_of(path, "/d/a") && is_draft_of(path, "/d/a"), "{path}");
        }
        assert!(is_backup_of("/d/a.dng_original", "/d/a.dng"));
        assert!(is_draft_of("/d/a.tmp", "/d/a") && !is_backup_of("/d/a.tmp", "/d/a"));
        assert!(is_draft_of("/d/sedAbC123", "/d/a") && !is_draft_of("/d/sediments", "/d/a"));
        for path in ["/d/b~", "/d/a.bak", "/d/a.part", "/e/a.tmp", "/d/a.sb-old", "/d/20260101"] {
            assert!(!is_draft_of(path, "/d/a"), "{path}");
        }
    }
}
