//! Bucket CORS rules. No origin is allowed by default.

use crate::{
    functions::Call,
    limits::{CORS_BYTES_MAX, CORS_RULES_MAX},
    refusal::{Answer, Refusal},
    screen::text,
    service, settings,
};
use althing_capsules::Capsules;
use althing_protocol::Error;
use hyper::{HeaderMap, StatusCode, header, http::request::Parts};
use s3s::{HttpResponse, S3ErrorCode as Code, dto, path::check_bucket_name};
use std::sync::Arc;

const METHOD: &str = "access-control-request-method";
const ALLOWED_METHODS: [&str; 5] = ["GET", "PUT", "POST", "DELETE", "HEAD"];

pub(crate) async fn put(call: Call, input: dto::PutBucketCorsInput) -> Answer<()> {
    let bucket = input.bucket;
    let rules = input.cors_configuration.cors_rules;
    let bytes = text(&call.headers, "content-length").and_then(|length| length.parse().ok());
    if !(1..=CORS_RULES_MAX).contains(&rules.len()) || bytes > Some(CORS_BYTES_MAX) {
        let message = format!(
            "CORS: expected 1 to {CORS_RULES_MAX} rules, in at most {CORS_BYTES_MAX} bytes"
        );
        return Err(Refusal::new(Code::MalformedXML, message));
    }
    if let Some(fault) = rules.iter().find_map(fault) {
        return Err(Error::invalid(format!("CORS rule: {fault}")).into());
    }
    settings::change(&call, &bucket, move |settings| settings.cors = rules).await
}

fn fault(rule: &dto::CORSRule) -> Option<&'static str> {
    let mut patterns = rule.allowed_origins.iter().chain(rule.allowed_headers.iter().flatten());
    let is_name = |name: &String| name != "*" && name.parse::<header::HeaderName>().is_ok();
    if !rule.allowed_methods.iter().all(|method| ALLOWED_METHODS.contains(&method.as_str())) {
        Some("has an unknown method; use GET, PUT, POST, DELETE or HEAD")
    } else if patterns.any(|pattern| pattern.matches('*').count() > 1) {
        Some("has an origin or a header with several *; use at most one")
    } else if !rule.expose_headers.iter().flatten().all(is_name) {
        Some("exposes an invalid header name; spell out each header in full")
    } else if rule.id.as_ref().is_some_and(|id| id.len() > 255) {
        Some("its ID is too long; use at most 255 bytes")
    } else {
        None
    }
}

pub(crate) async fn get(
    call: Call,
    input: dto::GetBucketCorsInput,
) -> Answer<dto::GetBucketCorsOutput> {
    let bucket = input.bucket;
    let rules = settings::show(&call, &bucket).await?.cors;
    if rules.is_empty() {
        let message = format!("bucket {bucket}: has no CORS rules; set some first");
        return Err(Refusal::new(Code::NoSuchCORSConfiguration, message));
    }
    Ok(dto::GetBucketCorsOutput { cors_rules: Some(rules) })
}

pub(crate) async fn delete(call: Call, input: dto::DeleteBucketCorsInput) -> Answer<()> {
    settings::change(&call, &input.bucket, |settings| settings.cors.clear()).await
}

/// The headers that the first matching rule adds to a response. Empty if no rule matches.
pub(crate) async fn headers(
    capsules: &Arc<Capsules>,
    bucket: &str,
    head: &Parts,
) -> Answer<HeaderMap> {
    let origin = text(&head.headers, "origin").filter(|_| check_bucket_name(bucket));
    let Some(origin) = origin else { return Ok(HeaderMap::new()) };
    let method = text(&head.headers, METHOD).unwrap_or(head.method.as_str());
    let requested = text(&head.headers, "access-control-request-headers").unwrap_or_default();
    let rules = settings::read(capsules, bucket).await?.cors;
    let Some(rule) = rules.into_iter().find(|rule| allows(rule, origin, method, requested)) else {
        return Ok(HeaderMap::new());
    };
    let is_for_all = rule.allowed_origins.iter().any(|allowed| allowed == "*");
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, if is_for_all { "*" } else { origin }.to_owned()),
        (header::ACCESS_CONTROL_ALLOW_CREDENTIALS, if is_for_all { "" } else { "true" }.into()),
        (header::ACCESS_CONTROL_ALLOW_METHODS, rule.allowed_methods.join(", ")),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, requested.into()),
        (header::ACCESS_CONTROL_EXPOSE_HEADERS, rule.expose_headers.unwrap_or_default().join(", ")),
        (header::ACCESS_CONTROL_MAX_AGE, rule.max_age_seconds.iter().map(i32::to_string).collect()),
    ];
    let headers = headers.into_iter().filter(|(_, value)| !value.is_empty());
    Ok(headers.filter_map(|(name, value)| Some((name, value.parse().ok()?))).collect())
}

/// Returns whether `rule` permits the request. `headers` is a comma-separated list of names.
fn allows(rule: &dto::CORSRule, origin: &str, method: &str, headers: &str) -> bool {
    let allowed_headers = rule.allowed_headers.as_deref().unwrap_or_default();
    let mut headers = headers.split(',').map(str::trim).filter(|name| !name.is_empty());
    matches(&rule.allowed_origins, origin)
        && rule.allowed_methods.iter().any(|allowed| allowed == method)
        && headers.all(|name| matches(allowed_headers, name))
}

/// Responds to an unsigned `OPTIONS` preflight. `allowed` is the result of [`headers`].
pub(crate) fn preflight(head: &Parts, allowed: &HeaderMap) -> Answer<HttpResponse> {
    if !head.headers.contains_key(header::ORIGIN) || !head.headers.contains_key(METHOD) {
        let message = format!("OPTIONS: requires the headers origin and {METHOD}");
        return Err(Error::invalid(message).into());
    }
    if !allowed.is_empty() {
        return Ok(HttpResponse::default());
    }
    let message = "CORS: no rule of the bucket allows this origin, method and headers; add one";
    let mut response =
        service::respond(Refusal::new(Code::Custom("AccessForbidden".into()), message));
    *response.status_mut() = StatusCode::FORBIDDEN;
    Ok(response)
}

fn matches(patterns: &[String], text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    patterns.iter().any(|pattern| match pattern.to_ascii_lowercase().split_once('*') {
        Some((start, end)) => text.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => pattern.eq_ignore_ascii_case(&text),
    })
}
