//! Decides who answers a signed-in visitor: the node, for the contract and the files, or else the app itself.

use super::Visit;
use crate::{ContractRoute, relay::ask_app};
use althing_extensions::{App, Sender, uploads_folder};
use althing_protocol::{Error, Result, SecretKey};
use axum::extract::Request;
use axum::http::{Method, header, request::Parts};
use axum::response::{IntoResponse as _, Response};
use data_encoding::HEXLOWER;
use futures::FutureExt as _;
use percent_encoding::percent_decode_str;
use std::sync::Arc;

/// The script with which a screen uses the other routes.
const SCRIPT: &str = "/.althing/contract.js";
const FILES: &str = "/.althing/files/";
/// In the app's response, this header names a stored file to send in the place of the body.
const FILE_HEADER: &str = "althing-file";
/// Each upload gets a folder with a random name of this many bytes, so only those who are told its path find it.
const UPLOAD_ID_BYTES: usize = 16;

pub(super) fn contract_route(head: &Parts) -> Option<ContractRoute> {
    match head.uri.path() {
        _ if head.method != Method::POST => None,
        "/.althing/call" => Some(ContractRoute::Call),
        "/.althing/query" => Some(ContractRoute::Query),
        "/.althing/live" => Some(ContractRoute::Live),
        _ => None,
    }
}

impl Visit {
    /// `device` signs for the visitor, if the app has a contract.
    pub(super) async fn route(
        &self,
        app: &App,
        sender: Sender,
        device: Option<SecretKey>,
        request: Request,
    ) -> Result<Response> {
        let (head, body) = request.into_parts();
        if let Some((route, device)) = contract_route(&head).zip(device) {
            let request = Request::from_parts(head, body);
            return Ok(Arc::clone(&self.gateway)
                .serve_contract(route, app.name.clone(), device, request)
                .await);
        }
        if head.uri.path() == SCRIPT {
            let kind = [(header::CONTENT_TYPE, "text/javascript; charset=utf-8")];
            return Ok((kind, include_str!("contract.js")).into_response());
        }
        if app.http.uploads && head.uri.path().starts_with(FILES) {
            return self.serve_upload(app, &sender, Request::from_parts(head, body)).boxed().await;
        }
        let asked = head.clone();
        let request = Request::from_parts(head, body);
        let response = ask_app(&self.apps.extensions, &app.name, sender.clone(), request).await;
        if !response.headers().contains_key(FILE_HEADER) {
            return Ok(response);
        }
        self.send_named_file(app, &sender, asked, response.into_parts().0.headers).boxed().await
    }

    /// Stores a new upload, or sends one.
    async fn serve_upload(&self, app: &App, sender: &Sender, request: Request) -> Result<Response> {
        let folder = uploads_folder(&app.name);
        let rest = decoded(&request.uri().path()[FILES.len()..])?;
        let is_name = |name: &str| !matches!(name, "" | "." | "..") && !name.contains('/');
        let is_id =
            |id: &str| HEXLOWER.decode(id.as_bytes()).is_ok_and(|it| it.len() == UPLOAD_ID_BYTES);
        let context = self.apps.extensions.context_for(&app.name, sender, request.method()).await?;
        let gateway = Arc::clone(&self.gateway);
        match *request.method() {
            Method::POST if is_name(&rest) => {
                let id = HEXLOWER.encode(&rand::random::<[u8; UPLOAD_ID_BYTES]>());
                Ok(gateway.store_file(context, format!("{folder}/{id}/{rest}"), request).await)
            }
            Method::GET | Method::HEAD
                if rest.split_once('/').is_some_and(|(id, name)| is_id(id) && is_name(name)) =>
            {
                Ok(gateway
                    .send_file(context, format!("{folder}/{rest}"), request.into_parts().0)
                    .await)
            }
            _ => Err(Error::invalid(format!(
                "a file is stored with POST {FILES}NAME, and fetched with GET {FILES}ID/NAME; use `upload` and \
                 `fileUrl` of {SCRIPT}"
            ))),
        }
    }

    /// Sends the file that the app's response names. The app's other headers replace those of the file.
    async fn send_named_file(
        &self,
        app: &App,
        sender: &Sender,
        asked: Parts,
        mut given: header::HeaderMap,
    ) -> Result<Response> {
        let named = given.remove(FILE_HEADER);
        let path = decoded(
            &named.map_or_default(|it| String::from_utf8_lossy(it.as_bytes()).into_owned()),
        )?;
        let context = self.apps.extensions.context_for(&app.name, sender, &asked.method).await?;
        let mut response = Arc::clone(&self.gateway).send_file(context, path, asked).await;
        if response.status().is_success() {
            given.remove(header::CONTENT_LENGTH);
            response.headers_mut().extend(given);
        }
        Ok(response)
    }
}

fn decoded(text: &str) -> Result<String> {
    let decoded = percent_decode_str(text).decode_utf8().map(Into::into);
    decoded.map_err(|_| Error::invalid("the file's name is not UTF-8; percent-encode it as UTF-8"))
}
