//! Outgoing HTTP.
//!
//! The address of a webhook is a secret, so no error repeats a part of the address or of the answer. A request goes
//! to its address and nowhere else: it takes no proxy from the environment, and follows no redirect.

use althing_protocol::{Error, Result};
use althing_realm::blocking;
use reqwest::{Client, StatusCode, Url, header::CONTENT_TYPE, redirect::Policy};
use serde_json::Value;
use std::{error::Error as StdError, io, time::Duration};

/// From the look-up of the host to the head of the answer.
const ANSWER_WAIT: Duration = Duration::from_secs(10);

/// The address in `text`, if this module can send a request there.
pub(crate) fn address(text: &str) -> Option<Url> {
    // The parser would take the words behind an address for a part of its path.
    let url = Url::parse(text).ok().filter(|_| !text.trim().contains(char::is_whitespace))?;
    matches!(url.scheme(), "http" | "https").then_some(url)
}

/// Posts JSON. Only the status counts, so the body of the answer is never read.
pub(crate) async fn post(address: Url, id: &str, body: &Value) -> Result<()> {
    let is_secure = address.scheme() == "https";
    // The certificates of the machine are files.
    let client = blocking(move || client(is_secure)).await?;
    let request = client.post(address).header(CONTENT_TYPE, "application/json");
    let sent = request.header("Idempotency-Key", id).body(body.to_string()).send().await;
    judge(sent.map_err(|error| failure(&error))?.status())
}

fn client(is_secure: bool) -> Result<Client> {
    // This fails only if the process has a provider already.
    #[expect(deprecated, reason = "the other provider needs cmake")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let builder = Client::builder()
        .user_agent(concat!("althing/", env!("CARGO_PKG_VERSION")))
        .no_proxy()
        .redirect(Policy::none())
        .timeout(ANSWER_WAIT);
    // Plain HTTP must work on a machine without certificates.
    let builder = if is_secure { builder } else { builder.tls_certs_only([]) };
    builder.build().map_err(|_| {
        Error::unavailable("this machine has no certificates for HTTPS; install ca-certificates")
    })
}

fn judge(status: StatusCode) -> Result<()> {
    match status.as_u16() {
        200..300 => Ok(()),
        300..400 => Err(Error::invalid(format!(
            "the server redirects ({status}), and the node follows no redirect; store the final address"
        ))),
        408 | 425 | 429 | 500.. => {
            Err(Error::unavailable(format!("the server answers {status}; look at the server")))
        }
        _ => Err(Error::invalid(format!("the server answers {status}; check the stored address"))),
    }
}

/// The libraries' own words name the host, so this function only sorts them.
fn failure(error: &reqwest::Error) -> Error {
    let causes = || std::iter::successors(error.source(), |cause| (*cause).source());
    let says = |words: &str| causes().any(|cause| cause.to_string().contains(words));
    let io = causes().filter_map(|cause| cause.downcast_ref::<io::Error>());
    let system = io.filter(|cause| cause.raw_os_error().is_some()).map(io::Error::kind).next();
    let reason = if error.is_builder() {
        return Error::invalid("the id cannot stand in a header; use printable ASCII");
    } else if error.is_timeout() {
        format!("no answer within {} s", ANSWER_WAIT.as_secs())
    } else if says("certificate") {
        return Error::unavailable(
            "this machine does not trust the server's certificate; add its issuer to the machine's certificates",
        );
    } else if says("dns error") {
        "the name of the host is unknown".to_owned()
    } else if let Some(kind) = system {
        kind.to_string()
    } else {
        "the answer is not in the protocol that the address names".to_owned()
    };
    Error::unavailable(format!("{reason}; look at the server, and check the stored address"))
}
