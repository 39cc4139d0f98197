//! The buzzer. A background thread stops each beep, so callers do not block.

use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::{LEVEL_HZ, pins::Pins};
use crate::Fault;

/// If the buzzer cannot be silenced, the thread tries again after this time.
const RETRY: Duration = Duration::from_secs(1);

pub(super) struct Buzzer {
    /// None only while the buzzer is dropped.
    thread: Option<(SyncSender<Sound>, JoinHandle<()>)>,
}

struct Sound {
    frequency_hz: u32,
    length: Duration,
    begun: SyncSender<Result<(), Fault>>,
}

impl Buzzer {
    pub(super) fn start(pins: Arc<Pins>, pin: u8) -> Buzzer {
        let (sounds, wanted) = mpsc::sync_channel(0);
        let play = move || play(&pins, pin, &wanted);
        let thread = thread::Builder::new().name("buzzer".into()).spawn(play);
        Buzzer { thread: thread.ok().map(|thread| (sounds, thread)) }
    }

    /// Starts a beep, replacing any current one.
    pub(super) fn beep(&self, frequency_hz: u32, length: Duration) -> Result<(), Fault> {
        let (begun, answer) = mpsc::sync_channel(1);
        let sound = Sound { frequency_hz, length, begun };
        let sent = self.thread.as_ref().and_then(|(sounds, _)| sounds.send(sound).ok());
        sent.and_then(|()| answer.recv().ok()).unwrap_or_else(|| {
            Err(Fault::Broken("the buzzer's thread has stopped; restart the node".into()))
        })
    }
}

impl Drop for Buzzer {
    /// Waits until the buzzer is off, because a PWM channel keeps running after the process exits.
    fn drop(&mut self) {
        if let Some((sounds, thread)) = self.thread.take() {
            drop(sounds);
            thread.join().ok();
        }
    }
}

fn play(pins: &Pins, pin: u8, wanted: &Receiver<Sound>) {
    let silence = || pins.drive(pin, LEVEL_HZ, 0.0);
    // The previous process may have been killed mid-beep.
    silence().ok();
    let mut end: Option<Instant> = None;
    loop {
        let left = end.map_or(Duration::MAX, |end| end.saturating_duration_since(Instant::now()));
        match wanted.recv_timeout(left) {
            Ok(Sound { frequency_hz, length, begun }) => {
                // Always schedule the stop, since a beep that timed out may still start.
                let result = pins.drive(pin, frequency_hz, 0.5);
                end = Some(Instant::now() + length);
                begun.send(result).ok();
            }
            Err(RecvTimeoutError::Timeout) => {
                end = matches!(silence(), Err(Fault::Broken(_))).then(|| Instant::now() + RETRY);
            }
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    if end.is_some() {
        silence().ok();
    }
}
