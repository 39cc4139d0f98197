//! Grants for external resources: HTTP, credentials, mail, models and topics.
//!
//! A request must name its targets, and never gets such a grant for all targets.

use super::{DEMAND, Permit, house::acts_on_house, lacks};
use crate::{
    Request,
    fence::{ALARM, MQTT_PUBLISH, NODE, SWITCH_DEMAND},
    topic,
};
use althing_capsules::path;
use althing_operations::Operation;
use althing_outbound::{
    credentials,
    http::place::{self, Allowed, PRIVATE},
};
use althing_protocol::{Error, Result, SYS};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

const HTTP_QUERY: &str = "query:http.request.v1";
const CREDENTIAL_GET: &str = "query:credentials.get.v1";
const TOPICS_LINE: &str = "topics = [\"orders/new\"]";

/// Whether a pattern starting with `start` includes `operation`, which needs `permits`. Broad patterns like `query:*`
/// predate these grants and must not gain them. Patterns never grant reading secrets.
pub(super) fn is_meant(start: &str, operation: &str, permits: &[Permit]) -> bool {
    let family = operation.split_once('.').map_or(operation, |(family, _)| family);
    let is_new =
        |permit: &Permit| phrase(permit).is_some() || is_request(permit) || acts_on_house(permit);
    operation != CREDENTIAL_GET && (start.starts_with(family) || !permits.iter().any(is_new))
}

/// The permits for an operation of the extension `name`. None if the operation stays inside the realm.
pub(super) fn of(
    operation: &Operation,
    request: &Request,
    name: &str,
) -> Option<Result<Vec<Permit>>> {
    let own = |method| Permit::new(NODE, method, &credentials::own_prefix(name));
    Some(match operation.descriptor().name.as_str() {
        HTTP_QUERY | "action:http.request.v1" => of_http(operation, request),
        "action:credentials.store.v1" => Ok(vec![own("credential_store"), own("credential_use")]),
        "action:credentials.delete.v1" | "query:credentials.list.v1" => {
            Ok(vec![own("credential_store")])
        }
        CREDENTIAL_GET if request.credentials.is_empty() => Err(lacks("credentials = [\"bank\"]")),
        CREDENTIAL_GET => on_credentials("credential_get", request),
        "action:mail.fetch.v1" => of_mail(request),
        "query:ai.classify_text.v1" => {
            let methods = ["ai_labels"].into_iter().chain(request.prompts.then_some("ai_prompt"));
            Ok(methods.map(|method| Permit::new(NODE, method, "")).collect())
        }
        "query:ai.providers.v1" if !request.prompts => Err(lacks("prompts = true")),
        "action:events.publish.v1" => of_publishing(request),
        "query:events.subscribe.v1" => of_subscriptions(request),
        _ => return None,
    })
}

fn of_publishing(request: &Request) -> Result<Vec<Permit>> {
    request.topics.iter().try_for_each(|name| topic::check(name))?;
    at_each(topic::PUBLISH, &request.topics, TOPICS_LINE)
}

fn of_subscriptions(request: &Request) -> Result<Vec<Permit>> {
    if request.topics.is_empty() {
        return Err(lacks(TOPICS_LINE));
    }
    request.topics.iter().try_for_each(|name| topic::check_subscription(name))?;
    Ok(request.topics.iter().map(|name| Permit::of_need(&topic::subscribe_need(name))).collect())
}

fn at_each(method: &str, places: &[String], line: &str) -> Result<Vec<Permit>> {
    // An empty prefix would match every target.
    if places.is_empty() || places.iter().any(String::is_empty) {
        return Err(lacks(line));
    }
    Ok(places.iter().map(|place| Permit::new(NODE, method, place)).collect())
}

fn on_credentials(method: &str, request: &Request) -> Result<Vec<Permit>> {
    let permit = |name: &String| {
        Ok(Permit::new(NODE, method, &String::from_utf8_lossy(&credentials::use_need(name)?.path)))
    };
    request.credentials.iter().map(permit).collect()
}

fn on_tree<'a>(methods: &'a [&str], place: &'a str) -> impl Iterator<Item = Permit> {
    methods.iter().map(|method| Permit::new(SYS, method, &path::rooted(place)))
}

fn of_http(operation: &Operation, request: &Request) -> Result<Vec<Permit>> {
    if request.allowed_domains.is_empty() {
        return Err(lacks("allowed_domains = [\"api.example.com\"]"));
    }
    let mut permits = on_credentials("credential_use", request)?;
    let is_query = operation.descriptor().name == HTTP_QUERY;
    for item in &request.allowed_domains {
        let Allowed { methods, origin, prefix } = Allowed::parse(item)?;
        let methods: Vec<_> = match methods.is_empty() {
            true => operation.requirement().methods.clone(),
            false => methods.iter().map(place::granted_as).collect(),
        };
        permits.extend(methods.iter().map(|method| Permit::new(NODE, method, &prefix)));
        permits.extend(request.private_addresses.then(|| Permit::new(NODE, PRIVATE, &origin)));
    }
    // The HTTP action can store the response as a file.
    let folder = request.path.as_deref().filter(|_| !is_query);
    permits.extend(folder.into_iter().flat_map(|folder| on_tree(&["put"], folder)));
    Ok(permits)
}

fn of_mail(request: &Request) -> Result<Vec<Permit>> {
    let mut permits = at_each("mail_fetch", &request.accounts, "accounts = [\"shop\"]")?;
    permits.extend(on_credentials("credential_use", request)?);
    let folder = request.path.as_deref().ok_or_else(|| lacks("path = \"/receipts/mail\""))?;
    permits.extend(on_tree(&["get", "put"], folder));
    Ok(permits)
}

