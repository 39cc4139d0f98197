//! The state that the tasks of all connections share.

use crate::{
    Handler, Peer, dial, limits,
    link::{Link, Opens},
    notices::Notices,
    serve,
    table::{Next, Outcome, Table},
    tls::{Identity, TlsStream},
};
use parking_lot::Mutex;
use std::{sync::Arc, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

pub(crate) struct Shared {
    pub(crate) identity: Identity,
    pub(crate) handler: Arc<dyn Handler>,
    /// See [`crate::greeting::Greeting`].
    pub(crate) boot: u64,
    /// Cancelled when the node stops.
    pub(crate) stop: CancellationToken,
    pub(crate) tasks: TaskTracker,
    pub(crate) notices: Notices,
    /// No method leaves the table half-updated, so a panic under the lock is harmless.
    pub(crate) table: Mutex<Table>,
}

impl Shared {
    pub(crate) fn new(identity: Identity, handler: Arc<dyn Handler>) -> Self {
        Self {
            table: Mutex::new(Table::new(identity.public)),
            identity,
            handler,
            boot: rand::random(),
            stop: CancellationToken::new(),
            tasks: TaskTracker::new(),
            notices: Notices::default(),
        }
    }

    /// Runs `task` until it ends or the node stops.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(task));
    }

    /// Returns the connection to `to`, dialling if needed. Fails immediately if the backoff extends past `deadline`.
    pub(crate) async fn link(self: &Arc<Self>, to: &Peer, deadline: Instant) -> Outcome {
        while !self.stop.is_cancelled() {
            let next = self.table.lock().next(to, Instant::now(), &self.stop);
            let mut outcomes = match next {
                Next::Connected(link) => return Ok(link),
                Next::Wait(outcomes) => outcomes,
                Next::Dial(dial, outcomes) => {
                    self.tasks.spawn(dial::dial(self.clone(), to.clone(), dial));
                    outcomes
                }
                Next::Later(at, error) if at >= deadline => return Err(error),
                Next::Later(at, _) => {
                    tokio::time::sleep_until(at.into()).await;
                    continue;
                }
            };
            let outcome = outcomes.wait_for(Option::is_some).await;
            let dropped = || Err(dial::unreachable(to, "this node no longer accepts it as a peer"));
            return outcome.ok().and_then(|outcome| outcome.clone()).unwrap_or_else(dropped);
        }
        Err(dial::unreachable(to, "this node is shutting down"))
    }

    /// Runs a connection until it ends.
    pub(crate) async fn drive(self: &Arc<Self>, link: Arc<Link>, stream: TlsStream, opens: Opens) {
        let key = link.key;
        let address = link.address.as_str();
        let uninvited = || link.uninvited(&*self.handler);
        let log = |what: &str| match uninvited() {
            // Outsiders must not be able to flood the log.
            true => tracing::debug!(peer = %key, address, "{what}"),
            false => tracing::info!(peer = %key, address, dialled = link.dialled(), "{what}"),
        };
        log("connected");
        let growth = if uninvited() { 0 } else { limits::WINDOW_GROWTH_BYTES_MAX };
        let opened = |stream| {
            let streams_max = serve::streams_max(&*self.handler, &link);
            match link.opened(stream, streams_max) {
                Some(channel) => {
                    self.spawn(serve::serve(self.clone(), link.clone(), channel));
                }
                None => tracing::debug!(peer = %key, streams_max, "it has too many streams open"),
            }
        };
        let idle_max = || match uninvited() {
            true => limits::STRANGER_IDLE_MAX,
            false => limits::IDLE_MAX,
        };
        let lost = |reason: &str| {
            self.table.lock().lost(&link, Instant::now(), &*self.handler);
            log(&format!("disconnected: {reason}"));
        };
        link.drive(stream, opens, growth, opened, idle_max, lost).await;
    }
}
