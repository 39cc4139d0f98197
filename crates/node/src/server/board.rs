//! Serves screen images and HTML pages from this machine's plugins.
//!
//! Plugin HTML is untrusted, so it is served from its own URL into an iframe whose policy blocks scripts and external
//! resources. An iframe cannot send a token, so the URL contains a single-use ticket.

use super::{admitted::Admitted, refusal::Reply};
use crate::{host::Host, house::required_grant};
use althing_drivers::Drivers;
use althing_operations::{Authority, Operation};
use althing_protocol::Error;
use althing_realm::blocking;
use axum::extract::{Path, State};
use axum::http::{HeaderName, header};
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// URL prefix for plugin pages. Does not require a token.
pub(super) const PAGES: &str = "/plugin-pages/";
/// How long a ticket is valid.
const TICKET_TTL: Duration = Duration::from_secs(60);
/// Maximum number of unredeemed tickets. The oldest is evicted first, limiting memory to a few megabytes.
const TICKETS_MAX: usize = 16;

/// Content security policy that allows only text, inline styles and embedded images. `sandbox` blocks the rest.
const POLICY: &str = "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'self'";

/// Rendered pages waiting to be loaded by an iframe, each under an unguessable ticket.
#[derive(Default)]
pub(crate) struct Tickets(Mutex<VecDeque<Ticket>>);

struct Ticket {
    text: String,
    html: String,
    until: Instant,
}

impl Tickets {
    fn give(&self, html: String) -> String {
        let bytes: [u8; 16] = rand::random();
        let text = data_encoding::HEXLOWER.encode(&bytes);
        let mut tickets = self.0.lock();
        if tickets.len() == TICKETS_MAX {
            tickets.pop_front();
        }
        let until = Instant::now() + TICKET_TTL;
        tickets.push_back(Ticket { text: text.clone(), html, until });
        text
    }

    /// Redeems a ticket, and returns its page.
    fn take(&self, text: &str) -> Option<String> {
        let mut tickets = self.0.lock();
        let at = tickets.iter().position(|ticket| ticket.text == text)?;
        let ticket = tickets.remove(at)?;
        (ticket.until > Instant::now()).then_some(ticket.html)
    }
}

/// A page plugin of this machine.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PageInput {
    /// Name of the plugin.
    plugin: String,
}

/// The address of a plugin's page.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct PageOutput {
    /// Single-use URL path for the page on this node. It is valid for a minute and needs no token.
    pub path: String,
}

pub(crate) fn operations(tickets: &Arc<Tickets>, drivers: Option<&Arc<Drivers>>) -> Vec<Operation> {
    let tickets = Arc::clone(tickets);
    let drivers = drivers.cloned();
    let operation = Operation::needing(
        "action:plugin.page.v1",
        "Renders the page of a plugin, and returns a single-use address for showing it in a browser frame.",
        required_grant(),
        move |_, input: PageInput| {
            let tickets = Arc::clone(&tickets);
            let drivers = drivers.clone();
            async move {
                let drivers = drivers.ok_or_else(|| {
                    Error::not_found(format!(
                        "plugin {}: this machine runs no board plugins",
                        input.plugin
                    ))
                })?;
                let html = blocking(move || drivers.render(&input.plugin)).await?;
                Ok(PageOutput { path: format!("{PAGES}{}", tickets.give(html)) })
            }
        },
    ).works_alone();
    vec![operation.example(json!({"plugin": "dashboard"}))]
}

/// `GET /v1/board/screen.png`.
pub(super) async fn screen(Admitted { host, caller }: Admitted) -> Reply<Response> {
    host.allow(&caller, &required_grant())?;
    let picture = host.features.drivers.as_ref().and_then(|drivers| drivers.screen());
    let picture = picture
        .ok_or_else(|| Error::not_found("screen: this machine's board has none, or it is dark"))?;
    Ok(([(header::CONTENT_TYPE, "image/png")], picture).into_response())
}

/// `GET /plugin-pages/TICKET`.
pub(super) async fn page(
    State(host): State<Arc<Host>>,
    Path(ticket): Path<String>,
) -> Reply<Response> {
    let html = host.tickets.take(&ticket).ok_or_else(|| {
        Error::not_found(
            "page of a plugin: its address works only once, within a minute; reload the page",
        )
    })?;
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::REFERRER_POLICY, "no-referrer"),
        (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    ];
    Ok((headers, html).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tickets_are_single_use_and_old_ones_are_dropped() {
        let tickets = Tickets::default();
        let first = tickets.give("a".into());
        assert_eq!(tickets.take(&first).as_deref(), Some("a"));
        assert_eq!(tickets.take(&first), None);
        let second = tickets.give("b".into());
        for _ in 0..TICKETS_MAX {
            tickets.give("c".into());
        }
        assert_eq!(tickets.take(&second), None);
    }
}
