//! The smallest axum app. It imports no draft interface, so any `wasi:http` host can run it.

use axum::{Router, response::Html, routing::get};

#[wstd_axum::http_server]
fn main() -> Router {
    Router::new().route("/", get(Html("<h1>Hello from axum</h1>")))
}
