//! Adapts a request body into a capsule upload stream.

use althing_protocol::Error;
use axum::body::{Body, BodyDataStream};
use futures::{StreamExt, TryStreamExt, future, stream};
use std::time::Duration;

/// How long to keep draining the body of a rejected request.
const LINGER: Duration = Duration::from_secs(2);

/// A request body that is drained if the request is rejected. Closing a socket with unread data would lose the error
/// response.
pub(super) struct Lingering(Option<BodyDataStream>);

impl Lingering {
    pub(super) fn of(body: Body) -> althing_capsules::Body {
        let next = |mut this: Self| async move {
            let piece = this.0.as_mut()?.next().await?;
            let broke = |error| Error::invalid(format!("body: broke off ({error}); send it again"));
            Some((piece.map_err(broke), this))
        };
        stream::unfold(Self(Some(body.into_data_stream())), next).boxed()
    }
}

impl Drop for Lingering {
    fn drop(&mut self) {
        if let (Some(rest), Ok(runtime)) = (self.0.take(), tokio::runtime::Handle::try_current()) {
            runtime.spawn(tokio::time::timeout(LINGER, rest.try_for_each(|_| future::ok(()))));
        }
    }
}
