//! Keeps an app's running version loaded on each member, so that any of them can answer at once.

use super::{
    fault::Fault,
    link::AppProgram,
    memory::Growth,
    outage::Outage,
    pool::{Allocation, PooledProgram},
    workers::Workers,
};
use crate::{
    Extensions, StaticFiles,
    code::{Code, Compiled},
    limits::{ANSWER_WAIT_MAX, APP_THREADS_MAX},
    record::{Record, Version},
    shared_state::SharedState,
};
use althing_protocol::{Backoff, Error, Kind, Result};
use althing_realm::blocking;
use http::StatusCode;
use std::{sync::Arc, thread::available_parallelism, time::Duration};
use tokio::{select, sync::OnceCell, time::sleep};

/// The pauses between attempts to load. Members that store the component may still be starting.
const RETRY_FIRST: Duration = Duration::from_millis(250);
const RETRY_MAX: Duration = Duration::from_secs(5);
/// Failed attempts that are not reported yet, since a node that is starting often has some.
const QUIET_ATTEMPTS: u64 = 3;

/// What the requests of one run share.
pub(super) struct Served {
    /// Not the runner's copy, so that visitors cannot use up the calls and notices that events need.
    pub(super) code: Arc<Code>,
    program: Arc<AppProgram>,
    pooled: OnceCell<Option<PooledProgram>>,
    pub(super) files: StaticFiles,
    pub(super) growth: Arc<Growth>,
    workers: OnceCell<Workers>,
}

/// The result of the latest attempt to load a run.
pub(crate) struct Loaded {
    run: u64,
    served: Result<Arc<Served>>,
}

impl Served {
    async fn load(
        extensions: &Extensions,
        record: &Record,
        version: &Version,
    ) -> Result<Arc<Self>> {
        let (code, files) = Code::load_with_files(extensions, record, version).await?;
        let Compiled::App(program) = &code.compiled else {
            return Err(Error::internal("an app was linked as a plain extension"));
        };
        let program = Arc::clone(program);
        Ok(Arc::new(Self {
            code,
            program,
            pooled: OnceCell::new(),
            files,
            growth: Arc::default(),
            workers: OnceCell::new(),
        }))
    }

    /// Returns the running version, waiting while this member compiles it.
    pub(super) async fn of(shared_state: &SharedState) -> Result<Arc<Self>, Fault> {
        let mut changes = shared_state.loaded.subscribe();
        loop {
            if let Some(served) = Self::if_loaded(shared_state)? {
                return Ok(served);
            }
            select! {
                _ = changes.changed() => {}
                () = shared_state.ended.cancelled() => {
                    return Err(Fault::unavailable("the app was removed, or the node is shutting down"));
                }
                () = sleep(ANSWER_WAIT_MAX) => {
                    return Err(Fault::starting());
                }
            }
        }
    }

    fn if_loaded(shared_state: &SharedState) -> Result<Option<Arc<Self>>, Fault> {
        let record = shared_state.record();
        if !record.is_app() {
            return Err(not_installed());
        }
        if record.is_disabled {
            return Err(Fault::unavailable(format!(
                "the app is disabled; run: althing extension enable {}",
                shared_state.name
            )));
        }
        let loaded = shared_state.loaded.borrow();
        let current = loaded.as_ref().filter(|loaded| loaded.run == record.run);
        Ok(current.map(|loaded| loaded.served.clone()).transpose()?)
    }

    /// Starts the threads at the first request, so a member on standby has none.
    pub(super) async fn workers(&self) -> Result<&Workers> {
        let start = || async {
            Workers::start(available_parallelism().map_or(1, usize::from).min(APP_THREADS_MAX))
        };
        self.workers.get_or_try_init(start).await
    }

    /// Takes a slot of the pool if it can. The app joins the pool at its first request.
    pub(super) async fn allocate(&self, extensions: &Extensions) -> Allocation {
        let pooled = self.pooled.get_or_init(|| self.join_pool(extensions)).await;
        let slot = pooled.as_ref().and_then(PooledProgram::allocate);
        slot.unwrap_or_else(|| Allocation::on_demand(&self.program))
    }

    async fn join_pool(&self, extensions: &Extensions) -> Option<PooledProgram> {
        let engine = Arc::clone(extensions.engine.get()?);
        let pool = Arc::clone(&extensions.pool);
        let program = Arc::clone(&self.program);
        let linked = blocking(move || {
            pool.link(&engine, &program).map_err(|error| Error::internal(format!("{error:#}")))
        });
        let linked = linked.await;
        if let Err(error) = &linked {
            let app = &self.code.version.manifest.name;
            tracing::info!(%app, reason = %error.message, "an app runs without the instance pool");
        }
        linked.ok()
    }

    pub(super) fn body_bytes_max(&self) -> u64 {
        self.program.handler.map_or(u64::MAX, |handler| handler.body_bytes_max(self.code.limits()))
    }
}

pub(super) fn not_installed() -> Fault {
    Fault::new(StatusCode::NOT_FOUND, "no such app is installed; `althing app list` shows the apps")
}

/// Loads each run of an extension that is an app. Never returns.
pub(crate) async fn keep_loaded(extensions: Arc<Extensions>, shared_state: Arc<SharedState>) {
    loop {
        let record = shared_state.record();
        if let Some(version) = record.running().filter(|_| record.is_app()) {
            Box::pin(load_run(&extensions, &shared_state, &record, version)).await;
        }
        shared_state.replaced(record.run).await;
        shared_state.loaded.send_replace(None);
    }
}

async fn load_run(
    extensions: &Extensions,
    shared_state: &SharedState,
    record: &Record,
    version: &Version,
) {
    let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX);
    for attempt in 1_u64.. {
        let loading = shared_state.loading.lock().await;
        let served = Served::load(extensions, record, version).await;
        drop(loading);
        let is_final = served.as_ref().err().is_none_or(|error| error.kind == Kind::Invalid);
        let reason = served.as_ref().err().map(|error| error.message.clone());
        shared_state.loaded.send_replace(Some(Loaded { run: record.run, served }));
        let report = || Outage::report(extensions, &shared_state.name, record.run, reason.clone());
        let reported = async {
            // The next attempt repeats a report that fails. After the last one, this loop must.
            while report().await.is_err() && is_final {
                sleep(RETRY_MAX).await;
            }
        };
        if is_final || attempt > QUIET_ATTEMPTS {
            select! {
                () = reported => {}
                () = shared_state.replaced(record.run) => return,
            }
        }
        if is_final {
            return;
        }
        select! {
            () = sleep(backoff.pause()) => {}
            () = shared_state.replaced(record.run) => return,
        }
    }
}
