//! Keeps one message, which visitors and webhooks can replace.

use althing_sdk::{
    app,
    extension::{
        Client, Optional, Result, ops,
        serde_json::json,
        web::{App, Request, Response, bad_request},
    },
};

/// Must be below the path that `althing.toml` asks for.
const KEY: &str = "/apps/pinboard/message";
const TEXT_CHARS_MAX: usize = 280;

struct Board;

impl App for Board {
    // Each request gets a fresh instance, so all state belongs in the realm.
    fn on_request(client: &Client, request: Request) -> Result<Response> {
        match (request.method(), request.path()) {
            ("GET", "/message") => message(client),
            ("POST", "/pin") => pin(client, &request),
            _ => Ok(Response::not_found()),
        }
    }
}

fn message(client: &Client) -> Result<Response> {
    let get = ops::KvGet { key: Some(KEY.into()), ..Default::default() };
    match client.send(&get).optional()?.and_then(|item| item.value) {
        Some(stored) => Ok(Response::bytes("application/json", stored)),
        None => Response::json(&json!({"text": client.config().settings.get("placeholder")})),
    }
}

fn pin(client: &Client, request: &Request) -> Result<Response> {
    let form = request.form()?;
    let text = form.require("text")?.trim();
    if text.is_empty() || text.chars().count() > TEXT_CHARS_MAX {
        return Err(bad_request(format!("The text must have 1 to {TEXT_CHARS_MAX} characters.")));
    }
    let message = json!({"text": text, "by": request.visitor_name().or(request.hook())});
    let value = Some(message.to_string());
    client.send(&ops::KvPut { key: Some(KEY.into()), value, ..Default::default() })?;
    Response::json(&message)
}

app!(Board);

#[cfg(test)]
mod tests {
    use super::*;
    use althing_sdk::extension::{serde_json, testing::MockHost};

    fn shown(host: &MockHost) -> Result<serde_json::Value> {
        let response = host.request::<Board>(Request::new("GET", "/message"))?;
        Ok(serde_json::from_slice(response.body())?)
    }

    #[test]
    fn a_pinned_message_names_its_sender() -> Result<()> {
        let host = MockHost::new();
        let request = Request::new("POST", "/pin").with_visitor("ann").with_body("text=Back+soon");
        host.request::<Board>(request)?;
        assert_eq!(shown(&host)?, json!({"text": "Back soon", "by": "ann"}));
        Ok(())
    }

    #[test]
    fn a_blank_message_is_refused() -> Result<()> {
        let host = MockHost::new().setting("placeholder", "Empty");
        let request = Request::new("POST", "/pin").with_body("text=+");
        assert_eq!(host.request::<Board>(request)?.status(), 400);
        assert_eq!(shown(&host)?, json!({"text": "Empty"}));
        Ok(())
    }
}
