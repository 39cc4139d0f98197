//! Briefly caches the last parsed message, because callers fetch large attachments over many requests.

use althing_operations::task::spawn;
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

/// A mail may take 64 MiB, so it is evicted soon after its last use.
const LIFETIME: Duration = Duration::from_secs(10);

/// A single-entry cache, keyed by the version of the source data.
pub(super) struct Recent<T>(Arc<Mutex<Option<Entry<T>>>>);

struct Entry<T> {
    version: String,
    value: Arc<T>,
    _expiry: AbortOnDropHandle<()>,
}

impl<T: Send + Sync + 'static> Recent<T> {
    pub(super) fn new() -> Self {
        Self(Arc::default())
    }

    pub(super) fn get(&self, version: &str) -> Option<Arc<T>> {
        let slot = self.0.lock();
        slot.as_ref().filter(|entry| entry.version == version).map(|entry| Arc::clone(&entry.value))
    }

    pub(super) fn keep(&self, version: String, value: Arc<T>) {
        let slot = Arc::downgrade(&self.0);
        let expiry = spawn(async move {
            sleep(LIFETIME).await;
            if let Some(slot) = slot.upgrade() {
                *slot.lock() = None;
            }
        });
        *self.0.lock() = Some(Entry { version, value, _expiry: AbortOnDropHandle::new(expiry) });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_the_last_value_is_cached_until_it_expires() {
        let recent = Recent::new();
        recent.keep("first".into(), Arc::new(1));
        sleep(LIFETIME * 2 / 3).await;
        recent.keep("second".into(), Arc::new(2));
        assert_eq!(recent.get("first"), None);

        sleep(LIFETIME * 2 / 3).await;
        assert_eq!(recent.get("second"), Some(Arc::new(2)));
        sleep(LIFETIME).await;
        assert_eq!(recent.get("second"), None);
    }
}
