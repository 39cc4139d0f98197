//! The spoke's loop: pushes readings, and executes the commands in the responses.

mod hub;

pub use hub::{HubAddress, HubOptions};

use crate::commands::{self, ClaimedCommand, CommandStore, Obey, Report};
use crate::letter::{self, Answer, Delivery, HEAD_BYTES_MAX, Mark, ORDERS_MAX, Opened, PUSH, Push};
use crate::{Link, LinkState, grant_command, time_of_entry};
use althing_operations::text::on_one_line;
use althing_protocol::{Backoff, Error, Kind, Result};
use althing_readings::transfer::{Outbox, Packed, plain};
use althing_realm::now_us;
use hub::HubIdentity;
use parking_lot::Mutex;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};

/// Interval for polling commands when there are no readings to push.
const ASK_EVERY: Duration = Duration::from_secs(2);
/// The minimum time between wake-ups, however busy the log is.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Exponential backoff after a failure.
const RETRY: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(8));
/// Response timeouts for pushes without and with a payload.
const ANSWER_WAIT: [Duration; 2] = [Duration::from_secs(20), Duration::from_secs(300)];
/// Truncation limit for error responses, which are unsigned and so could be forged in transit.
const REASON_CHARS_MAX: usize = 600;

pub(crate) struct Spoke {
    store: CommandStore,
    options: HubOptions,
    /// The name of the machine.
    wish: String,
    obey: Option<Obey>,
    pub(crate) link: Arc<Mutex<Link>>,
    run: u64,
    sent_us: u64,
    /// Sent with every push until one is answered, so the hub never reissues a completed command.
    reports: Vec<Report>,
    retry: Backoff,
}

impl Spoke {
    pub(crate) fn new(
        store: CommandStore,
        options: HubOptions,
        name: &str,
        obey: Option<Obey>,
    ) -> Self {
        let link = Link {
            url: options.address.to_string(),
            name: plain(name),
            state: LinkState::Starting,
            since_us: now_us(),
            reason: None,
            command: None,
        };
        let link = Arc::new(Mutex::new(link));
        let wish = name.to_owned();
        let run = rand::random();
        let reports = Vec::new();
        Self { store, options, wish, obey, link, run, sent_us: 0, reports, retry: RETRY }
    }

    pub(crate) async fn run(&mut self) {
        loop {
            let Err(error) = self.push_loop().await;
            let is_away = matches!(error.kind, Kind::Unavailable | Kind::Internal);
            self.set_link_state(
                if is_away { LinkState::Away } else { LinkState::Refused },
                Some(error),
            );
            sleep(self.retry.pause()).await;
            // Recover in case the clock was far ahead and has since been corrected.
            self.sent_us = self.sent_us.min(now_us());
        }
    }

    /// Pushes until an error occurs. The first push is empty, so that readings only go to an authenticated hub.
    async fn push_loop(&mut self) -> Result<Infallible> {
        let hub = self.options.greet().await?;
        let mut mark = self.push(&hub, None, &[]).await?;
        let mut outbox = self.outbox(mark.as_ref()).await?;
        let mut applied = self.store.realm.applied();
        let mut due = Instant::now() + ASK_EVERY;
        loop {
            applied.mark_unchanged();
            let (delivery, bytes) = match outbox.next().await? {
                Some(packed) => (Some(self.delivery(mark.clone(), &packed).await), packed.bytes),
                None => {
                    self.set_link_state(LinkState::Delivered, None);
                    self.retry.reset();
                    if self.reports.is_empty() && Instant::now() < due {
                        sleep(POLL_INTERVAL).await;
                        drop(timeout_at(due, applied.changed()).await);
                        continue;
                    }
                    (None, Vec::new())
                }
            };
            let expected = delivery.as_ref().map(|delivery| delivery.to.clone()).or(mark);
            mark = self.push(&hub, delivery, &bytes).await?;
            due = Instant::now() + ASK_EVERY;
            if mark != expected {
                // Pause, or two spokes cloned from one memory card would reset each other's cursor in a tight loop.
                sleep(ASK_EVERY).await;
                outbox = self.outbox(mark.as_ref()).await?;
            }
            if mark != expected || self.link.lock().state != LinkState::Delivered {
                self.set_link_state(LinkState::Delivering, None);
            }
        }
    }

