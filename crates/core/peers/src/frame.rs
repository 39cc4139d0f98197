//! Stream framing: `length u32 | tag u8 | body`, where `length` is the big-endian body length.
//!
//! The reader validates the length first and then allocates as bytes arrive, so its memory use is proportional to what
//! the peer has actually sent. The reader and writer are cancel safe.

use crate::{
    limits,
    pace::Lane,
    traffic::{Progress, Traffic},
};
use althing_protocol::{Cause, Error, v1};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;
use std::{
    io,
    sync::{Arc, atomic::Ordering::Relaxed},
};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

const HEAD_BYTES: usize = 5;
/// Maximum bytes per read, and the most that is reserved for a body before any of it has arrived.
const READ_BYTES: usize = 64 << 10;
/// Maximum buffer growth factor. Each step copies the buffer, and a chunk needs only one step.
const GROWTH_MAX: usize = 64;
/// The multiplexer sends pieces of this size, so a short frame is one piece. With a multiple of 4 KiB, each copy's
/// destination would be a few bytes after its source's offset within a page, which is far slower on some CPUs.
pub(crate) const PIECE_BYTES: usize = 15_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tag {
    /// The body is payload.
    Data = 0,
    /// The sender has finished. A stream that ends without this frame was interrupted.
    End = 1,
    /// The sender has failed, and the body holds the error.
    Failure = 2,
}

/// The tag and length of a frame. Its body may not have arrived yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Head {
    pub(crate) tag: Tag,
    pub(crate) len: usize,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("a frame of {len} bytes; at most {max} are allowed")]
    TooLarge { len: usize, max: usize },
    #[error("a frame of unknown kind {0}; run the same release of Althing on both nodes")]
    Tag(u8),
    #[error("the stream was interrupted")]
    Cut,
}

impl From<io::Error> for FrameError {
    // Every I/O error of a stream means that the stream is gone.
    fn from(_: io::Error) -> Self {
        Self::Cut
    }
}

pub(crate) struct Reader<R> {
    io: R,
    buffer: BytesMut,
    traffic: Arc<Traffic>,
    pub(crate) progress: Progress,
}

impl<R: AsyncRead + Unpin> Reader<R> {
    pub(crate) fn new(io: R, traffic: Arc<Traffic>) -> Self {
        Self { io, buffer: BytesMut::new(), traffic, progress: Progress::default() }
    }

    /// Peeks at the head of the next frame. It stays the same until `body` takes the frame.
    pub(crate) async fn head(&mut self) -> Result<Head, FrameError> {
        self.fill(HEAD_BYTES).await?;
        let mut bytes = &self.buffer[..HEAD_BYTES];
        let len = bytes.get_u32() as usize;
        let tag = match bytes.get_u8() {
            0 => Tag::Data,
            1 => Tag::End,
            2 => Tag::Failure,
            other => return Err(FrameError::Tag(other)),
        };
        if len > limits::FRAME_BYTES_MAX {
            return Err(FrameError::TooLarge { len, max: limits::FRAME_BYTES_MAX });
        }
        Ok(Head { tag, len })
    }

    /// The body of the frame that `head` announced.
    pub(crate) async fn body(&mut self, head: Head) -> Result<Bytes, FrameError> {
        self.fill(HEAD_BYTES + head.len).await?;
        self.buffer.advance(HEAD_BYTES);
        self.traffic.frames_in.fetch_add(1, Relaxed);
        Ok(self.buffer.split_to(head.len).freeze())
    }

    pub(crate) async fn frame(&mut self) -> Result<(Tag, Bytes), FrameError> {
        let head = self.head().await?;
        Ok((head.tag, self.body(head).await?))
    }

