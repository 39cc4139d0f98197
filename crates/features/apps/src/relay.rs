//! Passes an admitted request to its app, and breaks it off if the sender loses access.

use crate::limits::RECHECK_INTERVAL;
use althing_extensions::{Extensions, Sender};
use althing_protocol::{BEARER_PREFIX, Error, Result};
use axum::BoxError;
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Uri, header};
use axum::response::Response;
use futures::{FutureExt as _, future::BoxFuture};
use http_body::{Body as StreamingBody, Frame, SizeHint};
use http_body_util::BodyExt as _;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::time::sleep;

/// A sender's continuing right to use an app.
pub(crate) trait Access: Send + Sync {
    /// Checks what this node has in memory. Runs before each piece of the response.
    fn check(&self) -> Result<()>;

    /// Checks the stored cookie or secret against the newest state.
    fn confirm(&self) -> BoxFuture<'_, Result<()>>;
}

/// Runs `request`, which has an absolute URI.
pub(crate) async fn ask_app(
    extensions: &Arc<Extensions>,
    app: &str,
    sender: Sender,
    mut request: Request,
) -> Response {
    remove_tokens(request.headers_mut());
    let request = request.map(|body| body.map_err(axum::Error::into_inner).boxed_unsync());
    extensions.serve(app, sender, request).await.map(Body::new)
}

/// Waits for `response`, and passes on its body, for as long as `access` lasts.
pub(crate) async fn relay(
    access: Arc<dyn Access>,
    response: impl Future<Output = Result<Response>>,
) -> Result<Response> {
    access.check()?;
    let mut lost = until_lost(Arc::clone(&access)).boxed();
    let response = tokio::select! {
        biased;
        response = response => response?,
        error = &mut lost => return Err(error),
    };
    access.check()?;
    Ok(response.map(|body| Body::new(Guarded { body, access, lost: Some(lost) })))
}

/// The URI that the app sees.
pub(crate) fn absolute_uri(origin: &str, path: &str, query: Option<&str>) -> Result<Uri> {
    let query = query.map(|query| format!("?{query}")).unwrap_or_default();
    let uri = format!("{origin}{path}{query}").parse::<Uri>().ok();
    uri.filter(|_| path.starts_with('/'))
        .ok_or_else(|| Error::invalid("the address is malformed; check its host and path"))
}

/// Keeps the header lines for which `keep` is true.
pub(crate) fn retain(headers: &mut HeaderMap, keep: impl Fn(&HeaderName, &HeaderValue) -> bool) {
    if headers.iter().all(|(name, value)| keep(name, value)) {
        return;
    }
    let kept = headers.iter().filter(|(name, value)| keep(name, value));
    *headers = kept.map(|(name, value)| (name.clone(), value.clone())).collect();
}

/// Whether `value` contains `text`.
pub(crate) fn contains(value: &HeaderValue, text: &str) -> bool {
    String::from_utf8_lossy(value.as_bytes()).contains(text)
}

/// A client of the API may send its token out of habit. Other credentials are meant for the app.
fn remove_tokens(headers: &mut HeaderMap) {
    retain(headers, |name, value| match name.as_str() {
        "authorization" => !contains(value, BEARER_PREFIX),
        _ => *name != header::PROXY_AUTHORIZATION,
    });
}

async fn until_lost(access: Arc<dyn Access>) -> Error {
    loop {
        sleep(RECHECK_INTERVAL).await;
        if let Err(error) = access.confirm().await.and_then(|()| access.check()) {
            return error;
        }
    }
}

/// A response body that fails once its reader has lost access.
struct Guarded {
    body: Body,
    access: Arc<dyn Access>,
    /// `None` after it has completed.
    lost: Option<BoxFuture<'static, Error>>,
}

impl StreamingBody for Guarded {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let this = self.get_mut();
        let Some(lost) = &mut this.lost else { return Poll::Ready(None) };
        if let Poll::Ready(error) = lost.poll_unpin(context) {
            this.lost = None;
            return Poll::Ready(Some(Err(error.into())));
        }
        Poll::Ready(match ready!(Pin::new(&mut this.body).poll_frame(context)) {
            // Trailers would bypass the rules for headers.
            Some(Ok(frame)) if frame.is_trailers() => None,
            Some(Ok(frame)) => Some(this.access.check().map(|()| frame).map_err(BoxError::from)),
            end => end.map(|failed| failed.map_err(axum::Error::into_inner)),
        })
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use futures::{StreamExt as _, future, stream};
    use http_body_util::StreamBody;
    use std::sync::atomic::{AtomicBool, Ordering};

    /// Parses lines like `name: value`.
    pub(crate) fn headers(lines: &[&str]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for line in lines {
            let (name, value) = line.split_once(": ").unwrap();
            headers.append(
                name.parse::<HeaderName>().unwrap(),
                HeaderValue::from_bytes(value.as_bytes()).unwrap(),
            );
        }
        headers
    }

    #[derive(Default)]
    struct Switches {
        is_revoked: AtomicBool,
        is_cut_off: AtomicBool,
    }

    fn fail_if(switch: &AtomicBool) -> Result<()> {
        if switch.load(Ordering::Relaxed) { Err(Error::denied("out")) } else { Ok(()) }
    }

    impl Access for Switches {
        fn check(&self) -> Result<()> {
            fail_if(&self.is_revoked)
        }

        fn confirm(&self) -> BoxFuture<'_, Result<()>> {
            future::ready(fail_if(&self.is_cut_off)).boxed()
        }
    }

    /// A stream that falls silent after `count` events.
    fn events(count: usize, access: Arc<dyn Access>) -> Guarded {
        let event = || Ok::<_, BoxError>(Frame::data(Bytes::from_static(b"event")));
        let frames = stream::repeat_with(event).take(count).chain(stream::pending());
        let lost = Some(until_lost(Arc::clone(&access)).boxed());
        Guarded { body: Body::new(StreamBody::new(frames)), access, lost }
    }

    #[tokio::test]
    async fn no_event_follows_a_revocation() {
        let switches = Arc::new(Switches::default());
        let mut body = events(2, switches.clone());
        assert!(body.frame().await.unwrap().is_ok());
        switches.is_revoked.store(true, Ordering::Relaxed);
        assert!(body.frame().await.unwrap().is_err());
    }

    #[tokio::test]
    async fn a_silent_stream_ends_when_access_cannot_be_confirmed() {
        let switches = Switches { is_cut_off: true.into(), ..Switches::default() };
        assert!(events(0, Arc::new(switches)).frame().await.unwrap().is_err());
    }

    #[test]
    fn only_tokens_of_the_realm_are_removed() {
        let mut sent = headers(&["authorization: bearer althing_abc", "authorization: Basic YTpi"]);
        remove_tokens(&mut sent);
        assert_eq!(sent, headers(&["authorization: Basic YTpi"]));
    }
}