    /// Creates an outbox for the readings after the hub's cursor, `mark`.
    async fn outbox(&self, mark: Option<&Mark>) -> Result<Outbox> {
        let CommandStore { realm, secret } = &self.store;
        let node = althing_readings::node_name(realm, &secret.public(), &self.wish).await?;
        let applied = *realm.applied().borrow();
        let mut after = 0;
        if let Some(mark) =
            mark.filter(|it| it.realm == realm.id().to_string() && it.index <= applied)
        {
            let times = time_of_entry(realm, mark.index).await.zip(mark.time_us);
            if times.is_none_or(|(own_us, marked_us)| own_us == marked_us) {
                after = mark.index;
            }
        }
        Ok(Outbox::new(Arc::clone(realm), node, after))
    }

    async fn delivery(&self, from: Option<Mark>, Packed { bytes, until }: &Packed) -> Delivery {
        let realm = &self.store.realm;
        let time_us = time_of_entry(realm, *until).await;
        let to = Mark { realm: realm.id().to_string(), index: *until, time_us };
        Delivery { from, to, bytes: bytes.len(), hash: letter::hash(bytes) }
    }

    /// Sends one push, executes the commands in the response, and returns the hub's cursor.
    async fn push(
        &mut self,
        hub: &HubIdentity,
        delivery: Option<Delivery>,
        parcel: &[u8],
    ) -> Result<Option<Mark>> {
        self.sent_us = now_us().max(self.sent_us + 1);
        let wait = ANSWER_WAIT[usize::from(delivery.is_some())];
        let name = plain(&self.wish);
        let reports = self.reports.clone();
        let push = Push { name, sent_us: self.sent_us, run: self.run, reports, delivery };
        let sealed = letter::seal(&self.store.secret, hub.realm, &push)?;
        let endpoint = self.options.address.endpoint();
        let sent = Instant::now();
        let asked = async {
            let body = endpoint.post(PUSH, [&sealed, parcel].concat().into()).await?;
            body.all(2 + HEAD_BYTES_MAX).await
        };
        let answer = timeout_at(sent + wait, asked).await.map_err(|_| hub::silent(wait))??;
        let Opened { realm, author, content: answer } = letter::open::<Answer>(&answer)?;
        if author != hub.key || realm != hub.realm || answer.push != letter::hash(&sealed) {
            return Err(Error::denied(
                "answer: is not the hub's answer to this push; check which machine answers at cluster.hub_url",
            ));
        }
        self.reports.clear();
        for order in answer.orders.into_iter().take(ORDERS_MAX) {
            let until = sent + Duration::from_millis(order.within_ms.min(commands::WITHIN_MS_MAX));
            let taken = ClaimedCommand { id: order.id, command: order.command, until };
            self.reports.push(commands::carry_out(self.obey.as_ref(), taken).await);
        }
        Ok(answer.mark)
    }

    /// Updates the link status shown to the owner, and logs each change once.
    fn set_link_state(&self, state: LinkState, error: Option<Error>) {
        let reason = error.as_ref().map(|error| on_one_line(&error.message, REASON_CHARS_MAX));
        let mut link = self.link.lock();
        if (link.state, &link.reason) == (state, &reason) {
            return;
        }
        match (&reason, state) {
            (Some(reason), _) => {
                tracing::warn!(hub = link.url, "readings are waiting for the hub: {reason}")
            }
            (None, LinkState::Delivered) => {
                tracing::info!(hub = link.url, "the hub has all readings")
            }
            (None, _) => {
                tracing::info!(hub = link.url, "sending the hub the readings that it is missing")
            }
        }
        // Build the command locally. Users copy and run it, so it must never come from the network.
        let command = grant_command(&self.store.secret.public(), &link.name);
        link.command = error.is_some_and(|error| error.mentions(&command)).then_some(command);
        if link.state != state {
            link.since_us = now_us();
        }
        (link.state, link.reason) = (state, reason);
    }
}
