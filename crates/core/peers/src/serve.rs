//! Serving the streams that a peer opens.

use crate::{
    Handler, PeerRole, Pipe,
    frame::{FrameError, Head, Tag},
    header::{Form, HEADER_BYTES, Header},
    limits,
    link::{Channel, Link, StreamReader},
    shared::Shared,
};
use althing_protocol::{Error, Kind as ErrorKind};
use bytes::Bytes;
use futures::FutureExt;
use std::{panic::AssertUnwindSafe, sync::Arc};
use tokio::{sync::OwnedSemaphorePermit, time::timeout};

/// The limit on the peer's open streams, by its current role.
pub(crate) fn streams_max(handler: &dyn Handler, link: &Link) -> usize {
    match handler.standing(&link.key) {
        Ok(PeerRole::Member) => limits::SERVED_STREAMS_MAX,
        Ok(PeerRole::Stranger) => limits::STRANGER_STREAMS_MAX,
        Err(_) => 0,
    }
}

/// The size limit of the peer's call bodies, by its current role.
fn body_max(handler: &dyn Handler, link: &Link) -> usize {
    match handler.standing(&link.key) {
        Ok(PeerRole::Member) => limits::FRAME_BYTES_MAX,
        _ => limits::STRANGER_CALL_BYTES_MAX,
    }
}

/// Serves one stream to its end.
pub(crate) async fn serve(shared: Arc<Shared>, link: Arc<Link>, mut channel: Channel) {
    let Ok(Some(header)) = timeout(limits::HEADER_MAX, header(&mut channel.reader)).await else {
        tracing::debug!(peer = %link.key, "closing a stream that has no header");
        return;
    };
    let Header { realm, kind, .. } = header;
    if let Err(refusal) = shared.handler.admits(&link.key, &realm, kind) {
        let key = link.key;
        let kind = kind.0;
        let what =
            format!("refused a message of kind {kind} to realm {realm} from node {key}: {refusal}");
        match refusal.kind {
            // This is a local problem, not the peer's fault.
            ErrorKind::Unavailable => tracing::debug!("{what}"),
            _ => shared.notices.say(format_args!("{what}")),
        }
        let _ = timeout(limits::BODY_MAX, channel.writer.fail(&refusal)).await;
        return;
    }
    let handler = shared.handler.clone();
    channel.writer.lane = Some(link.lane(handler.is_bulk(kind)));
    match header.form {
        Form::Call => {
            let over = link.over.clone();
            over.run_until_cancelled_owned(call(handler, link, header, channel)).await;
        }
        Form::Pipe => pipe(handler, link, header, channel).await,
    }
}

async fn header(reader: &mut StreamReader) -> Option<Header> {
    let fits = |head: &Head| head.tag == Tag::Data && head.len == HEADER_BYTES;
    let head = reader.head().await.ok().filter(fits)?;
    Header::decode(&reader.body(head).await.ok()?)
}

async fn call(handler: Arc<dyn Handler>, link: Arc<Link>, header: Header, mut channel: Channel) {
    let len_max = body_max(&*handler, &link);
    let answer = match timeout(limits::BODY_MAX, body(&link, &mut channel, len_max)).await {
        Ok(Ok((body, _held))) => {
            let answer =
                guarded(&link, header, || handler.call(link.key, header.realm, header.kind, body));
            tokio::select! {
                answer = answer => answer.unwrap_or_else(Err),
                // The caller sends nothing after the body, so any event here means that it is gone.
                _ = channel.reader.head() => return,
            }
        }
        Ok(Err(FrameError::Cut)) => return,
        Ok(Err(error)) => Err(Error::invalid(format!("a call to a peer: {error}"))),
        Err(_) => Err(Error::unavailable(format!(
            "a call to a peer: its body did not arrive in {:?}",
            limits::BODY_MAX
        ))),
    };
    let answer = answer.and_then(|answer| match answer.len() <= limits::FRAME_BYTES_MAX {
        true => Ok(answer),
        false => Err(Error::internal(format!(
            "a call of kind {}: the answer has {} bytes, at most {} fit",
            header.kind.0,
            answer.len(),
            limits::FRAME_BYTES_MAX
        ))),
    });
    let send = async {
        match &answer {
            Ok(answer) => channel.writer.send(Tag::Data, answer.clone()).await,
            Err(error) => channel.writer.fail(error).await,
        }
    };
    let _ = timeout(limits::BODY_MAX, send).await;
}

/// Reads the body of a call. A large body comes with a permit for its bytes.
async fn body(
    link: &Link,
    channel: &mut Channel,
    len_max: usize,
) -> Result<(Bytes, Option<OwnedSemaphorePermit>), FrameError> {
    let head = channel.reader.head().await?;
    if head.tag != Tag::Data {
        return Err(FrameError::Cut);
    }
    if head.len > len_max {
        return Err(FrameError::TooLarge { len: head.len, max: len_max });
    }
    let held = if head.len > limits::SMALL_CALL_BYTES_MAX {
        link.bodies.clone().acquire_many_owned(head.len as u32).await.ok()
    } else {
        None
    };
    Ok((channel.reader.body(head).await?, held))
}

async fn pipe(handler: Arc<dyn Handler>, link: Arc<Link>, header: Header, mut channel: Channel) {
    let accepted = timeout(limits::HEADER_MAX, channel.writer.send(Tag::Data, Bytes::new())).await;
    if !matches!(accepted, Ok(Ok(()))) {
        return;
    }
    let pipe = Pipe::new(link.clone(), channel);
    let _ =
        guarded(&link, header, || handler.pipe(link.key, header.realm, header.kind, pipe)).await;
}

/// Runs a handler, and confines its panic to this stream.
async fn guarded<T, F: Future<Output = T>>(
    link: &Link,
    header: Header,
    handle: impl FnOnce() -> F,
) -> Result<T, Error> {
    let run = AssertUnwindSafe(async { handle().await }).catch_unwind();
    run.await.map_err(|_| {
        let kind = header.kind.0;
        tracing::error!(peer = %link.key, realm = %header.realm, kind, "the handler panicked");
        Error::internal(format!(
            "a call of kind {kind}: internal error in the node; see its log for details"
        ))
    })
}
