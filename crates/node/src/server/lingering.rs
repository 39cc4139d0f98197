//! The body of a request, as a stream for capsules.

use althing_protocol::Error;
use axum::body::{Body, BodyDataStream};
use futures::{StreamExt, TryStreamExt, future, stream};
use std::time::Duration;

/// After a refusal, the node reads the rest of the body for this long.
const LINGER: Duration = Duration::from_secs(2);

/// A body that is drained after a refusal. Closing a socket with unread bytes would lose the error response.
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
