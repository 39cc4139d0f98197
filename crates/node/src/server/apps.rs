//! Takes the requests for apps and webhooks aside, so that no route of the node exists at an app's host.

use super::{app_connections::Slot, guard, proxy, refusal::Refusal};
use crate::host::Host;
use crate::reach::ConnectionInfo;
use althing_apps::{AppHost, Gateway, HOOKS, Transport, error_page};
use althing_protocol::{Error, Result};
use axum::extract::Request;
use axum::http::{Method, header, uri::Authority};
use axum::response::{IntoResponse, Redirect, Response};
use std::sync::Arc;

/// A request that is not for the node itself.
pub(super) struct Destination {
    authority: Authority,
    /// `None` for a webhook.
    app: Option<AppHost>,
}

impl Destination {
    pub(super) fn of(host: &Host, request: &Request, way: &ConnectionInfo) -> Option<Self> {
        let named = match request.uri().authority() {
            Some(authority) => authority.as_str(),
            None => request.headers().get(header::HOST)?.to_str().ok()?,
        };
        let is_hook = request.uri().path().starts_with(HOOKS);
        if !is_hook && host.reach.is_own(named, way) {
            return None;
        }
        // The guard refuses what is left, such as a host with a user name.
        let authority: Authority = named.parse().ok().filter(|_| !named.contains('@'))?;
        let app = host.features.apps.host(&authority);
        (is_hook || app.is_some()).then_some(Self { authority, app })
    }

    pub(super) async fn serve(
        self,
        host: Arc<Host>,
        way: ConnectionInfo,
        request: Request,
    ) -> Response {
        match self.app {
            Some(app) => {
                let visited = visit(&host, &self.authority, app, way, request).await;
                visited.unwrap_or_else(|error| error_page(&error))
            }
            None => {
                let work = hook(&host, &self.authority, way, request);
                // A fixed name, because the path holds the secret.
                let answered = host.metrics.observe("webhook", work).await;
                answered.unwrap_or_else(|error| Refusal::from(error).into_response())
            }
        }
    }
}

async fn visit(
    host: &Arc<Host>,
    authority: &Authority,
    app: AppHost,
    hop: ConnectionInfo,
    request: Request,
) -> Result<Response> {
    claim_connection(&request, &app.app)?;
    let way = proxy::visitor(&request, hop)?;
    if way.is_encrypted || (way.is_from_here && app.is_localhost()) {
        let gateway = Arc::clone(host) as Arc<dyn Gateway>;
        return Ok(host.features.apps.visit(gateway, app, way.is_encrypted, request).await);
    }
    match request.uri().path_and_query().filter(|_| request.method() == Method::GET) {
        Some(path) => {
            Ok(Redirect::temporary(&format!("https://{authority}{path}")).into_response())
        }
        None => {
            Err(Error::denied(format!("the connection is not encrypted; use https://{authority}")))
        }
    }
}

async fn hook(
    host: &Host,
    authority: &Authority,
    hop: ConnectionInfo,
    request: Request,
) -> Result<Response> {
    guard::check_is_for_node(host, &host.features.address.directory(), &request, &hop)?;
    // Webhooks are counted apart, so that an app's visitors cannot keep them out.
    let app = request.uri().path().split('/').nth(2).unwrap_or_default();
    claim_connection(&request, &format!("{HOOKS}{app}"))?;
    let transport = match proxy::visitor(&request, hop) {
        Ok(way) if way.is_encrypted => Transport::Encrypted,
        Ok(way) if way.is_from_here => Transport::Local,
        _ => Transport::Exposed,
    };
    host.features.apps.hook(authority, transport, request).await
}

fn claim_connection(request: &Request, group: &str) -> Result<()> {
    request.extensions().get::<Arc<Slot>>().map_or(Ok(()), |slot| slot.claim(group))
}
