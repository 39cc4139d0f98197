//! Runs one request on its app's threads, and stops the instance when a limit is reached or nobody needs it.

use super::{
    HttpBody,
    bodies::{self, UploadProgress},
    fault::Fault,
    places::Place,
    served::Served,
    state::AppState,
    workers::metered,
};
use crate::{
    host_calls::HostCalls,
    limits::{ABANDONED_MAX, ANSWER_WAIT_MAX, DRAIN_MAX},
    shared_state::SharedState,
};
use althing_plugins::{Level, Ticking};
use http::{Request, Response, StatusCode};
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::{select, sync::oneshot, time::sleep};
use tokio_util::sync::{CancellationToken, DropGuard};

/// The way back to a request's sender. Only the first response is sent, but every fault is logged.
pub(super) struct Reply {
    shared_state: Arc<SharedState>,
    /// The method and the path.
    subject: String,
    sender: Mutex<Option<oneshot::Sender<Response<HttpBody>>>>,
}

impl Reply {
    pub(super) fn new(
        shared_state: Arc<SharedState>,
        subject: String,
        sender: oneshot::Sender<Response<HttpBody>>,
    ) -> Arc<Self> {
        Arc::new(Self { shared_state, subject, sender: Mutex::new(Some(sender)) })
    }

    pub(super) fn send(&self, response: Response<HttpBody>) {
        let status = response.status().as_u16();
        if !(200..600).contains(&status) {
            return self
                .fail(Fault::of_app(format!("the response has status {status}; use 200 to 599")));
        }
        if let Some(sender) = self.sender.lock().take() {
            // The sender may have left.
            let _ = sender.send(response);
        }
    }

    pub(super) fn fail(&self, fault: Fault) {
        let level = match fault.status {
            StatusCode::INTERNAL_SERVER_ERROR | StatusCode::GATEWAY_TIMEOUT => Level::Error,
            _ => Level::Warn,
        };
        self.shared_state.note(level, &format!("{}: {}", self.subject, fault.reason));
        self.send(fault.response(&self.shared_state.name));
    }

    pub(super) fn is_sent(&self) -> bool {
        self.sender.lock().is_none()
    }
}

pub(super) struct Exchange {
    pub(super) served: Arc<Served>,
    pub(super) calls: Arc<HostCalls>,
    pub(super) reply: Arc<Reply>,
    /// Cancelled if the sender leaves before the response is complete.
    pub(super) abandoned: CancellationToken,
    pub(super) _ends_calls: DropGuard,
    pub(super) _ticking: Ticking,
    pub(super) _place: Place,
}

impl Exchange {
    pub(super) async fn run(self, request: Request<HttpBody>) {
        let Served { program, growth, code, .. } = &*self.served;
        let store =
            AppState::store(program.linked.engine(), Arc::clone(&self.calls), Arc::clone(growth));
        let mut store = match store {
            Ok(store) => store,
            Err(error) => return self.reply.fail(Fault::of_app(error.to_string())),
        };
        let (head, body) = request.into_parts();
        let (body, progress) = bodies::upload(body, self.served.body_bytes_max());
        let handle = program.handle(&mut store, Request::from_parts(head, body), &self.reply);
        // The handler goes first, so a request that never waits sets no timer.
        let handled = select! {
            biased;
            handled = metered(code.limits().cpu_ms_max, handle) => handled,
            fault = self.interruption(progress) => return self.reply.fail(fault),
        };
        if let Err(error) = handled {
            self.reply.fail(Fault::of_app(store.data().reason(&error)));
        }
    }

    /// Waits for a reason to stop the instance.
    async fn interruption(&self, progress: UploadProgress) -> Fault {
        let shared_state = &self.calls.shared_state;
        let wall_ms_max = self.served.code.limits().wall_ms_max;
        let replaced = async {
            shared_state.replaced(self.served.code.run).await;
            sleep(DRAIN_MAX).await;
        };
        // Some devices hang up without waiting for the answer, and still mean what they sent.
        let abandoned = async {
            self.abandoned.cancelled().await;
            sleep(ABANDONED_MAX).await;
        };
        select! {
            fault = self.stall(progress) => fault,
            () = sleep(Duration::from_millis(wall_ms_max.into())) => {
                let reason = format!("did not finish within {wall_ms_max} ms (limits.wall_ms_max)");
                Fault::new(StatusCode::GATEWAY_TIMEOUT, reason)
            }
            () = abandoned => Fault::unavailable("was stopped, because its sender has left"),
            () = replaced => Fault::unavailable("was stopped, because the app was reloaded or disabled"),
            () = shared_state.ended.cancelled() => {
                Fault::unavailable("was stopped, because the app was removed or the node is shutting down")
            }
        }
    }

    /// Waits until the upload fails, or the app has neither read nor answered for too long.
    async fn stall(&self, mut progress: UploadProgress) -> Fault {
        loop {
            select! {
                Ok(()) = progress.changed() => {
                    if let Some(fault) = progress.borrow().clone() {
                        return fault;
                    }
                }
                () = sleep(ANSWER_WAIT_MAX) => {
                    if !self.reply.is_sent() {
                        let reason = format!("did not answer within {} s", ANSWER_WAIT_MAX.as_secs());
                        return Fault::new(StatusCode::GATEWAY_TIMEOUT, reason);
                    }
                }
            }
        }
    }
}
