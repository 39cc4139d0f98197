//! The formats from which text can be read.

use crate::is_clutter;
use mime_guess::mime::APPLICATION_OCTET_STREAM;

const PDF_MARK: &[u8] = b"%PDF-";

/// A format from which text can be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// PDF.
    Pdf,
    /// JPEG.
    Jpeg,
    /// PNG.
    Png,
    /// WebP.
    WebP,
    /// TIFF. Most raw files of cameras begin like it, too.
    Tiff,
    /// HEIF that declares HEVC as its codec.
    Heic,
    /// HEIF with any codec.
    Heif,
}

impl Format {
    /// How many of a file's first bytes [`Self::of`] looks at. Viewers accept a PDF that begins this late.
    pub const HEAD_BYTES: usize = 1024;

    /// Goes by the content, because names and declared types are often wrong. `name` may be empty.
    pub fn of(name: &str, head: &[u8]) -> Option<Self> {
        let head = &head[..head.len().min(Self::HEAD_BYTES)];
        let word = |at: usize| head.get(at..at + 4).unwrap_or_default();
        match (word(0), word(4), word(8)) {
            ([0xff, 0xd8, 0xff, _], ..) => Some(Self::Jpeg),
            (b"\x89PNG", ..) => Some(Self::Png),
            (b"RIFF", _, b"WEBP") => Some(Self::WebP),
            (b"II*\0" | b"MM\0*", ..) => Some(Self::Tiff),
            (_, b"ftyp", b"heic" | b"heix" | b"heim" | b"heis" | b"hevc" | b"hevx") => {
                Some(Self::Heic)
            }
            (_, b"ftyp", b"mif1" | b"msf1") => Some(Self::Heif),
            _ => {
                let start = head.windows(PDF_MARK.len()).position(|it| it == PDF_MARK)?;
                // An archive or a mail may contain a PDF as it is.
                (start == 0 || may_be_pdf(name)).then_some(Self::Pdf)
            }
        }
    }

    /// Goes by the ending, for when the content is not at hand or is damaged.
    pub fn of_name(name: &str) -> Option<Self> {
        Some(match name.rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
            "pdf" => Self::Pdf,
            "jpeg" | "jpg" => Self::Jpeg,
            "png" => Self::Png,
            "webp" => Self::WebP,
            "tif" | "tiff" => Self::Tiff,
            "heic" => Self::Heic,
            "heif" => Self::Heif,
            _ => return None,
        })
    }

    /// The media type, like `image/jpeg`.
    pub fn media_type(self) -> &'static str {
        self.labels().0
    }

    /// The usual ending, with its dot.
    pub fn ending(self) -> &'static str {
        self.labels().1
    }

    fn labels(self) -> (&'static str, &'static str) {
        match self {
            Self::Pdf => ("application/pdf", ".pdf"),
            Self::Jpeg => ("image/jpeg", ".jpg"),
            Self::Png => ("image/png", ".png"),
            Self::WebP => ("image/webp", ".webp"),
            Self::Tiff => ("image/tiff", ".tiff"),
            Self::Heic => ("image/heic", ".heic"),
            Self::Heif => ("image/heif", ".heif"),
        }
    }
}

/// Whether the file is a PDF or a TIFF, and so is expected to have text. Most files of the other formats are photos.
pub fn is_paper(path: &str, media_type: &str) -> bool {
    may_be_paper(path)
        && (Format::of_name(path).is_some() || media_type.starts_with(Format::Pdf.media_type()))
}

/// Whether [`is_paper`] can hold for this path, so that other files cost no lookup.
pub fn may_be_paper(path: &str) -> bool {
    // macOS stores the attributes of `a.pdf` as `._a.pdf`.
    let is_hidden = path.rsplit('/').next().is_some_and(|name| name.starts_with('.'));
    (may_be_pdf(path) || Format::of_name(path) == Some(Format::Tiff))
        && !is_hidden
        && !is_clutter(path)
}

/// Whether the ending of `name` is that of a PDF, or says nothing.
fn may_be_pdf(name: &str) -> bool {
    let guessed = mime_guess::from_path(name).first_or_octet_stream();
    guessed == APPLICATION_OCTET_STREAM || guessed == Format::Pdf.media_type()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pdf_may_begin_late_unless_its_name_says_that_it_is_inside_another_file() {
        let after = |count: usize| [&vec![b' '; count], PDF_MARK].concat();
        for name in ["", "invoice", "Invoice.PDF", "invoice.bin", "invoice.2026-03"] {
            assert_eq!(Format::of(name, &after(11)), Some(Format::Pdf), "{name}");
        }
        for name in ["papers.tar", "papers.zip", "mail.eml"] {
            assert_eq!(Format::of(name, &after(512)), None, "{name}");
            assert_eq!(Format::of(name, &after(0)), Some(Format::Pdf), "{name}");
        }
        assert_eq!(Format::of("invoice.pdf", &after(Format::HEAD_BYTES)), None);
    }

    #[test]
    fn a_paper_is_known_by_its_ending_or_else_by_its_type() {
        for (path, media_type, expected) in [
            ("/a.PDF", "application/octet-stream", true),
            ("/a.tif", "", true),
            ("/Invoice 12.3.2026", "application/pdf", true),
            ("/notes", "text/plain", false),
            ("/a.jpg", "image/jpeg", false),
            ("/a.dng", "image/tiff", false),
            ("/._a.pdf", "application/pdf", false),
            ("/#recycle/a.pdf", "application/pdf", false),
        ] {
            assert_eq!(is_paper(path, media_type), expected, "{path}");
        }
    }
}
