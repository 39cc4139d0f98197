//! Runs a guest instance on a dedicated thread.

use crate::{Bounds, Clock, Lines, Program, State, Stop, Ticking, limits};
use althing_protocol::Error;
use althing_sandbox::limits::STACK_BYTES_MAX;
use std::{
    sync::{
        Arc,
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread,
    time::Duration,
};
use wasmtime::{Store, UpdateDeadline, component::Instance};

/// The guest's stack, plus room for host functions. The OS allocates pages on demand.
const THREAD_STACK_BYTES: usize = STACK_BYTES_MAX + (2 << 20);

/// A queued call. Receives the instance or its instantiation error, and returns whether the guest is still usable.
type Call<T> = Box<dyn FnOnce(Made<'_, T>) -> bool + Send>;
type Made<'a, T> = Result<(&'a mut Store<State<T>>, &'a Instance), String>;

/// A closure that calls into the guest, run on the guest's thread.
pub trait Run<T: 'static, R>:
    FnOnce(&mut Store<State<T>>, &Instance) -> wasmtime::Result<R> + Send + 'static
{
}

impl<T: 'static, R, F> Run<T, R> for F where
    F: FnOnce(&mut Store<State<T>>, &Instance) -> wasmtime::Result<R> + Send + 'static
{
}

/// Why a guest terminated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Ended {
    /// The guest trapped or failed to start, with this error message.
    #[error("{0}")]
    Failed(String),
    /// The call timed out.
    #[error("did not finish within {} ms", .0.as_millis())]
    Late(Duration),
    /// The guest had already terminated.
    #[error("is not running")]
    Gone,
}

/// A guest instance on its own thread, with memory preserved between calls. It terminates on drop, or when a call fails
/// or times out.
pub struct Guest<T: 'static> {
    calls: Sender<Call<T>>,
    stop: Arc<Stop>,
    clock: Arc<Clock>,
}

impl<T: Send + 'static> Guest<T> {
    /// Starts an instance of `program` on a thread called `name`. `data` is the feature's state for it. Instantiation
    /// happens on that thread, so the first call reports any failure.
    ///
    /// # Errors
    /// `unavailable` if the thread cannot be spawned.
    pub fn start(
        bounds: Bounds,
        name: &str,
        program: &Program<T>,
        lines: &Arc<Lines>,
        data: T,
    ) -> Result<Self, Error> {
        let (calls, taken) = mpsc::channel();
        let stop = Arc::<Stop>::default();
        let clock = Arc::clone(&program.clock);
        let starting = clock.start()?;
        let program = program.clone();
        let state = State::new(data, Arc::clone(lines), Arc::clone(&stop), bounds);
        thread::Builder::new()
            .name(name.into())
            .stack_size(THREAD_STACK_BYTES)
            .spawn(move || serve(&program, state, bounds, starting, &taken))
            .map_err(|error| {
                Error::unavailable(format!("cannot start a thread for {name}: {error}"))
            })?;
        Ok(Self { calls, stop, clock })
    }

    /// Starts a call. The caller enforces the deadline by dropping the guest. `done` receives the result.
    pub fn send<R>(
        &self,
        run: impl Run<T, R>,
        done: impl FnOnce(Result<R, Ended>) + Send + 'static,
    ) {
        let ticking = self.clock.start();
        let call: Call<T> = Box::new(move |made| {
            let result = made.and_then(|(store, instance)| {
                let _ticking = ticking.map_err(|error| error.message)?;
                let result = run(store, instance);
                store.data_mut().flush();
                result.map_err(|error| reason(store, &error))
            });
            let is_well = result.is_ok();
            done(result.map_err(Ended::Failed));
            is_well
        });
        // If the thread has exited, `done` is dropped and the caller sees `Gone`.
        let _ = self.calls.send(call);
    }

    /// Shuts down the guest after pending calls finish. Later calls fail with [`Ended::Gone`].
    pub fn close(&mut self) {
        self.calls = mpsc::channel().0;
    }

    /// Calls the guest and blocks for the result, with timeout `within`.
    ///
    /// # Errors
    /// [`Ended`], after which the guest is unusable.
    pub fn call<R: Send + 'static>(
        &self,
        within: Duration,
        run: impl Run<T, R>,
    ) -> Result<R, Ended> {
        let (done, answer) = mpsc::channel();
        // The caller may have stopped waiting.
        self.send(run, move |result| drop(done.send(result)));
        match answer.recv_timeout(within) {
            Ok(answer) => answer,
            Err(RecvTimeoutError::Disconnected) => Err(Ended::Gone),
            Err(RecvTimeoutError::Timeout) => {
                self.end();
                Err(Ended::Late(within))
            }
        }
    }
}

