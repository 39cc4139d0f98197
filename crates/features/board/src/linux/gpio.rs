//! The pins of a GPIO chip.
//!
//! A line is never released after first use, so outputs hold their level and the kernel queues input edges between
//! calls.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use gpiocdev::line::{Bias, EdgeDetection, EdgeEvent, EdgeKind, Value};
use gpiocdev::request::{Config, Request};
use rustix::io::Errno;
use rustix::time::{ClockId, clock_gettime};

use super::port::{Port, SLACK};
use super::remedy::GPIO;
use crate::tally::{Mark, Tally};
use crate::{Edge, Fault, Slope, check};

/// The kernel's maximum edge event buffer size.
const QUEUE_EDGES: u32 = 1024;
/// How often a waiter checks for edges consumed by a concurrent call.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) struct Chip {
    port: Port<BTreeMap<u8, Arc<Line>>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Input,
    /// An input with edge detection, which needs an interrupt that not all pins have.
    Watched,
    Output(bool),
}

struct Line {
    pin: u8,
    request: Request,
    /// Only the lock holder reads the event queue, so those reads never block.
    state: Mutex<State>,
}

struct State {
    mode: Mode,
    tally: Tally,
}

impl Chip {
    pub(super) fn new(path: &Path) -> Chip {
        Chip { port: Port::new(path) }
    }

    pub(super) fn read(&self, pin: u8) -> Result<bool, Fault> {
        self.with_line(pin, Mode::Input, SLACK, |line| {
            Ok(line.request.lone_value()? == Value::Active)
        })
    }

    pub(super) fn write(&self, pin: u8, high: bool) -> Result<(), Fault> {
        self.with_line(pin, Mode::Output(high), SLACK, move |line| {
            let mut state = line.state.lock();
            let was_high = line.request.lone_value()? == Value::Active;
            line.set(&mut state, Mode::Output(high))?;
            // The kernel does not report edges on outputs, so count them here.
            if was_high != high {
                state.tally.add(high);
            }
            Ok(())
        })
    }

    pub(super) fn edges(&self, pin: u8, low_us: u32, window_us: u32) -> Result<Vec<Edge>, Fault> {
        let [low, window] = [low_us, window_us].map(|us| Duration::from_micros(us.into()));
        self.with_line(pin, Mode::Input, SLACK + low + window, move |line| line.record(low, window))
    }

    /// Waits for an edge. Locks the chip only during setup, so other calls are not blocked.
    pub(super) fn wait(&self, pin: u8, slope: Slope, within: Duration) -> Result<bool, Fault> {
        let (line, mark) = self.with_line(pin, Mode::Watched, SLACK, move |line| {
            let mut state = line.state.lock();
            if state.mode == Mode::Input {
                line.set(&mut state, Mode::Watched)?;
            }
            Ok((Arc::clone(line), state.tally.mark(slope)))
        })?;
        let begun = Instant::now();
        loop {
            let came = line.look(mark);
            let came =
                came.or_else(|error| self.with_line(pin, Mode::Input, SLACK, |_| Err(error)))?;
            let left = within.saturating_sub(begun.elapsed()).min(POLL_INTERVAL);
            match came {
                Some(true) => return Ok(true),
                _ if left.is_zero() => return Ok(false),
                // A signal may end this wait early. If the error is real, the next poll hits it too.
                Some(false) => drop(line.request.wait_edge_event(left)),
                None => thread::sleep(left),
            }
        }
    }

    /// Requests the pin in mode `first` unless it is already requested. An error releases the pin.
    fn with_line<T: Send + 'static>(
        &self,
        pin: u8,
        first: Mode,
        within: Duration,
        work: impl FnOnce(&Arc<Line>) -> gpiocdev::Result<T> + Send + 'static,
    ) -> Result<T, Fault> {
        self.port.run(within, move |path, lines| {
            let line = lines.remove(&pin).map_or_else(|| Line::request(path, pin, first), Ok)?;
            let done = work(&line).map_err(|error| fault(path, pin, error))?;
            lines.insert(pin, line);
            Ok(done)
        })
    }
}

impl Line {
    fn request(path: &Path, pin: u8, mode: Mode) -> Result<Arc<Line>, Fault> {
        let request = Request::from_config(config(pin, mode))
            .on_chip(path)
            .with_consumer("althing")
            .with_kernel_event_buffer_size(QUEUE_EDGES)
            .request()
            .map_err(|error| fault(path, pin, error))?;
        let state = Mutex::new(State { mode, tally: Tally::default() });
        Ok(Arc::new(Line { pin, request, state }))
    }

