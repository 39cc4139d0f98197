//! Transfers data of any size through size-limited payloads and replies.

use super::{Client, Entry, Operation, ops};
use crate::{Error, Kind, Result};
use data_encoding::BASE64;
use serde::Serialize;
use std::fmt::Display;

/// The node's maximum read size. Larger upload pieces would only waste memory.
pub(super) const PIECE_BYTES_MAX: usize = 1 << 20;
/// Bytes reserved in a reply for fields other than the data.
const PIECE_FRAME_BYTES: usize = 256;
/// The upload path for OCR input and mails.
pub(super) const SCRATCH: &str = "/.althing/scratch";

/// An operation that accepts data either inline or as an upload.
pub trait TakesBytes: Operation {
    /// The fields `data_base64` and `upload`.
    fn fields(&mut self) -> (&mut Option<String>, &mut Option<ops::Upload>);

    /// Returns the upload's destination path.
    fn upload_path(&self, client: &Client) -> Result<String>;
}

impl TakesBytes for ops::CreateEntry {
    fn fields(&mut self) -> (&mut Option<String>, &mut Option<ops::Upload>) {
        (&mut self.data_base64, &mut self.upload)
    }

    fn upload_path(&self, _: &Client) -> Result<String> {
        Ok(self.path.clone())
    }
}

impl TakesBytes for ops::WriteSidecar {
    fn fields(&mut self) -> (&mut Option<String>, &mut Option<ops::Upload>) {
        (&mut self.data_base64, &mut self.upload)
    }

    fn upload_path(&self, client: &Client) -> Result<String> {
        Ok(format!("{}/.vdfs", client.get_entry(&self.entry)?.path))
    }
}

impl TakesBytes for ops::Ocr {
    fn fields(&mut self) -> (&mut Option<String>, &mut Option<ops::Upload>) {
        (&mut self.data_base64, &mut self.upload)
    }

    fn upload_path(&self, _: &Client) -> Result<String> {
        Ok(SCRATCH.into())
    }
}

impl TakesBytes for ops::ParseMail {
    fn fields(&mut self) -> (&mut Option<String>, &mut Option<ops::Upload>) {
        (&mut self.data_base64, &mut self.upload)
    }

    fn upload_path(&self, _: &Client) -> Result<String> {
        Ok(SCRATCH.into())
    }
}

impl Client {
    /// Calls an operation with `data`, uploading it first if it does not fit in the payload.
    pub fn send_with<O: TakesBytes>(&self, mut input: O, data: &[u8]) -> Result<O::Output> {
        *input.fields().0 = Some(String::new());
        let (inline, upload) = match data.len() <= self.room_in(&input)? {
            true => (Some(BASE64.encode(data)), None),
            false => (None, Some(self.upload(input.upload_path(self)?, data)?)),
        };
        let fields = input.fields();
        (*fields.0, *fields.1) = (inline, upload);
        self.send(&input)
    }

    /// Writes a capsule to `path`. An existing entry keeps its UUID, metadata and sidecars.
    pub fn put_capsule(&self, path: &str, data: &[u8]) -> Result<()> {
        let ops::Upload { name: upload, size } = self.upload(path.into(), data)?;
        self.send(&ops::PutCapsule { path: path.into(), upload, size, ..Default::default() })
            .map(drop)
    }

    /// Reads the entire capsule at `path`.
    pub fn read_capsule(&self, path: &str) -> Result<Vec<u8>> {
        gathered(|take| self.capsule_in_pieces(path, take))
    }

    /// Reads the entire content of an entry, whether a capsule or a plain value.
    pub fn content(&self, entry: &Entry) -> Result<Vec<u8>> {
        gathered(|take| self.content_in_pieces(entry, take))
    }

    /// Streams an entry's content to `take`, so files need not fit in memory. A plain value arrives in one piece, and
    /// must fit in a reply.
    pub fn content_in_pieces(&self, entry: &Entry, mut take: impl FnMut(&[u8])) -> Result<()> {
        if entry.content_type.is_some() {
            return self.capsule_in_pieces(&entry.path, &mut take);
        }
        let item = self.send(&ops::KvGet { key: Some(entry.path.clone()), key_base64: None })?;
        if item.capsule_bytes.is_some() {
            return Err(changed(&entry.path));
        }
        take(&text_or_base64(item.value, item.value_base64)?);
        Ok(())
    }

