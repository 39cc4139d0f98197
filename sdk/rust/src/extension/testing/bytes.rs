//! The mock's operations on uploads, capsules and sidecars.

use super::{
    error,
    tree::{Tree, check_revision, rooted},
};
use crate::{
    Kind, Result,
    extension::{
        ChangeKind, Operation as _,
        bytes::{PIECE_BYTES_MAX, SCRATCH, decode, text_or_base64},
        ops,
    },
};
use data_encoding::BASE64;
use serde_json::Value;

impl Tree {
    pub(super) fn append(&mut self, input: ops::Append) -> Result<ops::Uploaded> {
        let upload = ops::Upload { name: input.upload, size: input.offset };
        let mut bytes =
            if upload.size == 0 { Vec::new() } else { self.take(&input.path, &upload)? };
        bytes.extend(decode(&input.data_base64)?);
        let offset = bytes.len() as u64;
        self.uploads.insert((rooted(&input.path), upload.name), bytes);
        Ok(ops::Uploaded { offset })
    }

    pub(super) fn put_capsule(&mut self, input: ops::PutCapsule) -> Result<ops::Concluded> {
        let path = rooted(&input.path);
        let bytes = self.take(&path, &ops::Upload { name: input.upload, size: input.size })?;
        check_revision(
            self.files.get(&path).map_or(0, |file| file.entry.revision),
            input.if_revision,
        )?;
        let changed = self.write(&path, bytes, Some(media_type(input.content_type)));
        Ok(ops::Concluded { index: Some(changed.index) })
    }

    pub(super) fn read_capsule(&mut self, input: ops::ReadCapsule) -> Result<ops::Piece> {
        let file = self.find(&rooted(&input.path))?;
        if file.entry.content_type.is_none() {
            return Err(error(Kind::NotFound, format!("capsule {}: is a plain value", input.path)));
        }
        piece(&file.bytes, input.offset, input.length)
    }

    pub(super) fn write_sidecar(&mut self, input: ops::WriteSidecar) -> Result<ops::Changed> {
        let entry = self.find(&input.entry)?.show();
        let sent_for = format!("{}/.vdfs", entry.path);
        let bytes = self.receive(&sent_for, input.data, input.data_base64, input.upload)?;
        check_revision(entry.revision, input.if_revision)?;
        let (key, now_us) = ((self.writer.clone(), input.name.clone()), self.now_us());
        self.find(&entry.path)?.sidecars.insert(key, (bytes, now_us));
        Ok(self.note(entry, ChangeKind::Sidecar, Some(input.name)))
    }

    pub(super) fn read_sidecar(&mut self, input: ops::ReadSidecar) -> Result<ops::Piece> {
        let ops::ReadSidecar { entry, name, writer, offset, length } = input;
        let writer = writer.unwrap_or_else(|| self.writer.clone());
        let missing = format!("sidecar {name:?} of {entry}: {writer} has not written it");
        let sidecar = self.find(&entry)?.sidecars.get(&(writer, name));
        let (bytes, _) = sidecar.ok_or_else(|| error(Kind::NotFound, missing))?;
        piece(bytes, offset, length)
    }

    pub(super) fn list_sidecars(&mut self, input: ops::ListSidecars) -> Result<ops::Sidecars> {
        let file = self.find(&input.entry)?;
        let sidecars =
            file.sidecars.iter().map(|((writer, name), (bytes, time_us))| ops::Sidecar {
                name: name.clone(),
                writer: writer.clone(),
                path: format!("{}/.vdfs/sidecars/{writer}/{name}", file.entry.path),
                size: bytes.len() as u64,
                modified_us: *time_us,
            });
        Ok(ops::Sidecars { sidecars: sidecars.collect() })
    }

    /// Inlines an upload as `data_base64`, so that stubs see the same input format for any file size.
    pub(super) fn inline_scratch_upload(&mut self, method: &str, input: &mut Value) -> Result<()> {
        if [ops::Ocr::NAME, ops::ParseMail::NAME].contains(&method)
            && let Some(upload) = input.as_object_mut().and_then(|input| input.remove("upload"))
        {
            let bytes = self.take(SCRATCH, &serde_json::from_value(upload)?)?;
            input["data_base64"] = BASE64.encode(&bytes).into();
        }
        Ok(())
    }

    /// Extracts an input's data, given as text, base64 or an upload.
    pub(super) fn receive(
        &mut self,
        path: &str,
        text: Option<String>,
        base64: Option<String>,
        upload: Option<ops::Upload>,
    ) -> Result<Vec<u8>> {
        match (&text, &base64, upload) {
            (None, None, Some(upload)) => self.take(path, &upload),
            (None, _, None) | (_, None, None) => text_or_base64(text, base64),
            _ => Err(error(Kind::Invalid, "input: has its bytes in two fields; leave one out")),
        }
    }

    fn take(&mut self, path: &str, upload: &ops::Upload) -> Result<Vec<u8>> {
        let ops::Upload { name, size } = upload;
        let bytes = self.uploads.remove(&(rooted(path), name.clone()));
        bytes.filter(|bytes| bytes.len() as u64 == *size).ok_or_else(|| {
            error(Kind::Conflict, format!("upload {name} for {path}: does not have {size} bytes"))
        })
    }
}

/// Unlike a node, the mock does not infer the type from the file extension.
pub(super) fn media_type(given: Option<String>) -> String {
    given.unwrap_or_else(|| "application/octet-stream".into())
}

fn piece(bytes: &[u8], offset: u64, length: Option<u64>) -> Result<ops::Piece> {
    let (size, most) = (bytes.len() as u64, PIECE_BYTES_MAX as u64);
    let length = length.unwrap_or(most);
    if !(1..=most).contains(&length) {
        return Err(error(Kind::Invalid, format!("length {length}: use 1 to {most}")));
    }
    let end = offset.saturating_add(length).min(size);
    Ok(ops::Piece {
        data_base64: BASE64.encode(&bytes[offset.min(end) as usize..end as usize]),
        hash: blake3::hash(bytes).to_string(),
        next: (end < size).then_some(end),
    })
}
