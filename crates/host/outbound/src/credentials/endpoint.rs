//! Client for a provider's token endpoint.
//!
//! The `oauth2` crate rejects responses that providers do send, such as a quoted `expires_in`. A rejected response may
//! hold the only valid refresh token, so this file parses responses itself.

use super::{OauthClient, SECRET_BYTES_MAX, oauth::Grant, secret::basic, tokens::Tokens};
use crate::http::{
    self, Bounds, Method, Request, Response,
    header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue},
};
use althing_operations::text::on_one_line;
use althing_protocol::{Error, Result};
use althing_realm::now_us;
use oauth2::url::form_urlencoded::{Serializer, byte_serialize};
use serde_json::Value;
use std::time::Duration;

/// Timeout from the DNS lookup to the last byte of the response.
pub(super) const ANSWER_WAIT: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: u64 = 64 << 10;
/// Maximum provider text quoted in an error message.
const WORDS_CHARS_MAX: usize = 200;
/// These errors mean that the refresh token is permanently invalid. GitHub uses the second.
const FINAL: [&str; 2] = ["invalid_grant", "bad_refresh_token"];
/// Allowlist of refresh error codes that are safe to quote. Other provider text may contain a token.
const KNOWN: [&str; 7] = [
    "invalid_request",
    "invalid_client",
    "unauthorized_client",
    "unsupported_grant_type",
    "invalid_scope",
    "server_error",
    "temporarily_unavailable",
];

/// A failed token request.
pub(super) struct Refusal {
    /// Error description, free of secrets.
    pub(super) reason: String,
    /// Whether the failure may be temporary. False only if the OAuth grant is permanently invalid.
    pub(super) may_pass: bool,
    /// The provider's `error_description`, which may echo a secret.
    description: Option<String>,
}

impl Refusal {
    fn passing(reason: String) -> Self {
        Self { reason, may_pass: true, description: None }
    }
}

/// Exchanges an authorisation code for the initial tokens. The error is a user-facing message.
pub(super) async fn exchange(
    client: &OauthClient,
    client_secret: Option<&str>,
    code: &str,
    verifier: &str,
    redirect_uri: &str,
) -> Result<Tokens, String> {
    let fields = [
        ("grant_type", "authorization_code"),
        ("code", code),
        ("code_verifier", verifier),
        ("redirect_uri", redirect_uri),
    ];
    let asked = ask(client, client_secret, &fields, None).await;
    asked.map_err(|Refusal { reason, description, .. }| {
        // Do not leak the stored client secret to the user through the provider's error text.
        let secrets = client_secret.map(|it| [it.to_owned(), encoded(it), login(client, it)]);
        let is_clean = |words: &String| {
            !secrets.iter().flatten().any(|it| words.contains(it.trim_start_matches("Basic ")))
        };
        match description.filter(is_clean) {
            Some(words) => format!("{reason}: \"{}\"", on_one_line(&words, WORDS_CHARS_MAX)),
            None => reason,
        }
    })
}

/// Refreshes `old`. If the provider sends no refresh token, the old one is kept.
pub(super) async fn refresh(grant: &Grant, old: &Tokens) -> Result<Tokens, Refusal> {
    let Some(token) = old.refresh_token.as_deref() else {
        let reason = "the access token has expired, and the provider gave no refresh token";
        return Err(Refusal { may_pass: false, ..Refusal::passing(reason.into()) });
    };
    let fields = [("grant_type", "refresh_token"), ("refresh_token", token)];
    ask(&grant.client, grant.client_secret.as_deref(), &fields, Some(old)).await
}

async fn ask(
    client: &OauthClient,
    client_secret: Option<&str>,
    fields: &[(&str, &str)],
    old: Option<&Tokens>,
) -> Result<Tokens, Refusal> {
    let bounds = Bounds { bytes_max: ANSWER_BYTES_MAX, time_max: ANSWER_WAIT };
    let asked_us = now_us();
    let sent = async { http::send(request(client, client_secret, fields)?, bounds).await };
    let answer = sent.await.map_err(|error| {
        Refusal::passing(format!("the token endpoint failed ({})", error.message))
    })?;
    read(&answer, asked_us, old)
}

fn request(
    client: &OauthClient,
    client_secret: Option<&str>,
    fields: &[(&str, &str)],
) -> Result<Request> {
    let mut request = Request::new(Method::POST, client.token_endpoint()?);
    let headers = &mut request.headers;
    headers.insert(ACCEPT, HeaderValue::from_static("application/json"));
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded"));
    let mut form = Serializer::new(String::new());
    form.extend_pairs(fields);
    if let Some(secret) = client_secret {
        let value = login(client, secret).parse();
        headers.insert(
            AUTHORIZATION,
            value.map_err(|_| Error::internal("base64 is not a valid header value"))?,
        );
    } else {
        form.append_pair("client_id", &client.client_id);
    }
    request.body = form.finish().into_bytes();
    Ok(request)
}

