//! Task spawning wrappers that reduce code size.
//!
//! tokio monomorphises its task code for each future or closure type. These functions erase the type by boxing.

use althing_protocol::Error;
use futures::{FutureExt as _, future::BoxFuture};
use std::{
    any::Any,
    marker::PhantomData,
    panic::AssertUnwindSafe,
    pin::Pin,
    task::{Context, Poll},
};
use tokio::task::{JoinError, JoinHandle};

type AnyResult = Box<dyn Any + Send>;

/// As [`tokio::spawn`].
pub fn spawn<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn::<BoxFuture<'static, T>>(Box::pin(work))
}

/// Runs `work`, turning a panic into an error about `what`. Use it when parsing untrusted input.
pub async fn confined<T>(what: &str, work: impl Future<Output = T>) -> Result<T, Error> {
    let ended = AssertUnwindSafe(work).catch_unwind().await;
    ended.map_err(|_| Error::internal(format!("{what}: internal error; see its log")))
}

/// As [`tokio::task::spawn_blocking`].
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Blocking<T> {
    Blocking(start(Box::new(|| Box::new(work()))), PhantomData)
}

fn start(work: Box<dyn FnOnce() -> AnyResult + Send>) -> JoinHandle<AnyResult> {
    tokio::task::spawn_blocking(work)
}

/// The handle returned by [`spawn_blocking`]. Dropping it does not cancel the task.
#[derive(Debug)]
pub struct Blocking<T>(JoinHandle<AnyResult>, PhantomData<fn() -> T>);

impl<T: 'static> Future for Blocking<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.0.poll_unpin(context).map_ok(|result| match result.downcast() {
            Ok(result) => *result,
            Err(_) => unreachable!("`spawn_blocking` has boxed a result of this type"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_becomes_an_error() {
        let read = |bytes: &[u8]| confined("reader", async { bytes[0] }).now_or_never();
        assert_eq!(read(b""), Some(Err(Error::internal("reader: internal error; see its log"))));
        assert_eq!(read(b"a"), Some(Ok(b'a')));
    }
}
