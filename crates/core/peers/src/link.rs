//! One connection: its peer, its streams, and the task that drives it.
//!
//! The first stream carries [`pings`]. All other streams are calls and pipes.

use crate::{
    Handler, Peer, PeerRole,
    frame::{PIECE_BYTES, Reader, Writer},
    limits,
    pace::{Lane, Pace},
    pings,
    pulse::Pulse,
    source::Source,
    tls::TlsStream,
    traffic::Traffic,
    wire::Outlet,
};
use althing_protocol::{Error, PublicKey};
use std::{
    future::poll_fn,
    io,
    sync::{Arc, OnceLock, atomic::Ordering::Relaxed},
    task::{Context, Poll},
    time::{Duration, Instant},
};
use tokio::{
    io::{ReadHalf, WriteHalf},
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot},
    time::{MissedTickBehavior, interval, timeout},
};
use tokio_util::{
    compat::{Compat, FuturesAsyncReadCompatExt},
    sync::CancellationToken,
};

/// The multiplexer ends a connection that has more streams than this, counting both sides and streams that just ended.
/// This crate's own limits apply before that.
const TRACKED_STREAMS_MAX: usize = 2 * limits::STREAMS_MAX + limits::SERVED_STREAMS_MAX;
/// The id of the first stream that the dialling side opens.
const FIRST_ID: u32 = 1;
/// The capacity of the queue of requests to open a stream.
const OPENS_MAX: usize = 64;

/// The queue of requests to open a stream, for [`Link::drive`].
pub(crate) type Opens = mpsc::Receiver<oneshot::Sender<yamux::Stream>>;

/// The shared handle of a connection.
pub(crate) struct Link {
    pub(crate) key: PublicKey,
    pub(crate) address: String,
    /// The boot number of the peer, see [`crate::greeting::Greeting`].
    pub(crate) boot: u64,
    /// Where the peer dialled from; `None` when this node dialled.
    pub(crate) source: Option<Source>,
    pub(crate) since: Instant,
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) pulse: Arc<Pulse>,
    pub(crate) pace: Arc<Pace>,
    /// Cancelled when the connection closes. Cancel it to close the connection.
    pub(crate) over: CancellationToken,
    /// Limits the bytes of call bodies that we buffer for this peer.
    pub(crate) bodies: Arc<Semaphore>,
    reason: OnceLock<String>,
    opens: mpsc::Sender<oneshot::Sender<yamux::Stream>>,
    ours: Arc<Semaphore>,
    ours_urgent: Arc<Semaphore>,
    theirs: Arc<Semaphore>,
}

pub(crate) type StreamReader = Reader<ReadHalf<Compat<yamux::Stream>>>;
pub(crate) type StreamWriter = Writer<WriteHalf<Compat<yamux::Stream>>>;

/// A bidirectional frame stream.
pub(crate) struct Channel {
    pub(crate) reader: StreamReader,
    pub(crate) writer: StreamWriter,
    /// The stream's concurrency permit. Dropped after the stream itself.
    pub(crate) slot: OwnedSemaphorePermit,
}

impl Link {
    pub(crate) fn new(
        Peer { key, address }: Peer,
        boot: u64,
        source: Option<Source>,
        pulse: Arc<Pulse>,
        traffic: Arc<Traffic>,
        over: CancellationToken,
    ) -> (Arc<Self>, Opens) {
        let (opens, receiver) = mpsc::channel(OPENS_MAX);
        let link = Self {
            key,
            address,
            boot,
            source,
            since: Instant::now(),
            traffic,
            pulse,
            pace: Arc::default(),
            over,
            bodies: Arc::new(Semaphore::new(limits::CALL_BYTES_MAX)),
            reason: OnceLock::new(),
            opens,
            ours: Arc::new(Semaphore::new(limits::ORDINARY_STREAMS_MAX)),
            ours_urgent: Arc::new(Semaphore::new(limits::URGENT_STREAMS_MAX)),
            theirs: Arc::new(Semaphore::new(limits::SERVED_STREAMS_MAX)),
        };
        (Arc::new(link), receiver)
    }