    async fn fill(&mut self, len: usize) -> Result<(), FrameError> {
        while self.buffer.len() < len {
            let arrived = self.buffer.len();
            if arrived == self.buffer.capacity() {
                self.buffer.reserve((len - arrived).min(READ_BYTES.max(GROWTH_MAX * arrived)));
            }
            // The stream adapter zeroes the whole buffer that it is given, on every read.
            match self.io.read_buf(&mut (&mut self.buffer).limit(READ_BYTES)).await? {
                0 => return Err(FrameError::Cut),
                count => self.progress.add(count),
            }
        }
        Ok(())
    }
}

pub(crate) struct Writer<W> {
    io: W,
    buffer: BytesMut,
    /// The remainder of a large body, sent after the buffer.
    rest: Bytes,
    /// How many of the waiting bytes the lane has admitted.
    admitted: usize,
    traffic: Arc<Traffic>,
    pub(crate) lane: Option<Lane>,
    pub(crate) progress: Progress,
}

impl<W: AsyncWrite + Unpin> Writer<W> {
    pub(crate) fn new(io: W, traffic: Arc<Traffic>) -> Self {
        Self {
            io,
            buffer: BytesMut::new(),
            rest: Bytes::new(),
            admitted: 0,
            traffic,
            lane: None,
            progress: Progress::default(),
        }
    }

    /// Adds a frame to the buffer. The caller must have checked its length.
    pub(crate) fn put(&mut self, tag: Tag, body: &[u8]) {
        self.put_start(tag, body.len(), body);
    }

    fn put_start(&mut self, tag: Tag, len: usize, start: &[u8]) {
        debug_assert!(len <= limits::FRAME_BYTES_MAX && self.rest.is_empty());
        self.buffer.reserve(HEAD_BYTES + start.len());
        self.buffer.put_u32(len as u32);
        self.buffer.put_u8(tag as u8);
        self.buffer.put_slice(start);
        self.traffic.frames_out.fetch_add(1, Relaxed);
    }

    /// Sends the buffer. If the future is dropped, the next call resumes.
    pub(crate) async fn flush(&mut self) -> Result<(), FrameError> {
        while let waiting @ 1.. = self.buffer.len() + self.rest.len() {
            if self.admitted == 0 {
                self.admitted = match &self.lane {
                    Some(lane) => lane.admit(waiting).await,
                    None => waiting,
                };
            }
            let mut piece = Buf::chain(&mut self.buffer, &mut self.rest).take(self.admitted);
            let written = self.io.write(piece.chunk()).await?;
            if written == 0 {
                return Err(FrameError::Cut);
            }
            piece.advance(written);
            self.admitted -= written;
            self.progress.add(written);
        }
        // An empty slice would keep the body's allocation alive.
        self.rest = Bytes::new();
        if self.buffer.capacity() > READ_BYTES {
            self.buffer = BytesMut::new();
        }
        Ok(())
    }

    /// Sends the buffered frames, then this one. If the future is dropped during the first step, this frame is never
    /// sent. If it is dropped later, the next call sends the rest.
    pub(crate) async fn send(&mut self, tag: Tag, mut body: Bytes) -> Result<(), FrameError> {
        self.flush().await?;
        self.put_start(tag, body.len(), &body.split_to(body.len().min(PIECE_BYTES - HEAD_BYTES)));
        self.rest = body;
        self.flush().await
    }

    pub(crate) async fn fail(&mut self, error: &Error) -> Result<(), FrameError> {
        self.send(Tag::Failure, encode_failure(error).into()).await
    }
}

/// An extra field appended to [`v1::Failure`] in a frame.
#[derive(Clone, PartialEq, Message)]
struct FailureCause {
    #[prost(string, optional, tag = "4")]
    name: Option<String>,
}

/// Encodes the body of a [`Tag::Failure`] frame.
pub(crate) fn encode_failure(error: &Error) -> Vec<u8> {
    let cause = FailureCause { name: error.cause.map(|cause| cause.name().to_owned()) };
    [v1::Failure::from(error).encode_to_vec(), cause.encode_to_vec()].concat()
}

