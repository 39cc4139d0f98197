//! Blanks location data in JPEG metadata segments.

use crate::{
    Result,
    blanks::overlap,
    embedded,
    scan::{Scan, big_endian, skip, span},
    signs, tiff, xmp,
};
use std::ops::Range;

const APP0: u8 = 0xe0;
const APP15: u8 = 0xef;
const COMMENT: u8 = 0xfe;
const XMP: &[u8] = b"http://ns.adobe.com/xap/1.0/\0";
const EXTENDED_XMP: &[u8] = b"http://ns.adobe.com/xmp/extension/\0";
/// Extended XMP header size: signature, digest, total length and offset.
const EXTENDED_HEADER_BYTES: u64 = EXTENDED_XMP.len() as u64 + 40;
const PHOTOSHOP: &[u8] = b"Photoshop 3.0\0";

pub(crate) fn blank(scan: &mut Scan, file: Range<u64>) -> Result {
    let mut extended_xmp = Vec::new();
    let mut photoshop = Vec::new();
    for body in metadata_segments(scan, file)? {
        let bytes = scan.read(body.clone())?;
        if bytes.starts_with(tiff::EXIF_PREFIX) {
            tiff::blank(scan, body)?;
        } else if bytes.starts_with(XMP) {
            xmp::blank(scan, body)?;
        } else if bytes.starts_with(EXTENDED_XMP) {
            extended_xmp.push(skip(&body, EXTENDED_HEADER_BYTES));
        } else if bytes.starts_with(PHOTOSHOP) {
            photoshop.push(skip(&body, PHOTOSHOP.len() as u64));
        } else if signs::has_position(&bytes) {
            // Content credentials and telemetry duplicate the location and are not needed for decoding.
            scan.blanks.fill(body, 0)?;
        }
    }
    scan.joined(&extended_xmp, xmp::blank)?;
    scan.joined(&photoshop, embedded::blank_metadata)
}

fn metadata_segments(scan: &mut Scan, file: Range<u64>) -> Result<Vec<Range<u64>>> {
    let mut bodies = Vec::new();
    let mut at = file.start + 2;
    while at < file.end {
        match scan.array::<4>(at)? {
            [0xff, 0xff, ..] => at += 1,
            [0xff, marker @ (0xc0..=0xcf | 0xdb..), length @ ..] => {
                let segment = overlap(&span(at + 2, big_endian(&length)), &file);
                // If no marker follows, the three-byte JPEG signature was a false positive.
                if segment.end < file.end && scan.array(segment.end)? != [0xff] {
                    break;
                }
                if matches!(marker, APP0..=APP15 | COMMENT) {
                    bodies.push(skip(&segment, 2));
                }
                at = segment.end;
            }
            _ => break,
        }
    }
    Ok(bodies)
}
