//! The Exif and XMP items of HEIF and AVIF.

use crate::{
    Obstacle, Result,
    boxes::{Atom, body_of, children},
    scan::{Scan, big_endian, skip, span},
    signs::contains,
    tiff, xmp,
};
use std::{collections::BTreeMap, ops::Range};

/// Maximum extents per item.
const EXTENTS_MAX: u64 = 256;

#[derive(Clone, Copy)]
enum Metadata {
    Exif,
    Xmp,
    CompressedXmp,
}

/// Blanks the Exif and XMP items among `atoms`, the children of a `meta` box. `origin` is the image's base offset.
pub(crate) fn blank_items(scan: &mut Scan, atoms: &[Atom], origin: u64) -> Result {
    let Some(infos) = body_of(atoms, b"iinf") else { return Ok(()) };
    let mut wanted = metadata_items(scan, infos)?;
    if wanted.is_empty() {
        return Ok(());
    }
    let table = scan.read(body_of(atoms, b"iloc").unwrap_or_default())?;
    let mut locations = Locations::new(&table)?;
    while !wanted.is_empty() {
        let location = locations.read_next()?;
        let Some(metadata) = wanted.remove(&location.id) else { continue };
        let data = match location.method {
            0 => skip(&scan.whole(), origin),
            1 => body_of(atoms, b"idat").ok_or(Obstacle::Damaged)?,
            _ => return Err(Obstacle::UnknownFormat),
        };
        let parts = location.parts(&data)?;
        scan.joined(
            &parts,
            match metadata {
                Metadata::Exif => tiff::blank_after_offset,
                Metadata::Xmp => xmp::blank,
                Metadata::CompressedXmp => |scan, all| scan.blanks.fill(all, 0),
            },
        )?;
    }
    Ok(())
}

/// The items with metadata, by their ids.
fn metadata_items(scan: &mut Scan, infos: Range<u64>) -> Result<BTreeMap<u64, Metadata>> {
    let header_bytes = if scan.array(infos.start)? == [0] { 6 } else { 8 };
    let mut items = BTreeMap::new();
    for info in children(scan, skip(&infos, header_bytes))? {
        let bytes = scan.read(info.body)?;
        let id_end = if bytes.first() == Some(&3) { 8 } else { 6 };
        let Some(description) = bytes.get(id_end + 2..) else { continue };
        let metadata = if description.starts_with(b"Exif") {
            Metadata::Exif
        } else if description.ends_with(b"rdf+xml\0") || contains(description, b"rdf+xml\0\0") {
            Metadata::Xmp
        } else if contains(description, b"rdf+xml") {
            // A content encoding after the MIME type means that the XMP is compressed.
            Metadata::CompressedXmp
        } else {
            continue;
        };
        items.insert(big_endian(&bytes[4..id_end]), metadata);
    }
    Ok(items)
}

/// Cursor for reading variable-width integers.
#[derive(Clone, Copy)]
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn take(&mut self, bytes: u64) -> Result<&'a [u8]> {
        self.0.split_off(..bytes as usize).ok_or(Obstacle::Damaged)
    }

    fn number(&mut self, bytes: u64) -> Result<u64> {
        self.take(bytes).map(big_endian)
    }
}

/// The sizes of the fields in an `iloc` box, in bytes.
#[derive(Clone, Copy)]
struct Widths {
    id: u64,
    method: u64,
    base: u64,
    index: u64,
    offset: u64,
    length: u64,
}

/// The rows of an `iloc` box.
struct Locations<'a> {
    fields: Fields<'a>,
    widths: Widths,
}

struct Location<'a> {
    id: u64,
    method: u64,
    base: u64,
    extent_count: u64,
    extents: Fields<'a>,
    widths: Widths,
}

impl<'a> Locations<'a> {
    fn new(table: &'a [u8]) -> Result<Self> {
        let mut fields = Fields(table);
        let version = fields.number(4)? >> 24;
        let sizes = fields.number(2)?;
        let widths = Widths {
            id: if version < 2 { 2 } else { 4 },
            method: if version == 0 { 0 } else { 2 },
            offset: sizes >> 12,
            length: sizes >> 8 & 15,
            base: sizes >> 4 & 15,
            index: if version == 0 { 0 } else { sizes & 15 },
        };
        let _row_count = fields.number(widths.id)?;
        Ok(Self { fields, widths })
    }

    fn read_next(&mut self) -> Result<Location<'a>> {
        let widths = self.widths;
        let id = self.fields.number(widths.id)?;
        let method = self.fields.number(widths.method)? & 15;
        let _data_reference = self.fields.number(2)?;
        let base = self.fields.number(widths.base)?;
        let extent_count = self.fields.number(2)?;
        let extent_bytes = widths.index + widths.offset + widths.length;
        let extents = Fields(self.fields.take(extent_count * extent_bytes)?);
        Ok(Location { id, method, base, extent_count, extents, widths })
    }
}

impl Location<'_> {
    /// Returns the item's extents as file ranges, treating its offsets as relative to `data`.
    fn parts(mut self, data: &Range<u64>) -> Result<Vec<Range<u64>>> {
        if self.extent_count > EXTENTS_MAX {
            return Err(Obstacle::TooComplex);
        }
        let mut parts = Vec::new();
        for _ in 0..self.extent_count {
            self.extents.take(self.widths.index)?;
            let offset = self.extents.number(self.widths.offset)?;
            let rest = skip(data, self.base.saturating_add(offset));
            parts.push(match self.extents.number(self.widths.length)? {
                0 => rest,
                length => span(rest.start, length),
            });
        }
        Ok(parts)
    }
}