pub(crate) fn decode_failure(body: &[u8]) -> Error {
    let mut error = match v1::Failure::decode(body) {
        Ok(failure) => Error::from(&failure),
        Err(e) => return Error::internal(format!("the peer failed and did not say why: {e}")),
    };
    if let Ok(FailureCause { name: Some(name) }) = FailureCause::decode(body) {
        error.cause = Cause::named(&name);
    }
    error
}

/// Rejects a body that exceeds the receiver's frame size limit.
pub(crate) fn check_len(body: &[u8]) -> Result<(), Error> {
    if body.len() <= limits::FRAME_BYTES_MAX {
        return Ok(());
    }
    let error = FrameError::TooLarge { len: body.len(), max: limits::FRAME_BYTES_MAX };
    Err(Error::invalid(format!("a message to a peer: {error}; send it in parts")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn reader<R: AsyncRead + Unpin>(io: R) -> Reader<R> {
        Reader::new(io, Arc::default())
    }

    fn block<T>(future: impl Future<Output = T>) -> T {
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
    }

    proptest! {
        #[test]
        fn frames_round_trip_however_the_stream_is_split(
            bodies in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..300), 0..8),
            pipe_bytes in 1..64usize,
        ) {
            block(async {
                let (near, far) = tokio::io::duplex(pipe_bytes);
                let mut writer = Writer::new(near, Arc::default());
                let mut reader = reader(far);
                let send = async {
                    for body in &bodies {
                        writer.send(Tag::Data, body.clone().into()).await.unwrap();
                    }
                    writer.send(Tag::End, Bytes::new()).await.unwrap();
                };
                let receive = async {
                    let mut received = vec![];
                    while let (Tag::Data, body) = reader.frame().await.unwrap() {
                        received.push(body.to_vec());
                    }
                    received
                };
                let ((), received) = tokio::join!(send, receive);
                prop_assert_eq!(&received, &bodies);
                Ok(())
            })?;
        }

        #[test]
        fn arbitrary_bytes_do_not_panic(bytes: Vec<u8>) {
            block(async {
                let mut reader = reader(bytes.as_slice());
                while reader.frame().await.is_ok() {}
            });
        }
    }

    #[test]
    fn a_length_beyond_the_limit_allocates_nothing() {
        block(async {
            let mut reader = reader(&b"\xff\xff\xff\xff\x00"[..]);
            assert!(matches!(
                reader.head().await,
                Err(FrameError::TooLarge { len: 0xffff_ffff, .. })
            ));
            assert!(reader.buffer.capacity() < 1 << 10);
        });
    }

    #[test]
    fn memory_grows_only_as_bytes_arrive() {
        block(async {
            let head = (limits::FRAME_BYTES_MAX as u32).to_be_bytes();
            let mut bytes = head.to_vec();
            bytes.extend([0; 1_000]);
            let mut reader = reader(bytes.as_slice());
            assert!(matches!(reader.frame().await, Err(FrameError::Cut)));
            assert!(reader.buffer.capacity() <= 4 * READ_BYTES);
        });
    }

    #[test]
    fn cancelled_send_never_delivers_a_partial_frame() {
        block(async {
            let (near, far) = tokio::io::duplex(16);
            let mut writer = Writer::new(near, Arc::default());
            {
                let send = writer.send(Tag::Data, vec![1; 40_000].into());
                assert!(futures::poll!(std::pin::pin!(send)).is_pending());
            }
            {
                let send = writer.send(Tag::Data, vec![2; 40].into());
                assert!(futures::poll!(std::pin::pin!(send)).is_pending());
            }
            let mut reader = reader(far);
            let (sent, first) = tokio::join!(writer.send(Tag::End, Bytes::new()), async {
                let first = reader.frame().await.unwrap();
                assert_eq!(reader.frame().await.unwrap().0, Tag::End);
                first
            });
            sent.unwrap();
            assert_eq!(first.1, [1; 40_000].as_slice());
        });
    }
}
