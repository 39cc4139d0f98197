//! An ordinary axum app, with a route for each thing that the tests ask of a `wasi:http` host.

mod data;
mod faults;

use axum::{
    Json, Router,
    body::Body,
    extract::{Path, Request},
    http::{HeaderMap, StatusCode, header},
    response::{Html, IntoResponse, Response},
    routing::{any, get, post},
};
use futures_lite::{StreamExt as _, stream};
use std::{
    collections::BTreeMap,
    convert::Infallible,
    fmt::Debug,
    sync::atomic::{AtomicU32, Ordering},
};

wit_bindgen::generate!({ path: "../wit", world: "data", generate_all });

/// An error from the host. The host never answers with this status, so tests can tell whose answer they have.
struct HostError(String);

impl<E: Debug> From<E> for HostError {
    fn from(error: E) -> Self {
        Self(format!("{error:?}"))
    }
}

impl IntoResponse for HostError {
    fn into_response(self) -> Response {
        (StatusCode::FAILED_DEPENDENCY, self.0).into_response()
    }
}

type Outcome<T> = Result<T, HostError>;

#[wstd_axum::http_server]
fn main() -> Router {
    let router = Router::new()
        .route("/", get(Html("<h1>Hello from axum</h1>")))
        .route("/served", get(served))
        .route("/echo", post(async |body: Body| body))
        .route("/length", post(length))
        .route("/zeros/{kibibytes}", get(zeros))
        .route("/seen", any(seen))
        .route("/set-cookie", post(async |cookie: String| [(header::SET_COOKIE, cookie)]))
        .route("/fetch", post(fetch))
        .fallback((StatusCode::NOT_FOUND, "axum has no such route"));
    faults::add_routes(data::add_routes(router))
}

/// The number of requests that this instance has served.
async fn served() -> String {
    static SERVED: AtomicU32 = AtomicU32::new(0);
    (SERVED.fetch_add(1, Ordering::Relaxed) + 1).to_string()
}

/// Reads the body without keeping it.
async fn length(body: Body) -> Outcome<String> {
    let mut chunks = body.into_data_stream();
    let mut length = 0_u64;
    while let Some(chunk) = chunks.next().await {
        length += chunk?.len() as u64;
    }
    Ok(length.to_string())
}

async fn zeros(Path(kibibytes): Path<usize>) -> Body {
    Body::from_stream(stream::repeat(Ok::<_, Infallible>(&[0_u8; 1024][..])).take(kibibytes))
}

/// The request's headers, with its method and URI as `:method` and `:uri`.
async fn seen(request: Request) -> Json<BTreeMap<String, Vec<String>>> {
    let mut seen = values_by_name(request.headers());
    seen.insert(":method".into(), vec![request.method().to_string()]);
    seen.insert(":uri".into(), vec![request.uri().to_string()]);
    Json(seen)
}

fn values_by_name(headers: &HeaderMap) -> BTreeMap<String, Vec<String>> {
    let mut values = BTreeMap::<_, Vec<_>>::new();
    for (name, value) in headers {
        let text = String::from_utf8_lossy(value.as_bytes()).into_owned();
        values.entry(name.to_string()).or_default().push(text);
    }
    values
}

/// Gets `url`, and passes on the status and the body.
async fn fetch(url: String) -> Outcome<(StatusCode, Body)> {
    // wstd's client is not `Send`, which axum demands of a handler, so it runs as a separate task.
    let task = wstd::runtime::spawn(async {
        let request = wstd::http::Request::get(url).body(wstd::http::Body::empty())?;
        let response = wstd::http::Client::new().send(request).await?;
        Ok((response.status(), Body::new(response.into_body().into_boxed_body())))
    });
    task.await
}
