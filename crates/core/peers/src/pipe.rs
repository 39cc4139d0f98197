//! Ordered, bidirectional frame streams.

use crate::{
    Progress,
    frame::{FrameError, Tag, check_len, decode_failure, encode_failure},
    link::{Channel, Link, StreamReader, StreamWriter},
};
use althing_protocol::{Error, PublicKey};
use bytes::Bytes;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::sync::{CancellationToken, DropGuard};

/// An ordered, bidirectional stream of frames. If one side stops reading, the other blocks once the stream's window
/// (initially 256 KiB) is full.
///
/// The pipe closes when either side drops it or the connection ends. The peer then receives `None` if [`Pipe::finish`]
/// was called, and an error otherwise.
pub struct Pipe {
    sender: PipeSender,
    receiver: PipeReceiver,
}

/// The half of a [`Pipe`] that sends.
pub struct PipeSender {
    writer: StreamWriter,
    /// Ends the other half when this one is dropped unfinished.
    guard: Option<DropGuard>,
    /// Cancelled when the other half is dropped before the end of the stream, or the connection ends.
    over: CancellationToken,
    resources: Arc<Resources>,
}

/// The half of a [`Pipe`] that receives.
pub struct PipeReceiver {
    reader: StreamReader,
    /// Ends the other half if this one is dropped before the end of the stream.
    guard: Option<DropGuard>,
    /// Cancelled when the other half was dropped unfinished, or the connection ended.
    over: CancellationToken,
    resources: Arc<Resources>,
    ended: bool,
}

/// The link and the permit of a stream. They are freed after both halves.
struct Resources {
    link: Arc<Link>,
    _slot: OwnedSemaphorePermit,
}

impl Pipe {
    pub(crate) fn new(link: Arc<Link>, channel: Channel) -> Self {
        let Channel { reader, writer, slot } = channel;
        let sending = link.over.child_token();
        let receiving = link.over.child_token();
        let resources = Arc::new(Resources { link, _slot: slot });
        let sender = PipeSender {
            writer,
            guard: Some(sending.clone().drop_guard()),
            over: receiving.clone(),
            resources: resources.clone(),
        };
        let receiver = PipeReceiver {
            reader,
            guard: Some(receiving.drop_guard()),
            over: sending,
            resources,
            ended: false,
        };
        Self { sender, receiver }
    }

    /// The key of the peer.
    pub fn peer(&self) -> PublicKey {
        self.sender.resources.link.key
    }

    /// Follows the bytes that move in either direction.
    pub fn progress(&self) -> Progress {
        self.receiver.reader.progress.clone()
    }

    /// See [`PipeSender::send`].
    pub async fn send(&mut self, frame: Bytes) -> Result<(), Error> {
        self.sender.send(frame).await
    }

    /// See [`PipeSender::finish`].
    pub async fn finish(&mut self) -> Result<(), Error> {
        self.sender.finish().await
    }

    /// See [`PipeSender::fail`].
    pub async fn fail(&mut self, error: &Error) -> Result<(), Error> {
        self.sender.fail(error).await
    }

    /// See [`PipeReceiver::recv`].
    pub async fn recv(&mut self) -> Option<Result<Bytes, Error>> {
        self.receiver.recv().await
    }

    /// Splits the pipe for use in two tasks. Dropping one half closes the other, unless the dropped direction had
    /// finished.
    pub fn split(self) -> (PipeSender, PipeReceiver) {
        (self.sender, self.receiver)
    }
}

impl PipeSender {
    /// Sends a frame, and waits while the stream's window is full. If the future is dropped, the peer receives the
    /// whole frame or none of it, and the caller cannot tell which.
    ///
    /// # Errors
    /// The frame is too large, or the pipe has ended.
    pub async fn send(&mut self, frame: Bytes) -> Result<(), Error> {
        check_len(&frame)?;
        self.write(Tag::Data, frame).await
    }

    /// Ends this direction. The other side receives `None` after the last frame.
    ///
    /// # Errors
    /// The pipe has ended.
    pub async fn finish(&mut self) -> Result<(), Error> {
        self.end(Tag::End, Bytes::new()).await
    }

    /// Ends this direction with a failure. The other side receives `error`.
    ///
    /// # Errors
    /// The pipe has ended.
    pub async fn fail(&mut self, error: &Error) -> Result<(), Error> {
        self.end(Tag::Failure, encode_failure(error).into()).await
    }

    async fn end(&mut self, tag: Tag, body: Bytes) -> Result<(), Error> {
        self.write(tag, body).await?;
        self.guard.take().map(DropGuard::disarm);
        Ok(())
    }

    async fn write(&mut self, tag: Tag, body: Bytes) -> Result<(), Error> {
        if self.guard.is_none() {
            return Err(Error::internal("a pipe to a peer: cannot send after it was finished"));
        }
        tokio::select! {
            biased;
            done = self.writer.send(tag, body) => done.map_err(|_| self.resources.link.broken()),
            () = self.over.cancelled() => Err(self.resources.link.broken()),
        }
    }
}

impl PipeReceiver {
    /// Receives the next frame, or `None` once the peer has finished. Cancel safe.
    pub async fn recv(&mut self) -> Option<Result<Bytes, Error>> {
        if self.ended {
            return None;
        }
        let frame = tokio::select! {
            biased;
            frame = self.reader.frame() => frame,
            () = self.over.cancelled() => Err(FrameError::Cut),
        };
        let received = match frame {
            Ok((Tag::Data, body)) => return Some(Ok(body)),
            Ok((Tag::End, _)) => None,
            Ok((Tag::Failure, body)) => Some(Err(decode_failure(&body))),
            Err(FrameError::Cut) => Some(Err(self.resources.link.broken())),
            Err(e) => Some(Err(Error::invalid(format!(
                "node {} sent {e}; the pipe is closed",
                self.resources.link.key
            )))),
        };
        self.ended = true;
        if received.is_none() {
            self.guard.take().map(DropGuard::disarm);
        }
        received
    }
}
