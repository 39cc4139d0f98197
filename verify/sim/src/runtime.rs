//! The async runtime of the simulated nodes: tokio, with seeded randomness.
//!
//! Three nondeterministic parts of tokio are replaced. Its watch channel wakes waiters in an order seeded by the
//! operating system. Blocking work runs on threads. And at shutdown, tasks are dropped in an order that depends on how
//! many the process had before, which changed the order in which a crash closed connections. Without these, a seed
//! reproduces its run with no compiler flag.

use crate::watch::FifoWatch;
use openraft_rt::deterministic_rng::DeterministicRng;
use openraft_rt::{AsyncRuntime, OptionalSend};
use openraft_rt_tokio::TokioRuntime;
use std::future::Future;
use std::io;
use std::time::Duration;
use tokio::task::LocalSet;

/// The async runtime for simulated nodes.
pub(crate) type Runtime = DeterministicRng<OneThread>;

/// A Tokio runtime confined to turmoil's thread.
#[derive(Debug)]
pub(crate) struct OneThread(TokioRuntime);

impl AsyncRuntime for OneThread {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type Instant = <TokioRuntime as AsyncRuntime>::Instant;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> =
        <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Watch = FifoWatch;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        tokio::task::spawn_local(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Self(TokioRuntime::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        let tasks = LocalSet::new();
        self.0.block_on(tasks.run_until(future))
    }

    /// Runs inline, because simulated disks do not block.
    fn spawn_blocking<F, T>(f: F) -> impl Future<Output = io::Result<T>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        std::future::ready(Ok(f()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft_rt::testing::Suite;
    use std::sync::mpsc::{Sender, channel};

    #[test]
    fn passes_the_runtime_test_suite() {
        Suite::<OneThread>::test_all();
    }

    /// Sends its number when dropped.
    struct SendOnDrop(usize, Sender<usize>);

    impl Drop for SendOnDrop {
        fn drop(&mut self) {
            let _ = self.1.send(self.0);
        }
    }

    #[test]
    fn cancelled_tasks_are_dropped_in_a_fixed_order() {
        let order = |tasks_before: usize| {
            let (sender, gone) = channel();
            OneThread::new(1).block_on(async {
                for _ in 0..tasks_before {
                    drop(OneThread::spawn(std::future::ready(())).await);
                }
                for number in 0..8 {
                    let goes = SendOnDrop(number, sender.clone());
                    drop(OneThread::spawn(async move {
                        std::future::pending::<()>().await;
                        drop(goes);
                    }));
                }
            });
            drop(sender);
            gone.iter().collect::<Vec<_>>()
        };
        let first = order(0);
        assert_eq!(first.len(), 8);
        for tasks_before in 1..5 {
            assert_eq!(order(tasks_before), first, "{tasks_before}");
        }
    }
}
