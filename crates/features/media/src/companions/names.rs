//! How other programs name the files that they keep for a photo.

use crate::{MediaKind, XMP_SUFFIXES, dates::xmp_paths, pair, takeout};
use althing_capsules::moves::Route;
use althing_media_kinds::{
    is_clutter,
    litter::{split_version, version_paths},
};

/// What QNAP's previews and macOS's attribute files have before the photo's name.
const NAME_PREFIXES: [&str; 7] = [
    ".@__thumb/",
    ".@__thumb/default",
    ".@__thumb/s100",
    ".@__thumb/s800",
    ".@__thumb/s2000",
    ".AppleDouble/",
    "._",
];
/// What Synology's attribute files in `@eaDir` have after the photo's name.
const SYNOLOGY_SUFFIXES: [&str; 2] = ["@SynoEAStream", "@SynoResource"];

/// The names that the companions of one photo may have.
pub struct CompanionNames<'a> {
    photo: &'a str,
    stem: &'a str,
    files: Vec<String>,
}

impl<'a> CompanionNames<'a> {
    /// Returns `None` unless `photo` is named like a photo or video.
    pub fn of(photo: &'a str) -> Option<Self> {
        let stem = pair::stem(photo)?;
        Some(Self { photo, stem, files: fixed_paths(photo) })
    }

    /// Returns the prefixes to list in order to find them all.
    pub fn prefixes(&self) -> Vec<String> {
        let namesakes = format!("{}.", self.stem);
        let mut prefixes = vec![preview_folder(self.photo), namesakes.clone()];
        prefixes.extend(self.files.iter().filter(|it| !it.starts_with(&namesakes)).cloned());
        prefixes
    }

    /// Whether `path` is one of them.
    pub fn contains(&self, path: &str) -> bool {
        self.files.iter().any(|file| file == path)
            || is_xmp_backup(self.photo, path)
            || path.starts_with(&preview_folder(self.photo))
            || (pair::stem(path) == Some(self.stem) && pair::may_follow(self.photo, path))
    }
}

/// Whether `path` is an editor's backup or draft of an XMP file of `photo`.
pub(super) fn is_xmp_backup(photo: &str, path: &str) -> bool {
    split_version(path).is_some_and(|(xmp, _)| xmp_paths(photo).iter().any(|it| it == xmp))
}

/// Returns where macOS keeps the attributes of `file` on a network drive.
pub(super) fn attribute_file(file: &str) -> String {
    let (folder, name) = split_name(file);
    format!("{folder}/._{name}")
}

/// Returns the paths of those companions of `file` that need no listing.
pub(super) fn fixed_paths(file: &str) -> Vec<String> {
    let mut paths = [system_paths(file), describing_paths(file)].concat();
    paths.extend(processed_path(file));
    paths.extend(version_paths(file));
    paths
}

/// Returns the new path for the companion at `path` of a moving `file`.
pub(super) fn destination(file: &Route, path: &str) -> String {
    if let Some(rest) = path.strip_prefix(&preview_folder(&file.from)) {
        return format!("{}{rest}", preview_folder(&file.to));
    }
    if processed_path(&file.from).is_some_and(|it| it == path) {
        // Among the previews, it stays out of the timeline.
        return format!("{}processed.jpg", preview_folder(&file.to));
    }
    let mut system = system_paths(&file.from).into_iter().zip(system_paths(&file.to));
    if let Some((_, to)) = system.find(|(from, _)| from == path) {
        return to;
    }
    let to = beside(file, path);
    if !takeout::json_paths(&file.from).iter().any(|it| it == path) {
        return to;
    }
    // Takeout shortens and numbers its names, so the same ending may not fit the photo's new name.
    let known = takeout::json_paths(&file.to);
    known.first().filter(|_| !known.contains(&to)).cloned().unwrap_or(to)
}

/// Returns the new path for a file in the photo's folder. If it is named after the photo, it is renamed with it.
fn beside(photo: &Route, path: &str) -> String {
    if let Some(rest) = path.strip_prefix(&photo.from) {
        return format!("{}{rest}", photo.to);
    }
    if let Some(rest) = pair::stem(&photo.from).and_then(|stem| path.strip_prefix(stem)) {
        return format!("{}{rest}", pair::stem(&photo.to).unwrap_or(&photo.to));
    }
    let (folder, _) = split_name(&photo.to);
    let (_, name) = split_name(path);
    format!("{folder}/{name}")
}

