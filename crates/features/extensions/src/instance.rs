//! Runs an extension instance on its own thread and calls its exports.

use crate::{
    Extensions,
    code::{Code, Export},
    gate::Gate,
    letter::Letter,
    limits::{DRAIN_MAX, INIT_MAX},
    raw,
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
use tokio::{sync::oneshot, time::timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use wasmtime::{
    AsContextMut, Store,
    component::{self, ComponentNamedList, ComponentType, Lift, Lower},
};

/// A batch shares one call's limits, so it ends after this time or after using 1/`BATCH_SHARE` of a limit.
const BATCH_MAX: Duration = Duration::from_millis(10);
const BATCH_SHARE: u32 = 100;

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
    guest: Guest<Gate>,
    _ends_calls: DropGuard,
}

impl Instance {
    pub(crate) async fn start(
        extensions: &Arc<Extensions>,
        shared_state: &Arc<SharedState>,
        code: Arc<Code>,
    ) -> Result<Self> {
        let memory_bytes_max = code.limits().memory_bytes_max as usize;
        let bounds = Bounds {
            memory_bytes_max,
            // Each string passed to `call` may be as large as the memory. An oversized payload must be an error, not a
            // trap.
            transfer_bytes_max: memory_bytes_max.saturating_mul(4),
            cpu_max: Some(Duration::from_millis(code.limits().cpu_ms_max.into())),
            // A guest that keeps a core busy yields even to the node's own background work.
            eager_niceness: althing_realm::background::niceness().saturating_mul(2),
        };
        let ended = CancellationToken::new();
        let gate = Gate::new(extensions, shared_state, &code, ended.clone());
        let guest =
            Guest::start(bounds, "althing-ext", &code.compiled.program, &shared_state.lines, gate)?;
        let init = code.compiled.init.clone();
        let config = code.config.clone();
        let instance = Self { code, guest, _ends_calls: ended.drop_guard() };
        let (started,): (Result<(), String>,) =
            instance.run("init", INIT_MAX, typed(init, (config,), raw::init)).await?;
        started.map_err(|reason| Error::guest_failed(format!("init: {reason}")))?;
        Ok(instance)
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
        let Some(export) = self.code.compiled.on_event.clone() else {
            done.store(letters.len(), Ordering::Relaxed);
            return Ok(Ok(Handled::Done));
        };
        let limits = self.code.limits();
        let tightest = Duration::from_millis(limits.cpu_ms_max.min(limits.wall_ms_max).into());
        let span = BATCH_MAX.min(tightest / BATCH_SHARE);
        let run = move |store: &mut Store<State<Gate>>, instance: &component::Instance| {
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
        };
        self.run("on-event", Duration::MAX, run).await
    }

    /// Calls `cleanup` and drops the instance, so no guest code runs afterwards.
    pub(crate) async fn clean_up(self, shared_state: &SharedState) {
        if let Some(export) = self.code.compiled.cleanup.clone()
            && let Err(error) =
                self.run("cleanup", DRAIN_MAX, typed(export, (), raw::clean_up)).await
        {
            shared_state.note(Level::Warn, &error.message);
        }
    }

    async fn run<R: Send + 'static>(
        &self,
        name: &str,
        most: Duration,
        run: impl Run<Gate, R>,
    ) -> Result<R> {
        let (done, answer) = oneshot::channel();
        self.guest.send(run, move |result| drop(done.send(result)));
        let wall = Duration::from_millis(self.code.limits().wall_ms_max.into());
        let reason = match timeout(wall.min(most), answer).await {
            Ok(Ok(Ok(result))) => return Ok(result),
            Ok(Ok(Err(ended))) => ended.to_string(),
            Ok(Err(_)) => Ended::Gone.to_string(),
            Err(_) if most < wall => Ended::Late(most).to_string(),
            Err(_) => format!("{} (limits.wall_ms_max)", Ended::Late(wall)),
        };
        Err(Error::guest_failed(format!("{name}: {reason}")))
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
