//! Notes of the camera, such as the date, which stay with the photo.

use image::metadata::Orientation;

/// Bytes of one entry in a directory.
const ENTRY_BYTES: usize = 12;

/// Makes the notes true again: the photo is upright now, and their preview would show it as it was.
pub(crate) fn renew(exif: &mut [u8]) {
    // The orientation that it returns has been applied.
    let _ = Orientation::remove_from_exif_chunk(exif);
    let _ = forget_preview(exif);
}

/// Ends the list of directories after the first, because the second one has the preview. `None` if the notes
/// are damaged, and then nothing finds a preview in them.
fn forget_preview(exif: &mut [u8]) -> Option<()> {
    let is_little = exif.starts_with(b"II");
    let u16_at = |at: usize| {
        let bytes = [*exif.get(at)?, *exif.get(at + 1)?];
        Some(if is_little { u16::from_le_bytes(bytes) } else { u16::from_be_bytes(bytes) })
    };
    // The address has four bytes. Notes have fewer than 64 KiB in a JPEG, and the half that counts is here.
    let directory = usize::from(u16_at(if is_little { 4 } else { 6 })?);
    let next = directory + 2 + usize::from(u16_at(directory)?) * ENTRY_BYTES;
    exif.get_mut(next..next + 4)?.fill(0);
    Some(())
}
