//! Finds metadata by its signature, anywhere in the file.
//!
//! This covers images and videos that cameras append in vendor-specific formats, stale metadata left by editors, and
//! metadata orphaned by corruption.

use crate::{
    Result,
    blanks::overlap,
    boxes, iptc, jpeg, png,
    scan::{BLOCK_BYTES, Scan, ends, span},
    tiff, xmp,
};
use memchr::memmem;
use std::ops::Range;

/// Number of bytes searched at each end of a range.
const END_BYTES_MAX: u64 = 128 << 20;

struct Signature {
    pattern: &'static [u8],
    /// Parser, called with the range that starts at the match.
    parse: fn(&mut Scan, Range<u64>) -> Result,
}

const VIDEO: Signature = Signature { pattern: b"ftyp", parse: boxes::blank_embedded };
const JPEG: Signature = Signature { pattern: b"\xff\xd8\xff", parse: jpeg::blank };
const EXIF: Signature = Signature { pattern: tiff::EXIF_PREFIX, parse: tiff::blank };
const PNG_EXIF: Signature = Signature { pattern: b"eXIf", parse: png::blank_stray_exif };
const XMP: Signature = Signature { pattern: b"<rdf:RDF", parse: xmp::blank_to_closing_tag };
const PHOTOSHOP: Signature = Signature { pattern: b"8BIM\x04", parse: iptc::blank_resource };
/// Matches the IPTC record version, which is always the first field.
const IPTC: Signature = Signature { pattern: b"\x1c\x02\0\0\x02\0", parse: iptc::blank };

/// Searches `range` for all signatures. Containers are tried first, since they give exact metadata bounds.
pub(crate) fn blank_all(scan: &mut Scan, range: Range<u64>) -> Result {
    search(scan, range, &[VIDEO, JPEG, EXIF, PNG_EXIF, XMP, PHOTOSHOP, IPTC])
}

/// Searches inside a video. Nested videos are skipped to bound recursion.
pub(crate) fn blank_pictures(scan: &mut Scan, range: Range<u64>) -> Result {
    search(scan, range, &[JPEG, EXIF, XMP, PHOTOSHOP, IPTC])
}

/// Searches inside a JPEG for bare metadata only, ignoring nested containers.
pub(crate) fn blank_metadata(scan: &mut Scan, range: Range<u64>) -> Result {
    search(scan, range, &[EXIF, XMP, PHOTOSHOP])
}

fn search(scan: &mut Scan, range: Range<u64>, signatures: &[Signature]) -> Result {
    let parts = ends(range.clone(), END_BYTES_MAX);
    for start in parts.into_iter().flat_map(|part| part.step_by(BLOCK_BYTES as usize)) {
        // Read a little extra, since a pattern may span a block boundary.
        let bytes = scan.read(overlap(&span(start, BLOCK_BYTES + 16), &range))?;
        for Signature { pattern, parse } in signatures {
            for offset in memmem::find_iter(&bytes, pattern).map(|offset| offset as u64) {
                if offset < BLOCK_BYTES && !scan.is_parsed(start + offset) {
                    parse(scan, start + offset..range.end)?;
                }
            }
        }
    }
    Ok(())
}
