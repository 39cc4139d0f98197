//! TIFF directories, which Exif and most RAW formats use.

use crate::{
    Obstacle, Result,
    blanks::overlap,
    iptc,
    scan::{Scan, big_endian, length, little_endian, skip, span},
    xmp,
};
use std::{collections::BTreeSet, ops::Range};

/// The Exif signature, which is followed by one more padding byte.
pub(crate) const EXIF_PREFIX: &[u8] = b"Exif\0";
/// TIFF, BigTIFF, and the RAW formats of Olympus and Panasonic.
const HEADERS: [&[u8]; 8] =
    [b"II*\0", b"MM\0*", b"II+\0", b"MM\0+", b"IIRO", b"IIRS", b"MMOR", b"IIU\0"];
const DIRECTORIES_MAX: usize = 16_384;
/// Real directories have a few hundred entries at most.
const ENTRIES_MAX: u64 = 1_024;

const SUB_DIRECTORIES: u64 = 0x014a;
const XMP: u64 = 0x02bc;
const IPTC: u64 = 0x83bb;
const EXIF_DIRECTORY: u64 = 0x8769;
const GPS_DIRECTORY: u64 = 0x8825;
const GEOTIFF_KEYS: u64 = 0x87af;
const MAKER_NOTE: u64 = 0x927c;
/// Windows adds this tag to each directory.
const PADDING: u64 = 0xea1c;
const NIKON_PLACES: &[u64] = &[0x39];
const PANASONIC_PLACES: &[u64] = &[0x67, 0x69, 0x6b, 0x6d, 0x6f, 0x80];

pub(crate) fn is_header(bytes: &[u8]) -> bool {
    HEADERS.iter().any(|header| bytes.starts_with(header))
}

/// Blanks location tags. `range` starts with a TIFF header or the Exif signature.
pub(crate) fn blank(scan: &mut Scan, range: Range<u64>) -> Result {
    let Some(tiff) = Tiff::open(scan, range)? else { return Ok(()) };
    let mut waiting = vec![tiff.first];
    let mut seen = BTreeSet::from([0]);
    while let Some(offset) = waiting.pop() {
        if !seen.insert(offset) {
            continue;
        }
        let directory = tiff.directory(scan, offset)?;
        waiting.push(directory.next);
        for entry in directory.entries {
            let value = overlap(&entry.value, &tiff.range);
            match entry.tag {
                SUB_DIRECTORIES | EXIF_DIRECTORY => waiting.extend(tiff.offsets(scan, &entry)?),
                GPS_DIRECTORY => match tiff.offsets(scan, &entry)?[..] {
                    [offset] => tiff.blank_gps(scan, offset)?,
                    _ => return Err(Obstacle::Damaged),
                },
                XMP => xmp::blank(scan, value)?,
                IPTC => iptc::blank(scan, value)?,
                MAKER_NOTE => tiff.blank_maker_note(scan, value)?,
                GEOTIFF_KEYS => return Err(Obstacle::UnknownFormat),
                _ => {}
            }
            if waiting.len() + seen.len() > DIRECTORIES_MAX {
                return Err(Obstacle::TooComplex);
            }
        }
    }
    Ok(())
}

/// Blanks HEIF or JPEG XL Exif, which starts with an offset to the TIFF header. Some writers omit the offset.
pub(crate) fn blank_after_offset(scan: &mut Scan, range: Range<u64>) -> Result {
    let head = scan.array::<4>(range.start)?;
    let distance = if is_header(&head) || &head == b"Exif" { 0 } else { 4 + big_endian(&head) };
    blank(scan, skip(&range, distance))
}

/// Canon's CR3 keeps the GPS directory as a TIFF of its own.
pub(crate) fn blank_first_directory(scan: &mut Scan, range: Range<u64>) -> Result {
    let tiff = Tiff::open(scan, range)?.ok_or(Obstacle::Damaged)?;
    tiff.blank_gps(scan, tiff.first)
}

struct Tiff {
    /// The TIFF's extent in the file. Offsets are relative to its start.
    range: Range<u64>,
    number: fn(&[u8]) -> u64,
    /// The size of an offset: 4, or 8 in BigTIFF.
    word_bytes: usize,
    first: u64,
}

struct Directory {
    /// The directory's declared extent, which may run past EOF in a corrupt file.
    table: Range<u64>,
    entries: Vec<Entry>,
    next: u64,
}

struct Entry {
    tag: u64,
    item_bytes: u64,
    value: Range<u64>,
}

