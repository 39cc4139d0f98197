//! Limits the connections that apps hold, so that slow visitors leave room for the page and for other apps.

use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Notify;

/// Time for a refusal to be sent before its connection closes.
const LINGER: Duration = Duration::from_millis(100);

/// Counts connections by group: the visitors of an app, or its webhooks.
pub(super) struct AppConnections {
    total_max: usize,
    group_max: usize,
    counts: Mutex<HashMap<String, usize>>,
}

/// One connection. It counts from its first request to an app until it closes, since an idle one takes room too.
pub(super) struct Slot {
    all: Arc<AppConnections>,
    group: Mutex<Option<String>>,
    serves_node: AtomicBool,
    refused: Notify,
}

impl AppConnections {
    pub(super) fn new(connections_max: usize) -> Arc<Self> {
        Arc::new(Self {
            total_max: connections_max.div_ceil(2),
            group_max: connections_max.div_ceil(4),
            counts: Mutex::default(),
        })
    }

    pub(super) fn slot(self: &Arc<Self>) -> Arc<Slot> {
        Arc::new(Slot {
            all: Arc::clone(self),
            group: Mutex::default(),
            serves_node: AtomicBool::new(false),
            refused: Notify::new(),
        })
    }
}

impl Slot {
    /// Counts the connection for `group`, unless it is counted already.
    pub(super) fn claim(&self, group: &str) -> Result<()> {
        let mut claimed = self.group.lock();
        if claimed.is_some() {
            return Ok(());
        }
        let mut counts = self.all.counts.lock();
        if counts.values().sum::<usize>() >= self.all.total_max
            || counts.get(group).is_some_and(|count| *count >= self.all.group_max)
        {
            self.refused.notify_one();
            let error = Error::unavailable(
                "too many connections to apps are open; try again, or raise http.connections_max of the node",
            );
            return Err(error.retry_after_ms(1_000));
        }
        *counts.entry(group.to_owned()).or_default() += 1;
        *claimed = Some(group.to_owned());
        Ok(())
    }

    /// Notes a request for the page or the API. A proxy may send those over the same connection.
    pub(super) fn keep_open(&self) {
        self.serves_node.store(true, Ordering::Relaxed);
    }

    /// Completes when the connection should close, because all its requests were refused.
    pub(super) async fn turned_away(&self) {
        loop {
            self.refused.notified().await;
            tokio::time::sleep(LINGER).await;
            if !self.serves_node.load(Ordering::Relaxed) && self.group.lock().is_none() {
                return;
            }
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let Some(group) = self.group.get_mut().take() else { return };
        let mut counts = self.all.counts.lock();
        if let Some(count @ 2..) = counts.remove(&group) {
            counts.insert(group, count - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_app_gets_a_quarter_of_the_connections_and_all_apps_get_half() {
        let all = AppConnections::new(4);
        let [first, second, third] = [(); 3].map(|()| all.slot());
        first.claim("shop").unwrap();
        first.claim("shop").unwrap();
        assert!(second.claim("shop").is_err());
        second.claim("diary").unwrap();
        assert!(third.claim("chess").is_err());
        third.turned_away().await;
        drop(first);
        third.claim("shop").unwrap();
    }
}
