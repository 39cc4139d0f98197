//! Percent-encoding. A crate for it would become a dependency of every extension.

use data_encoding::HEXUPPER_PERMISSIVE;

/// Keeps a stray `%` and replaces invalid UTF-8, as browsers do.
pub(super) fn decode(text: &str) -> String {
    String::from_utf8_lossy(&decode_bytes(text)).into_owned()
}

pub(super) fn decode_bytes(text: &str) -> Vec<u8> {
    let mut pieces = text.split('%').map(str::as_bytes);
    let mut bytes = pieces.next().unwrap_or_default().to_vec();
    for piece in pieces {
        if let Some(Ok(byte)) = piece.get(..2).map(|digits| HEXUPPER_PERMISSIVE.decode(digits)) {
            bytes.extend(byte);
            bytes.extend(&piece[2..]);
        } else {
            bytes.push(b'%');
            bytes.extend(piece);
        }
    }
    bytes
}

/// Encodes `text` so that [`decode`] gives it back.
pub(super) fn escape(text: &str) -> String {
    encode(&text.replace('%', "%25"))
}

/// Encodes everything but visible ASCII, so existing escapes stay as they are.
pub(super) fn encode(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_graphic() {
            encoded.push(byte.into());
        } else {
            encoded.push('%');
            HEXUPPER_PERMISSIVE.encode_append(&[byte], &mut encoded);
        }
    }
    encoded
}
