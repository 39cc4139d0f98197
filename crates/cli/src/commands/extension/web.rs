//! Shows where an extension answers web requests, and what to run next.

use crate::{commands::poll, prelude::*};
use althing_apps::api::{APP_LIST, AppListed};
use althing_extensions::{Extension, Http, State};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A node begins to route an app shortly after activating it.
const ROUTE_WAIT: Duration = Duration::from_secs(2);

/// The apps that the caller may visit.
#[derive(Default)]
pub(super) struct Addresses(Vec<AppListed>);

impl Addresses {
    /// Asks the node, if any of `extensions` is an app. A failure only leaves the addresses out.
    pub(super) async fn of(remote: &Remote, extensions: &[Extension]) -> Self {
        if !extensions.iter().any(|extension| served(extension).is_some()) {
            return Self::default();
        }
        Self(remote.send(APP_LIST, &Nothing {}).await.map(|list| list.apps).unwrap_or_default())
    }

    /// Like [`Self::of`], for an extension that has just been activated.
    pub(super) async fn of_new(remote: &Remote, extension: &Extension) -> Self {
        if served(extension).is_none() {
            return Self::default();
        }
        let ask = async || remote.send(APP_LIST, &Nothing {}).await.map(|list| Self(list.apps));
        let is_routed = |addresses: &Self| addresses.url(extension).is_some();
        poll(POLL_INTERVAL, ROUTE_WAIT, ask, is_routed).await.unwrap_or_default()
    }

    fn app(&self, extension: &Extension) -> Option<&AppListed> {
        self.0.iter().find(|app| app.name == extension.name)
    }

    fn url(&self, extension: &Extension) -> Option<&str> {
        self.app(extension).map(|app| app.url.as_str())
    }

    /// Returns `extension` for `--json`, with the `url` of an app.
    pub(super) fn document(&self, extension: &Extension) -> Value {
        let mut document = json!(extension);
        if let Some(url) = self.url(extension) {
            document["url"] = url.into();
        }
        document
    }

    /// Describes an app in one line.
    pub(super) fn line(&self, extension: &Extension) -> Option<String> {
        let name = &extension.name;
        let url = printable(self.url(extension)?);
        Some(format!("{name}: is at {url} (to sign in, run: althing app open {name})"))
    }

    /// Describes an app in full. Empty for other extensions.
    pub(super) fn details(&self, extension: &Extension) -> String {
        let Some(http) = served(extension) else { return String::new() };
        let name = &extension.name;
        let visitors = ["owners"].into_iter().chain(extension.visitors.iter().map(String::as_str));
        let mut pairs = Vec::new();
        pairs.extend(self.url(extension).map(|url| ("address", url.to_owned())));
        let advice = self.app(extension).and_then(|app| app.advice.clone());
        pairs.extend(advice.map(|advice| ("note", advice)));
        pairs.push(("visitors", visitors.collect::<Vec<_>>().join(", ")));
        if !http.hooks.is_empty() {
            let paths = http.hooks.join(", ");
            pairs.push((
                "webhooks",
                format!("{paths}; for a secret, run: althing app hook create {name}"),
            ));
        }
        if let Some(stored) = extension.stored {
            pairs.push((
                "stores",
                format!("{}, {}", counted(stored.keys, "key"), size(stored.bytes)),
            ));
        }
        pairs.push(("next", format!("althing app open {name}")));
        fields(&pairs)
    }
}

/// Returns the `[http]` table of an app that is active and enabled.
pub(in crate::commands) fn served(extension: &Extension) -> Option<&Http> {
    extension.active.as_ref()?.http.as_ref().filter(|_| extension.state != State::Disabled)
}
