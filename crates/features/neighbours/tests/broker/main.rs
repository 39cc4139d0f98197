//! Credentials, webhooks and MQTT, with realms in this process and Debian's mosquitto on loopback.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod accounts;
mod credentials;
mod http;
mod inputs;
mod lease;
mod mosquitto;
mod node;
mod outputs;
mod provider;
mod troubles;
mod webhooks;

use std::time::{Duration, Instant};

/// Asks until the answer is `Some`.
async fn until<T>(what: &str, mut ask: impl AsyncFnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(answer) = ask().await {
            return answer;
        }
        assert!(begun.elapsed() < Duration::from_secs(90), "{what} did not come to pass");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
