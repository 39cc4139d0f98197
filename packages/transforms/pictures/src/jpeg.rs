//! Finds JPEG files that are cut: the decoder would fill the rest with grey.

const END: u8 = 0xD9;

/// Does the file have its end marker? What cameras add after it does not matter, and neither does the end
/// marker of a preview within.
pub fn is_whole(file: &[u8]) -> bool {
    // Behind the marker that begins the file.
    let mut rest = file.get(2..).unwrap_or_default();
    while let Some((marker, after)) = next_marker(rest) {
        rest = match (marker, after) {
            (END, _) => return true,
            // What is compressed has no length. Its markers have none either, but for the next segment's.
            (0x00 | 0x01 | 0xD0..=0xD8, _) => after,
            (_, [high, low, ..]) => {
                let length = usize::from(u16::from_be_bytes([*high, *low]));
                after.get(length.max(2)..).unwrap_or_default()
            }
            _ => return false,
        };
    }
    false
}

/// The code of the next marker, and what follows it. Bytes before it are compressed, or of no use.
fn next_marker(bytes: &[u8]) -> Option<(u8, &[u8])> {
    let at = bytes.windows(2).position(|pair| pair[0] == 0xFF && pair[1] != 0xFF)?;
    Some((bytes[at + 1], &bytes[at + 2..]))
}