impl<T: 'static> Guest<T> {
    fn end(&self) {
        self.stop.tell();
        // Tick now, or the guest would keep running until the next tick.
        self.clock.tick();
    }
}

impl<T: 'static> Drop for Guest<T> {
    fn drop(&mut self) {
        self.end();
    }
}

/// Creates the instance and runs its calls, until one fails or the channel closes.
fn serve<T: 'static>(
    program: &Program<T>,
    state: State<T>,
    bounds: Bounds,
    starting: Ticking,
    calls: &Receiver<Call<T>>,
) {
    let mut store = Store::new(program.pre.engine(), state);
    store.limiter(|state| &mut state.memory);
    store.set_hostcall_fuel(bounds.transfer_bytes_max);
    store.set_max_component_handles(limits::HANDLES_MAX);
    store.set_epoch_deadline(1);
    store.epoch_deadline_callback(|mut store| match store.data().stop.is_told() {
        true => Err(wasmtime::Error::msg("was stopped")),
        false => store.data_mut().cpu.check().map(|()| UpdateDeadline::Continue(1)),
    });
    let instance = refuel(&mut store).and_then(|()| program.pre.instantiate(&mut store));
    drop(starting);
    let instance = match instance {
        Ok(instance) => instance,
        Err(error) => {
            store.data_mut().flush();
            if let Ok(call) = calls.recv() {
                call(Err(format!("failed to start: {}", reason(&store, &error))));
            }
            return;
        }
    };
    while let Ok(call) = calls.recv() {
        if refuel(&mut store).is_err() || !call(Ok((&mut store, &instance))) {
            return;
        }
    }
}

/// Resets CPU accounting and sets unlimited fuel. The shared engine config meters fuel, but these guests use deadlines
/// instead.
fn refuel<T>(store: &mut Store<State<T>>) -> wasmtime::Result<()> {
    store.data_mut().cpu.begin();
    store.set_fuel(u64::MAX)
}

/// Formats the error's root cause, omitting context about engine internals.
fn reason<T>(store: &Store<State<T>>, error: &wasmtime::Error) -> String {
    let cause = error.root_cause();
    let memory = &store.data().memory;
    if !memory.was_refused() {
        return cause.to_string();
    }
    format!("{cause}, after it asked for more memory than its limit of {} bytes", memory.bytes_max)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Engine;

    const SPINS: &str = r#"(component
        (core module $m (func (export "spin") (loop (br 0))))
        (core instance $i (instantiate $m))
        (func (export "spin") (canon lift (core func $i "spin"))))"#;

    #[test]
    fn dropping_a_guest_interrupts_its_start_function() {
        let cache = tempfile::tempdir().unwrap();
        let engine = Engine::new(cache.path()).unwrap();
        let text = SPINS.replace("(loop (br 0)))", "(loop (br 0))) (start 0)");
        let program = engine.load(&wat::parse_str(text).unwrap(), &engine.linker()).unwrap();
        // The instance's data is dropped when the guest's thread ends.
        let (data, gone) = mpsc::channel::<()>();
        drop(Guest::start(Bounds::default(), "spins", &program, &Arc::default(), data).unwrap());
        assert_eq!(gone.recv_timeout(Duration::from_secs(30)), Err(RecvTimeoutError::Disconnected));
    }

    #[test]
    fn a_timed_out_guest_stops_even_if_it_misses_an_epoch_tick() {
        let cache = tempfile::tempdir().unwrap();
        let engine = Engine::new(cache.path()).unwrap();
        let program = engine.load(&wat::parse_str(SPINS).unwrap(), &engine.linker()).unwrap();
        let guest =
            Guest::start(Bounds::default(), "spins", &program, &Arc::default(), ()).unwrap();
        let patience = Duration::from_secs(30);
        guest.call(patience, |_, _| Ok(())).unwrap();

        let ((go, waiting), (report, trapped)) = (mpsc::channel::<()>(), mpsc::channel());
        let late = guest.call(Duration::ZERO, move |store, instance| {
            waiting.recv()?;
            store.set_epoch_deadline(1);
            let spin = instance.get_typed_func::<(), ()>(&mut *store, "spin")?;
            Ok(report.send(spin.call(store, ()).is_err())?)
        });
        assert_eq!(late, Err(Ended::Late(Duration::ZERO)));
        go.send(()).unwrap();
        assert_eq!(trapped.recv_timeout(patience), Ok(true));
    }
}
