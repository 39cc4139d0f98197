//! Sends a browser to the page for a ticket, and exchanges the ticket for a cookie.

use super::cookies::{SESSION, STATE};
use super::sessions::{Landing, Ticket};
use super::{Visit, pages};
use crate::limits::PATH_BYTES_MAX;
use althing_protocol::{Error, Result};
use axum::http::{HeaderMap, Method, request::Parts};
use axum::response::Response;
use data_encoding::HEXLOWER;
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};

/// The path at an app's host that takes tickets.
pub(crate) const SIGN_IN: &str = "/.althing/sign-in";
/// Browsers drop tabs and read `\` as `/`, either of which could turn a path into another host.
const ENCODED: &AsciiSet = &CONTROLS.add(b' ').add(b'\\').add(b'"');
const STATE_BYTES_MAX: usize = 64;

impl Landing {
    pub(crate) fn new(path: Option<&str>, state: Option<String>) -> Result<Self> {
        let path = local_path(path.unwrap_or("/")).ok_or_else(|| {
            Error::invalid(format!(
                "path is not inside the app; use one like /list?all, of at most {PATH_BYTES_MAX} bytes"
            ))
        })?;
        if !state.as_deref().is_none_or(is_state) {
            return Err(Error::invalid("state is malformed; open the app's own address again"));
        }
        Ok(Self { path, state })
    }
}

/// Encodes `path` for a redirect, unless it could lead to another host.
fn local_path(path: &str) -> Option<String> {
    let is_local = path.strip_prefix('/').is_some_and(|rest| !rest.starts_with(['/', '\\']));
    let encoded = utf8_percent_encode(path, ENCODED).to_string();
    (is_local && encoded.len() <= PATH_BYTES_MAX).then_some(encoded)
}

fn is_state(text: &str) -> bool {
    (1..=STATE_BYTES_MAX).contains(&text.len()) && text.bytes().all(|it| it.is_ascii_alphanumeric())
}

impl Visit {
    /// The page's route that opens this app.
    pub(super) fn open_url(&self) -> String {
        let page = self.apps.site.page_origin(&self.host, self.is_encrypted);
        format!("{page}/#/apps/{}/open", self.host.app)
    }

    /// Redirects to the page, which comes back with a ticket for `path`.
    pub(super) fn send_to_page(&self, headers: &HeaderMap, path: &str) -> Response {
        let path = local_path(path).unwrap_or_else(|| "/".to_owned());
        // The page comes back to the usual host, so the state must be set there.
        if let Some(usual) = self.host.usual_origin(&self.apps.address.directory()) {
            return pages::redirect(&format!("{usual}{path}"));
        }
        // Tabs that sign in at the same time share the cookie.
        let known = STATE.get(headers, self.is_encrypted).filter(|state| is_state(state));
        let state =
            known.map_or_else(|| HEXLOWER.encode(&rand::random::<[u8; 16]>()), str::to_owned);
        let mut response = pages::redirect(&format!(
            "{}?path={}&state={state}",
            self.open_url(),
            utf8_percent_encode(&path, NON_ALPHANUMERIC),
        ));
        STATE.set(response.headers_mut(), self.is_encrypted, &state);
        response
    }

    pub(super) async fn sign_in(&self, request: &Parts) -> Result<Response> {
        // The ticket is used up first, so that no refusal leaves a valid one in the address bar.
        let Ticket { visitor, landing } = self.redeem(request).await?;
        let app = self.apps.find(&self.host.app).await?;
        if visitor.app != app.name || visitor.installation != app.installation {
            return Err(spent());
        }
        self.id_of(&visitor)?;
        let headers = &request.headers;
        if landing.state.is_some()
            && landing.state.as_deref() != STATE.get(headers, self.is_encrypted)
        {
            return Err(Error::denied(
                "this sign-in began in another browser, or this one blocks cookies; allow them, and try again",
            ));
        }
        let mut response = pages::redirect(&self.after_sign_in(headers, &landing.path));
        match self.session(headers).await? {
            Some(session) if session.visitor == visitor => {}
            // Anybody can send a link with their own ticket. The page knows whose browser this is.
            Some(_) if landing.state.is_none() => {
                return Ok(self.send_to_page(headers, &landing.path));
            }
            _ => {
                let cookie = self.apps.sessions.issue_cookie(visitor).await?;
                SESSION.set(response.headers_mut(), self.is_encrypted, &cookie);
            }
        }
        Ok(response)
    }

    async fn redeem(&self, request: &Parts) -> Result<Ticket> {
        let query = request.uri.query().filter(|_| request.method == Method::GET);
        let mut parameters = query.unwrap_or_default().split('&');
        let text = parameters.find_map(|it| it.strip_prefix("ticket=")).ok_or_else(spent)?;
        let view = self.apps.confirmed_view().await?;
        self.apps.sessions.redeem(view, text).await?.ok_or_else(spent)
    }
}

fn spent() -> Error {
    Error::denied("this sign-in address has expired or was already used; open the app again")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sign_in_never_leads_to_another_host() {
        let long = "/a".repeat(PATH_BYTES_MAX);
        for path in
            ["", "//other.test", "/\\other.test", "https://other.test", "@other.test", &long]
        {
            assert_eq!(local_path(path), None, "{path}");
        }
        assert_eq!(local_path("/\t/other.test\r\n").unwrap(), "/%09/other.test%0D%0A");
        assert_eq!(local_path("/ä?q=a%20b#top").unwrap(), "/%C3%A4?q=a%20b#top");
    }
}
