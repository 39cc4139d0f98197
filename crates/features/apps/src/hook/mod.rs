//! Admits webhooks. Their address contains the secret, so no message repeats it.

mod headers;
pub(crate) mod store;

use crate::Apps;
use crate::relay::{Access, absolute_uri, ask_app, relay};
use althing_context::records::check_name;
use althing_extensions::Sender;
use althing_protocol::{Error, Result};
use axum::{extract::Request, http::uri::Authority, response::Response};
use futures::{FutureExt as _, future::BoxFuture};
use std::sync::Arc;
use store::Hook;

/// The prefix of every webhook's path.
pub const HOOKS: &str = "/hooks/";

/// How a request travelled from its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// Encrypted on every network that it crossed.
    Encrypted,
    /// Unencrypted, within this machine.
    Local,
    /// Unencrypted across a network.
    Exposed,
}

/// The parts of `/hooks/APP/SECRET/PATH`.
struct HookAddress<'a> {
    app: &'a str,
    secret: &'a str,
    path: &'a str,
}

impl<'a> HookAddress<'a> {
    fn parse(path: &'a str) -> Option<Self> {
        let (app, rest) = path.strip_prefix(HOOKS)?.split_once('/')?;
        check_name("app", app).ok()?;
        let (secret, path) = rest.find('/').map_or((rest, "/"), |slash| rest.split_at(slash));
        Some(Self { app, secret, path })
    }

    /// Nothing is decoded or normalised, so the app cannot read the path as another one.
    fn is_among(&self, listed: &[String]) -> bool {
        listed.iter().any(|path| path == self.path)
    }
}

impl Apps {
    /// Serves a request below [`HOOKS`] that arrived at `authority`, a host of this node.
    ///
    /// # Errors
    /// `not-found` for a wrong app, secret or path; `denied` for an exposed request, unless its webhook allows that;
    /// `unavailable` if the app is disabled, or this node is cut off.
    pub async fn hook(
        self: &Arc<Self>,
        authority: &Authority,
        transport: Transport,
        mut request: Request,
    ) -> Result<Response> {
        let uri = request.uri().clone();
        let address = HookAddress::parse(uri.path()).ok_or_else(unknown)?;
        let hash = store::hash(address.app, address.secret);
        let hook = self.verify_hook(address.app, hash).await?;
        let app = self.extensions.applied_app(address.app).await?.ok_or_else(unknown)?;
        if app.installation != hook.installation {
            return Err(unknown());
        }
        if transport == Transport::Exposed && !hook.plain_http {
            return Err(Error::denied(
                "this webhook crossed the network unencrypted, so others may have read its secret; revoke it, and \
                 send the next one with https://, or create it with --plain-http",
            ));
        }
        if !address.is_among(&app.http.hooks) {
            return Err(Error::not_found(format!(
                "{} takes no webhook at this path; use one that its manifest lists in http.hooks: {:?}",
                app.name, app.http.hooks
            )));
        }
        let scheme = if transport == Transport::Encrypted { "https" } else { "http" };
        *request.uri_mut() =
            absolute_uri(&format!("{scheme}://{authority}"), address.path, uri.query())?;
        headers::clean_request(request.headers_mut(), address.secret);
        let sender = Sender::Webhook { label: hook.label.clone() };
        let access = HookAccess {
            apps: Arc::clone(self),
            app: app.name,
            installation: app.installation,
            hash,
        };
        let response = ask_app(&self.extensions, address.app, sender, request);
        let mut response = relay(Arc::new(access), response.map(Ok)).await?;
        headers::confine_response(response.headers_mut());
        Ok(response)
    }

    async fn verify_hook(&self, app: &str, hash: blake3::Hash) -> Result<Arc<Hook>> {
        let view = self.confirmed_view().await?;
        self.hooks.verify(view, app, hash).await?.ok_or_else(unknown)
    }
}

struct HookAccess {
    apps: Arc<Apps>,
    app: String,
    installation: u64,
    hash: blake3::Hash,
}

impl Access for HookAccess {
    fn check(&self) -> Result<()> {
        self.apps.check_runs(&self.app, self.installation)
    }

    fn confirm(&self) -> BoxFuture<'_, Result<()>> {
        async { self.apps.verify_hook(&self.app, self.hash).await.map(drop) }.boxed()
    }
}

fn unknown() -> Error {
    Error::not_found(
        "there is no webhook at this address; it may be mistyped or revoked, and `althing app hook create` makes a \
         new one",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_listed_spelling_of_a_path_is_open() {
        let listed = ["/ring".to_owned(), "/".to_owned()];
        let is_open = |path: &str| {
            HookAddress::parse(&format!("/hooks/bell/secret{path}")).unwrap().is_among(&listed)
        };
        assert!(is_open("/ring") && is_open("/") && is_open(""));
        for path in
            ["/admin", "/ring/", "/rings", "//ring", "/ring/../admin", "/ring/%2e%2e", "/r%69ng"]
        {
            assert!(!is_open(path), "{path}");
        }
        assert!(HookAddress::parse("/hooks/../secret/ring").is_none());
    }
}
