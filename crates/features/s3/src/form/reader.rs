//! A streaming `multipart/form-data` reader, since s3s would buffer the whole file in memory.

use crate::{
    limits::FORM_FIELDS_BYTES_MAX,
    refusal::{Answer, Refusal},
};
use althing_capsules::Body;
use bytes::{Buf, Bytes, BytesMut};
use futures::TryStreamExt;
use s3s::S3ErrorCode as Code;
use std::collections::BTreeMap;

/// The fields before the file, with names in lower case.
pub(super) type Fields = BTreeMap<String, String>;

/// A chunk of data that ends at or before the next delimiter.
pub(super) struct Piece {
    pub(super) bytes: Bytes,
    /// Whether the delimiter follows.
    pub(super) is_last: bool,
}

pub(super) struct Reader {
    body: Body,
    buffer: BytesMut,
    boundary: String,
    /// Number of bytes consumed so far.
    offset: usize,
}

impl Reader {
    pub(super) fn new(media_type: &str, body: Body) -> Answer<Self> {
        let boundary =
            format!("\r\n--{}", attribute(media_type, "boundary").ok_or_else(malformed)?);
        // Seed the buffer with CRLF, since the first boundary has none before it.
        Ok(Self { body, buffer: "\r\n".into(), boundary, offset: 0 })
    }

    /// Reads up to the first byte of the file. Returns the fields, and the name of the file without its folder.
    pub(super) async fn fields(&mut self) -> Answer<(Fields, String)> {
        let mut fields = Fields::new();
        let boundary = self.boundary.clone();
        self.text(&boundary).await?;
        loop {
            let head = self.text("\r\n\r\n").await?;
            let name = attribute(&head, "name").ok_or_else(malformed)?.to_ascii_lowercase();
            if name == "file" {
                let file =
                    attribute(&head, "filename").and_then(|it| it.rsplit(['/', '\\']).next());
                return Ok((fields, file.unwrap_or_default().into()));
            }
            if fields.insert(name.clone(), self.text(&boundary).await?).is_some() {
                let message = format!("field {name}: appears twice; send it once");
                return Err(Refusal::argument(message));
            }
        }
    }

    /// Reads the next chunk of the file.
    pub(super) async fn file(&mut self) -> Answer<Piece> {
        self.piece(&self.boundary.clone()).await
    }

    async fn text(&mut self, end: &str) -> Answer<String> {
        let mut text = Vec::new();
        loop {
            let Piece { bytes, is_last } = self.piece(end).await?;
            if self.offset > FORM_FIELDS_BYTES_MAX {
                return Err(Refusal::new(
                    Code::MaxPostPreDataLengthExceededError,
                    format!(
                        "form: has more than {FORM_FIELDS_BYTES_MAX} bytes before the field `file`; send fewer"
                    ),
                ));
            }
            text.extend(bytes);
            if is_last {
                return String::from_utf8(text).map_err(|_| malformed());
            }
        }
    }

    async fn piece(&mut self, end: &str) -> Answer<Piece> {
        while self.buffer.len() < end.len() {
            self.buffer.extend_from_slice(&self.body.try_next().await?.ok_or_else(malformed)?);
        }
        let found = memchr::memmem::find(&self.buffer, end.as_bytes());
        // Hold back the buffer's tail, which may be a partial match for `end`.
        let piece = self.buffer.split_to(found.unwrap_or(self.buffer.len() + 1 - end.len()));
        let skipped = found.map_or(0, |_| end.len());
        self.buffer.advance(skipped);
        self.offset = self.offset.saturating_add(piece.len() + skipped);
        Ok(Piece { bytes: piece.freeze(), is_last: found.is_some() })
    }
}

/// The value of `; NAME=VALUE` or `; NAME="VALUE"` in a header.
fn attribute<'a>(header: &'a str, name: &str) -> Option<&'a str> {
    let mut rests = header.match_indices(';').map(|(at, _)| header[at + 1..].trim_start());
    let value = rests.find_map(|rest| rest.strip_prefix(name)?.strip_prefix('='))?;
    match value.strip_prefix('"') {
        Some(quoted) => quoted.split('"').next(),
        None => value.split([';', '\r']).next(),
    }
}

fn malformed() -> Refusal {
    let message = "form: is truncated or malformed; send multipart/form-data in UTF-8, with `file` as the last field";
    Refusal::new(Code::MalformedPOSTRequest, message)
}
