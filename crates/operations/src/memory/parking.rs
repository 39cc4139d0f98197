//! Takes memory back from a stream whose reader has stalled. Such a stream is not polled, so it cannot let go by itself.

use crate::task::spawn;
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::{
    task::AbortHandle,
    time::{Instant, sleep},
};

/// Keeps a value between two uses, and drops it if the next use does not come in time.
pub struct Parking<T> {
    place: Arc<Mutex<Option<(T, Instant)>>>,
    watchdog: AbortHandle,
}

impl<T: Send + 'static> Parking<T> {
    /// Parks `value`. Once a value has been dropped, this parking is spent.
    pub fn new(value: T, patience: Duration) -> Self {
        let place = Arc::new(Mutex::new(Some((value, Instant::now()))));
        let watched = Arc::clone(&place);
        let watchdog = spawn(async move {
            let is_stale = |(_, since): &mut (T, Instant)| since.elapsed() >= patience;
            while watched.lock().take_if(is_stale).is_none() {
                sleep(patience / 2).await;
            }
        });
        Self { place, watchdog: watchdog.abort_handle() }
    }

    /// The value, unless it has waited too long.
    pub fn take(&self) -> Option<T> {
        self.place.lock().take().map(|(value, _)| value)
    }

    /// Parks the value again after its use.
    pub fn put_back(&self, value: T) {
        *self.place.lock() = Some((value, Instant::now()));
    }
}

impl<T> Drop for Parking<T> {
    fn drop(&mut self) {
        self.watchdog.abort();
        // The watchdog is dropped later, on the runtime.
        self.place.lock().take();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_value_stays_while_it_is_used_and_is_dropped_after_a_stall() {
        let patience = Duration::from_secs(2);
        let value = Arc::new(());
        let parking = Parking::new(Arc::clone(&value), patience);
        for _ in 0..10 {
            sleep(patience / 2).await;
            parking.put_back(parking.take().unwrap());
        }
        sleep(2 * patience).await;
        assert_eq!(Arc::strong_count(&value), 1);
        assert!(parking.take().is_none());
    }
}