    /// Reads a sidecar written by this extension.
    pub fn read_sidecar(&self, entry: impl Display, name: &str) -> Result<Vec<u8>> {
        self.sidecar(entry.to_string(), None, name)
    }

    /// Reads a sidecar written by `writer`, which is `extension:NAME` or `key:HEX`.
    pub fn read_sidecar_of(
        &self,
        entry: impl Display,
        writer: &str,
        name: &str,
    ) -> Result<Vec<u8>> {
        self.sidecar(entry.to_string(), Some(writer.into()), name)
    }

    fn sidecar(&self, entry: String, writer: Option<String>, name: &str) -> Result<Vec<u8>> {
        let subject = format!("sidecar {name:?} of {entry}");
        let length = Some(self.piece_length());
        let first = ops::ReadSidecar { entry, writer, name: name.into(), offset: 0, length };
        let read = |offset| self.send(&ops::ReadSidecar { offset, ..first.clone() });
        gathered(|take| pieces(&subject, read, take))
    }

    fn capsule_in_pieces(&self, path: &str, take: Take<'_>) -> Result<()> {
        let length = Some(self.piece_length());
        pieces(
            path,
            |offset| self.send(&ops::ReadCapsule { path: path.into(), offset, length }),
            take,
        )
    }

    fn upload(&self, path: String, data: &[u8]) -> Result<ops::Upload> {
        // Use a unique upload name, because two instances share a key during a reload and may upload to the same path.
        let (upload, size) = (format!("sdk-{}", self.now_us()), data.len() as u64);
        // Measure the request with the largest possible offset.
        let mut append = ops::Append { path, upload, offset: size, data_base64: String::new() };
        // Send at least one byte even if none fits, so that the host reports the limit.
        let room = self.room_in(&append)?.clamp(1, PIECE_BYTES_MAX);
        append.offset = 0;
        // Empty data still needs one request to create the upload.
        for piece in data.chunks(room).chain(data.is_empty().then_some(data)) {
            append.data_base64 = BASE64.encode(piece);
            append.offset = self.send(&append)?.offset;
        }
        Ok(ops::Upload { name: append.upload, size })
    }

    /// The number of bytes that fit into the empty `data_base64` of `input`.
    fn room_in(&self, input: &impl Serialize) -> Result<usize> {
        Ok(room(self.config().limits.payload_bytes_max, serde_json::to_vec(input)?.len()))
    }

    fn piece_length(&self) -> u64 {
        room(self.config().limits.reply_bytes_max, PIECE_FRAME_BYTES).clamp(1, PIECE_BYTES_MAX)
            as u64
    }
}

type Take<'a> = &'a mut dyn FnMut(&[u8]);

/// Returns how many bytes fit in `limit - used` once base64-encoded.
pub(super) fn room(limit: u32, used: usize) -> usize {
    (limit as usize).saturating_sub(used) / 4 * 3
}

fn pieces(subject: &str, read: impl Fn(u64) -> Result<ops::Piece>, take: Take<'_>) -> Result<()> {
    let (mut next, mut hash) = (Some(0), None);
    while let Some(offset) = next {
        let piece = read(offset)?;
        if *hash.get_or_insert_with(|| piece.hash.clone()) != piece.hash {
            return Err(changed(subject));
        }
        take(&decode(&piece.data_base64)?);
        next = piece.next;
    }
    Ok(())
}

fn gathered(read: impl FnOnce(Take<'_>) -> Result<()>) -> Result<Vec<u8>> {
    let mut all = Vec::new();
    read(&mut |piece| all.extend_from_slice(piece))?;
    Ok(all)
}

pub(super) fn changed(subject: &str) -> Error {
    Error::of(Kind::Conflict, format!("{subject}: changed during the read; read it again"))
}

pub(super) fn decode(base64: &str) -> Result<Vec<u8>> {
    BASE64
        .decode(base64.as_bytes())
        .map_err(|error| Error::of(Kind::Invalid, format!("base64: {error}")))
}

pub(super) fn text_or_base64(text: Option<String>, base64: Option<String>) -> Result<Vec<u8>> {
    text.map_or_else(|| decode(&base64.unwrap_or_default()), |text| Ok(text.into_bytes()))
}
