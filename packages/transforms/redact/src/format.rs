//! Distinguishes UTF-8 text from other files.

/// These formats can be pure ASCII, but their text is fragmented or compressed.
const DOCUMENTS: [&[u8]; 3] = [b"%PDF-", b"{\\rtf", b"%!PS"];

/// Whether a file that begins with `head` is UTF-16 or UTF-32. Without a BOM, the positions of zero bytes decide.
pub(crate) fn is_wide(head: &[u8]) -> bool {
    let has_letters = |(width, at): (usize, usize)| {
        let fits =
            |(n, &byte): (usize, &u8)| if n % width == at { !is_control(byte) } else { byte == 0 };
        head.len() >= 8 && head.iter().take(32).enumerate().all(fits)
    };
    matches!(head, [0xFF, 0xFE, ..] | [0xFE, 0xFF, ..] | [0, 0, 0xFE, 0xFF, ..])
        || [(2, 0), (2, 1), (4, 0), (4, 3)].into_iter().any(has_letters)
}

/// Returns whether `head` starts a non-text file. One stray control byte is not enough, or text could pass unmasked.
pub(crate) fn is_other(head: &[u8]) -> bool {
    let start = head.strip_prefix("\u{FEFF}".as_bytes()).unwrap_or(head).trim_ascii_start();
    DOCUMENTS.iter().any(|mark| start.starts_with(mark))
        || head.iter().take(256).filter(|byte| is_control(**byte)).count() >= 3
}

/// Returns `window` as text, or the offset of a non-text byte. Only the last window must end on a character boundary.
pub(crate) fn text(window: &[u8], is_last: bool) -> Result<&str, usize> {
    match str::from_utf8(window) {
        Ok(text) => text.bytes().position(is_control).map_or(Ok(text), Err),
        Err(cut) if cut.error_len().is_none() && !is_last => {
            text(&window[..cut.valid_up_to()], true)
        }
        Err(error) => Err(error.valid_up_to()),
    }
}

/// Text may contain bells, tabs, line and page breaks, the DOS end-of-file mark, and terminal colour escapes.
fn is_control(byte: u8) -> bool {
    matches!(byte, 0..=6 | 14..=25 | 28..=31)
}
