//! Runs an extension instance on its own thread and calls its exports.

use crate::{
    Extensions, Limits,
    code::{Code, Compiled, Export, PlainProgram},
    gate::Gate,
    host_calls::{HostCalls, Purpose},
    http::resident::Resident,
    letter::Letter,
    limits::{DRAIN_MAX, INIT_MAX},
    raw::{self, RawState},
    shared_state::SharedState,
};
use althing_plugins::{Bounds, Ended, Guest, Level, Run, State};
use althing_protocol::{Error, Result};
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};
use tokio_util::sync::{CancellationToken, DropGuard};
use wasmtime::{
    AsContextMut, Store,
    component::{self, ComponentNamedList, ComponentType, Lift, Lower},
};

/// A batch shares one call's limits, so it ends after this time or after using 1/`BATCH_SHARE` of a limit.
const BATCH_MAX: Duration = Duration::from_millis(10);
const BATCH_SHARE: u32 = 100;
/// The pause between steps of long work, so that a guest that is always busy does not starve others.
pub(crate) const STEP_PAUSE: Duration = Duration::from_millis(2);

/// The WIT type `progress`.
#[derive(Clone, Copy, PartialEq, ComponentType, Lift)]
#[component(enum)]
#[repr(u8)]
pub(crate) enum Handled {
    #[component(name = "done")]
    Done,
    #[component(name = "more")]
    More,
}

/// A running extension. Dropping it terminates the guest, even mid-call.
pub(crate) struct Instance {
    pub(crate) code: Arc<Code>,
    calls: Arc<HostCalls>,
    running: Running,
    _ends_calls: DropGuard,
}

enum Running {
    Plain(Guest<Gate>, Arc<PlainProgram>),
    App(Resident),
    /// An app that only answers requests needs no lasting instance.
    Nothing,
}

impl Instance {
    pub(crate) async fn start(
        extensions: &Arc<Extensions>,
        shared_state: &Arc<SharedState>,
        code: Arc<Code>,
        purpose: Purpose,
    ) -> Result<Self> {
        let ended = CancellationToken::new();
        let calls = HostCalls::new(extensions, shared_state, &code, purpose, ended.clone());
        let running = match &code.compiled {
            Compiled::Plain(plain) => {
                let gate = Gate { raw: RawState::default(), calls: Arc::clone(&calls) };
                let bounds = bounds(code.limits());
                let guest =
                    Guest::start(bounds, "althing-ext", &plain.program, &shared_state.lines, gate)?;
                Running::Plain(guest, Arc::clone(plain))
            }
            Compiled::App(app) if app.init.is_some() || code.version.manifest.has_events() => {
                Running::App(Resident::start(app, Arc::clone(&calls))?)
            }
            Compiled::App(_) => Running::Nothing,
        };
        let instance = Self { code, calls, running, _ends_calls: ended.drop_guard() };
        let (started,) = instance.within("init", INIT_MAX, instance.init()).await?;
        started.map_err(|reason| Error::guest_failed(format!("init: {reason}")))?;
        Ok(instance)
    }

    async fn init(&self) -> Result<(Result<(), String>,), Ended> {
        let args = (self.code.config.clone(),);
        if let Running::Plain(guest, plain) = &self.running {
            call(guest, typed(plain.init.clone(), args, raw::init)).await
        } else if let Running::App(app) = &self.running
            && let Some(export) = app.program.init
        {
            app.call(export, args).await
        } else {
            Ok((Ok(()),))
        }
    }

    /// Delivers events in order, and counts the completed ones in `done`. Stops at the first other result, or when the
    /// batch runs out of time.
    ///
    /// The inner error comes from the guest. An outer error poisons the instance.
    pub(crate) async fn on_events(
        &self,
        letters: Vec<Arc<Letter>>,
        done: Arc<AtomicUsize>,
    ) -> Result<Result<Handled, String>> {
        if let Running::Plain(guest, plain) = &self.running
            && let Some(export) = plain.on_event.clone()
        {
            let run = batch(export, *self.code.limits(), letters, done);
            self.within("on-event", Duration::MAX, call(guest, run)).await
        } else if let Running::App(app) = &self.running
            && let Some(export) = app.program.on_event
            && let Some(letter) = letters.first()
        {
            let event = (letter.topic().to_owned(), letter.payload.clone());
            let (answer,): (Result<Handled, String>,) =
                self.within("on-event", Duration::MAX, app.call(export, event)).await?;
            done.store(usize::from(answer == Ok(Handled::Done)), Ordering::Relaxed);
            Ok(answer)
        } else {
            done.store(letters.len(), Ordering::Relaxed);
            Ok(Ok(Handled::Done))
        }
    }