fn split_name(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

/// Returns the paths at which a NAS or a Mac may keep something for `file`, in a fixed order.
fn system_paths(file: &str) -> Vec<String> {
    let (folder, name) = split_name(file);
    let mut paths = Vec::from(NAME_PREFIXES.map(|prefix| format!("{folder}/{prefix}{name}")));
    paths.extend(SYNOLOGY_SUFFIXES.map(|suffix| format!("{folder}/@eaDir/{name}{suffix}")));
    paths
}

/// `a.xmp` may describe `a.jpg` or `a.mov`. It is hidden with either, because it may have that file's position.
pub(super) fn describing_paths(file: &str) -> Vec<String> {
    [xmp_paths(file), takeout::json_paths(file)].concat()
}

/// Returns the folder in which a Synology NAS keeps the previews of `file`.
pub(crate) fn preview_folder(file: &str) -> String {
    let (folder, name) = split_name(file);
    format!("{folder}/@eaDir/{name}/")
}

/// Returns where the task `photo-thumbnails` usually puts its results for the photo or folder at `path`.
pub(super) fn processed_path(path: &str) -> Option<String> {
    let extension = if path.ends_with('/') { "" } else { ".jpg" };
    Some(format!("/processed_photos/{}{extension}", path.strip_prefix("/photos/")?))
}

/// Returns the folders outside `path` that may have previews of it. Android names its previews by numbers that only
/// the phone can match to a photo.
pub(super) fn preview_caches(path: &str) -> Vec<String> {
    if is_clutter(path) {
        return Vec::new();
    }
    let (folder, name) = split_name(path);
    let (parent, _) = split_name(folder);
    let mut caches = Vec::from([folder, parent].map(|it| format!("{it}/.thumbnails/")));
    let albums = ["/DCIM/", "/Pictures/", "/Movies/"];
    if let Some((storage, _)) = albums.iter().find_map(|album| path.rsplit_once(*album)) {
        caches.extend(albums.map(|album| format!("{storage}{album}.thumbnails/")));
    }
    if name.is_empty() {
        caches.extend(processed_path(path));
    }
    caches.retain(|cache| !cache.starts_with(path));
    caches
}

/// See [`CompanionFinder::photo_of`](althing_capsules::moves::CompanionFinder::photo_of).
pub(super) fn photo_of(path: &str) -> Option<String> {
    let is_photo = |path: &str| MediaKind::of_name(path).is_some();
    let saved = split_version(path).map_or(path, |(document, _)| document);
    if let Some(photo) = XMP_SUFFIXES.iter().chain(&[".XMP"]).find_map(|it| saved.strip_suffix(*it))
    {
        return Some(if is_photo(photo) { photo.into() } else { format!("{photo}.") });
    }
    photo_of_system_file(path).or_else(|| photo_of_json(path)).filter(|photo| is_photo(photo))
}

fn photo_of_system_file(path: &str) -> Option<String> {
    if let Some((folder, rest)) = path.rsplit_once("/@eaDir/") {
        let name = rest.split('/').next()?;
        let name = SYNOLOGY_SUFFIXES.iter().find_map(|it| name.strip_suffix(*it)).unwrap_or(name);
        return Some(format!("{folder}/{name}"));
    }
    // In reverse, because the first prefix is the start of others.
    NAME_PREFIXES.iter().rev().find_map(|prefix| {
        let (folder, name) = path.rsplit_once(*prefix)?;
        folder.ends_with('/').then(|| format!("{folder}{name}"))
    })
}

/// A bare `a.json` does not count: the name is too common to refuse.
fn photo_of_json(path: &str) -> Option<String> {
    let stem = takeout::photo_prefix(path)?;
    let rest = path.strip_suffix(".json")?.strip_prefix(stem)?.strip_prefix('.')?;
    let (rest, counter) = rest.split_at(rest.find('(').unwrap_or(rest.len()));
    Some(format!("{stem}{counter}.{}", rest.split('.').next()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn companions_lead_back_to_their_photo() {
        let others = ["@eaDir/a.jpg/XL.jpg", "a.jpg.xmp", "a.jpg.supplemental-metadata.json"];
        let others = others.map(|name| format!("/nas/{name}"));
        for path in system_paths("/nas/a.jpg").into_iter().chain(others) {
            assert_eq!(photo_of(&path).as_deref(), Some("/nas/a.jpg"), "{path}");
        }
        assert_eq!(photo_of("/a.jpg(1).json").as_deref(), Some("/a(1).jpg"));
        for path in ["/a.xmp", "/a.xmp_original"] {
            assert_eq!(photo_of(path).as_deref(), Some("/a."));
        }
        for path in ["/a.jpg", "/a.json", "/a.lock.json", "/._a.txt", "/a._b.jpg"] {
            assert_eq!(photo_of(path), None, "{path}");
        }
    }
}
