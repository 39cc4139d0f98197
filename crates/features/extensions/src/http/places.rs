//! Limits the requests that run at once: for a sender, for an app, and on the node.

use super::{Sender, fault::Fault};
use crate::limits::{
    APP_REQUESTS_MAX, NODE_REQUESTS_MAX, QUEUE_WAIT_MAX, SENDER_QUEUE_MAX, SENDER_REQUESTS_MAX,
};
use http::StatusCode;
use parking_lot::Mutex;
use std::{collections::HashMap, sync::Arc};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, timeout_at},
};

#[derive(PartialEq, Eq, Hash)]
enum Share {
    Sender { app: String, sender: Sender },
    App(String),
    Node,
}

/// The shares in use. Each running or waiting request holds a reference to its semaphores.
#[derive(Default)]
pub(crate) struct Places(Mutex<HashMap<Share, Arc<Semaphore>>>);

/// The right to run one instance.
pub(super) struct Place {
    _permits: [OwnedSemaphorePermit; 3],
}

impl Places {
    /// Waits briefly for a place. The narrowest share comes first, so a sender's backlog holds up nobody else.
    pub(super) async fn take(&self, app: &str, sender: Sender) -> Result<Place, Fault> {
        let deadline = Instant::now() + QUEUE_WAIT_MAX;
        let too_many = || {
            let reason = format!(
                "this sender already has {SENDER_REQUESTS_MAX} requests in progress; send fewer at once"
            );
            Fault::new(StatusCode::TOO_MANY_REQUESTS, reason)
        };
        let busy = |who: &str, count: usize| {
            Fault::unavailable(format!(
                "{who} is already serving {count} requests, which is the limit"
            ))
        };

        let own =
            self.semaphore(Share::Sender { app: app.to_owned(), sender }, SENDER_REQUESTS_MAX);
        let requests = Arc::strong_count(&own) - 1;
        if requests > SENDER_REQUESTS_MAX + SENDER_QUEUE_MAX {
            return Err(too_many());
        }
        let own = acquire(own, deadline).await.ok_or_else(too_many)?;
        let of_app = self.semaphore(Share::App(app.to_owned()), APP_REQUESTS_MAX);
        let of_app =
            acquire(of_app, deadline).await.ok_or_else(|| busy("the app", APP_REQUESTS_MAX))?;
        let of_node = self.semaphore(Share::Node, NODE_REQUESTS_MAX);
        let of_node =
            acquire(of_node, deadline).await.ok_or_else(|| busy("this node", NODE_REQUESTS_MAX))?;
        Ok(Place { _permits: [own, of_app, of_node] })
    }

    fn semaphore(&self, share: Share, places: usize) -> Arc<Semaphore> {
        let mut all = self.0.lock();
        if !all.contains_key(&share) {
            all.retain(|_, semaphore| Arc::strong_count(semaphore) > 1);
        }
        Arc::clone(all.entry(share).or_insert_with(|| Arc::new(Semaphore::new(places))))
    }
}

async fn acquire(semaphore: Arc<Semaphore>, deadline: Instant) -> Option<OwnedSemaphorePermit> {
    timeout_at(deadline, semaphore.acquire_owned()).await.ok()?.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hook(label: &str) -> Sender {
        Sender::Webhook { label: label.to_owned() }
    }

    /// Takes places until one is refused, and returns the status of that refusal.
    async fn fill(places: &Places, held: &mut Vec<Place>, app: &str, label: &str) -> StatusCode {
        loop {
            match places.take(app, hook(label)).await {
                Ok(place) => held.push(place),
                Err(fault) => return fault.status,
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_share_leaves_room_for_others_and_a_freed_place_goes_to_the_queue() {
        let places = Places::default();
        let mut held = Vec::new();
        assert_eq!(fill(&places, &mut held, "a", "one").await, 429);
        assert_eq!(held.len(), SENDER_REQUESTS_MAX);
        assert_eq!(fill(&places, &mut held, "a", "two").await, 503);
        assert_eq!(held.len(), APP_REQUESTS_MAX);
        for app in ["b", "c", "d", "e"] {
            fill(&places, &mut held, app, "one").await;
        }
        assert_eq!(held.len(), NODE_REQUESTS_MAX);

        let mut waiting = Box::pin(places.take("f", hook("one")));
        assert!(futures::poll!(&mut waiting).is_pending());
        held.pop();
        assert!(waiting.await.is_ok());
    }
}