    /// Runs one attempt at a job, and returns its result as JSON. The errors are those of [`Self::on_events`].
    pub(crate) async fn on_job(&self, job: Arc<Letter>) -> Result<Result<String, String>> {
        self.calls.answer.lock().take();
        loop {
            match self.on_events(vec![Arc::clone(&job)], Arc::default()).await? {
                Ok(Handled::More) => sleep(STEP_PAUSE).await,
                Ok(Handled::Done) => {
                    return Ok(Ok(self.calls.answer.lock().take().unwrap_or_default()));
                }
                Err(reason) => return Ok(Err(reason)),
            }
        }
    }

    /// Calls `cleanup` and drops the instance, so no guest code runs afterwards.
    pub(crate) async fn clean_up(self, shared_state: &SharedState) {
        let cleanup = async {
            if let Running::Plain(guest, plain) = &self.running
                && let Some(export) = plain.cleanup.clone()
            {
                call(guest, typed(export, (), raw::clean_up)).await
            } else if let Running::App(app) = &self.running
                && let Some(export) = app.program.cleanup
            {
                app.call(export, ()).await
            } else {
                Ok(())
            }
        };
        if let Err(error) = self.within("cleanup", DRAIN_MAX, cleanup).await {
            shared_state.note(Level::Warn, &error.message);
        }
    }

    /// Waits for the `answer` of the export `name`, for `most` or the manifest's limit, whichever is shorter.
    async fn within<R>(
        &self,
        name: &str,
        most: Duration,
        answer: impl Future<Output = Result<R, Ended>>,
    ) -> Result<R> {
        let wall = Duration::from_millis(self.code.limits().wall_ms_max.into());
        let reason = match timeout(wall.min(most), answer).await {
            Ok(Ok(result)) => return Ok(result),
            Ok(Err(ended)) => ended.to_string(),
            Err(_) if most < wall => Ended::Late(most).to_string(),
            Err(_) => format!("{} (limits.wall_ms_max)", Ended::Late(wall)),
        };
        Err(Error::guest_failed(format!("{name}: {reason}")))
    }
}

fn bounds(limits: &Limits) -> Bounds {
    let memory_bytes_max = limits.memory_bytes_max as usize;
    Bounds {
        memory_bytes_max,
        // Each string passed to `call` may be as large as the memory. An oversized payload must be an error, not a
        // trap.
        transfer_bytes_max: memory_bytes_max.saturating_mul(4),
        cpu_max: Some(Duration::from_millis(limits.cpu_ms_max.into())),
        // A guest that keeps a core busy yields even to the node's own background work.
        eager_niceness: althing_realm::background::niceness().saturating_mul(2),
    }
}

async fn call<R: Send + 'static>(guest: &Guest<Gate>, run: impl Run<Gate, R>) -> Result<R, Ended> {
    let (done, answer) = oneshot::channel();
    guest.send(run, move |result| drop(done.send(result)));
    answer.await.unwrap_or(Err(Ended::Gone))
}

fn batch(
    export: Export,
    limits: Limits,
    letters: Vec<Arc<Letter>>,
    done: Arc<AtomicUsize>,
) -> impl Run<Gate, Result<Handled, String>> {
    let tightest = Duration::from_millis(limits.cpu_ms_max.min(limits.wall_ms_max).into());
    let span = BATCH_MAX.min(tightest / BATCH_SHARE);
    move |store: &mut Store<State<Gate>>, instance: &component::Instance| {
        let on_event = match export {
            Export::Component(index) => Some(instance.get_typed_func(&mut *store, index)?),
            Export::Raw(_) => None,
        };
        let begun = Instant::now();
        for letter in &letters {
            let event = (letter.topic(), letter.payload.as_str());
            let answer = match &on_event {
                Some(on_event) => on_event.call(&mut *store, event)?,
                None => (raw::on_event(store.as_context_mut(), event)?,),
            };
            match answer {
                (Ok(Handled::Done),) => done.fetch_add(1, Ordering::Relaxed),
                (answer,) => return Ok(answer),
            };
            if begun.elapsed() >= span {
                break;
            }
        }
        Ok(Ok(Handled::Done))
    }
}

fn typed<A, R>(export: Export, args: A, raw: raw::Call<A, R>) -> impl Run<Gate, R>
where
    A: ComponentNamedList + Lower + Send + 'static,
    R: ComponentNamedList + Lift + Send + 'static,
{
    move |store, instance| match export {
        Export::Component(index) => instance.get_typed_func(&mut *store, index)?.call(store, args),
        Export::Raw(module) => raw(store.as_context_mut(), &module, args),
    }
}
