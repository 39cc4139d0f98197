//! Runs guest queries on dedicated threads with enough stack for nested calls. The threads have low priority and never
//! outnumber the query instances, so queries cannot block writes.

use crate::{halt::internal, tasks::spawn_thread};
use althing_protocol::{Error, Result};
use althing_sandbox::{Deadline, limits::THREAD_STACK_BYTES};
use parking_lot::{Condvar, Mutex};
use std::{
    collections::VecDeque,
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// Maximum number of queued queries.
const WAITING_MAX: usize = 1_024;
/// Maximum number of query threads.
const THREADS_MAX: usize = 16;

/// The argument is the time that the job spent in the queue.
type Job = Box<dyn FnOnce(Duration) + Send>;

pub(crate) struct Queries {
    shared: Arc<Shared>,
    pub(crate) threads: usize,
    deadline_ms: u64,
}

#[derive(Default)]
struct Shared {
    waiting: Mutex<Waiting>,
    changed: Condvar,
}

#[derive(Default)]
struct Waiting {
    jobs: VecDeque<(Instant, Job)>,
    is_closed: bool,
}

impl Queries {
    /// Uses two threads for each processor, but no more than `instances` or `THREADS_MAX`.
    pub(crate) fn new(instances: u32, deadline_ms: u64) -> Self {
        let processors = thread::available_parallelism().map_or(1, usize::from);
        let threads = (2 * processors).min(THREADS_MAX).min(instances as usize).max(1);
        Self { shared: Arc::default(), threads, deadline_ms }
    }

    /// Starts the threads. They end once [`close`](Self::close) is called.
    pub(crate) fn start(&self) -> Result<Vec<JoinHandle<()>>> {
        let start = |number| {
            let shared = Arc::clone(&self.shared);
            spawn_thread(&format!("althing-query-{number}"), THREAD_STACK_BYTES, move || {
                shared.work()
            })
        };
        (0..self.threads).map(start).collect()
    }

    /// Rejects new and queued queries. Running queries continue until their deadline.
    pub(crate) fn close(&self) {
        let mut waiting = self.shared.waiting.lock();
        waiting.is_closed = true;
        waiting.jobs.clear();
        drop(waiting);
        self.shared.changed.notify_all();
    }

    pub(crate) fn waiting(&self) -> usize {
        self.shared.waiting.lock().jobs.len()
    }

    /// Runs `ask` on a query thread and returns its result. `ask` must honour its deadline, which starts when it runs.
    /// A query queued for longer than the timeout is rejected.
    ///
    /// # Errors
    /// `exhausted` if the queue is full or the wait timed out; `unavailable` on shutdown; or any error from `ask`.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        ask: impl FnOnce(Deadline) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (answer, answered) = oneshot::channel();
        let deadline_ms = self.deadline_ms;
        self.shared.push(Box::new(move |waited: Duration| {
            if answer.is_closed() {
                // The caller was cancelled.
                return;
            }
            let result = match waited.as_millis() > u128::from(deadline_ms) {
                true => Err(busy(&format!("this one waited {deadline_ms} ms for its turn"))),
                false => ask(Deadline::after_ms(deadline_ms)),
            };
            let _ = answer.send(result);
        }))?;
        let gone = |_| {
            Error::unavailable(
                "query: no answer, the realm is stopping or the query panicked; see the node's log",
            )
        };
        answered.await.map_err(gone)?
    }
}

fn busy(why: &str) -> Error {
    Error::exhausted(format!("queries: too many at once, {why}; try again shortly"))
        .retry_after_ms(100)
}

impl Shared {
    fn push(&self, job: Job) -> Result<()> {
        let mut waiting = self.waiting.lock();
        if waiting.is_closed {
            return Err(internal("query: the realm has ended"));
        }
        if waiting.jobs.len() >= WAITING_MAX {
            return Err(busy(&format!("{WAITING_MAX} are already waiting")));
        }
        waiting.jobs.push_back((Instant::now(), job));
        drop(waiting);
        self.changed.notify_one();
        Ok(())
    }

    fn work(&self) {
        crate::background::yield_to_others();
        loop {
            let mut waiting = self.waiting.lock();
            self.changed.wait_while(&mut waiting, |it| it.jobs.is_empty() && !it.is_closed);
            let Some((since, job)) = waiting.jobs.pop_front() else { return };
            drop(waiting);
            let run = std::panic::AssertUnwindSafe(|| job(since.elapsed()));
            // After a panic, the caller sees its channel close.
            if std::panic::catch_unwind(run).is_err() {
                tracing::error!("a query panicked, which is a bug");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use std::sync::mpsc;

    /// Creates a single-thread pool that is blocked until the returned sender is used.
    fn busy_one(
        runtime: &tokio::runtime::Runtime,
        deadline_ms: u64,
    ) -> (Arc<Queries>, mpsc::Sender<()>, Vec<JoinHandle<()>>) {
        let queries = Arc::new(Queries::new(1, deadline_ms));
        let threads = queries.start().unwrap();
        let (go, went) = mpsc::channel::<()>();
        let (begun, began) = mpsc::channel();
        let first = Arc::clone(&queries);
        let went = Arc::new(Mutex::new(went));
        runtime.spawn(async move {
            // Retry, because a short deadline may expire before the thread wakes up.
            loop {
                let begun = begun.clone();
                let went = Arc::clone(&went);
                let block = move |_| {
                    begun.send(()).unwrap();
                    let _ = went.lock().recv();
                    Ok(())
                };
                if first.run(block).await.is_ok() {
                    return;
                }
            }
        });
        began.recv().unwrap();
        (queries, go, threads)
    }

    #[test]
    fn the_queue_is_bounded_and_queries_that_wait_too_long_are_refused() {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let (queries, go, threads) = busy_one(&runtime, 1);
        let asked: Vec<_> = (0..WAITING_MAX)
            .map(|_| {
                let queries = Arc::clone(&queries);
                runtime.spawn(async move { queries.run(|_| Ok(())).await })
            })
            .collect();
        while queries.waiting() < WAITING_MAX {
            thread::yield_now();
        }
        let full = runtime.block_on(queries.run(|_| Ok(()))).unwrap_err();
        assert_eq!(full.kind, Kind::Exhausted);
        let last = Instant::now();
        while last.elapsed() < Duration::from_millis(3) {
            thread::yield_now();
        }
        drop(go);
        for asked in asked {
            let late = runtime.block_on(asked).unwrap().unwrap_err();
            assert!(late.message.contains("waited"), "{late}");
        }
        queries.close();
        threads.into_iter().for_each(|thread| thread.join().unwrap());
    }

    #[test]
    fn closing_refuses_waiting_queries_and_a_panic_fails_only_one_query() {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let (queries, go, threads) = busy_one(&runtime, 60_000);
        let waits = Arc::clone(&queries);
        let waits = runtime.spawn(async move { waits.run(|_| Ok(())).await });
        while queries.waiting() == 0 {
            thread::yield_now();
        }
        drop(go);
        runtime.block_on(waits).unwrap().unwrap();
        let panics = queries.run(|_| -> Result<()> { panic!("as a defect would") });
        assert_eq!(runtime.block_on(panics).unwrap_err().kind, Kind::Unavailable);
        runtime.block_on(queries.run(|_| Ok(()))).unwrap();
        queries.close();
        assert!(runtime.block_on(queries.run(|_| Ok(()))).is_err());
        threads.into_iter().for_each(|thread| thread.join().unwrap());
    }
}
