//! Streams a response body in pieces of bounded size, whatever the server sends.

use super::{echo::Echo, exchange::Deadline, header::CONTENT_ENCODING};
use althing_capsules::Body;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use flate2::write::MultiGzDecoder;
use futures::{StreamExt, stream};
use std::{io::Write, mem};

/// Minimum size of each yielded buffer except the last.
const PIECE_BYTES_MIN: usize = 64 << 10;
/// gzip expands by a factor of at most 1,032, so one step produces about 1 MiB.
const STEP_BYTES_MAX: usize = 1 << 10;

/// Reads the next bytes of a body as the server sent them.
pub(super) async fn next_chunk(answer: &mut reqwest::Response) -> Result<Option<Bytes>> {
    let chunk = answer.chunk().await;
    chunk
        .map_err(|_| Error::unavailable("the response is shorter than announced; check the server"))
}

pub(super) struct Reader {
    answer: reqwest::Response,
    gzip: Option<MultiGzDecoder<Vec<u8>>>,
    /// Bytes that have arrived, and are not decoded yet.
    pending: Bytes,
    arrived: u64,
    decoded: u64,
    bytes_max: u64,
    deadline: Deadline,
    has_ended: bool,
}

impl Reader {
    pub(super) fn new(
        answer: reqwest::Response,
        bytes_max: u64,
        deadline: Deadline,
    ) -> Result<Self> {
        let codings = answer.headers().get_all(CONTENT_ENCODING).iter();
        let codings = codings.map(|coding| coding.as_bytes().trim_ascii().to_ascii_lowercase());
        let codings: Vec<_> = codings.filter(|it| !it.is_empty() && it != b"identity").collect();
        let gzip = match codings.as_slice() {
            [] => None,
            [only] if only == b"gzip" || only == b"x-gzip" => Some(MultiGzDecoder::new(Vec::new())),
            _ => {
                return Err(Error::invalid(
                    "the response uses an encoding that the node did not request; have the server send gzip or plain bytes",
                ));
            }
        };
        let pending = Bytes::new();
        Ok(Self {
            answer,
            gzip,
            pending,
            arrived: 0,
            decoded: 0,
            bytes_max,
            deadline,
            has_ended: false,
        })
    }

    /// Streams the body, failing as soon as it echoes the credential.
    pub(super) fn watched(self, echo: Echo) -> Body {
        let pieces = stream::try_unfold((self, echo), |(mut reader, mut echo)| async move {
            let Some(piece) = reader.next().await? else { return Ok(None) };
            echo.check_piece(&piece)?;
            Ok(Some((piece.into(), (reader, echo))))
        });
        pieces.boxed()
    }

    async fn next(&mut self) -> Result<Option<Vec<u8>>> {
        let deadline = self.deadline;
        let mut piece = Vec::new();
        while piece.len() < PIECE_BYTES_MIN && !self.has_ended {
            let step = deadline.keep(self.step()).await?;
            self.decoded += step.len() as u64;
            if self.decoded > self.bytes_max {
                return Err(Error::invalid(format!(
                    "the response is larger than {} bytes; ask the server for less",
                    self.bytes_max
                )));
            }
            piece.extend(step);
        }
        Ok(Some(piece).filter(|piece| !piece.is_empty()))
    }

    async fn step(&mut self) -> Result<Vec<u8>> {
        if self.pending.is_empty() {
            let chunk = next_chunk(&mut self.answer).await?;
            self.has_ended = chunk.is_none();
            self.pending = chunk.unwrap_or_default();
            self.arrived += self.pending.len() as u64;
        }
        // A HEAD response can declare an encoding but has no body to decode.
        let Some(gzip) = self.gzip.as_mut().filter(|_| self.arrived > 0) else {
            return Ok(mem::take(&mut self.pending).into());
        };
        let written = match self.has_ended {
            true => gzip.try_finish(),
            false => gzip.write_all(&self.pending.split_to(STEP_BYTES_MAX.min(self.pending.len()))),
        };
        // Limit compressed input too, since endless empty blocks would burn CPU without reaching the output limit.
        let is_padded = self.arrived > self.bytes_max.saturating_mul(2).saturating_add(1 << 20);
        if written.is_err() || is_padded {
            return Err(Error::invalid("the response is damaged gzip; check the server"));
        }
        let step = mem::take(gzip.get_mut());
        tokio::task::coop::consume_budget().await;
        Ok(step)
    }
}