impl Tiff {
    fn open(scan: &mut Scan, mut range: Range<u64>) -> Result<Option<Self>> {
        if scan.array::<5>(range.start)? == EXIF_PREFIX {
            // Mark only the signature as parsed, since the embedded thumbnail may have its own Exif.
            scan.mark_parsed(span(range.start, 6));
            range = skip(&range, 6);
        }
        let header = scan.array::<16>(range.start)?;
        let number = if header[0] == b'I' { little_endian } else { big_endian };
        let word_bytes = if header[2..4].contains(&b'+') { 8 } else { 4 };
        let first = number(&header[word_bytes..2 * word_bytes]);
        Ok(is_header(&header).then_some(Self { range, number, word_bytes, first }))
    }

    fn read(&self, scan: &mut Scan, range: Range<u64>) -> Result<Vec<u8>> {
        scan.read(overlap(&range, &self.range))
    }

    fn directory(&self, scan: &mut Scan, offset: u64) -> Result<Directory> {
        let count_bytes = if self.word_bytes == 8 { 8 } else { 2 };
        let entry_bytes = 4 + 2 * self.word_bytes;
        let head = span(skip(&self.range, offset).start, count_bytes);
        let count = (self.number)(&self.read(scan, head.clone())?).min(ENTRIES_MAX);
        let rows = span(head.end, count * entry_bytes as u64);
        let bytes = self.read(scan, rows.clone())?;
        let starts = rows.clone().step_by(entry_bytes);
        let entries = bytes.chunks_exact(entry_bytes).zip(starts);
        Ok(Directory {
            table: head.start..rows.end,
            entries: entries.map(|(row, start)| self.entry(row, start)).collect(),
            next: (self.number)(&self.read(scan, span(rows.end, self.word_bytes as u64))?),
        })
    }

    fn entry(&self, row: &[u8], row_start: u64) -> Entry {
        let number = self.number;
        let item_bytes = match number(&row[2..4]) {
            3 | 8 => 2,
            4 | 9 | 11 | 13 => 4,
            5 | 10 | 12 | 16..=18 => 8,
            _ => 1,
        };
        let (count, offset) = row[4..].split_at(self.word_bytes);
        let bytes = number(count).saturating_mul(item_bytes);
        let start = if bytes <= self.word_bytes as u64 {
            row_start + 4 + self.word_bytes as u64
        } else {
            self.range.start.saturating_add(number(offset))
        };
        Entry { tag: number(&row[..2]), item_bytes, value: span(start, bytes) }
    }

    fn offsets(&self, scan: &mut Scan, entry: &Entry) -> Result<Vec<u64>> {
        let bytes = length(&entry.value).min(ENTRIES_MAX * entry.item_bytes);
        let bytes = self.read(scan, span(entry.value.start, bytes))?;
        Ok(bytes.chunks_exact(entry.item_bytes as usize).map(self.number).collect())
    }

    /// Zeroes the GPS directory, which leaves a valid empty one.
    fn blank_gps(&self, scan: &mut Scan, offset: u64) -> Result {
        if offset == 0 {
            return Ok(());
        }
        let Directory { table, mut entries, .. } = self.directory(scan, offset)?;
        entries.retain(|entry| entry.tag != PADDING);
        let is_sound = |entry: &Entry| entry.tag <= 0xff && entry.value.end <= self.range.end;
        if table.end > self.range.end || !entries.iter().all(is_sound) {
            return Err(Obstacle::Damaged);
        }
        if entries.is_empty() {
            return Ok(());
        }
        for entry in entries.into_iter().filter(|entry| !table.contains(&entry.value.start)) {
            scan.blanks.fill(entry.value, 0)?;
        }
        scan.blanks.fill(table, 0)
    }

    /// Blanks town and landmark names in a maker note. The rest is preserved for RAW converters.
    fn blank_maker_note(&self, scan: &mut Scan, note: Range<u64>) -> Result {
        let head = scan.array::<12>(note.start)?;
        if head.starts_with(b"Panasonic\0") {
            self.blank_tags(scan, note.start - self.range.start + 12, PANASONIC_PLACES)
        } else if head.starts_with(b"Nikon\0")
            && let Some(inner) = Self::open(scan, skip(&note, 10))?
        {
            inner.blank_tags(scan, inner.first, NIKON_PLACES)
        } else {
            Ok(())
        }
    }

    fn blank_tags(&self, scan: &mut Scan, offset: u64, tags: &[u64]) -> Result {
        let entries = self.directory(scan, offset)?.entries;
        let mut places = entries.iter().filter(|entry| tags.contains(&entry.tag));
        places.try_for_each(|entry| scan.blanks.fill(overlap(&entry.value, &self.range), 0))
    }
}
