//! Place names in IPTC records, and the Photoshop resources that hold such records.

use crate::{
    Result,
    blanks::overlap,
    scan::{Scan, big_endian, skip, span},
    tiff,
};
use std::ops::Range;

const IPTC_RESOURCE: u64 = 0x0404;
const EXIF_RESOURCE: u64 = 0x0422;
const APPLICATION_RECORD: u8 = 2;
/// Code and name of the location, city, sublocation, province, and code and name of the country.
const PLACES: [u8; 7] = [26, 27, 90, 92, 95, 100, 101];

/// Blanks location data in the Photoshop resource at the start of `range`.
pub(crate) fn blank_resource(scan: &mut Scan, range: Range<u64>) -> Result {
    let [id @ .., name_bytes] = scan.array::<3>(range.start + 4)?;
    let size_at = range.start + 6 + (u64::from(name_bytes) + 1).next_multiple_of(2);
    let size = big_endian(&scan.array::<4>(size_at)?);
    let body = overlap(&span(size_at + 4, size), &range);
    match big_endian(&id) {
        IPTC_RESOURCE => blank(scan, body),
        EXIF_RESOURCE => tiff::blank(scan, body),
        _ => Ok(()),
    }
}

pub(crate) fn blank(scan: &mut Scan, mut rest: Range<u64>) -> Result {
    while !rest.is_empty() {
        let [0x1c, record, field, size @ ..] = scan.array::<5>(rest.start)? else { break };
        let mut size = big_endian(&size);
        rest = skip(&rest, 5);
        // If the top bit is set, the remaining bits give the width of an extended length field.
        if let Some(size_bytes) = size.checked_sub(0x8000) {
            size = big_endian(&scan.read(span(rest.start, size_bytes.min(8)))?);
            rest = skip(&rest, size_bytes);
        }
        if record == APPLICATION_RECORD && PLACES.contains(&field) {
            scan.blanks.fill(overlap(&span(rest.start, size), &rest), 0)?;
        }
        rest = skip(&rest, size);
    }
    Ok(())
}
