//! One request to an OpenAI-compatible chat completions server.

use crate::limits::{ANSWER_TOKENS_MAX, RESPONSE_BYTES_MAX};
use althing_outbound::{
    Outbound,
    credentials::secret_for,
    http::{
        self, Bounds, Method, Request, Response, Url,
        header::{CONTENT_TYPE, HeaderValue},
    },
};
use althing_protocol::{Error, Kind, Result};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};

const TOO_LONG: &str = "send a shorter text, or raise the context: OLLAMA_CONTEXT_LENGTH in Ollama";

/// The configured language model server.
pub(crate) struct Endpoint {
    pub(crate) url: Url,
    /// Whether the server is on another machine.
    pub(crate) leaves: bool,
    pub(crate) model: String,
    pub(crate) credential: Option<String>,
    pub(crate) timeout: Duration,
}

/// A chat session about one input text.
pub(super) struct Chat<'a> {
    outbound: &'a Arc<Outbound>,
    endpoint: &'a Endpoint,
    /// The requested response format. None once the server has rejected a request with optional parameters.
    format: Option<Value>,
}

impl Endpoint {
    /// Returns only scheme, host and port, since the rest of the URL may be secret.
    pub(super) fn origin(&self) -> String {
        self.url.origin().ascii_serialization()
    }
}

impl<'a> Chat<'a> {
    pub(super) fn new(
        to: &'a Endpoint,
        outbound: &'a Arc<Outbound>,
        schema: Option<&Value>,
    ) -> Self {
        // llama.cpp ignores the `json_object` format, so default to the most permissive schema.
        let schema = schema.cloned().unwrap_or_else(|| json!({"type": "object"}));
        let format =
            json!({"type": "json_schema", "json_schema": {"name": "answer", "schema": schema}});
        Self { outbound, endpoint: to, format: Some(format) }
    }

    /// Returns the text of the model's next message.
    pub(super) async fn reply(&mut self, messages: &[Value]) -> Result<String> {
        let replied = async {
            let mut response = self.post(messages).await?;
            // Servers differ in the optional parameters they accept, and in the status they reject them with.
            if matches!(response.status.as_u16(), 400 | 422 | 500) && self.format.take().is_some() {
                response = self.post(messages).await?;
            }
            let (content, tokens) = content(&response)?;
            if tokens > 0 && self.is_cut(messages, tokens).await? {
                let reason = format!("read only {tokens} tokens of the text");
                return Err(Error::invalid(format!("{reason}; {TOO_LONG}")));
            }
            Ok(content)
        };
        let replied = replied.await;
        replied.map_err(|error| error.at(format!("endpoint {}", self.endpoint.origin())))
    }

    /// Detects whether the prompt was truncated. Ollama does that silently, so the reported `tokens` count is the only
    /// evidence.
    async fn is_cut(&self, messages: &[Value], tokens: u64) -> Result<bool> {
        let texts = messages.iter().filter_map(|message| message["content"].as_str());
        // Each word takes a token at least.
        let is_short = tokens < texts.flat_map(str::split_whitespace).count() as u64;
        // Context sizes are round numbers. A count near one means truncation if a longer prompt does not raise it.
        if is_short || tokens < 1_016 || (9..1_016).contains(&(tokens % 1_024)) {
            return Ok(is_short);
        }
        let longer = [messages, &[super::message("user", "Answer with JSON only.")]].concat();
        Ok(content(&self.post(&longer).await?)?.1 <= tokens)
    }

    async fn post(&self, messages: &[Value]) -> Result<Response> {
        let Endpoint { url, model, credential, timeout, .. } = self.endpoint;
        let mut body = json!({"model": model, "messages": messages});
        if let Some(format) = &self.format {
            body["response_format"] = format.clone();
            body["temperature"] = 0.into();
            body["max_tokens"] = ANSWER_TOKENS_MAX.into();
        }
        let mut request = Request::new(Method::POST, url.clone());
        request.body = body.to_string().into_bytes();
        request.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if let Some(name) = credential {
            let secret =
                secret_for(self.outbound, name, &self.endpoint.origin()).await.map_err(Error::from);
            let (name, value) = secret.map_err(to_config_error)?.header().ok_or_else(|| {
                Error::conflict("ai.credential is not valid in an HTTP header; store it again")
            })?;
            request.headers.insert(name, value);
        }
        let bounds = Bounds { bytes_max: RESPONSE_BYTES_MAX, time_max: *timeout };
        http::send(request, bounds).await
    }
}

/// Reports endpoint errors as configuration conflicts, since `denied` or `not-found` would wrongly blame the caller.
fn to_config_error(error: Error) -> Error {
    if error.kind == Kind::Unavailable { error } else { Error::conflict(error.message) }
}

/// Returns the reply and the prompt's token count, or 0 if the server reports none. Errors never quote the server,
/// because some servers include the key in their messages.
fn content(response: &Response) -> Result<(String, u64)> {
    let status = response.status;
    let answers = |remedy: &str| format!("returned {status}; {remedy}");
    match status.as_u16() {
        200..300 => {}
        401..=403 => return Err(Error::conflict(answers("check ai.credential"))),
        400 | 413 | 422 => {
            let remedy = "send a shorter text, or check ai.model and the server's log";
            return Err(Error::invalid(answers(remedy)));
        }
        429 => return Err(Error::exhausted(answers("try again later")).retry_after_ms(10_000)),
        408 | 500.. => return Err(Error::unavailable(answers("check the server's log"))),
        _ => return Err(Error::conflict(answers("check ai.endpoint and ai.model"))),
    }
    let body = serde_json::from_slice::<Value>(&response.body).unwrap_or_default();
    let message = body.pointer("/choices/0/message").ok_or_else(|| {
        Error::conflict(
            "did not return a chat completion; check that ai.endpoint ends in a path like /v1",
        )
    })?;
    if body["choices"][0]["finish_reason"] == "length" {
        return Err(Error::invalid(format!("truncated the answer; ask for less, {TOO_LONG}")));
    }
    // `content` is absent if the model refused the request.
    let content = message["content"].as_str().unwrap_or_default().to_owned();
    Ok((content, body["usage"]["prompt_tokens"].as_u64().unwrap_or(0)))
}