/// RFC 6749 requires providers to accept basic authentication, with both parts form-encoded.
fn login(client: &OauthClient, secret: &str) -> String {
    basic(&encoded(&client.client_id), &encoded(secret))
}

fn encoded(text: &str) -> String {
    byte_serialize(text.as_bytes()).collect()
}

fn read(answer: &Response, asked_us: u64, old: Option<&Tokens>) -> Result<Tokens, Refusal> {
    let status = answer.status;
    let json: Value = serde_json::from_slice(&answer.body).map_err(|_| {
        Refusal::passing(format!("the token endpoint returned {status} without JSON"))
    })?;
    if !status.is_success() || json["error"].is_string() {
        return Err(refusal(answer, &json));
    }
    let token = |field: &str| {
        let fits = |text: &&str| {
            (1..=SECRET_BYTES_MAX).contains(&text.len())
                && text.bytes().all(|b| (b' '..=b'~').contains(&b))
        };
        json[field].as_str().filter(fits).map(str::to_owned)
    };
    let refresh_token = token("refresh_token").or_else(|| old?.refresh_token.clone());
    let is_bearer =
        json["token_type"].as_str().is_none_or(|kind| kind.eq_ignore_ascii_case("bearer"));
    let life = &json["expires_in"];
    let life_s = life.as_u64().or_else(|| life.as_str()?.parse().ok());
    let reason =
        format!("the token endpoint returned no bearer token of at most {SECRET_BYTES_MAX} bytes");
    match (token("access_token").filter(|_| is_bearer), old) {
        (Some(access_token), _) => Ok(Tokens::new(access_token, refresh_token, asked_us, life_s)),
        // The provider may have invalidated the old refresh token.
        (None, Some(old)) if refresh_token != old.refresh_token => {
            let mut failed = old.failed(reason, true, now_us());
            failed.refresh_token = refresh_token;
            Ok(failed)
        }
        (None, _) => Err(Refusal::passing(reason)),
    }
}

/// Classifies an error response. Only an explicit rejection is permanent, since a failing server may return anything.
fn refusal(answer: &Response, json: &Value) -> Refusal {
    let status = answer.status;
    let error = json["error"].as_str().unwrap_or_default();
    let may_pass = !FINAL.contains(&error) || !matches!(status.as_u16(), 200 | 400 | 401 | 403);
    let reason = if !may_pass {
        format!("the provider refused the grant ({error})")
    } else if KNOWN.contains(&error) {
        format!("the token endpoint returned {status} ({error})")
    } else {
        format!("the token endpoint returned {status}")
    };
    Refusal { reason, may_pass, description: json["error_description"].as_str().map(str::to_owned) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn after(status: u16, body: &Value) -> Result<Tokens, Refusal> {
        let status = status.try_into().unwrap();
        let body = body.to_string().into_bytes();
        let old = Tokens::new("a0".into(), Some("r0".into()), 0, Some(0));
        read(&Response { status, headers: http::header::HeaderMap::new(), body }, 0, Some(&old))
    }

    #[test]
    fn only_an_explicit_rejection_is_a_permanent_failure() {
        let long = "a".repeat(SECRET_BYTES_MAX + 1);
        for (status, body, may_pass) in [
            (400, json!({"error": "invalid_grant", "error_description": "r0"}), false),
            (200, json!({"error": "bad_refresh_token"}), false),
            (503, json!({"error": "invalid_grant"}), true),
            (429, json!({"error": "invalid_grant"}), true),
            (401, json!({"error": "invalid_client"}), true),
            (400, json!({"error": "r0"}), true),
            (302, json!({"access_token": "a1"}), true),
            (200, json!([]), true),
            (200, json!({"access_token": "a\r\nb"}), true),
            (200, json!({"access_token": long}), true),
            (200, json!({"access_token": "a1", "token_type": "DPoP"}), true),
        ] {
            let refusal = after(status, &body).err().unwrap();
            assert!(refusal.may_pass == may_pass && !refusal.reason.contains("r0"), "{body}");
        }
    }

    #[test]
    fn no_refresh_token_is_lost() {
        for (body, access, refresh, expires_s) in [
            (json!({"access_token": "a1"}), "a1", "r0", 3_600),
            (json!({"access_token": "a1", "refresh_token": "", "expires_in": 5}), "a1", "r0", 5),
            (
                json!({"access_token": "a1", "refresh_token": "r1", "expires_in": "7"}),
                "a1",
                "r1",
                7,
            ),
            (json!({"access_token": 1, "refresh_token": "r1"}), "a0", "r1", 0),
        ] {
            let tokens = after(200, &body).ok().unwrap();
            assert_eq!(
                (&*tokens.access_token, tokens.refresh_token.as_deref()),
                (access, Some(refresh))
            );
            assert_eq!(tokens.expires_us, Some(expires_s * 1_000_000));
        }
    }
}
