//! Paces large frames, so that heartbeats never wait behind them.
//!
//! A slow link's queue is not ours to reorder: it is in the kernel, and in the router. So the sender keeps that queue
//! short. It follows its bytes with probes, which the peer echoes, and sends only as much as the [`Window`] allows. A peer
//! that echoes no probe is not paced.

mod window;

pub use window::LinkQuality;

use parking_lot::Mutex;
use std::{sync::Arc, time::Instant};
use tokio::sync::Notify;
use window::Window;

/// A write of up to this size never waits.
const UNPACED_BYTES_MAX: usize = 4 << 10;

/// The pace of one connection.
#[derive(Default)]
pub(crate) struct Pace {
    window: Mutex<Window>,
    /// Held by the writer that gets the next piece.
    turn: tokio::sync::Mutex<()>,
    /// Bulk writers queue here first, so any other writer waits behind at most one of them.
    bulk_turn: tokio::sync::Mutex<()>,
    echoed: Notify,
    probe_wanted: Notify,
}

/// A stream's place in the [`Pace`] of its connection.
pub(crate) struct Lane {
    pub(crate) pace: Arc<Pace>,
    pub(crate) is_bulk: bool,
}

impl Lane {
    /// Waits until some of `wanted` bytes may be sent, and returns how many.
    pub(crate) async fn admit(&self, wanted: usize) -> usize {
        if wanted <= UNPACED_BYTES_MAX {
            return wanted;
        }
        let pace = &self.pace;
        let _bulk_turn = if self.is_bulk { Some(pace.bulk_turn.lock().await) } else { None };
        let _turn = pace.turn.lock().await;
        loop {
            if let Some(piece) = pace.try_admit(wanted) {
                return piece;
            }
            pace.echoed.notified().await;
        }
    }
}

impl Pace {
    fn try_admit(&self, wanted: usize) -> Option<usize> {
        let mut window = self.window.lock();
        let piece = window.admit(wanted, Instant::now());
        if window.wants_probe() {
            self.probe_wanted.notify_one();
        }
        piece
    }

    /// Waits until enough has been sent to follow it with a probe.
    pub(crate) async fn until_probe_is_wanted(&self) {
        self.probe_wanted.notified().await;
    }

    /// Records a probe. Returns false if none may be sent now.
    pub(crate) fn begin_probe(&self) -> bool {
        self.window.lock().begin_probe(Instant::now())
    }

    /// Records the echo of the oldest probe.
    pub(crate) fn note_echo(&self) {
        self.window.lock().note_echo(Instant::now());
        self.echoed.notify_one();
    }

    pub(crate) fn quality(&self) -> Option<LinkQuality> {
        self.window.lock().quality(Instant::now())
    }
}
