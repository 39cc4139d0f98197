//! The S3 port. Requests are authenticated by their signature, which covers the host, so the guard is not needed.

use super::lingering::Lingering;
use super::proxy;
use crate::host::Host;
use crate::reach::ConnectionInfo;
use althing_operations::{Caller, GrantCheck};
use althing_protocol::{Error, Result};
use althing_s3::{Gate, Hosts, IsName, Service, Work};
use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::response::Response;
use axum::{Extension, Router};
use futures::future::BoxFuture;
use std::sync::Arc;
use tokio::net::TcpListener;

/// Serves until the node stops.
pub(super) async fn run(listener: TcpListener, host: &Arc<Host>) {
    let domains = host.settings.s3.domains.0.iter().map(|domain| domain.host.clone()).collect();
    let address = Arc::clone(&host.features.address);
    let is_realm: IsName = Arc::new(move |name| address.directory().names.has(name));
    let names = host.reach.names.iter().cloned().collect();
    let hosts = Hosts { domains, names, is_realm: Some(is_realm) };
    let service =
        Service::new(Arc::clone(&host.features.capsules), Arc::<Host>::clone(host), hosts);
    let router = Router::new().fallback(answer).with_state(service.clone());
    tokio::select! {
        () = super::accept(listener, router, host) => {}
        never = service.expire() => match never {},
    }
}

async fn answer(
    State(service): State<Service>,
    Extension(way): Extension<ConnectionInfo>,
    request: Request,
) -> Response {
    let way = proxy::visitor(&request, way);
    let (head, body) = request.into_parts();
    let body = (!body.is_end_stream()).then(|| Lingering::of(body));
    let response = match way {
        Ok(way) if way.is_encrypted || way.is_from_here => service.answer(head, body).await,
        Ok(_) => althing_s3::refuse(Error::denied(
            "connection: is not encrypted, and comes from another machine; use https:// with the same port",
        )),
        Err(error) => althing_s3::refuse(error),
    };
    response.map(Body::new)
}

impl Gate for Host {
    fn caller(&self, secret: &str) -> Option<Caller> {
        self.authenticate(secret)
    }

    fn admit<'a>(
        self: Arc<Self>,
        name: &'a str,
        caller: Caller,
        check: GrantCheck,
        work: Work<'a>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.stream(name, caller, check, work).await })
    }
}
