//! Classifies files as pictures or videos.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const PICTURES: [&str; 14] = [
    "avif", "bmp", "gif", "heic", "heif", "hif", "jfif", "jpe", "jpeg", "jpg", "png", "tif",
    "tiff", "webp",
];
const VIDEOS: [&str; 11] =
    ["3gp", "avi", "m2ts", "m4v", "mkv", "mov", "mp4", "mpeg", "mpg", "ogv", "webm"];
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
    pub(crate) fn of(path: &str, content_type: &str) -> Option<Self> {
        if is_apple_double(path) {
            return None;
        }
        Self::of_name(path).or_else(|| {
            let essence = content_type.split(';').next()?.trim().to_lowercase();
            match essence.split_once('/')? {
                ("video", "quicktime") => Some(Self::Video),
                ("image" | "video", format) => Self::of_ending(format),
                _ => None,
            }
        })
    }

    /// Returns the kind for a file name's extension, ignoring case.
    pub fn of_name(name: &str) -> Option<Self> {
        if is_apple_double(name) {
            return None;
        }
        Self::of_ending(&name.rsplit_once('.')?.1.to_lowercase())
    }

    fn of_ending(ending: &str) -> Option<Self> {
        let kinds = [(Self::Picture, &PICTURES[..]), (Self::Video, &VIDEOS), (Self::Raw, &RAW)];
        kinds.into_iter().find(|(_, endings)| endings.contains(&ending)).map(|(kind, _)| kind)
    }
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
}