    fn set(&self, state: &mut State, mode: Mode) -> gpiocdev::Result<()> {
        if state.mode != mode {
            self.request.reconfigure(&config(self.pin, mode))?;
            state.mode = mode;
        }
        Ok(())
    }

    /// Checks for an edge since `mark`. Returns `None` if the line is locked, since the holder may be hung.
    fn look(&self, mark: Mark) -> gpiocdev::Result<Option<bool>> {
        let Some(mut state) = self.state.try_lock() else { return Ok(None) };
        self.drain(&mut state)?;
        Ok(Some(state.tally.report(mark)))
    }

    /// Takes the next edge from the queue. Waits at most for `within`.
    fn next(&self, state: &mut State, within: Duration) -> gpiocdev::Result<Option<EdgeEvent>> {
        if !self.request.wait_edge_event(within)? {
            return Ok(None);
        }
        let event = self.request.read_edge_event()?;
        state.tally.add(event.kind == EdgeKind::Rising);
        Ok(Some(event))
    }

    /// Drains the event queue. Bounded, so it terminates even on a noisy line.
    fn drain(&self, state: &mut State) -> gpiocdev::Result<()> {
        for _ in 0..QUEUE_EDGES {
            if self.next(state, Duration::ZERO)?.is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Captures edges using the kernel's interrupt timestamps, which are unaffected by read latency.
    fn record(&self, low: Duration, window: Duration) -> gpiocdev::Result<Vec<Edge>> {
        let mut state = self.state.lock();
        self.drain(&mut state)?;
        if !low.is_zero() {
            self.set(&mut state, Mode::Output(false))?;
            thread::sleep(low);
        }
        let released = monotonic();
        self.set(&mut state, Mode::Watched)?;
        let end = released + window;
        let mut edges = Vec::new();
        while edges.len() < check::EDGES_MAX
            && let Some(event) = self.next(&mut state, end.saturating_sub(monotonic()))?
        {
            match Duration::from_nanos(event.timestamp_ns).checked_sub(released) {
                Some(at) if at > window => break,
                Some(at) => edges.push(Edge {
                    high: event.kind == EdgeKind::Rising,
                    at_us: at.as_micros() as u32,
                }),
                None => {}
            }
        }
        Ok(edges)
    }
}

/// Builds the line configuration. Inputs are pulled up, as on the simulated board.
fn config(pin: u8, mode: Mode) -> Config {
    let mut config = Config::default();
    config.with_line(pin.into());
    match mode {
        Mode::Input => config.as_input().with_bias(Bias::PullUp),
        Mode::Watched => {
            config.with_bias(Bias::PullUp).with_edge_detection(EdgeDetection::BothEdges)
        }
        Mode::Output(high) => config.as_output(if high { Value::Active } else { Value::Inactive }),
    };
    config
}

/// Reads the monotonic clock, which the kernel uses for edge timestamps.
fn monotonic() -> Duration {
    Duration::try_from(clock_gettime(ClockId::Monotonic)).unwrap_or_default()
}

/// Whether an ioctl failed with `errno`. Compares messages because gpiocdev exposes neither the inner error's type nor
/// its code. Both messages come from the standard library, so they stay in sync.
fn failed_with(error: &gpiocdev::Error, errno: Errno) -> bool {
    let gpiocdev::Error::Uapi(_, inner) = error else { return false };
    inner.to_string() == io::Error::from(errno).to_string()
}

fn fault(path: &Path, pin: u8, error: gpiocdev::Error) -> Fault {
    let chip = path.display();
    match &error {
        gpiocdev::Error::Os(errno) => GPIO.fault(path, &io::Error::from_raw_os_error(errno.0)),
        gpiocdev::Error::GpioChip(..) => GPIO.fault(path, &Errno::NOTTY.into()),
        _ if failed_with(&error, Errno::INVAL) => {
            Fault::Absent(format!("{chip} has no pin {pin}; `gpioinfo` lists its pins"))
        }
        _ if failed_with(&error, Errno::BUSY) => Fault::Broken(format!(
            "{chip}: pin {pin} is in use by an overlay or another program; `gpioinfo` shows which"
        )),
        _ => Fault::Broken(format!("{chip}, pin {pin}: {error}")),
    }
}
