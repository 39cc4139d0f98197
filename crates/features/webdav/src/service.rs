//! The entry point for WebDAV requests.

use crate::{
    Agent, Login,
    call::Call,
    camera::Phone,
    drive::Drive,
    files::{Activity, Device, Files},
    methods::{self, Method},
    reply::{self, Answer, Refusal},
    request::{Head, body},
};
use althing_capsules::{Body, Capsules};
use althing_operations::Context;
use althing_protocol::{Kind, Result};
use althing_vdfs::Tree;
use axum::response::Response;
use futures::{FutureExt, future::BoxFuture};
use http::request::Parts;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;

/// The WebDAV server of one node.
#[derive(Clone)]
pub struct Service {
    capsules: Arc<Capsules>,
    tree: Arc<Tree>,
    activity: Arc<Activity>,
}

/// A request that the node has admitted.
pub struct Admitted {
    /// Its method, URL and headers.
    pub head: Parts,
    /// Its body.
    pub body: Body,
    /// Held until the response has been sent.
    pub permit: OwnedSemaphorePermit,
    /// The realm's free room. Awaited only if the client asks for it.
    pub free_bytes: BoxFuture<'static, Option<u64>>,
}

impl Service {
    /// Creates a service for the files in `capsules`.
    pub fn new(capsules: &Arc<Capsules>, tree: &Arc<Tree>) -> Self {
        Self { capsules: Arc::clone(capsules), tree: Arc::clone(tree), activity: Arc::default() }
    }

    /// Call this before anything can refuse a request, since rclone follows even a refused put with a delete.
    pub fn note_arrival(&self, head: &Parts) {
        self.activity.cleanups.note(head);
    }

    /// Handles a request. The future is boxed so that it is compiled only in this crate.
    ///
    /// # Errors
    /// Any error of the node. [`refuse`](crate::refuse) makes its response.
    pub fn answer(
        &self,
        login: Login,
        context: Context,
        request: Admitted,
    ) -> BoxFuture<'static, Result<Response>> {
        let Self { capsules, tree, activity } = self.clone();
        let agent = Agent::of(&request.head.headers);
        let device = Device { name: login.device.clone(), agent, activity };
        let drive = Drive { capsules, tree, context: login.confine(context) };
        Box::pin(async move {
            let phone = match &login.camera {
                Some(folder) => Some(Phone::check_in(&drive, &login.device, folder).await?),
                None => None,
            };
            let method = Method::of(&request.head.method);
            let answered = answer(Files::new(drive, device, phone.clone()), request).await;
            // An app that cannot list never gets as far as an upload.
            let stops_backup = answered.as_ref().is_err_and(|error| {
                method == Some(Method::Put)
                    || (method == Some(Method::Propfind) && error.kind == Kind::Denied)
            });
            if let Some(phone) = phone.filter(|_| stops_backup) {
                phone.note_failed_upload().await;
            }
            answered
        })
    }
}

pub(crate) async fn answer(files: Files, request: Admitted) -> Result<Response> {
    match route(files, request).await {
        Ok(response) => Ok(response),
        Err(Refusal::Protocol(status, message)) => Ok(reply::text(status, &message)),
        Err(Refusal::Node(error)) => Err(error),
    }
}

async fn route(files: Files, request: Admitted) -> Answer<Response> {
    let Admitted { head, body, permit, free_bytes } = request;
    let Some(method) = Method::of(&head.method) else { return Ok(methods::unsupported()) };
    let call = Call::new(Head::parse(head)?, files).boxed().await?;
    match method {
        Method::Options => Ok(methods::options()),
        Method::Get => methods::get(call, permit).boxed().await,
        Method::Put => methods::put(call, body).boxed().await,
        Method::Propfind => {
            methods::propfind(call, body::read_xml(body).await?, free_bytes, permit).boxed().await
        }
        Method::Proppatch => methods::proppatch(call, body::read_xml(body).await?).boxed().await,
        Method::Lock | Method::Unlock => {
            methods::lock(call, body::read_xml(body).await?).boxed().await
        }
        Method::Mkcol => {
            body::require_empty(body).await?;
            methods::mkcol(call).boxed().await
        }
        Method::Delete => methods::delete(call).boxed().await,
        Method::Copy | Method::Move => methods::transfer(call, method).boxed().await,
    }
}
