//! Parses Outlook's `winmail.dat` (TNEF): a list of attributes, some of which contain property lists.

use althing_protocol::charset::{UTF_16LE, WINDOWS_1252, decode_lossy};

pub(super) const SIGNATURE: &[u8] = &0x223E_9F78_u32.to_le_bytes();

// Attributes.
const BODY: u32 = 0x0002_800C;
const MESSAGE_PROPERTIES: u32 = 0x0006_9003;
const FILE_BEGINS: u32 = 0x0006_9002;
const FILE_SHORT_NAME: u32 = 0x0001_8010;
const FILE_DATA: u32 = 0x0006_800F;
const FILE_PROPERTIES: u32 = 0x0006_9005;
// Properties.
const BODY_HTML: u16 = 0x1013;
const DATA: u16 = 0x3701;
const LONG_NAME: u16 = 0x3707;
const FIRST_NAMED: u16 = 0x8000;
// Property types.
const UNICODE: u16 = 0x001F;
const BINARY: u16 = 0x0102;
const MANY: u16 = 0x1000;

#[derive(Default)]
pub(super) struct Contents<'a> {
    pub(super) text: String,
    pub(super) html: Option<&'a [u8]>,
    /// Attachment names and contents. Embedded Outlook items have no content.
    pub(super) files: Vec<(String, Option<&'a [u8]>)>,
    /// False if data is damaged or missing, or an attachment is not a plain file.
    pub(super) is_whole: bool,
}

/// Reads at most `files_max` files, stopping at the first corrupt data.
pub(super) fn read(bytes: &[u8], files_max: usize) -> Contents<'_> {
    let mut contents = Contents::default();
    let is_read = contents.fill(Reader(bytes), files_max).is_some();
    contents.is_whole = is_read && contents.files.iter().all(|(_, data)| data.is_some());
    contents
}

impl<'a> Contents<'a> {
    fn fill(&mut self, mut reader: Reader<'a>, files_max: usize) -> Option<()> {
        // Skip the signature and key.
        reader.take(6)?;
        // Some servers add a line break at the end.
        while !reader.0.trim_ascii_start().is_empty() {
            let (attribute, data) = reader.attribute()?;
            let has_room = self.files.len() < files_max;
            match (attribute, self.files.last_mut()) {
                (BODY, _) => self.text = string(0, data),
                (MESSAGE_PROPERTIES, _) => {
                    self.html = property(data, BODY_HTML).map(|(_, html)| html)
                }
                (FILE_BEGINS, _) => self.files.push(has_room.then(Default::default)?),
                (FILE_DATA, Some((_, bytes))) => *bytes = Some(data),
                (FILE_SHORT_NAME, Some((name, _))) if name.is_empty() => *name = string(0, data),
                (FILE_PROPERTIES, Some((name, bytes))) => {
                    if let Some((BINARY, data)) = property(data, DATA) {
                        *bytes = Some(data);
                    }
                    if let Some((kind, long)) = property(data, LONG_NAME) {
                        *name = string(kind, long);
                    }
                }
                _ => {}
            }
        }
        Some(())
    }
}

/// The type and the first value of the property `wanted`.
fn property(list: &[u8], wanted: u16) -> Option<(u16, &[u8])> {
    let mut reader = Reader(list);
    for _ in 0..reader.u32()? {
        let kind = reader.u16()?;
        let id = reader.u16()?;
        if id >= FIRST_NAMED {
            // Skip the named property's GUID and its numeric id or name.
            reader.take(16)?;
            if reader.u32()? == 0 {
                reader.take(4)?
            } else {
                reader.sized()?
            };
        }
        let size = match kind & !MANY {
            0x0002..=0x0004 | 0x000A | 0x000B => Some(4),
            0x0005..=0x0007 | 0x0014 | 0x0040 => Some(8),
            0x0048 => Some(16),
            0x000D | 0x001E | UNICODE | BINARY => None,
            _ => return None,
        };
        let count = if size.is_none() || kind & MANY != 0 { reader.u32()? } else { 1 };
        for _ in 0..count {
            let value = match size {
                Some(size) => reader.take(size)?,
                None => reader.sized()?,
            };
            if id == wanted {
                return Some((kind, value));
            }
        }
    }
    None
}

fn string(kind: u16, bytes: &[u8]) -> String {
    let text = decode_lossy(bytes, if kind == UNICODE { UTF_16LE } else { WINDOWS_1252 });
    text.trim_end_matches('\0').into()
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    fn u16(&mut self) -> Option<u16> {
        self.take(2)?.try_into().ok().map(u16::from_le_bytes)
    }

    fn u32(&mut self) -> Option<u32> {
        self.take(4)?.try_into().ok().map(u32::from_le_bytes)
    }

    /// Reads a length-prefixed value, padded to a multiple of four.
    fn sized(&mut self) -> Option<&'a [u8]> {
        let length = self.u32()? as usize;
        let value = self.take(length)?;
        self.take(length.wrapping_neg() % 4)?;
        Some(value)
    }

    /// Reads a level, the attribute, length-prefixed data, and a checksum.
    fn attribute(&mut self) -> Option<(u32, &'a [u8])> {
        self.take(1)?;
        let attribute = self.u32()?;
        let length = self.u32()?;
        let data = self.take(length as usize)?;
        let sum = data.iter().fold(0_u16, |sum, byte| sum.wrapping_add((*byte).into()));
        // Only verify file data, because old writers produce wrong checksums for other attributes.
        (self.u16()? == sum || attribute != FILE_DATA).then_some((attribute, data))
    }
}
