//! The thread that makes running guests check their deadlines. It runs only while a guest runs.

use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::{sync::Arc, thread, time::Duration};

/// The longest that a guest keeps running after it is told to stop.
const TICK: Duration = Duration::from_millis(20);

/// Epoch ticker shared by all of an engine's guests.
pub struct Clock {
    engine: wasmtime::Engine,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    guests: usize,
    has_thread: bool,
}

/// Guard that keeps the epoch ticker running.
pub struct Ticking(Arc<Clock>);

impl Clock {
    /// Creates the ticker of `engine`, without starting it.
    pub fn new(engine: &wasmtime::Engine) -> Arc<Self> {
        Arc::new(Self { engine: engine.clone(), state: Mutex::default() })
    }

    /// Advances the engine's epoch on every tick, until the result is dropped. One increment is not enough: a guest
    /// that is just setting its next deadline would miss it.
    ///
    /// # Errors
    /// `unavailable` if the thread cannot be spawned.
    pub fn start(self: &Arc<Self>) -> Result<Ticking> {
        let mut state = self.state.lock();
        if !state.has_thread {
            let clock = Arc::clone(self);
            let started =
                thread::Builder::new().name("althing-clock".into()).spawn(move || clock.run());
            started.map_err(|error| {
                Error::unavailable(format!("cannot start the clock thread: {error}"))
            })?;
            state.has_thread = true;
        }
        state.guests += 1;
        Ok(Ticking(Arc::clone(self)))
    }

    pub(crate) fn tick(&self) {
        self.engine.increment_epoch();
    }

    fn run(&self) {
        loop {
            thread::sleep(TICK);
            self.tick();
            let mut state = self.state.lock();
            if state.guests == 0 {
                state.has_thread = false;
                return;
            }
        }
    }
}

impl Drop for Ticking {
    fn drop(&mut self) {
        self.0.state.lock().guests -= 1;
    }
}
