//! Handles text files: photo sidecars and coordinate lists. Prose is never modified.

use crate::{
    Obstacle, Result, embedded,
    scan::{Scan, span},
    signs::{self, contains, contains_any},
    xmp,
};
use memchr::memmem;

const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";
/// GPX, KML, TCX, and the sidecars of Sony's videos.
const XML_MARKS: &[&[u8]] = &[b"<gpx", b"<kml", b"<Latitude", b"name=\"Latitude\""];
const JSON_KEYS: &[&[u8]] = &[
    b"latitude\"",
    b"Latitude\"",
    b"\"latitudeE7\"",
    b"\"lat\"",
    b"\"latLng\"",
    b"\"coordinates\"",
    b"\"GPSPosition\"",
    b"\"GPSCoordinates\"",
];
const TAKEOUT_KEYS: [&[u8]; 3] = [b"\"latitude\"", b"\"longitude\"", b"\"altitude\""];

pub(crate) fn is_text(head: &[u8]) -> bool {
    is_utf16(head) || !head.iter().any(|byte| *byte < b'\t')
}

fn is_utf16(text: &[u8]) -> bool {
    matches!(text, [0xff, 0xfe, ..] | [0xfe, 0xff, ..])
}

/// Makes the ASCII in UTF-16 searchable.
pub(crate) fn narrow(text: &[u8]) -> Vec<u8> {
    text.iter().copied().filter(|byte| (1..0x80).contains(byte)).collect()
}

pub(crate) fn blank(scan: &mut Scan) -> Result {
    let bytes = scan.read_ends(scan.whole())?;
    let is_wide = is_utf16(&bytes);
    let bytes = if is_wide { narrow(&bytes) } else { bytes };
    let text = bytes.strip_prefix(UTF8_MARK).unwrap_or(&bytes).trim_ascii_start();
    let is_xmp = text.starts_with(b"<") && contains(text, b"<rdf:RDF");
    // Album JSON may also contain a map with place names, which this does not blank.
    let is_takeout =
        text.starts_with(b"{") && contains(text, b"\"geoData") && !contains(text, b"latitudeE7");
    if is_takeout && !is_wide {
        blank_takeout(scan)
    } else if lists_coordinates(text) {
        Err(Obstacle::Coordinates)
    } else if is_xmp && is_wide {
        xmp::blank(scan, scan.whole())
    } else if is_xmp {
        embedded::blank_metadata(scan, scan.whole())
    } else {
        Ok(())
    }
}

fn lists_coordinates(text: &[u8]) -> bool {
    match text {
        [b'<', ..] => contains_any(text, XML_MARKS),
        [b'{' | b'[', ..] => contains_any(text, JSON_KEYS),
        // GPS receiver and glider flight logs.
        [b'$' | b'@', ..] => signs::has_position(text) || contains(text, b"$PMGNTRK,"),
        [b'A', ..] if contains(text, b"\nHFDTE") => true,
        // Drone telemetry subtitles.
        [b'0' | b'1', b'\r' | b'\n', ..] => contains_any(text, &[b"[latitude", b"GPS(", b"GPS ("]),
        _ => has_coordinate_columns(text),
    }
}

fn has_coordinate_columns(text: &[u8]) -> bool {
    let header = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let header = String::from_utf8_lossy(header).to_ascii_lowercase();
    let has_column = |names: &[&str]| {
        let mut columns = header.split([',', ';', '\t', '(']);
        columns.any(|column| names.contains(&column.trim_matches(['"', ' ', '\r'])))
    };
    has_column(&["lat", "latitude", "gpslatitude"])
        && has_column(&["lon", "lng", "long", "longitude", "gpslongitude"])
}

/// Zeroes the coordinates, matching what Google Takeout writes for photos without a location.
fn blank_takeout(scan: &mut Scan) -> Result {
    let json = scan.read(scan.whole())?;
    for key in TAKEOUT_KEYS {
        for at in memmem::find_iter(&json, key) {
            let after_key = json[at + key.len()..].trim_ascii_start();
            let Some(value) = after_key.strip_prefix(b":") else { continue };
            let value = value.trim_ascii_start();
            let digits = value.iter().take_while(|byte| b"+-.0123456789eE".contains(byte)).count();
            match &value[..digits] {
                b"" => return Err(Obstacle::Damaged),
                b"0" | b"0.0" => {}
                _ => {
                    let start = (json.len() - value.len()) as u64;
                    scan.blanks.fill(span(start, digits as u64), b' ')?;
                    scan.blanks.fill(span(start, 1), b'0')?;
                }
            }
        }
    }
    Ok(())
}
