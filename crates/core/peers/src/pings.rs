//! The first stream of a connection. Each side sends at least one byte every [`limits::PING_INTERVAL`], so silence for
//! [`limits::SILENCE_MAX`] means that the connection is dead.

use crate::{limits, pace::Pace};
use std::{
    io,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    sync::{Notify, oneshot},
    time::{MissedTickBehavior, interval, timeout},
};
use tokio_util::compat::FuturesAsyncReadCompatExt;

/// Only shows that the sender is there.
const PING: u8 = 0;
/// Asks for an [`ECHO`].
const PROBE: u8 = 1;
const ECHO: u8 = 2;
const BATCH_BYTES: usize = 64;

/// The echoes that the peer is waiting for.
#[derive(Default)]
struct Owed {
    count: AtomicUsize,
    raised: Notify,
}

/// Runs until the stream ends, and returns the reason.
pub(crate) async fn exchange(stream: oneshot::Receiver<yamux::Stream>, pace: &Pace) -> String {
    let Ok(Ok(stream)) = timeout(limits::HEADER_MAX, stream).await else {
        return "it did not open a heartbeat stream".to_owned();
    };
    let (read, write) = tokio::io::split(stream.compat());
    let owed = Owed::default();
    tokio::select! {
        _ = send(write, pace, &owed) => {}
        _ = receive(read, pace, &owed) => {}
    }
    "it closed the connection".to_owned()
}

async fn send(mut stream: impl AsyncWrite + Unpin, pace: &Pace, owed: &Owed) -> io::Result<()> {
    let mut ticks = interval(limits::PING_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let probe = || if pace.begin_probe() { PROBE } else { PING };
    loop {
        let byte = tokio::select! {
            _ = ticks.tick() => probe(),
            () = pace.until_probe_is_wanted() => probe(),
            () = owed.raised.notified() => {
                for _ in 0..owed.count.swap(0, Relaxed) {
                    stream.write_u8(ECHO).await?;
                }
                continue;
            }
        };
        stream.write_u8(byte).await?;
    }
}

async fn receive(mut stream: impl AsyncRead + Unpin, pace: &Pace, owed: &Owed) -> io::Result<()> {
    let mut bytes = [0; BATCH_BYTES];
    while let count @ 1.. = stream.read(&mut bytes).await? {
        for byte in &bytes[..count] {
            match *byte {
                PROBE => {
                    owed.count.fetch_add(1, Relaxed);
                    owed.raised.notify_one();
                }
                ECHO => pace.note_echo(),
                _ => {}
            }
        }
    }
    Ok(())
}
