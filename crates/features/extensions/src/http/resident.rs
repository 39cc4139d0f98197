//! The lasting instance of an app, for `init`, events and schedules. It has the same imports as a request's instance,
//! and a thread to itself, so that visitors cannot hold up its events.

use super::{
    link::AppProgram,
    state::AppState,
    workers::{Workers, metered},
};
use crate::host_calls::HostCalls;
use althing_plugins::Ended;
use althing_protocol::{Error, Result};
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio_util::task::AbortOnDropHandle;
use wasmtime::{
    Store,
    component::{ComponentExportIndex, ComponentNamedList, Instance, Lift, Lower},
};

pub(crate) struct Resident {
    pub(crate) program: Arc<AppProgram>,
    guest: Arc<Mutex<ResidentGuest>>,
    workers: Workers,
}

struct ResidentGuest {
    store: Store<AppState>,
    /// Created by the first call, within that call's limits.
    instance: Option<Instance>,
}

impl Resident {
    pub(crate) fn start(program: &Arc<AppProgram>, calls: Arc<HostCalls>) -> Result<Self> {
        let store = AppState::store(program.linked.engine(), calls, Arc::default());
        let store = store.map_err(|error| Error::internal(error.to_string()))?;
        Ok(Self {
            program: Arc::clone(program),
            guest: Arc::new(Mutex::new(ResidentGuest { store, instance: None })),
            workers: Workers::start(1)?,
        })
    }

    /// Calls an export. After an error, or if the future is dropped, the instance is unusable.
    pub(crate) async fn call<A, R>(&self, export: ComponentExportIndex, args: A) -> Result<R, Ended>
    where
        A: ComponentNamedList + Lower + Send + 'static,
        R: ComponentNamedList + Lift + Send + 'static,
    {
        let program = Arc::clone(&self.program);
        let ticking = program.clock.start().map_err(|error| Ended::Failed(error.message))?;
        let mut guest = Arc::clone(&self.guest).lock_owned().await;
        let task = self.workers.spawn(async move {
            let _ticking = ticking;
            let ResidentGuest { store, instance } = &mut *guest;
            let cpu_ms_max = store.data().calls.code.limits().cpu_ms_max;
            let call = async {
                let instance = match *instance {
                    Some(instance) => instance,
                    None => {
                        let new = program.linked.instantiate_async(&mut *store).await?;
                        *instance.insert(new)
                    }
                };
                let function = instance.get_typed_func::<A, R>(&mut *store, export)?;
                function.call_async(&mut *store, args).await
            };
            let result = metered(cpu_ms_max, call).await;
            result.map_err(|error| Ended::Failed(store.data().reason(&error)))
        });
        AbortOnDropHandle::new(task).await.unwrap_or(Err(Ended::Gone))
    }
}
