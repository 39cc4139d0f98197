//! Extracts text from an entry, with the caller's permissions.

use crate::{Ai, limits::INDEX_BYTES_MAX};
use althing_capsules::collect;
use althing_media_kinds::Format;
use althing_ocr::OcrPages;
use althing_operations::Context;
use althing_protocol::{Result, text_of};
use althing_realm::{blocking, kv};
use althing_vdfs::Entry;
use mail_parser::{MessageParser, decoders::html::html_to_text};

/// Extracts the entry's text, which is empty for content such as video. The caller must already be authorised.
pub(super) async fn words(ai: &Ai, context: &Context, entry: &Entry) -> Result<String> {
    let capsules = &ai.capsules;
    let path = entry.path.clone();
    let Some(content_type) = entry.content_type.as_deref().map(str::to_lowercase) else {
        let value = capsules.inspect(context.read, move |_, view| {
            let mut bytes = kv::get(view, &path)?.map(|stored| stored.value).unwrap_or_default();
            bytes.truncate(INDEX_BYTES_MAX);
            decode(&path, "", &bytes)
        });
        return value.await;
    };
    let found = capsules.open(context, &path, false).await?;
    let body = capsules.read(context, &found, 0..INDEX_BYTES_MAX as u64).await?;
    let bytes = collect(&path, body, INDEX_BYTES_MAX).await?;
    if Format::of(&path, &bytes).is_some() {
        let first_page = OcrPages { first: None, last: Some(1) };
        return Ok(ai.ocr.read_capsule(context, &found, first_page).await?.text);
    }
    blocking(move || decode(&path, &content_type, &bytes)).await
}

fn decode(path: &str, content_type: &str, bytes: &[u8]) -> Result<String> {
    if content_type.starts_with("message/rfc822") {
        return Ok(of_mail(bytes).unwrap_or_default());
    }
    // The limit may have cut a character of up to four bytes.
    let cut_max = if bytes.len() == INDEX_BYTES_MAX { 3 } else { 0 };
    let without = |cut: usize| text_of(path, &bytes[..bytes.len() - cut]);
    let text = (1..=cut_max).fold(without(0), |text, cut| text.or_else(|_| without(cut)));
    match text {
        Ok(text) if content_type.starts_with("text/html") => Ok(html_to_text(&text)),
        Ok(text) if !text.contains('\0') => Ok(text),
        Err(error) if content_type.starts_with("text/") => Err(error),
        _ => Ok(String::new()),
    }
}

/// Extracts the text of an email. Skips most headers, which would waste the model's context.
fn of_mail(bytes: &[u8]) -> Option<String> {
    let mail = MessageParser::default().parse(bytes)?;
    let sender = mail.from().and_then(|from| from.first()?.name());
    let body = mail.body_text(0);
    Some([mail.subject(), sender, body.as_deref()].map(Option::unwrap_or_default).join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extracts_text_from_plain_text_html_and_email() {
        let utf16: Vec<u8> = "\u{feff}Käse".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let mail =
            b"Received: by x\r\nFrom: Ann <a@b.c>\r\nSubject: =?utf-8?q?K=C3=A4se?=\r\n\r\nHi";
        for (content_type, bytes, words) in [
            ("text/plain", &utf16[..], "Käse"),
            ("application/octet-stream", "\u{feff}Käse".as_bytes(), "Käse"),
            ("text/html; charset=utf-8", b"<b>K&auml;se</b>", "Käse"),
            ("message/rfc822", mail, "Käse\nAnn\nHi"),
            ("video/mp4", b"\0\0\0 ftyp\xff", ""),
        ] {
            assert_eq!(decode("/a", content_type, bytes).unwrap(), words);
        }
        assert!(decode("/a", "text/plain", b"K\xe4se").unwrap_err().message.contains("UTF-8"));
        let long = "€".repeat(INDEX_BYTES_MAX);
        assert!(decode("/a", "text/plain", &long.as_bytes()[..INDEX_BYTES_MAX]).is_ok());
    }
}
