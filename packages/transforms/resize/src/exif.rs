//! EXIF metadata that is kept with the photo, such as the date.

use exif::{Context, Field, In, Reader, Tag, Value, experimental::Writer};
use std::io::Cursor;

/// Nested formats that may repeat the location: maker notes, XMP, IPTC and Photoshop.
const NESTED: [u16; 4] = [Tag::MakerNote.1, 0x02BC, 0x83BB, 0x8649];

fn tells_place(field: &Field) -> bool {
    field.tag.context() == Context::Gps || NESTED.contains(&field.tag.1)
}

/// Whether `file` is a readable TIFF with no field that could reveal the location.
pub(crate) fn is_placeless(file: &[u8]) -> bool {
    Reader::new().read_raw(file.into()).is_ok_and(|notes| !notes.fields().any(tells_place))
}

/// Rewrites the EXIF data without its preview, never growing it. Corrupt fields are dropped.
pub(crate) fn rewrite(old: &[u8], keeps_place: bool) -> Option<Vec<u8>> {
    let notes = Reader::new().continue_on_error(true).read_raw(old.to_vec());
    let notes = notes.or_else(|error| error.distill_partial_result(drop)).ok()?;
    let stays = |field: &&Field| {
        let is_known = !matches!(field.value, Value::Unknown(..));
        field.ifd_num == In::PRIMARY && is_known && (keeps_place || !tells_place(field))
    };
    let (mut writer, mut new) = (Writer::new(), Vec::new());
    notes.fields().filter(stays).for_each(|field| writer.push_field(field));
    writer.write(&mut Cursor::new(&mut new), notes.little_endian()).ok()?;
    if new.len() > old.len() {
        // The output can grow, because the writer aligns values and some cameras do not.
        return notes.fields().all(|field| stays(&field)).then(|| old.to_vec());
    }
    Some(new)
}
