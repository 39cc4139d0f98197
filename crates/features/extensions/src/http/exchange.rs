//! Runs one request on its app's threads, and stops the instance when a limit is reached or nobody needs it.

use super::{
    HttpBody, backlog,
    bodies::{self, UploadProgress},
    fault::Fault,
    places::Place,
    pool::Allocation,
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
use std::{future::poll_fn, pin::pin, sync::Arc, time::Duration};
use tokio::{select, sync::oneshot, time::sleep};
use tokio_util::sync::{CancellationToken, DropGuard};
use wasmtime_wasi_http::p2::body::HostOutgoingBody;

/// The way back to a request's sender. Only the first response is sent, but every fault is logged.
///
/// A response is held until its guest waits, yields or ends. A short one then crosses threads and reaches the socket
/// in one piece.
pub(super) struct Reply {
    shared_state: Arc<SharedState>,
    /// The method and the path.
    subject: String,
    sender: Mutex<Option<oneshot::Sender<Response<HttpBody>>>>,
    held: Mutex<Option<Response<HttpBody>>>,
}

impl Reply {
    pub(super) fn new(
        shared_state: Arc<SharedState>,
        subject: String,
        sender: oneshot::Sender<Response<HttpBody>>,
    ) -> Arc<Self> {
        Arc::new(Self {
            shared_state,
            subject,
            sender: Mutex::new(Some(sender)),
            held: Mutex::default(),
        })
    }

    pub(super) fn send(&self, response: Response<HttpBody>) {
        let status = response.status().as_u16();
        if !(200..600).contains(&status) {
            return self
                .fail(Fault::of_app(format!("the response has status {status}; use 200 to 599")));
        }
        self.held.lock().get_or_insert(response);
    }

    fn flush(&self) {
        let Some(response) = self.held.lock().take() else { return };
        if let Some(sender) = self.sender.lock().take() {
            // The sender may have left.
            let _ = sender.send(response);
        }
    }

    /// Runs `guest`, and passes its response on as soon as it pauses.
    async fn flushing<T>(&self, guest: impl Future<Output = T>) -> T {
        let mut guest = pin!(guest);
        poll_fn(|context| {
            let poll = guest.as_mut().poll(context);
            if poll.is_pending() {
                self.flush();
            }
            poll
        })
        .await
    }

    pub(super) fn fail(&self, fault: Fault) {
        let level = match fault.status {
            StatusCode::INTERNAL_SERVER_ERROR | StatusCode::GATEWAY_TIMEOUT => Level::Error,
            _ => Level::Warn,
        };
        self.shared_state.note(level, &format!("{}: {}", self.subject, fault.reason));
        self.send(fault.response(&self.shared_state.name));
        self.flush();
    }

    pub(super) fn is_sent(&self) -> bool {
        self.held.lock().is_some() || self.sender.lock().is_none()
    }
}

pub(super) struct Exchange {
    pub(super) served: Arc<Served>,
    pub(super) allocation: Allocation,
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
        let Served { growth, code, .. } = &*self.served;
        let program = &self.allocation.program;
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
        let ended = select! {
            biased;
            handled = self.reply.flushing(metered(code.limits().cpu_ms_max, handle)) => Ok(handled),
            fault = self.interruption(progress) => Err(fault),
        };
        match ended {
            Ok(Ok(())) => self.reply.flush(),
            Ok(Err(error)) => {
                let fault = Fault::of_app(store.data().reason(&error));
                self.fail(store.data_mut(), fault);
            }
            Err(fault) => self.fail(store.data_mut(), fault),
        }
    }

    fn fail(&self, state: &mut AppState, mut fault: Fault) {
        if let Some(cause) = backlog::blockage(&mut state.table, &state.backlog_room) {
            fault.reason = format!("{}; {cause}", fault.reason);
        }
        // While the head is still here, an error status says more than a body that breaks off.
        if state.table.iter_mut().any(|entry| entry.is::<HostOutgoingBody>()) {
            *self.reply.held.lock() = None;
        }
        self.reply.fail(fault);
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
