//! What kind of file is this? The store, mail, the reader of papers, the timeline, shared links and the page all ask here.

mod format;
pub mod litter;

pub use format::{Format, is_paper, may_be_paper};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const PICTURES: [&str; 14] = [
    "avif", "bmp", "gif", "heic", "heif", "hif", "jfif", "jpe", "jpeg", "jpg", "png", "tif",
    "tiff", "webp",
];
const VIDEOS: [&str; 12] =
    ["3gp", "avi", "m2ts", "m4v", "mkv", "mov", "mp4", "mpeg", "mpg", "mts", "ogv", "webm"];
const RAW: [&str; 11] =
    ["arw", "cr2", "cr3", "dng", "nef", "nrw", "orf", "pef", "raf", "rw2", "srw"];

/// The kind of a file in a timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MediaKind {
    /// A raster picture.
    Picture,
    /// A video.
    Video,
    /// A camera raw file.
    Raw,
}

impl MediaKind {
    /// The extension takes priority, because some clients send every file as `application/octet-stream`.
    pub fn of(path: &str, content_type: &str) -> Option<Self> {
        if is_apple_double(path) {
            return None;
        }
        Self::of_name(path).or_else(|| {
            let essence = content_type.split(';').next()?.trim().to_lowercase();
            match essence.split_once('/')? {
                ("video", "quicktime") => Some(Self::Video),
                ("image" | "video", format) => Self::of_extension(format),
                _ => None,
            }
        })
    }

    /// Returns the kind for a file name's extension, ignoring case.
    pub fn of_name(name: &str) -> Option<Self> {
        if is_apple_double(name) {
            return None;
        }
        Self::of_extension(&name.rsplit_once('.')?.1.to_lowercase())
    }

    /// Looks up a lower-case extension without its dot.
    pub fn of_extension(extension: &str) -> Option<Self> {
        let kinds = [(Self::Picture, &PICTURES[..]), (Self::Video, &VIDEOS), (Self::Raw, &RAW)];
        kinds
            .into_iter()
            .find(|(_, extensions)| extensions.contains(&extension))
            .map(|(kind, _)| kind)
    }
}

/// Whether `path` is a thumbnail, a deleted file or an unfinished one that a NAS, phone or desktop keeps among photos.
pub fn is_clutter(path: &str) -> bool {
    is_leftover(path) || litter::is_temporary(path)
}

/// Whether `path` is, or lies in, another system's previews, trash or old versions. These outlast a deleted photo.
pub fn is_leftover(path: &str) -> bool {
    const FOLDERS: [&str; 9] = [
        "#recycle",
        "#snapshot",
        "@recycle",
        "$recycle.bin",
        ".appledouble",
        ".dtrash",
        ".stversions",
        ".trash",
        ".trashes",
    ];
    const PREFIXES: [&str; 3] = [".pending-", ".trash-", ".trashed-"];
    path.to_ascii_lowercase().split('/').any(|name| {
        FOLDERS.contains(&name) || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
    }) || is_in_preview_folder(path)
}

/// Whether `path` is, or lies in, a folder where a NAS or a phone keeps previews.
fn is_in_preview_folder(path: &str) -> bool {
    const FOLDERS: [&str; 4] = ["@eaDir", "@__thumb", ".@__thumb", ".thumbnails"];
    path.split('/').any(|name| FOLDERS.iter().any(|folder| name.eq_ignore_ascii_case(folder)))
}

/// On memory cards and network shares, macOS keeps the attributes of `a.jpg` in a file called `._a.jpg`.
fn is_apple_double(path: &str) -> bool {
    path.rsplit_once('/').map_or(path, |(_, name)| name).starts_with("._")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_extension_takes_priority_over_the_content_type() {
        for (path, content_type, kind) in [
            ("/a.HEIC", "application/octet-stream", Some(MediaKind::Picture)),
            ("/scan", "image/JPEG; q=1", Some(MediaKind::Picture)),
            ("/a.dng", "image/tiff", Some(MediaKind::Raw)),
            ("/clip", "video/quicktime", Some(MediaKind::Video)),
            ("/a.svg", "image/svg+xml", None),
            ("/code.ts", "video/vnd.dlna.mpeg-tts", None),
            ("/a.jpg/notes", "text/plain", None),
        ] {
            assert_eq!(MediaKind::of(path, content_type), kind, "{path}");
        }
    }

    #[test]
    fn macos_attribute_files_are_not_media() {
        assert_eq!(MediaKind::of("/card/._a.jpg", "image/jpeg"), None);
        assert_eq!(MediaKind::of_name("._a.MOV"), None);
        assert_eq!(MediaKind::of_name("/._card/a._b.jpg"), Some(MediaKind::Picture));
    }

    /// Links remove positions only from media, so clutter must keep its kind.
    #[test]
    fn clutter_is_recognised_and_is_still_media() {
        for path in
            ["/@eaDir/a.jpg/SYNOPHOTO_THUMB_M.jpg", "/#recycle/a.jpg", "/DCIM/.trashed-1-a.jpg"]
        {
            assert!(is_clutter(path) && MediaKind::of_name(path).is_some(), "{path}");
        }
        assert!(!is_clutter("/recycle/thumbnails/.a.trashed-1.jpg"));
    }

    /// The page classifies files before it uploads them, so it needs its own copy.
    #[test]
    fn the_generated_table_of_the_page_is_current() {
        let bless = "ALTHING_BLESS=1 cargo test -p althing-media-kinds";
        let mut table = format!("// @generated: {bless}\n\n");
        table +=
            "export const MEDIA_KINDS = new Map<string, \"picture\" | \"video\" | \"raw\">([\n";
        for (kind, extensions) in [("picture", &PICTURES[..]), ("video", &VIDEOS), ("raw", &RAW)] {
            table.extend(extensions.iter().map(|name| format!("  [{name:?}, {kind:?}],\n")));
        }
        table += "]);\n";
        let file = althing_testing::checkout().join("dashboard/src/capsules/media-kinds.ts");
        if std::env::var_os("ALTHING_BLESS").is_some() {
            std::fs::write(&file, &table).unwrap();
        }
        assert_eq!(std::fs::read_to_string(file).unwrap(), table, "run `{bless}`");
    }
}
