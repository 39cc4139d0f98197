//! Why a request failed, and how much of that its sender is told.

use super::{HttpBody, bodies};
use althing_protocol::{Error, Kind};
use http::{HeaderValue, Response, StatusCode, header};

#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub(super) status: StatusCode,
    pub(super) reason: String,
    is_starting: bool,
}

impl Fault {
    pub(super) fn new(status: StatusCode, reason: impl Into<String>) -> Self {
        Self { status, reason: reason.into(), is_starting: false }
    }

    pub(super) fn of_app(reason: impl Into<String>) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, reason)
    }

    pub(super) fn unavailable(reason: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, reason)
    }

    /// Only for a request that has not reached the app, because its sender is told to repeat it.
    pub(super) fn starting() -> Self {
        Self { is_starting: true, ..Self::unavailable("this node is still compiling the app") }
    }

    /// Gives the reason only if the sender is at fault. Other reasons may quote private data.
    pub(super) fn response(&self, app: &str) -> Response<HttpBody> {
        let is_temporary =
            matches!(self.status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS);
        let text = if self.status.is_client_error() {
            format!("app {app}: {}\n", self.reason)
        } else if self.is_starting {
            format!(
                "The app {app} is still starting on this machine. Your request was not carried \
                 out; try again in a moment.\n"
            )
        } else {
            let state = if is_temporary { "is not available at the moment" } else { "has failed" };
            format!(
                "The app {app} {state}. Its owner can see why with `althing extension logs {app}`.\n"
            )
        };
        let mut response = Response::new(bodies::whole(text.into()));
        *response.status_mut() = self.status;
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        if is_temporary {
            headers.insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        match error.kind {
            Kind::Invalid | Kind::Internal => Self::of_app(error.message),
            _ => Self::unavailable(error.message),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::BodyExt as _;

    #[tokio::test]
    async fn only_a_starting_app_says_that_nothing_was_carried_out() {
        for (fault, expected) in
            [(Fault::starting(), true), (Fault::unavailable("was stopped"), false)]
        {
            let response = fault.response("warm");
            assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
            let body = response.into_body().collect().await.unwrap().to_bytes();
            assert_eq!(String::from_utf8_lossy(&body).contains("not carried out"), expected);
        }
    }
}
