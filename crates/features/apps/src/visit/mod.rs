//! Admits visitors at an app's own host.

mod cookies;
mod failover;
mod isolation;
mod pages;
mod routes;
pub(crate) mod sessions;
mod sign_in;

pub use pages::error_page;
pub(crate) use sign_in::SIGN_IN;

use crate::relay::{Access, absolute_uri, relay};
use crate::{AppHost, Apps, Gateway};
use althing_context::titles::TitleKind;
use althing_extensions::{App, Sender};
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::Realm;
use axum::http::{HeaderMap, request::Parts};
use axum::{extract::Request, response::Response};
use cookies::SESSION;
use futures::{FutureExt as _, future::BoxFuture};
use sessions::Visitor;
use std::sync::Arc;

/// One request to an app's host.
struct Visit {
    apps: Arc<Apps>,
    gateway: Arc<dyn Gateway>,
    host: AppHost,
    is_encrypted: bool,
}

struct Session {
    cookie: String,
    visitor: Visitor,
    app: App,
}

impl Apps {
    /// Serves any request to `host`. An unencrypted one must come from this machine.
    pub async fn visit(
        self: &Arc<Self>,
        gateway: Arc<dyn Gateway>,
        host: AppHost,
        is_encrypted: bool,
        request: Request,
    ) -> Response {
        let visit = Visit { apps: Arc::clone(self), gateway, host, is_encrypted };
        visit.serve(request).await.unwrap_or_else(|error| error_page(&error))
    }
}

pub(crate) fn may_visit(realm: &Realm, key: &PublicKey, app: &str) -> Result<bool> {
    let (grants, now_us) = realm.grants()?;
    Ok(grants.may_visit(key, app, now_us) && realm.grantee(key)?.is_named())
}

impl Visit {
    async fn serve(self, request: Request) -> Result<Response> {
        let (mut head, body) = request.into_parts();
        if let Some(file) = self.failover_file(&head) {
            return Ok(file);
        }
        let origin = self.host.origin(self.is_encrypted).to_string();
        isolation::check_request(&head.method, &head.headers, &origin)?;
        if head.uri.path() == SIGN_IN {
            return self.sign_in(&head).boxed().await;
        }
        let Some(session) = self.session(&head.headers).await? else {
            return self.turn_away(&head).await;
        };
        let id = match self.id_of(&session.visitor) {
            Ok(id) => id,
            Err(error) => return Ok(self.deny(&head, &error)),
        };
        head.uri = absolute_uri(&origin, head.uri.path(), head.uri.query())?;
        cookies::remove_ours(&mut head.headers);
        let key = session.visitor.caller().key;
        let title = TitleKind::Person.get(&self.apps.node.realm.local_view(), &key.to_string())?;
        let sender = Sender::Visitor { name: title.unwrap_or_else(|| id.clone()), id, key };
        let needs_device = routes::contract_route(&head).is_some()
            || isolation::is_navigation(&head.method, &head.headers);
        let mut device = None;
        if session.app.has_contract && needs_device {
            device = self.apps.device(&key, &session.app).boxed().await?;
            if device.is_none() {
                return self.turn_away(&head).await;
            }
        }
        let access = Arc::new(VisitAccess { visit: self, session });
        let VisitAccess { visit, session } = &*access;
        let response = visit.route(&session.app, sender, device, Request::from_parts(head, body));
        let mut response = relay(Arc::clone(&access) as _, response).await?;
        isolation::confine_response(response.headers_mut());
        isolation::default_to_text(&mut response);
        Ok(response)
    }

    /// The browser's session with this installation of the app.
    async fn session(&self, headers: &HeaderMap) -> Result<Option<Session>> {
        let Some(cookie) = SESSION.get(headers, self.is_encrypted) else { return Ok(None) };
        let view = self.apps.confirmed_view().await?;
        let Some(visitor) = self.apps.sessions.visitor(view, cookie).await? else {
            return Ok(None);
        };
        let app = self.apps.find(&self.host.app).await?;
        let is_for_app = visitor.app == app.name && visitor.installation == app.installation;
        Ok(is_for_app.then(|| Session { cookie: cookie.to_owned(), visitor, app }))
    }

    /// Checks the visitor's token and grant, and returns their id.
    fn id_of(&self, visitor: &Visitor) -> Result<String> {
        let caller = visitor.caller();
        let id = self.gateway.visitor_id(&caller).ok_or_else(|| {
            Error::denied(
                "your token was revoked, has expired, or is only for another machine; ask an owner for a new one",
            )
        })?;
        if !may_visit(&self.apps.node.realm, &caller.key, &visitor.app)? {
            return Err(not_invited(&visitor.app));
        }
        Ok(id)
    }

    /// Answers a request that has no session.
    async fn turn_away(&self, request: &Parts) -> Result<Response> {
        self.apps.confirmed_view().await?;
        self.apps.find(&self.host.app).await?;
        if !isolation::is_navigation(&request.method, &request.headers) {
            return Ok(pages::not_signed_in());
        }
        let path = request.uri.path_and_query().map_or("/", |path| path.as_str());
        Ok(self.send_to_page(&request.headers, path))
    }

    /// Once the person has seen the reason, the cookie goes, so that they can sign in with a new token.
    fn deny(&self, request: &Parts, error: &Error) -> Response {
        let mut response = error_page(error);
        if isolation::is_navigation(&request.method, &request.headers) {
            SESSION.clear(response.headers_mut(), self.is_encrypted);
        }
        response
    }
}

pub(crate) fn not_invited(app: &str) -> Error {
    Error::denied(format!("you are not among the visitors of {app}; ask an owner for access"))
}

struct VisitAccess {
    visit: Visit,
    session: Session,
}

impl Access for VisitAccess {
    fn check(&self) -> Result<()> {
        let visitor = &self.session.visitor;
        self.visit.id_of(visitor)?;
        self.visit.apps.check_runs(&visitor.app, visitor.installation)
    }

    fn confirm(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let apps = &self.visit.apps;
            let view = apps.confirmed_view().await?;
            let visitor = apps.sessions.visitor(view, &self.session.cookie).await?;
            visitor.map(drop).ok_or_else(|| Error::denied("you have signed out; reload the app"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_extensions::visit_grant;
    use althing_protocol::v1::Grant;
    use althing_test_host::{OWNER, TestHost, key};

    #[tokio::test]
    async fn a_visitor_needs_a_grant_of_their_own() {
        let ann = key(2).public();
        let grant = |subject: String, app: &str| {
            let need = visit_grant(app);
            Grant {
                subject,
                program: need.program,
                method: need.method,
                prefix: need.path,
                ..Grant::default()
            }
        };
        let grants = vec![grant(format!("key:{ann}"), "shop"), grant("any".into(), "diary")];
        let node = TestHost::new(grants).node().await;
        let may = |key: &PublicKey, app: &str| may_visit(&node.realm, key, app).unwrap();
        assert!(may(&ann, "shop") && may(&key(OWNER).public(), "diary"));
        assert!(!may(&ann, "shop-2") && !may(&ann, "diary"));
    }
}
