//! What the node does for the visitors of apps, once `althing_apps` has admitted them.

use super::capsules::{get::send, put::put};
use super::{Hangup, bodies, refusal::Refusal, refusal::Reply};
use super::{calls::answer, http::from_json};
use crate::callers::{LOCAL, revoked};
use crate::host::{Host, KeyHeaders};
use crate::live_queries::{self, Query};
use althing_apps::{ContractRoute, Gateway};
use althing_operations::{Authority, Caller, Context, Freshness, GrantCheck, api::PROGRAM_CALL};
use althing_protocol::{Error, RequiredGrant, Result, SecretKey, TOKEN_ROLE};
use althing_realm_api::api::PROGRAM_QUERY;
use axum::extract::Request;
use axum::http::{Uri, request::Parts};
use axum::response::{IntoResponse, Response};
use axum::{Json, body::Bytes};
use futures::{FutureExt as _, future::BoxFuture};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// A method of the app's own contract. A screen can name no other program, and no file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Method {
    method: String,
    args: Value,
}

impl Gateway for Host {
    fn visitor_id(&self, caller: &Caller) -> Option<String> {
        // This token cannot be revoked, so every member can go by its grants alone.
        if caller.name == LOCAL {
            return Some(LOCAL.to_owned());
        }
        // Whoever runs a machine names its own tokens, and must not pass for a person of the realm.
        if self.callers.knows(caller) {
            return Some(format!("{}@{}", caller.name, self.realm.me()));
        }
        let name = caller.name.strip_prefix(TOKEN_ROLE)?;
        self.knows(caller).then(|| name.to_owned())
    }

    fn serve_contract(
        self: Arc<Self>,
        route: ContractRoute,
        program: String,
        device: SecretKey,
        request: Request,
    ) -> BoxFuture<'static, Response> {
        async move { serve_contract(&self, route, &program, &device, request).await.into_response() }
            .boxed()
    }

    fn store_file(
        self: Arc<Self>,
        app: Context,
        path: String,
        request: Request,
    ) -> BoxFuture<'static, Response> {
        async move { store_file(&self, app, &path, request).await.into_response() }.boxed()
    }

    fn send_file(
        self: Arc<Self>,
        app: Context,
        path: String,
        head: Parts,
    ) -> BoxFuture<'static, Response> {
        async move { send_file(&self, app, &path, &head).await.into_response() }.boxed()
    }
}

async fn serve_contract(
    host: &Arc<Host>,
    route: ContractRoute,
    program: &str,
    device: &SecretKey,
    request: Request,
) -> Reply<Response> {
    let caller =
        host.visitors.sign_in(&host.realm, device).ok_or_else(|| revoked("of this browser"))?;
    let keys = KeyHeaders::of(request.headers())?;
    let hangup = request.extensions().get::<Hangup>().cloned().unwrap_or_default();
    let body = bodies::read(host, request.into_body()).await?;
    let operation = match route {
        ContractRoute::Call => PROGRAM_CALL.name(),
        ContractRoute::Query | ContractRoute::Live => PROGRAM_QUERY.name(),
    };
    let _share = host.memory_for(operation, &body).await?;
    if route == ContractRoute::Live {
        return follow(host, caller, program, &body, hangup).await;
    }
    let Method { method, args } = from_json("body", &body)?;
    allow_visitor(host, &caller, &RequiredGrant::new(program, &method))?;
    let input = json!({ "program": program, "method": method, "args": args });
    let mut output = host.call_with(keys, caller, operation, input, Freshness::default()).await?;
    // A call's events are for those who may follow the contract.
    if let Some(fields) = output.as_object_mut() {
        fields.retain(|name, _| name.starts_with("output"));
    }
    answer(operation, &output)
}

async fn follow(
    host: &Arc<Host>,
    caller: Caller,
    program: &str,
    body: &Bytes,
    hangup: Hangup,
) -> Reply<Response> {
    let methods: Vec<Method> = from_json("body", body)?;
    let queries = methods.into_iter().map(|it| Query::new(program, it.method, &it.args));
    let queries = queries.collect::<Result<_>>()?;
    let permit = host.admission.screens.take()?;
    Ok(live_queries::open(host, caller, queries, allow_visitor, permit, hangup).await?)
}

/// Visitors have a grant for each method, so one that they lack does not exist.
fn allow_visitor(host: &Host, caller: &Caller, need: &RequiredGrant) -> Result<()> {
    let Err(error) = host.allow(caller, need) else { return Ok(()) };
    let (grants, now_us) = host.realm.grants()?;
    if !host.knows(caller) || !grants.may_visit(&caller.key, &need.program, now_us) {
        return Err(error);
    }
    Err(Error::not_found(format!(
        "{:.80}: is not in this version of the application; reload the page",
        need.method
    )))
}

async fn store_file(host: &Host, app: Context, path: &str, request: Request) -> Reply<Response> {
    let place = host.admission.extension_streams.take()?;
    let (mut head, body) = request.into_parts();
    // The parameters of a put are not for visitors.
    head.uri = Uri::default();
    put(host, app, place, path, &head, body).await?;
    Ok(Json(json!({ "path": path })).into_response())
}

async fn send_file(host: &Host, app: Context, path: &str, head: &Parts) -> Reply<Response> {
    let place = host.admission.extension_streams.take()?;
    let capsules = &host.features.capsules;
    let sent = app.admit(GrantCheck::BeforeAnswer, async |app| {
        let found = capsules.open(&app, &capsules.resolve(&app, path).await?, false).await?;
        send(host, &app, place, &found, head).await
    });
    sent.await.map_err(Refusal::from)
}