    pub(crate) fn dialled(&self) -> bool {
        self.source.is_none()
    }

    pub(crate) fn uninvited(&self, handler: &dyn Handler) -> bool {
        !self.dialled() && handler.standing(&self.key).ok() != Some(PeerRole::Member)
    }

    pub(crate) fn cut(&self, reason: &str) {
        self.reason.get_or_init(|| reason.to_owned());
        self.over.cancel();
    }

    /// The error for a call or pipe whose stream ended early.
    pub(crate) fn broken(&self) -> Error {
        let what = match self.reason.get() {
            Some(reason) => format!("the connection ended: {reason}"),
            None => "the stream ended early".to_owned(),
        };
        Error::unavailable(format!(
            "node {} at {}: {what}; what was sent may or may not have arrived",
            self.key, self.address
        ))
    }

    /// Waits for a free slot and opens a stream. Returns `None`, having sent nothing, if the connection has closed.
    pub(crate) async fn open(&self, is_urgent: bool) -> Option<Channel> {
        let slots = if is_urgent { &self.ours_urgent } else { &self.ours };
        let slot = slots.clone().acquire_owned().await.ok()?;
        let (sender, receiver) = oneshot::channel();
        self.opens.send(sender).await.ok()?;
        Some(self.channel(receiver.await.ok()?, slot))
    }

    /// Admits a stream that the peer opened. Returns `None` when the peer has too many.
    pub(crate) fn opened(&self, stream: yamux::Stream, streams_max: usize) -> Option<Channel> {
        let slot = self.theirs.clone().try_acquire_owned().ok()?;
        let served = limits::SERVED_STREAMS_MAX - self.theirs.available_permits();
        (served <= streams_max).then(|| self.channel(stream, slot))
    }

    fn channel(&self, stream: yamux::Stream, slot: OwnedSemaphorePermit) -> Channel {
        let (read, write) = tokio::io::split(stream.compat());
        let reader = Reader::new(read, self.traffic.clone());
        let mut writer = Writer::new(write, self.traffic.clone());
        writer.progress = reader.progress.clone();
        Channel { reader, writer, slot }
    }

    /// A place in this connection's pace, for a stream's writer.
    pub(crate) fn lane(&self, is_bulk: bool) -> Lane {
        Lane { pace: Arc::clone(&self.pace), is_bulk }
    }

    /// Runs the connection until it ends. Its receive windows grow by at most `growth` bytes. `opened` gets every
    /// stream that the peer opens, and `idle_max` gives the idle timeout. `lost` gets the reason for the end, before
    /// the connection is closed.
    pub(crate) async fn drive(
        &self,
        tls: TlsStream,
        opens: Opens,
        growth: usize,
        opened: impl FnMut(yamux::Stream),
        idle_max: impl Fn() -> Duration,
        lost: impl FnOnce(&str),
    ) {
        let (first, first_stream) = oneshot::channel();
        let outlet = Outlet::new(tls);
        let dialled = self.dialled();
        let (waiting, first) = if dialled { (Some(first), None) } else { (None, Some(first)) };
        let connection = multiplex(outlet.clone(), dialled, growth);
        let mut driver = Driver { connection, outlet, opens, waiting, first, opened };
        let reason = tokio::select! {
            biased;
            () = self.over.cancelled() => "this node closed it".to_owned(),
            reason = poll_fn(|cx| driver.poll(cx)) => reason,
            reason = pings::exchange(first_stream, &self.pace) => reason,
            reason = self.watch(idle_max) => reason,
        };
        let reason = self.reason.get_or_init(|| reason);
        lost(reason);
        self.over.cancel();
        drop(driver.opens);
        let close = poll_fn(|cx| driver.connection.poll_close(cx));
        let _ = timeout(limits::CLOSE_MAX, close).await;
    }

