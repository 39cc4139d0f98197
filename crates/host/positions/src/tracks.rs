//! Recognises GPS tracks in videos. Their samples are spread throughout the file, so we reject such a video.

use crate::{
    Obstacle, Result,
    boxes::{Atom, body_of, children},
    scan::{Scan, big_endian, skip, span},
    signs::{self, contains_any},
};
use memchr::memmem;
use std::ops::Range;

const SAMPLE_BYTES_MAX: u64 = 16 << 10;
/// Patterns for drone subtitles and for Sony's latitude tag and length.
const SAMPLE_MARKS: &[&[u8]] = &[b"GPS (", b"GPS(", b"\x85\x02\x00\x18"];

/// Checks the sample table of one track, in a video that begins at `origin`.
pub(crate) fn check(scan: &mut Scan, table: Range<u64>, origin: u64) -> Result {
    let atoms = children(scan, table)?;
    let descriptions = body_of(&atoms, b"stsd").unwrap_or_default();
    for description in children(scan, skip(&descriptions, 8))? {
        let has_positions = match &description.kind {
            // Telemetry tracks from GoPro, panoramic and DJI cameras.
            b"gpmd" | b"camm" | b"djmd" => true,
            // Phones also use these track types for faces and motion, so check the sample description.
            b"mebx" | b"mett" | b"metx" => {
                contains_any(&scan.read(description.body)?, &[b".location.", b"gps", b"parrot"])
            }
            b"text" | b"tx3g" | b"rtmd" => {
                let sample = first_samples(scan, &atoms, origin)?;
                signs::has_position(&sample) || contains_any(&sample, SAMPLE_MARKS)
            }
            _ => false,
        };
        if has_positions {
            return Err(Obstacle::VideoTrack);
        }
    }
    Ok(())
}

fn first_samples(scan: &mut Scan, table: &[Atom], origin: u64) -> Result<Vec<u8>> {
    let offset = if let Some(offsets) = body_of(table, b"stco") {
        big_endian(&scan.array::<4>(offsets.start + 8)?)
    } else if let Some(offsets) = body_of(table, b"co64") {
        big_endian(&scan.array::<8>(offsets.start + 8)?)
    } else {
        return Ok(Vec::new());
    };
    let start = origin.saturating_add(offset);
    // Stop before the header, which may follow closely in a short video and has its own location tag.
    let header = table.first().map(|atom| atom.body.start).filter(|header| *header > start);
    scan.read(span(start, header.map_or(u64::MAX, |header| header - start).min(SAMPLE_BYTES_MAX)))
}

/// Detects GPS tags that AVCHD camcorders embed in the video stream. Tag 0xb1 is the hemisphere.
pub(crate) fn has_avchd_position(bytes: &[u8]) -> bool {
    memmem::find_iter(bytes, b"\x9a\x66MDPM").any(|start| {
        let values = &bytes[start..bytes.len().min(start + 512)];
        contains_any(values, &[b"\xb1N\0\0", b"\xb1S\0\0"])
    })
}
