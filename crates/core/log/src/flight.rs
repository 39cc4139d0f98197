//! Flow control for pipelined requests.

use futures::{Stream, StreamExt};
use std::collections::VecDeque;
use std::ops::Deref;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

/// Maximum number of in-flight requests per exchange, on both the sending and the receiving side.
pub(crate) const REQUESTS_MAX: usize = 64;
/// In-flight size at which new requests are paused. The last request accepted may exceed it.
pub(crate) const BYTES_MAX: usize = 8 << 20;

/// A request source with backpressure. Shared by the request sender and the response reader, which may be different
/// tasks.
pub(crate) struct Flight<S, V>(Mutex<State<S, V>>);

struct State<S, V> {
    /// The request stream, or `None` once it has ended or been cancelled.
    source: Option<S>,
    /// The size and the caller's value of each unanswered request.
    open: VecDeque<(usize, V)>,
    bytes: usize,
    /// Whether taking requests is paused.
    is_held: bool,
    /// Wakes the task that waits for the next request.
    waker: Option<Waker>,
}

impl<S, V> Flight<S, V> {
    pub(crate) fn new(source: S) -> Arc<Self> {
        let open = VecDeque::new();
        let state = State { source: Some(source), open, bytes: 0, is_held: false, waker: None };
        Arc::new(Self(Mutex::new(state)))
    }

    fn state(&self) -> MutexGuard<'_, State<S, V>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks the oldest request as answered, and returns its value.
    pub(crate) fn land(&self) -> Option<V> {
        let value = self.land_and_hold();
        self.release();
        value
    }

    /// Like `land`, but takes no further request until [`release`](Self::release).
    pub(crate) fn land_and_hold(&self) -> Option<V> {
        let mut state = self.state();
        state.is_held = true;
        let (bytes, value) = state.open.pop_front()?;
        state.bytes -= bytes;
        Some(value)
    }

    /// Resumes taking requests.
    pub(crate) fn release(&self) {
        let mut state = self.state();
        state.is_held = false;
        if let Some(waker) = state.waker.take() {
            waker.wake();
        }
    }

    /// Calls `look` with the value of the oldest in-flight request.
    pub(crate) fn oldest<U>(&self, look: impl FnOnce(&V) -> U) -> Option<U> {
        self.state().open.front().map(|(_, value)| look(value))
    }

    /// Returns whether the source has ended and no requests are in flight.
    pub(crate) fn is_over(&self) -> bool {
        let state = self.state();
        state.source.is_none() && state.open.is_empty()
    }

    /// Drops the source at once, even if another task holds the stream of requests.
    fn cut(&self) {
        let mut state = self.state();
        let source = state.source.take();
        let waker = state.waker.take();
        drop(state);
        drop(source);
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

impl<S: Stream + Unpin, V> Flight<S, V> {
    /// Polls for the next request if the in-flight limits allow it. `launch` returns the output, its size and a value
    /// to keep until the response, or `None` to end the stream.
    pub(crate) fn poll_next<O>(
        &self,
        cx: &mut Context<'_>,
        launch: impl FnOnce(S::Item) -> Option<(O, usize, V)>,
    ) -> Poll<Option<O>> {
        let mut state = self.state();
        let State { source, open, bytes, is_held, waker } = &mut *state;
        let Some(taken) = source else { return Poll::Ready(None) };
        // Store the waker also while waiting for the source, because `cut` must wake this task.
        *waker = Some(cx.waker().clone());
        if *is_held || open.len() >= REQUESTS_MAX || *bytes >= BYTES_MAX {
            return Poll::Pending;
        }
        let Poll::Ready(item) = taken.poll_next_unpin(cx) else { return Poll::Pending };
        let Some((out, size, value)) = item.and_then(launch) else {
            *source = None;
            return Poll::Ready(None);
        };
        open.push_back((size, value));
        *bytes += size;
        Poll::Ready(Some(out))
    }
}

/// Guard held by the response reader. Dropping it ends the request stream.
pub(crate) struct FlightGuard<S, V>(pub(crate) Arc<Flight<S, V>>);

impl<S, V> Deref for FlightGuard<S, V> {
    type Target = Flight<S, V>;

    fn deref(&self) -> &Flight<S, V> {
        &self.0
    }
}

impl<S, V> Drop for FlightGuard<S, V> {
    fn drop(&mut self) {
        self.0.cut();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use futures::stream;
    use std::future::poll_fn;

    fn next<S: Stream<Item = usize> + Unpin>(flight: &Flight<S, usize>) -> Option<Option<usize>> {
        poll_fn(|cx| flight.poll_next(cx, |size| (size > 0).then_some((size, size, size))))
            .now_or_never()
    }

    #[test]
    fn in_flight_requests_are_limited() {
        let flight = Flight::new(stream::repeat(1));
        for _ in 0..REQUESTS_MAX {
            assert_eq!(next(&flight), Some(Some(1)));
        }
        assert_eq!(next(&flight), None);
        assert_eq!(flight.land(), Some(1));
        assert_eq!(next(&flight), Some(Some(1)));
        assert_eq!(next(&flight), None);
    }

    #[test]
    fn no_request_is_taken_while_paused() {
        let flight = Flight::new(stream::repeat(1));
        assert_eq!((next(&flight), next(&flight)), (Some(Some(1)), Some(Some(1))));
        assert_eq!(flight.land_and_hold(), Some(1));
        assert_eq!((next(&flight), flight.oldest(|size| *size)), (None, Some(1)));
        flight.release();
        assert_eq!(next(&flight), Some(Some(1)));
        assert_eq!(flight.land(), Some(1));
        assert_eq!(next(&flight), Some(Some(1)));
    }

    #[test]
    fn a_large_request_blocks_further_requests() {
        let flight = Flight::new(stream::iter([3 * BYTES_MAX, 1, 2]));
        assert_eq!(next(&flight), Some(Some(3 * BYTES_MAX)));
        assert_eq!(next(&flight), None);
        flight.land().unwrap();
        assert_eq!((next(&flight), next(&flight)), (Some(Some(1)), Some(Some(2))));
        assert_eq!(flight.oldest(|size| *size), Some(1));
        assert_eq!(next(&flight), Some(None));
        assert!(!flight.is_over());
        assert_eq!((flight.land(), flight.land(), flight.land()), (Some(1), Some(2), None));
        assert!(flight.is_over());
    }

    #[test]
    fn rejected_request_ends_the_stream() {
        let flight = Flight::new(stream::iter([1, 0, 2]));
        assert_eq!(next(&flight), Some(Some(1)));
        assert_eq!(next(&flight), Some(None));
        assert_eq!(next(&flight), Some(None));
    }

    #[tokio::test]
    async fn dropping_the_reader_drops_the_source_and_wakes_the_sender() {
        let alive = Arc::new(());
        let held = alive.clone();
        let source = stream::pending::<usize>().map(move |size| {
            let _ = &held;
            size
        });
        let flight = Flight::new(source);
        let landing = FlightGuard(flight.clone());
        let taking = tokio::spawn(async move {
            poll_fn(|cx| flight.poll_next(cx, |size| Some((size, size, ())))).await
        });
        tokio::task::yield_now().await;
        drop(landing);
        assert_eq!(Arc::strong_count(&alive), 1);
        assert_eq!(taking.await.unwrap(), None);
    }
}