    /// Returns the reason when the connection is dead or idle for too long.
    async fn watch(&self, idle_max: impl Fn() -> Duration) -> String {
        let mut ticks = interval(limits::PING_INTERVAL / 2);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut used = Instant::now();
        let mut frames = 0;
        loop {
            ticks.tick().await;
            if self.pulse.silence() > limits::SILENCE_MAX {
                return format!("nothing was received from it for {:?}", limits::SILENCE_MAX);
            }
            if self.pulse.stall() > limits::STALL_MAX {
                return format!("it accepted no data for {:?}", limits::STALL_MAX);
            }
            let moved =
                self.traffic.frames_in.load(Relaxed) + self.traffic.frames_out.load(Relaxed);
            let free = self.ours.available_permits()
                + self.ours_urgent.available_permits()
                + self.theirs.available_permits();
            let used_now = free < limits::STREAMS_MAX + limits::SERVED_STREAMS_MAX;
            if moved != frames || used_now {
                (used, frames) = (Instant::now(), moved);
            } else if used.elapsed() > idle_max() {
                return "it was idle".to_owned();
            }
        }
    }
}

fn multiplex(outlet: Outlet, dialled: bool, growth: usize) -> yamux::Connection<Outlet> {
    let mut config = yamux::Config::default();
    config.set_max_num_streams(TRACKED_STREAMS_MAX).set_split_send_size(PIECE_BYTES);
    let smallest = TRACKED_STREAMS_MAX * yamux::DEFAULT_CREDIT as usize;
    config.set_max_connection_receive_window(Some(smallest + growth));
    let mode = if dialled { yamux::Mode::Client } else { yamux::Mode::Server };
    yamux::Connection::new(outlet, config, mode)
}

/// Drives I/O for all streams on a connection.
struct Driver<F> {
    connection: yamux::Connection<Outlet>,
    outlet: Outlet,
    opens: Opens,
    /// A stream open request waiting for multiplexer capacity.
    waiting: Option<oneshot::Sender<yamux::Stream>>,
    /// Takes the ping stream when it arrives. The side that dialled opens it.
    first: Option<oneshot::Sender<yamux::Stream>>,
    opened: F,
}

impl<F: FnMut(yamux::Stream)> Driver<F> {
    /// Polls the connection. Resolves to the close reason when it ends.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<String> {
        if let Poll::Ready(reason) = self.poll_streams(cx) {
            return Poll::Ready(reason);
        }
        match self.outlet.flush(cx) {
            Poll::Ready(Err(e)) => Poll::Ready(e.to_string()),
            Poll::Ready(Ok(())) | Poll::Pending => Poll::Pending,
        }
    }

    fn poll_streams(&mut self, cx: &mut Context<'_>) -> Poll<String> {
        loop {
            match self.connection.poll_next_inbound(cx) {
                Poll::Ready(Some(Ok(stream))) => {
                    // The ping stream may not arrive first: a stream arrives only with its first bytes.
                    match self.first.take_if(|_| stream.id().val() == FIRST_ID) {
                        Some(first) => drop(first.send(stream)),
                        None => (self.opened)(stream),
                    }
                    continue;
                }
                Poll::Ready(Some(Err(e))) => return Poll::Ready(explain(&e)),
                Poll::Ready(None) => return Poll::Ready("it closed the connection".to_owned()),
                Poll::Pending => {}
            }
            let Some(open) = self.next_open(cx) else { return Poll::Pending };
            match self.connection.poll_new_outbound(cx) {
                Poll::Ready(Ok(stream)) => drop(open.send(stream)),
                Poll::Ready(Err(e)) => return Poll::Ready(explain(&e)),
                Poll::Pending => {
                    self.waiting = Some(open);
                    return Poll::Pending;
                }
            }
        }
    }

    /// Returns the next stream open request that has not been cancelled.
    fn next_open(&mut self, cx: &mut Context<'_>) -> Option<oneshot::Sender<yamux::Stream>> {
        while self.waiting.as_ref().is_none_or(oneshot::Sender::is_closed) {
            let Poll::Ready(Some(open)) = self.opens.poll_recv(cx) else { return None };
            self.waiting = Some(open);
        }
        self.waiting.take()
    }
}

fn explain(error: &yamux::ConnectionError) -> String {
    match error {
        yamux::ConnectionError::Io(e) if e.kind() == io::ErrorKind::UnexpectedEof => {
            "it disconnected unexpectedly".to_owned()
        }
        other => other.to_string(),
    }
}
