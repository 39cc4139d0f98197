//! File names that are unique and cannot escape their folder on Linux, macOS and Windows.

use althing_vdfs::fold;
use std::collections::HashMap;

/// Leaves space for a numeric suffix within the 255-byte file system limit.
const NAME_BYTES_MAX: usize = 240;
/// Longer text after the last dot is not treated as an extension.
const EXTENSION_BYTES_MAX: usize = 16;
/// Windows forbids the first nine. Its old code pages turn the others into a slash, a backslash, a colon or a dot.
const FORBIDDEN: &str = "/\\:*?\"<>|／＼：．∕∖⁄∶¥₩";

/// Sanitizes `name` for use as a single path component.
pub(crate) fn portable(name: &str) -> String {
    let name = name.replace(|it: char| it.is_control() || FORBIDDEN.contains(it), "_");
    let (stem, ending) = split_ending(&name);
    let stem = &stem[..stem.floor_char_boundary(NAME_BYTES_MAX - ending.len())];
    let mut name = format!("{stem}{ending}");
    // Windows strips trailing dots and spaces, which would turn `.. ` into `..`.
    if name.is_empty() || name.ends_with(['.', ' ']) {
        name.push('_');
    }
    if is_device(&name) {
        name.insert(0, '_');
    }
    name
}

fn split_ending(name: &str) -> (&str, &str) {
    let dot = name.rfind('.').filter(|dot| *dot > 0 && name.len() - dot <= EXTENSION_BYTES_MAX);
    name.split_at(dot.unwrap_or(name.len()))
}

/// On Windows, these names open a device in any folder and with any extension.
fn is_device(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().trim_end().to_ascii_uppercase();
    match stem.strip_suffix(char::is_numeric) {
        Some(port) => matches!(port, "COM" | "LPT"),
        None => matches!(stem.as_str(), "CON" | "PRN" | "AUX" | "NUL" | "CONIN$" | "CONOUT$"),
    }
}

/// Assigns unique names within an archive. Paths must be sorted, so finished folders can be discarded.
#[derive(Default)]
pub(crate) struct ArchiveNames {
    top: Taken,
    /// The ancestors of the last path, outermost first.
    open: Vec<Folder>,
}

struct Folder {
    stored_name: String,
    name: String,
    taken: Taken,
}

/// Use counts of the case-folded names in one folder.
#[derive(Default)]
struct Taken(HashMap<String, usize>);

impl Taken {
    fn claim(&mut self, stored_name: &str) -> String {
        let wanted = portable(stored_name);
        let (stem, ending) = split_ending(&wanted);
        let mut name = wanted.clone();
        while self.0.contains_key(&fold(&name)) {
            let count = self.0.entry(fold(&wanted)).or_default();
            *count += 1;
            name = format!("{stem} ({count}){ending}");
        }
        self.0.insert(fold(&name), 1);
        name
    }
}

impl ArchiveNames {
    /// The name for the file at the relative `path`.
    pub(crate) fn file(&mut self, path: &str) -> String {
        let (folder, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
        self.folder(folder) + &self.innermost().claim(name)
    }

    /// The name for the folder at the relative `path`. Both end with a slash, or are empty.
    pub(crate) fn folder(&mut self, path: &str) -> String {
        let parts = path.split_terminator('/');
        let pairs = self.open.iter().zip(parts.clone());
        let shared = pairs.take_while(|(folder, part)| folder.stored_name == *part).count();
        self.open.truncate(shared);
        for part in parts.skip(shared) {
            let name = self.innermost().claim(part);
            self.open.push(Folder { stored_name: part.into(), name, taken: Taken::default() });
        }
        self.open.iter().flat_map(|folder| [folder.name.as_str(), "/"]).collect()
    }

    fn innermost(&mut self) -> &mut Taken {
        self.open.last_mut().map_or(&mut self.top, |folder| &mut folder.taken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_escape_their_folder() {
        for (path, name) in [
            ("/etc/passwd", "_/etc/passwd"),
            ("../a", ".._/a"),
            (".. /a", ".. _/a"),
            ("..\\..\\a", ".._.._a"),
            ("．．／a", "___a"),
            ("C:/a:b", "C_/a_b"),
            ("nul .tar.gz", "_nul .tar.gz"),
            ("com¹/common", "_com¹/common"),
            ("Кухня/.rc", "Кухня/.rc"),
        ] {
            assert_eq!(ArchiveNames::default().file(path), name);
        }
        assert_eq!(portable(&("€".repeat(200) + ".jpg")), "€".repeat(78) + ".jpg");
    }

    #[test]
    fn colliding_names_are_numbered() {
        let mut names = ArchiveNames::default();
        for (path, name) in [
            ("A (2).jpg", "A (2).jpg"),
            ("A.jpg", "A.jpg"),
            ("a.jpg", "a (3).jpg"),
            ("b", "b"),
            ("b/c*", "b (2)/c_"),
            ("b/c?", "b (2)/c_ (2)"),
            ("u\u{308}/a", "u\u{308}/a"),
            ("ü/a", "ü (2)/a"),
        ] {
            assert_eq!(names.file(path), name);
        }
    }
}
