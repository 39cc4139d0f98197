//! Parses ISO BMFF boxes in MP4, QuickTime, HEIF, AVIF, CR3 and JPEG XL. The `ftyp` brand is ignored.

use crate::{
    Obstacle, Result, embedded, heif,
    scan::{BLOCK_BYTES, Scan, big_endian, ends, length, skip},
    signs::{self, names_position},
    tiff, tracks, xmp,
};
use std::ops::Range;

/// The boxes with which a file can begin. Old QuickTime files have no `ftyp`.
pub(crate) const FIRST_KINDS: [&[u8; 4]; 9] =
    [b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip", b"pnot", b"JXL ", b"jP  "];
const DEPTH_MAX: usize = 12;
const CHILDREN_MAX: usize = 65_536;
/// Maximum fragments to walk. Metadata precedes them, and walking them all would read the entire video.
const FRAGMENTS_MAX: usize = 16;
const XMP_UUID: &[u8; 16] = b"\xbe\x7a\xcf\xcb\x97\xa9\x42\xe8\x9c\x71\x99\x94\x91\xe3\xaf\xac";
const CANON_UUID: &[u8; 16] = b"\x85\xc0\xb6\x87\x82\x0f\x11\xe0\x81\x11\xf4\xce\x46\x2b\x6a\x48";
const EXIF_UUID: &[u8; 16] = b"JpgTiffExif->JP2";

/// An ISO BMFF box, called an atom in QuickTime.
pub(crate) struct Atom {
    pub(crate) kind: [u8; 4],
    start: u64,
    pub(crate) body: Range<u64>,
    /// Whether the declared size extends past the parent box.
    is_cut: bool,
}

/// Parses the boxes in `rest`, stopping at the first invalid one.
pub(crate) fn children(scan: &mut Scan, mut rest: Range<u64>) -> Result<Vec<Atom>> {
    let mut atoms = Vec::new();
    let mut fragments = 0;
    while length(&rest) >= 8 && fragments < FRAGMENTS_MAX {
        let start = rest.start;
        let kind = scan.array(start + 4)?;
        let short_size = big_endian(&scan.array::<4>(start)?);
        let header_bytes = if short_size == 1 { 16 } else { 8 };
        let size = match short_size {
            0 if kind != [0; 4] => length(&rest),
            1 => big_endian(&scan.array::<8>(start + 8)?),
            size => size,
        };
        if size < header_bytes {
            break;
        }
        if atoms.len() == CHILDREN_MAX {
            return Err(Obstacle::TooComplex);
        }
        let is_cut = size > length(&rest);
        rest = skip(&rest, size);
        atoms.push(Atom { kind, start, body: skip(&(start..rest.start), header_bytes), is_cut });
        fragments += usize::from(&kind == b"moof");
    }
    Ok(atoms)
}

pub(crate) fn body_of(atoms: &[Atom], kind: &[u8; 4]) -> Option<Range<u64>> {
    atoms.iter().find(|atom| &atom.kind == kind).map(|atom| atom.body.clone())
}

pub(crate) fn blank_file(scan: &mut Scan) -> Result {
    let whole = scan.whole();
    scan.mark_parsed(0..8);
    let atoms = Walk::default().blank_children(scan, whole.clone())?;
    if body_of(&atoms, b"moov").is_some() {
        return Ok(());
    }
    if body_of(&atoms, b"meta").is_some() {
        // A still picture, which may carry a short video.
        return embedded::blank_all(scan, whole);
    }
    check_unparsed(scan, whole)
}

/// Blanks a motion photo's embedded video. `range` starts at an `ftyp` match, which may be a false positive.
pub(crate) fn blank_embedded(scan: &mut Scan, range: Range<u64>) -> Result {
    let Some(origin) = range.start.checked_sub(4) else { return Ok(()) };
    if matches!(scan.array(origin)?, [0, 0, 0, 12..=255]) {
        Walk { origin, depth: 0 }.blank_children(scan, origin..range.end)?;
    }
    Ok(())
}

/// Blanks known metadata in unparsed data, and fails if signs of a location remain.
fn check_unparsed(scan: &mut Scan, range: Range<u64>) -> Result {
    if keeps_position(scan, range)? { Err(Obstacle::UnknownFormat) } else { Ok(()) }
}

/// Blanks embedded image metadata at both ends of `range`, and returns whether signs of a location remain.
fn keeps_position(scan: &mut Scan, range: Range<u64>) -> Result<bool> {
    for end in ends(range, 2 * BLOCK_BYTES).into_iter().filter(|end| !end.is_empty()) {
        embedded::blank_pictures(scan, end.clone())?;
        let mut bytes = scan.read(end.clone())?;
        if signs::has_position(&bytes) {
            scan.blanks.apply(end.start, &mut bytes);
            if signs::has_position(&bytes) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

#[derive(Clone, Copy, Default)]
struct Walk {
    /// Base offset of the video or image within the file.
    origin: u64,
    depth: usize,
}

impl Walk {
    fn blank_children(self, scan: &mut Scan, range: Range<u64>) -> Result<Vec<Atom>> {
        if self.depth == DEPTH_MAX {
            return Err(Obstacle::TooComplex);
        }
        let atoms = children(scan, range.clone())?;
        blank_keyed_items(scan, &atoms)?;
        heif::blank_items(scan, &atoms, self.origin)?;
        for atom in &atoms {
            Self { depth: self.depth + 1, ..self }.blank_atom(scan, atom)?;
        }
        let parsed_end = atoms.last().map_or(range.start, |atom| atom.body.end);
        check_unparsed(scan, parsed_end..range.end)?;
        Ok(atoms)
    }

    fn blank_atom(self, scan: &mut Scan, atom: &Atom) -> Result {
        let body = atom.body.clone();
        match &atom.kind {
            b"moov" | b"trak" | b"mdia" | b"minf" | b"udta" | b"ilst" => {
                self.blank_children(scan, body).map(drop)
            }
            b"meta" => {
                // MP4 has a version here, and QuickTime does not.
                let version_bytes = if scan.array(body.start)? == [0; 4] { 4 } else { 0 };
                self.blank_children(scan, skip(&body, version_bytes)).map(drop)
            }
            // The video of a motion photo, as Google and Samsung store it.
            b"mpvd" | b"sefd" if self.origin == 0 => embedded::blank_all(scan, body),
            b"stbl" => tracks::check(scan, body, self.origin),
            b"gps " | b"gps0" | b"GPS " => Err(Obstacle::VideoTrack),
            b"\xa9xyz" | b"@xyz" | b"loci" => erase(scan, atom),
            // Nikon, Pentax, Fujifilm and GoPro maker notes, and compressed metadata. Not needed for playback.
            b"NCDT" | b"PENT" | b"MVTG" | b"GPMF" | b"brob" => erase(scan, atom),
            b"XMP_" => xmp::blank(scan, body),
            b"Exif" => tiff::blank_after_offset(scan, body),
            b"CMT4" => tiff::blank_first_directory(scan, body),
            b"uuid" => match &scan.array(body.start)? {
                XMP_UUID => xmp::blank(scan, skip(&body, 16)),
                EXIF_UUID => tiff::blank(scan, skip(&body, 16)),
                CANON_UUID => self.blank_children(scan, skip(&body, 16)).map(drop),
                _ => blank_unknown(scan, atom),
            },
            b"mdat" | b"idat" | b"moof" => Ok(()),
            _ => blank_unknown(scan, atom),
        }
    }
}

fn blank_unknown(scan: &mut Scan, atom: &Atom) -> Result {
    if atom.is_cut {
        // Probably a trailer rather than a box.
        check_unparsed(scan, atom.start..atom.body.end)
    } else if keeps_position(scan, atom.body.clone())? {
        erase(scan, atom)
    } else {
        Ok(())
    }
}

/// Turns a box into padding.
fn erase(scan: &mut Scan, atom: &Atom) -> Result {
    scan.blanks.write(atom.start + 4, *b"free")?;
    scan.blanks.fill(atom.body.clone(), 0)
}

/// Blanks location items in Apple metadata. Items refer to keys by index, so neither can be removed.
fn blank_keyed_items(scan: &mut Scan, atoms: &[Atom]) -> Result {
    let Some(keys) = body_of(atoms, b"keys") else { return Ok(()) };
    let items = children(scan, body_of(atoms, b"ilst").unwrap_or_default())?;
    for (number, key) in (1u32..).zip(children(scan, skip(&keys, 8))?) {
        if !names_position(&scan.read(key.body.clone())?) {
            continue;
        }
        let blanks_before = scan.blanks.len();
        for item in items.iter().filter(|item| item.kind == number.to_be_bytes()) {
            for data in children(scan, item.body.clone())? {
                // Preserve the type and language fields.
                scan.blanks.fill(skip(&data.body, 8), 0)?;
            }
        }
        if scan.blanks.len() == blanks_before && items.iter().any(|item| item.is_cut) {
            return Err(Obstacle::Damaged);
        }
        scan.blanks.fill(key.body, b'x')?;
    }
    Ok(())
}
