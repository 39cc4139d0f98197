//! Decodes the transfer encoding and the charset of a part.

use althing_context::words::quoted;
use althing_protocol::charset::{Encoding, UTF_8, decode, decode_lossy};
use mail_parser::Encoding as Transfer;
use std::borrow::Cow;

/// Decodes a body. Returns `None` for invalid base64.
pub(super) fn body<'a>(encoding: &str, body: &'a [u8]) -> Option<Cow<'a, [u8]>> {
    match encoding.trim().to_ascii_lowercase().as_str() {
        "base64" => {
            let (bytes, is_damaged) = Transfer::Base64.decode_checked(body);
            (!is_damaged).then_some(bytes)
        }
        "quoted-printable" => Some(Transfer::QuotedPrintable.decode(body)),
        _ => Some(Cow::Borrowed(body)),
    }
}

/// Decoded text, and the reason if some of its characters may be wrong.
pub(super) struct Text<'a> {
    pub(super) text: Cow<'a, str>,
    pub(super) fault: Option<String>,
}

/// Decodes text in the charset that its part declares. The default is UTF-8, which includes ASCII.
pub(super) fn text<'a>(label: Option<&str>, bytes: &'a [u8]) -> Text<'a> {
    let label = label.filter(|label| !label.eq_ignore_ascii_case("us-ascii")).unwrap_or("utf-8");
    let Some(encoding) = Encoding::for_label_no_replacement(label.as_bytes()) else {
        let fault = format!("the charset {} is unknown; its text is read as UTF-8", quoted(label));
        return Text { text: decode_lossy(bytes, UTF_8), fault: Some(fault) };
    };
    match decode(bytes, encoding) {
        // Most old charsets accept any bytes, so a wrong label causes no error.
        Ok(text) if encoding != UTF_8 && !bytes.is_ascii() && str::from_utf8(bytes).is_ok() => {
            let fault = format!("text labelled {label} is valid UTF-8; it may be garbled");
            Text { text, fault: Some(fault) }
        }
        Ok(text) => Text { text, fault: None },
        Err(malformed) => {
            let fault = format!("in the text, {malformed}; some characters are replaced");
            Text { text: malformed.text.into(), fault: Some(fault) }
        }
    }
}
