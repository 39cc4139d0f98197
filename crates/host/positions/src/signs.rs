//! Field names and byte patterns that indicate location data.

use memchr::memmem;

/// Maximum field name length. Longer text is data, such as base64, and could match by chance.
const NAME_BYTES_MAX: usize = 128;

/// Byte patterns that indicate location data, each long enough not to match compressed data by chance.
const MARKS: &[&[u8]] = &[
    b"GPSLatitude",
    b"GpsLatitude",
    b"GPSCoordinates",
    b"\xa9xyz\0",
    b"loci\0\0\0\0",
    b"ISO6709",
    // Sony's XML, and DJI's subtitles.
    b"name=\"Latitude\"",
    b"[latitude",
    // NMEA sentences and dashcam GPS blocks.
    b"GPRMC,",
    b"GNRMC,",
    b"GPGGA,",
    b"GNGGA,",
    b"freeGPS ",
    // GoPro's telemetry.
    b"GPS5l\x14",
    b"GPS9?\x20",
    // The name of a Matroska tag.
    b"\x45\xa3\x88LOCATION",
    // The end of Insta360's telemetry.
    b"8db42d694ccc418790edff439fe026bf",
];

/// Whether a field of this name holds coordinates or the name of a place, like `exif:GPSLatitude`.
pub fn names_position(name: &[u8]) -> bool {
    // DJI writes "longtitude".
    const PARTS: [&str; 4] = ["latitude", "longitude", "longtitude", "altitude"];
    const STARTS: [&str; 5] = ["gps", "location", "sublocation", "geolocation", "country"];
    const WORDS: [&str; 6] = ["city", "state", "provincestate", "lat", "lon", "lng"];
    if name.len() > NAME_BYTES_MAX {
        return false;
    }
    let name = String::from_utf8_lossy(name).to_ascii_lowercase();
    name.split([':', '.']).any(|word| {
        WORDS.contains(&word)
            || STARTS.iter().any(|start| word.starts_with(start))
            || PARTS.iter().any(|part| word.contains(part))
    })
}

/// Whether unparsed bytes are likely to contain location data.
pub(crate) fn has_position(bytes: &[u8]) -> bool {
    contains_any(bytes, MARKS)
}

pub(crate) fn contains(bytes: &[u8], pattern: &[u8]) -> bool {
    memmem::find(bytes, pattern).is_some()
}

pub(crate) fn contains_any(bytes: &[u8], patterns: &[&[u8]]) -> bool {
    patterns.iter().any(|pattern| contains(bytes, pattern))
}
