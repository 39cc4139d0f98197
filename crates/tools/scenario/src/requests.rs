//! Sends a request to an application, as a person's browser would.

use crate::outside::value_of;
use althing_apps::api::{APP_OPEN, AppOpenInput};
use althing_client::Client;
use althing_operations::Freshness;
use althing_outbound::{
    http::{Method, Url, header},
    tls,
};
use althing_protocol::{Error, Result};
use reqwest::redirect::Policy;
use serde_json::Value;
use std::net::SocketAddr;

/// A request of a step.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) method: Method,
    /// The path, with its query.
    pub(crate) target: String,
    /// Text is sent as it is, and anything else as JSON.
    pub(crate) body: Option<Value>,
    /// The status that the response must have. Default: any below 400.
    pub(crate) status: Option<u16>,
}

pub(crate) fn text_of(body: Option<&Value>) -> String {
    body.map_or_default(|body| body.as_str().map_or_else(|| body.to_string(), str::to_owned))
}

/// Signs `person` in to `app` at `node`, and returns the body of the response.
pub(crate) async fn send(
    node: SocketAddr,
    person: &Client,
    app: &str,
    request: &Request,
) -> Result<Value> {
    let failed =
        |error: reqwest::Error| Error::internal(format!("request to the scenario's node: {error}"));
    let input = AppOpenInput { name: app.into(), ..AppOpenInput::default() };
    let ticket = person.send(APP_OPEN, &input, Freshness::default()).await?.url;
    let ticket = Url::parse(&ticket)
        .map_err(|error| Error::internal(format!("sign-in address: {error}")))?;
    let browser =
        reqwest::Client::builder().tls_backend_preconfigured(tls::trusting(Vec::new())?).no_proxy();
    let browser =
        browser.redirect(Policy::none()).resolve(ticket.host_str().unwrap_or_default(), node);
    let (browser, origin) =
        (browser.build().map_err(failed)?, ticket.origin().ascii_serialization());

    let signed_in = browser.get(ticket).send().await.map_err(failed)?;
    let cookies = signed_in.headers().get_all(header::SET_COOKIE).iter();
    let cookies =
        Vec::from_iter(cookies.filter_map(|cookie| cookie.to_str().ok()?.split(';').next()));
    let is_json = request.body.as_ref().is_some_and(|body| !body.is_string());
    let response = browser
        .request(request.method.clone(), format!("{origin}{}", request.target))
        .header(header::COOKIE, cookies.join("; "))
        .header(header::CONTENT_TYPE, if is_json { "application/json" } else { "text/plain" })
        .header(header::ORIGIN, origin)
        .body(text_of(request.body.as_ref()));
    let response = response.send().await.map_err(failed)?;
    let status = response.status().as_u16();
    let body = value_of(&response.bytes().await.map_err(failed)?);
    if request.status.map_or(status < 400, |expected| expected == status) {
        return Ok(body);
    }
    Err(Error::invalid(format!("the status is {status}, with the body {body}")))
}
