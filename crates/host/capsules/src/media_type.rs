//! Detects PDFs and images by their first bytes, because names and declared types are often wrong.

pub(crate) const HEAD_BYTES: usize = 12;

/// The media type and usual extension of a file that begins with `head`. OCR supports all of these formats.
pub fn sniff(head: &[u8]) -> Option<(&'static str, &'static str)> {
    let word = |at: usize| head.get(at..at + 4).unwrap_or_default();
    match (word(0), word(4), word(8)) {
        (b"%PDF", [b'-', ..], _) => Some(("application/pdf", ".pdf")),
        ([0xff, 0xd8, 0xff, _], ..) => Some(("image/jpeg", ".jpg")),
        (b"\x89PNG", ..) => Some(("image/png", ".png")),
        (b"RIFF", _, b"WEBP") => Some(("image/webp", ".webp")),
        (b"II*\0" | b"MM\0*", ..) => Some(("image/tiff", ".tiff")),
        (_, b"ftyp", b"heic" | b"heix") => Some(("image/heic", ".heic")),
        (_, b"ftyp", b"mif1") => Some(("image/heif", ".heif")),
        _ => None,
    }
}
