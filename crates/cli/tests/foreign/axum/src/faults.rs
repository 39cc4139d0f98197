//! The ways in which an app can fail.

use axum::{
    Router,
    body::Body,
    routing::{get, post},
};
use futures_lite::StreamExt as _;
use std::{hint::black_box, thread, time::Duration};

pub fn add_routes(router: Router) -> Router {
    router
        .route("/loop", get(spin))
        .route("/trap", get(trap))
        .route("/trap-mid-body", post(trap_mid_body))
        .route("/grow", get(grow))
        .route("/never", get(never))
}

async fn spin() {
    println!("the probe loops");
    loop {
        black_box(());
    }
}

async fn trap() {
    panic!("the probe traps");
}

/// Echoes the body up to a `!`, so that the client decides when the trap comes.
async fn trap_mid_body(body: Body) -> Body {
    Body::from_stream(body.into_data_stream().inspect(|chunk| {
        assert!(!chunk.as_ref().is_ok_and(|bytes| bytes.contains(&b'!')), "the probe breaks off");
    }))
}

async fn grow() {
    loop {
        black_box(vec![1_u8; 1 << 20].leak());
    }
}

/// Waits inside the host, where no check in the guest's code can interrupt it.
async fn never() {
    println!("the probe sleeps");
    thread::sleep(Duration::from_secs(86_400));
}
