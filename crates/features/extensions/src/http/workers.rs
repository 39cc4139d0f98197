//! The threads of one app. Each app has its own, so the kernel shares the processors fairly however one of them behaves.

use althing_protocol::{Error, Result};
use althing_realm::background::yield_to_others;
use rustix::time::{ClockId, clock_gettime};
use std::{future::poll_fn, pin::pin, task::Poll, time::Duration};
use tokio::{
    runtime::{Builder, Handle, Runtime},
    task::JoinHandle,
};

pub(super) struct Workers {
    handle: Handle,
    /// `None` only while dropping.
    runtime: Option<Runtime>,
}

impl Workers {
    pub(super) fn start(threads: usize) -> Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(threads)
            .thread_name("althing-app")
            .on_thread_start(yield_to_others)
            .enable_time()
            .build()
            .map_err(|error| {
                Error::unavailable(format!("cannot start threads for an app: {error}"))
            })?;
        Ok(Self { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }

    pub(super) fn spawn<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> JoinHandle<T> {
        self.handle.spawn(task)
    }
}

impl Drop for Workers {
    /// Does not wait for the threads, since it may be running on one of them.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Runs a guest's `call` until it has used `cpu_ms_max`. Guests share threads, so each poll is measured by itself.
pub(super) async fn metered<T>(
    cpu_ms_max: u32,
    call: impl Future<Output = wasmtime::Result<T>>,
) -> wasmtime::Result<T> {
    let mut call = pin!(call);
    let mut used = Duration::ZERO;
    poll_fn(|context| {
        let before = cpu_time_of_thread();
        if let Poll::Ready(result) = call.as_mut().poll(context) {
            return Poll::Ready(result);
        }
        used += cpu_time_of_thread().saturating_sub(before);
        if used <= Duration::from_millis(cpu_ms_max.into()) {
            return Poll::Pending;
        }
        Poll::Ready(Err(wasmtime::format_err!(
            "computed for more than {cpu_ms_max} ms (limits.cpu_ms_max)"
        )))
    })
    .await
}

fn cpu_time_of_thread() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
