//! The node's service worker at an app's host. A browser keeps a dead member's address for a minute, so only code
//! that it already has can lead it elsewhere.

use super::Visit;
use axum::http::{HeaderMap, header, request::Parts};
use axum::response::{Html, IntoResponse as _, Response};

const WORKER: &str = "/.althing/worker.js";
/// Registers the worker, and goes on to the path in its fragment. The sign-in address cannot do that itself, because
/// the app's scripts could then find the ticket in the tab's history.
const START: &str = "/.althing/start";
const HEADERS: [(&str, &str); 6] = [
    ("cache-control", "no-store"),
    (
        "content-security-policy",
        "default-src 'none'; script-src 'unsafe-inline'; worker-src 'self'; connect-src 'self'; frame-ancestors 'none'",
    ),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("origin-agent-cluster", "?1"),
    ("referrer-policy", "no-referrer"),
];

impl Visit {
    /// Serves the worker and the page that registers it. They hold no secret, so they need neither a session nor a leader.
    pub(super) fn failover_file(&self, request: &Parts) -> Option<Response> {
        match request.uri.path() {
            _ if !request.method.is_safe() => None,
            START => Some((HEADERS, Html(include_str!("start.html"))).into_response()),
            WORKER => {
                let url = serde_json::Value::from(self.open_url());
                let script = format!("const OPEN_URL = {url};\n{}", include_str!("worker.js"));
                let kind = [(header::CONTENT_TYPE, "text/javascript")];
                Some((HEADERS, kind, [("service-worker-allowed", "/")], script).into_response())
            }
            _ => None,
        }
    }

    /// Where a sign-in for `path` leads. Only browsers get the worker, and only where a spare host can help.
    pub(super) fn after_sign_in(&self, headers: &HeaderMap, path: &str) -> String {
        let directory = self.apps.address.directory();
        let can_fail_over = self.host.is_mdns(&directory) && directory.members.len() > 1;
        if can_fail_over && headers.contains_key("sec-fetch-dest") {
            return format!("{START}#{path}");
        }
        path.to_owned()
    }
}