/// Rejects a field of `request` that produced no permit, since its author expects a grant.
pub(super) fn check_is_used(request: &Request, permits: &BTreeSet<Permit>) -> Result<()> {
    // Exclude the extension's own credentials, which are granted implicitly.
    let named = || permits.iter().filter(|it| it.program == NODE && owner(&it.prefix).is_none());
    let has = |start| named().any(|permit| permit.method.starts_with(start));
    let has_method = |method: &str| permits.iter().any(|permit| permit.method == method);
    let uses_credentials = has("credential_") || has_method(ALARM);
    let uses_topics = has("events_") || has_method("events") || has_method(MQTT_PUBLISH);
    let lines = [
        ("allowed_domains", !request.allowed_domains.is_empty(), has("http_"), HTTP_QUERY),
        ("private_addresses", request.private_addresses, has(PRIVATE), HTTP_QUERY),
        ("credentials", !request.credentials.is_empty(), uses_credentials, HTTP_QUERY),
        ("accounts", !request.accounts.is_empty(), has("mail_fetch"), "action:mail.fetch.v1"),
        ("topics", !request.topics.is_empty(), uses_topics, "action:events.publish.v1"),
        ("devices", !request.devices.is_empty(), has(SWITCH_DEMAND), DEMAND),
        ("prompts", request.prompts, has("ai_prompt"), "query:ai.classify_text.v1"),
    ];
    match lines.into_iter().find(|(_, is_given, is_used, _)| *is_given && !is_used) {
        Some((line, _, _, operation)) => Err(Error::invalid(format!(
            "manifest: a request sets `{line}`, but lists no operation that uses this setting; \
             add one like {operation}"
        ))),
        None => Ok(()),
    }
}

/// Returns the extension's name if `prefix` is its private credential namespace.
fn owner(prefix: &str) -> Option<&str> {
    let (_, name) = prefix.strip_suffix('/')?.split_once(':')?;
    (credentials::own_prefix(name) == prefix).then_some(name)
}

pub(super) fn is_request(permit: &Permit) -> bool {
    permit.program == NODE && permit.method.starts_with(place::METHODS) && permit.method != PRIVATE
}

/// Requires a canonical target. Grants match bytewise, so `Example.com` would look right but allow nothing.
pub(super) fn check_place(permit: &Permit) -> Result<()> {
    let Permit { method, prefix, .. } = permit;
    let refused = |right: &str| {
        Err(Error::invalid(format!(
            "grant {NODE}/{method} at {prefix:?}: allows nothing; use {right}"
        )))
    };
    if permit.program == NODE && method == PRIVATE {
        let is_place =
            prefix.is_empty() || prefix.contains("://") || prefix.parse::<IpAddr>().is_ok();
        let right = "a prefix like http://nas:8080, or an IP address";
        return if is_place { Ok(()) } else { refused(right) };
    }
    if !is_request(permit) {
        return Ok(());
    }
    let granted_as = place::granted_as(&place::method(&method[place::METHODS.len()..])?);
    if granted_as != *method {
        return refused(&format!("{NODE}/{granted_as}"));
    }
    if prefix.is_empty() {
        return Ok(());
    }
    let host_at = prefix.find("://").map_or(0, |at| at + 3);
    let (origin, path) =
        prefix.split_at(prefix[host_at..].find('/').map_or(prefix.len(), |at| host_at + at));
    match Allowed::parse(origin)?.origin {
        right if right == origin => Ok(()),
        right => refused(&format!("the prefix {right}{path}")),
    }
}

/// One sentence for each destination that `permits` allow HTTP requests to.
pub(super) fn words_for_requests(permits: &[&Permit]) -> Vec<String> {
    let mut by_place: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for Permit { method, prefix, .. } in permits {
        let method = method.trim_start_matches(place::METHODS).to_ascii_uppercase();
        by_place.entry(prefix).or_default().insert(method);
    }
    let sentence = |(place, methods): (&str, BTreeSet<String>)| {
        let place = if place.is_empty() { "every host" } else { place };
        let methods = super::listed(methods);
        format!("send {methods} to {place}, and so pass on anything that it can read")
    };
    by_place.into_iter().map(sentence).collect()
}

/// The verb and object that describe a non-HTTP `node` permit.
pub(super) fn phrase(permit: &Permit) -> Option<(&'static str, String)> {
    let prefix = (permit.program == NODE).then_some(permit.prefix.as_str())?;
    let named = |thing: &str| match prefix {
        "" => format!("every {thing}"),
        _ => format!("the {thing} {prefix}"),
    };
    let credential = || match owner(prefix) {
        Some(extension) => format!("the credentials that the extension {extension} stores"),
        None => named("credential"),
    };
    let topics = || format!("events at {} and below it", named("topic"));
    Some(match permit.method.as_str() {
        PRIVATE => {
            let place = if prefix.is_empty() { "each granted host" } else { prefix };
            ("reach", format!("{place} on this machine or in its private network"))
        }
        "credential_use" => ("use", credential()),
        "credential_store" => ("change", credential()),
        "credential_get" => ("see", format!("the secret of {}, and use it anywhere", credential())),
        "mail_fetch" => ("fetch", format!("the emails of {}, from any server that its credentials name", named("account"))),
        "mail_parse" => ("use", "the email parser".into()),
        "ai_labels" => ("use", "the realm's own model to label texts".into()),
        "ai_embed" => ("use", "the realm's own model to make embeddings".into()),
        "ai_prompt" => {
            ("send", "texts to the language model that a node's owner has set; the texts may leave the machine".into())
        }
        "events_publish" => ("publish", topics()),
        "events_subscribe" => ("hear", topics()),
        _ => return None,
    })
}
