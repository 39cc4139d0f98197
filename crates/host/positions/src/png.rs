//! Blanks location data in PNG chunks. Checksums are recomputed, which also stops the old ones from leaking the
//! location.

use crate::{
    Result, embedded,
    scan::{Scan, big_endian, skip, span},
    signs::{self, names_position},
    tiff, xmp,
};
use std::ops::Range;

pub(crate) const SIGNATURE: &[u8] = b"\x89PNG\r\n\x1a\n";
/// A private, optional kind of chunk, which decoders skip.
const SKIPPED: [u8; 4] = *b"frEe";
/// The keyword, and the flag for text that is not compressed.
const PLAIN_XMP: &[u8] = b"XML:com.adobe.xmp\0\0";

pub(crate) fn blank(scan: &mut Scan) -> Result {
    let mut rest = skip(&scan.whole(), SIGNATURE.len() as u64);
    loop {
        let body = span(rest.start + 8, big_endian(&scan.array::<4>(rest.start)?));
        let kind = scan.array::<4>(rest.start + 4)?;
        if body.end > rest.end || !kind.iter().all(u8::is_ascii_alphabetic) || &kind == b"IEND" {
            return embedded::blank_all(scan, rest);
        }
        let blanks_before = scan.blanks.len();
        blank_chunk(scan, kind, body.clone())?;
        if scan.blanks.len() > blanks_before {
            let mut checked = scan.read(body.start - 4..body.end)?;
            scan.blanks.apply(body.start - 4, &mut checked);
            scan.blanks.write(body.end, crc32fast::hash(&checked).to_be_bytes())?;
        }
        rest = skip(&(body.end..rest.end), 4);
    }
}

/// Blanks an Exif chunk orphaned by corruption. `range` starts at its type field.
pub(crate) fn blank_stray_exif(scan: &mut Scan, range: Range<u64>) -> Result {
    tiff::blank(scan, skip(&range, 4))
}

fn blank_chunk(scan: &mut Scan, kind: [u8; 4], body: Range<u64>) -> Result {
    let must_go = match &kind {
        b"IDAT" | b"fdAT" => false,
        b"eXIf" | b"exIf" => return tiff::blank(scan, body),
        b"zxIf" | b"zXIf" => true,
        b"iTXt" | b"tEXt" | b"zTXt" => {
            let text = scan.read_ends(body.clone())?;
            if &kind == b"iTXt" && text.starts_with(PLAIN_XMP) {
                return xmp::blank(scan, body);
            }
            let keyword = text.split(|byte| *byte == 0).next().unwrap_or_default();
            is_encoded_metadata(keyword) || names_position(keyword) || signs::has_position(&text)
        }
        _ => signs::has_position(&scan.read_ends(body.clone())?),
    };
    if must_go {
        scan.blanks.write(body.start - 4, SKIPPED)?;
        scan.blanks.fill(body, 0)?;
    }
    Ok(())
}

/// Compressed or hex-encoded metadata cannot be edited in place, so all of it is removed.
fn is_encoded_metadata(keyword: &[u8]) -> bool {
    match keyword.strip_prefix(b"Raw profile type ") {
        Some(profile) => !matches!(profile, b"icc" | b"icm"),
        None => keyword == b"XML:com.adobe.xmp",
    }
}
