//! Takes a request on the node's runtime, and hands it to its app.

use super::{
    App, HttpBody, Sender, bodies,
    devices::RequestFacts,
    exchange::{Exchange, Reply},
    fault::Fault,
    served::{Served, not_installed},
};
use crate::{
    Extensions,
    host_calls::{HostCalls, Purpose, shown},
};
use althing_operations::Context;
use althing_plugins::Level;
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Request, Response};
use http_body::Body;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::{oneshot, watch};
use tokio_util::sync::CancellationToken;

/// Includes `%`, so that no name decodes to another.
const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');

impl Extensions {
    /// Watches the installed apps, by name. A change may take a moment to appear.
    pub fn apps(&self) -> watch::Receiver<Arc<BTreeMap<String, App>>> {
        self.apps.subscribe()
    }

    /// Returns the app `name` as of the entries that this node has applied, and updates it in [`Self::apps`].
    ///
    /// # Errors
    /// `unavailable` on an observer, or while the node is shutting down.
    pub async fn applied_app(self: &Arc<Self>, name: &str) -> Result<Option<App>> {
        let shared_state = self.current(Freshness::Local, name).await?;
        Ok(shared_state.and_then(|shared_state| App::of(&shared_state.record())))
    }

    /// Like [`Self::applied_app`], for all apps. An observer has none.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub async fn applied_apps(self: &Arc<Self>) -> Result<Arc<BTreeMap<String, App>>> {
        if self.is_supervising() {
            let this = Arc::clone(self);
            self.node.read(Freshness::Local, move |view| this.scan(view)).await?;
        }
        Ok(Arc::clone(&self.apps.borrow()))
    }

    /// Answers `request`, whose URI is absolute, with the app `name`. A failure becomes a 4xx or 5xx response and a line
    /// in the app's log. Dropping the future or the unread body stops the app's instance.
    ///
    /// Check the sender's access with a linearizable read first. That also makes the request see every acknowledged
    /// change of the app.
    pub async fn serve(
        self: &Arc<Self>,
        name: &str,
        sender: Sender,
        request: Request<HttpBody>,
    ) -> Response<HttpBody> {
        // The query may contain secrets, so it stays out of the log.
        let subject = shown(&format!("{} {}", request.method(), request.uri().path()));
        let answer = Box::pin(self.try_serve(name, sender, request, &subject)).await;
        answer.unwrap_or_else(|fault| {
            if let Some(shared_state) = self.shared_state(name) {
                shared_state.note(Level::Warn, &format!("{subject}: {}", fault.reason));
            }
            fault.response(name)
        })
    }

    /// The authority of the app `name`, for what the node does in its place during a request of `sender`.
    ///
    /// # Errors
    /// `unavailable` if the app does not run.
    pub async fn context_for(
        self: &Arc<Self>,
        name: &str,
        sender: &Sender,
        method: &Method,
    ) -> Result<Context> {
        let unavailable =
            |_| Error::unavailable(format!("the app {name} does not run here; try again"));
        let shared_state = self.current(Freshness::Local, name).await?.ok_or_else(not_installed);
        let shared_state = shared_state.map_err(unavailable)?;
        let served = Served::of(&shared_state).await.map_err(unavailable)?;
        let purpose = Purpose::Request(RequestFacts::new(sender, method));
        HostCalls::new(self, &shared_state, &served.code, purpose, CancellationToken::new())
            .context()
            .await
    }

    async fn try_serve(
        self: &Arc<Self>,
        name: &str,
        sender: Sender,
        mut request: Request<HttpBody>,
        subject: &str,
    ) -> Result<Response<HttpBody>, Fault> {
        let method = request.method().clone();
        let purpose = Purpose::Request(RequestFacts::new(&sender, &method));
        let shared_state = self.current(Freshness::Local, name).await?.ok_or_else(not_installed)?;
        let is_visitor = matches!(sender, Sender::Visitor { .. });
        if is_visitor && let Some(file) = Served::of(&shared_state).await?.files.answer(&request) {
            return Ok(file);
        }
        name_sender(request.headers_mut(), &sender)?;
        let place = self.places.take(name, sender).await?;
        // Look again, since the app may have been replaced while the request was queued.
        let served = Served::of(&shared_state).await?;
        bodies::check_size(request.body().size_hint().lower(), served.body_bytes_max())?;
        let workers = served.workers().await?;
        let allocation = served.allocate(self).await;

        let ended = shared_state.ended.child_token();
        let abandoned = CancellationToken::new();
        let abandons = abandoned.clone().drop_guard();
        let (respond, response) = oneshot::channel();
        let exchange = Exchange {
            served: Arc::clone(&served),
            calls: HostCalls::new(self, &shared_state, &served.code, purpose, ended.clone()),
            reply: Reply::new(shared_state, subject.to_owned(), respond),
            abandoned,
            _ends_calls: ended.drop_guard(),
            // Started here, or the clock's thread would inherit a worker's low priority.
            _ticking: allocation.program.clock.start()?,
            allocation,
            _place: place,
        };
        workers.spawn(exchange.run(request));
        let response =
            response.await.map_err(|_| Fault::of_app("its instance ended unexpectedly"))?;
        Ok(bodies::download(&method, response, abandons))
    }
}

/// Replaces whatever the request claims about its sender.
fn name_sender(headers: &mut HeaderMap, sender: &Sender) -> Result<(), Fault> {
    // Frameworks in the style of CGI read `althing_visitor` as the same header.
    let is_reserved = |name: &&HeaderName| {
        let rest = name.as_str().strip_prefix("althing");
        rest.is_some_and(|rest| rest.starts_with(|c: char| !c.is_ascii_alphanumeric()))
    };
    let forged: Vec<_> = headers.keys().filter(is_reserved).cloned().collect();
    for name in forged {
        headers.remove(name);
    }
    let told = match sender {
        Sender::Visitor { id, name, .. } => {
            &[("althing-visitor", id), ("althing-visitor-name", name)][..]
        }
        Sender::Webhook { label } => &[("althing-hook", label)],
    };
    for &(header, text) in told {
        let value = HeaderValue::try_from(utf8_percent_encode(text, ESCAPED).to_string());
        headers.insert(header, value.map_err(|error| Fault::of_app(format!("{header}: {error}")))?);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::PublicKey;

    #[test]
    fn only_the_node_names_the_sender() {
        let mut headers = HeaderMap::new();
        for name in
            ["althing-visitor", "althing-visitor", "althing_visitor", "althing-hook", "accept"]
        {
            headers.append(name, HeaderValue::from_static("owner"));
        }
        let sender = Sender::Visitor {
            id: "zoe".into(),
            name: "Zoë %41\n".into(),
            key: PublicKey::default(),
        };
        name_sender(&mut headers, &sender).unwrap();
        assert_eq!(headers["althing-visitor"], "zoe");
        assert_eq!(headers["althing-visitor-name"], "Zo%C3%AB %2541%0A");
        assert_eq!(headers["accept"], "owner");
        assert_eq!(headers.len(), 3);
    }
}
