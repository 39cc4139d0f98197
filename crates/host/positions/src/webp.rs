//! Blanks location data in WebP chunks.

use crate::{
    Result,
    blanks::overlap,
    embedded,
    scan::{Scan, little_endian, skip, span},
    tiff, xmp,
};

pub(crate) fn blank(scan: &mut Scan) -> Result {
    let mut rest = skip(&scan.whole(), 12);
    while !rest.is_empty() {
        let size = little_endian(&scan.array::<4>(rest.start + 4)?);
        let body = overlap(&span(rest.start + 8, size), &rest);
        match &scan.array(rest.start)? {
            b"EXIF" => tiff::blank(scan, body)?,
            b"XMP " => xmp::blank(scan, body)?,
            [0, ..] => break,
            _ => {}
        }
        rest = skip(&rest, 8 + size.next_multiple_of(2));
    }
    embedded::blank_all(scan, scan.whole())
}
