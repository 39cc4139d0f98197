//! Streams a ZIP with backpressure. Entries are uncompressed, since photos and videos would not shrink.

mod blocks;
mod contents;

pub(crate) use contents::Contents;

use crate::names::ArchiveNames;
use althing_capsules::FileTime;
use althing_capsules::{Body, Capsule, Capsules, Found, WHOLE, body_of, need};
use althing_operations::{Context, Freshness};
use althing_protocol::{Error, Kind, Result};
use blocks::Blocks;
use bytes::Bytes;
use futures::{FutureExt, SinkExt, StreamExt, TryStreamExt, channel::mpsc, future, stream};
use parking_lot::Mutex;
use rawzip::{
    CompressionMethod, DataDescriptorOutput, Header, ZipArchiveWriter, extra_fields::ExtraFieldId,
    time::UtcDateTime,
};
use std::{
    fmt::Display,
    io::{self, Write},
    mem,
    sync::Arc,
};

/// Without a Unix mode, `unzip` decodes the names with a DOS code page.
const FILE_MODE: u32 = 0o100_644;
const FOLDER_MODE: u32 = 0o040_755;
/// The chunks of a file are copied in pieces of this size, so that no chunk is in memory twice.
const PIECE_BYTES: usize = 128 << 10;
/// The name and heading of the note that lists the files omitted from a guest's archive.
const NOTE_NAME: &str = "Missing files.txt";
const NOTE_HEADING: &str =
    "These files were left out, because their GPS positions could not be removed:";

/// Streams the archive. The stream drives the writer, so dropping it cancels the work.
pub(crate) fn stream(capsules: Arc<Capsules>, context: &Context, contents: Contents) -> Body {
    // Local reads suffice, since listing already caught this node up.
    let context = Context { read: Freshness::Local, ..context.clone() };
    let (mut sender, pieces) = mpsc::channel(0);
    let writing = async move {
        let writer = Writer::new(sender.clone());
        if let Err(error) = writer.write(&capsules, &context, &contents).await {
            // This fails only if the reader is gone.
            let _ = sender.send(Err(error)).await;
        }
    };
    stream::select(pieces, writing.into_stream().filter_map(|()| future::ready(None))).boxed()
}

struct Writer {
    archive: ZipArchiveWriter<Buffer>,
    buffer: Buffer,
    sender: mpsc::Sender<Result<Bytes>>,
}

impl Writer {
    fn new(sender: mpsc::Sender<Result<Bytes>>) -> Self {
        let buffer = Buffer::default();
        Self { archive: ZipArchiveWriter::new(buffer.clone()), buffer, sender }
    }

    async fn write(
        mut self,
        capsules: &Arc<Capsules>,
        context: &Context,
        contents: &Contents,
    ) -> Result<()> {
        let mut names = ArchiveNames::default();
        let mut withheld = Vec::new();
        for path in &contents.paths {
            let found = capsules.open(context, path, false).await?;
            let capsule = found.show(context);
            let relative = &path[contents.folder.len()..];
            let is_folder = path.ends_with('/') && capsule.size == 0;
            if is_withheld(capsules, context, &found, path).await? {
                withheld.push(relative);
            } else if !is_folder {
                let size = capsules.measure(&found).await?.size;
                let body = capsules.read(context, &found, WHOLE).await?;
                self.add_file(names.file(relative), modified(&capsule), size, body).await?;
            } else if !relative.is_empty() {
                self.add_folder(names.folder(relative), modified(&capsule))?;
            }
            self.sender.send(Ok(self.buffer.take())).await.map_err(failed)?;
        }
        if !withheld.is_empty() {
            let note = format!("{NOTE_HEADING}\n\n{}\n", withheld.join("\n"));
            let size = note.len() as u64;
            let now_us = capsules.realm().log_time_us();
            self.add_file(names.file(NOTE_NAME), time_of(now_us), size, body_of(note.into_bytes()))
                .await?;
        }
        self.archive.finish().map_err(failed)?;
        self.sender.send(Ok(self.buffer.take())).await.map_err(failed)
    }

