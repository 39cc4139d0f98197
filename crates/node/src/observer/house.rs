//! The status of the realm's machines, as reported by one of them.

use super::Observer;
use crate::house::{House, ObserverStatus};
use althing_client::Endpoint;
use althing_protocol::{Error, Result};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The delay before trying the next node.
const PAUSE: Duration = Duration::from_secs(1);
/// Read timeout. Nodes send a keep-alive comment at least every fifteen seconds.
const SILENCE_MAX: Duration = Duration::from_secs(40);
/// The maximum size of an event, in bytes.
const EVENT_BYTES_MAX: usize = 4 << 20;

/// Subscribes to status events, failing over from node to node.
pub(super) async fn run(observer: Arc<Observer>) {
    loop {
        for (node, _) in observer.nodes_to_ask() {
            if let Err(error) = listen(&observer, node).await {
                tracing::debug!(url = node.url, %error, "asking for the status of the realm's machines");
            }
            sleep(PAUSE).await;
        }
    }
}

async fn listen(observer: &Observer, node: &Endpoint) -> Result<()> {
    let mut body = node.get("/v1/live").await?;
    let mut buffer = Vec::new();
    loop {
        let piece = timeout(SILENCE_MAX, body.next()).await;
        let piece = piece.map_err(|_| Error::unavailable("it has stopped sending"))??;
        let Some(piece) = piece else { return Ok(()) };
        buffer.extend_from_slice(&piece);
        while let Some(end) = buffer.windows(2).position(|two| two == b"\n\n") {
            let event: Vec<u8> = buffer.drain(..end + 2).collect();
            if let Some(house) = house_in(&event)? {
                observer.told.lock().house = Some(house);
            }
        }
        if buffer.len() > EVENT_BYTES_MAX {
            return Err(Error::invalid("an event is too large"));
        }
    }
}

/// Parses the cluster status from a server-sent event, if present.
fn house_in(event: &[u8]) -> Result<Option<House>> {
    let text = std::str::from_utf8(event).map_err(|error| Error::invalid(error.to_string()))?;
    let field = |name: &str| {
        text.lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(':').map(str::trim_start))
    };
    let data = field("data").filter(|_| field("event") == Some("house"));
    let house = data.map(serde_json::from_str).transpose();
    house.map_err(|error| Error::invalid(format!("house: {error}")))
}

impl Observer {
    /// Returns the status last reported by a member, plus this observer's progress, or `None` before the first report.
    pub(crate) fn house(&self, index: u64) -> Option<House> {
        let told = self.told.lock();
        Some(told.house.clone()?.for_observer(&ObserverStatus {
            index,
            vouched_to: told.vouchers.vouched_to(self.nodes.len()),
            silent: told.heard.map(|heard| heard.elapsed()),
            source: told.source.map(|at| self.nodes[at].0.url.clone()),
            trouble: told.trouble.clone(),
        }))
    }
}