    async fn add_file(
        &mut self,
        name: String,
        time: UtcDateTime,
        size: u64,
        mut body: Body,
    ) -> Result<()> {
        let header = self.archive.new_file(name).last_modified(time).unix_permissions(FILE_MODE);
        let mut header = header
            .compression_method(CompressionMethod::DEFLATE)
            .extra_field(ExtraFieldId::EXTENDED_TIMESTAMP, &timestamp(&time), Header::LOCAL)
            .map_err(failed)?;
        let mut blocks = Blocks::new(size);
        // This field tells a streaming reader that the sizes after the data have 64 bits.
        if blocks.encoded_size() >= u64::from(u32::MAX) {
            header =
                header.extra_field(ExtraFieldId::ZIP64, &[0; 16], Header::LOCAL).map_err(failed)?;
        }
        let (mut entry, _) = header.start().map_err(failed)?;
        // Use `crc32fast`, which unlike rawzip's CRC is hardware-accelerated.
        let mut checksum = crc32fast::Hasher::new();
        while let Some(chunk) = body.try_next().await? {
            for piece in chunk.chunks(PIECE_BYTES) {
                checksum.update(piece);
                blocks.write(piece, &mut entry).map_err(failed)?;
                self.sender.send(Ok(self.buffer.take())).await.map_err(failed)?;
            }
        }
        blocks.finish(&mut entry).map_err(failed)?;
        let descriptor = DataDescriptorOutput::new(checksum.finalize(), size);
        entry.finish(descriptor).map(drop).map_err(failed)
    }

    fn add_folder(&mut self, name: String, time: UtcDateTime) -> Result<()> {
        let header = self.archive.new_dir(name).last_modified(time).unix_permissions(FOLDER_MODE);
        header.create().map(drop).map_err(failed)
    }
}

/// Whether the caller is a guest and the file has location data that cannot be stripped.
async fn is_withheld(
    capsules: &Arc<Capsules>,
    context: &Context,
    found: &Found,
    path: &str,
) -> Result<bool> {
    match capsules.check_positions(context, found).await {
        // A token that just became invalid is also denied, and that must abort the archive.
        Err(error) if error.kind == Kind::Denied => {
            context.allow(&need("get", path)).await.map(|()| true)
        }
        checked => checked.map(|()| false),
    }
}

/// Returns the file's own time if the format can hold it, or else that of its upload.
fn modified(capsule: &Capsule) -> UtcDateTime {
    let own = FileTime::of(&capsule.metadata).and_then(|it| u32::try_from(it.seconds()).ok());
    time_of(own.map_or(capsule.modified_us, |seconds| u64::from(seconds) * 1_000_000))
}

/// Encodes `time` for the local header. Readers prefer it to the DOS time, which they take as local time.
fn timestamp(time: &UtcDateTime) -> Vec<u8> {
    const HAS_MODIFIED: u8 = 1;
    let seconds = u32::try_from(time.to_unix()).unwrap_or(u32::MAX);
    [&[HAS_MODIFIED][..], &seconds.to_le_bytes()].concat()
}

fn time_of(unix_us: u64) -> UtcDateTime {
    UtcDateTime::from_unix((unix_us / 1_000_000) as i64)
}

fn failed(error: impl Display) -> Error {
    Error::internal(format!("ZIP: could not be written ({error}); start the download again"))
}

/// Unsent ZIP output. Shared, because the ZIP library takes ownership of its writer.
#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Buffer {
    fn take(&self) -> Bytes {
        mem::take(&mut *self.0.lock()).into()
    }
}

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_large_file_has_a_zip64_field_in_its_local_header() {
        let field = [&[1, 0, 16, 0][..], &[0; 16]].concat();
        // The last file needs 64 bits only because of its block headers.
        for (size, is_large) in [(1 << 31, false), (1 << 32, true), ((1 << 32) - 1_000, true)] {
            let mut writer = Writer::new(mpsc::channel(0).0);
            writer.add_file("a".into(), time_of(0), size, body_of(Vec::new())).await.unwrap_err();
            assert_eq!(writer.buffer.take().ends_with(&field), is_large, "{size}");
        }
    }
}
