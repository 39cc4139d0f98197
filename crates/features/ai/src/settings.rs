//! The section `[ai]` of a node's configuration.

use crate::prompts::Endpoint;
use althing_outbound::http;
use althing_protocol::{Error, Result, limits::within};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Hosts treated as local. All others count as remote.
const OWN_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "[::1]"];
/// Keeps a prompt, which rarely needs more than three requests, within the one-hour peer timeout.
const TIMEOUT_SECONDS_MAX: u32 = 900;
/// The lowest priority.
const NICENESS_MAX: u8 = 19;

/// `[ai]`: the models of this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// Whether this node runs the installed models. If not, it asks another member.
    pub run_models: bool,
    /// The path of the program `althing-models`; empty for the folder of `althing`.
    pub program: String,
    /// Idle time after which `althing-models` exits.
    pub idle_seconds: u32,
    /// The nice value of OCR: from 0, the priority of other programs, to 19, the lowest.
    pub ocr_niceness: u8,
    /// The base address of an OpenAI-compatible server; empty for none.
    pub endpoint: String,
    /// The language model to request from the endpoint.
    pub model: String,
    /// The name of the endpoint's credential; empty for none.
    pub credential: String,
    /// Whether texts may be sent to an endpoint on another machine.
    pub texts_may_leave: bool,
    /// Timeout for each request.
    pub timeout_seconds: u32,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            run_models: true,
            program: String::new(),
            idle_seconds: 60,
            ocr_niceness: NICENESS_MAX,
            endpoint: String::new(),
            model: String::new(),
            credential: String::new(),
            texts_may_leave: false,
            timeout_seconds: 120,
        }
    }
}

impl Settings {
    /// Validates the settings.
    ///
    /// # Errors
    /// `invalid`, naming the setting and how to fix it.
    pub fn check(&self) -> Result<()> {
        within("ai.ocr_niceness", self.ocr_niceness, 0..=NICENESS_MAX)?;
        self.to_endpoint().map(drop)
    }

    pub(crate) fn to_endpoint(&self) -> Result<Option<Endpoint>> {
        let refused = |message: String| Err(Error::invalid(message));
        if !(1..=TIMEOUT_SECONDS_MAX).contains(&self.timeout_seconds) {
            return refused(format!("ai.timeout_seconds: use 1 to {TIMEOUT_SECONDS_MAX}"));
        }
        if !(self.program.is_empty() || self.program.starts_with('/')) {
            return refused("ai.program: is a relative path; use an absolute path".into());
        }
        if self.endpoint.is_empty() {
            return Ok(None);
        }
        let Some(mut url) = http::address(&self.endpoint) else {
            return refused(
                "ai.endpoint: is not a valid address; write it like http://127.0.0.1:11434/v1"
                    .into(),
            );
        };
        if !url.username().is_empty() || url.password().is_some() {
            return refused(
                "ai.endpoint: contains a user name or password; use ai.credential".into(),
            );
        }
        let host = url.host_str().unwrap_or_default().to_owned();
        let leaves = !OWN_HOSTS.contains(&host.as_str());
        if leaves && !self.texts_may_leave {
            return refused(format!(
                "ai.endpoint: texts with prompts, such as receipts and emails, would leave this machine for {host}; \
                 to allow that, set ai.texts_may_leave = true"
            ));
        }
        if self.model.trim().is_empty() {
            return refused("ai.model: is empty; name a model that ai.endpoint serves".into());
        }
        url.set_path(&format!("{}/chat/completions", base(url.path())));
        Ok(Some(Endpoint {
            url,
            leaves,
            model: self.model.clone(),
            credential: Some(self.credential.clone()).filter(|name| !name.is_empty()),
            timeout: Duration::from_secs(self.timeout_seconds.into()),
        }))
    }
}

/// Normalises the base path. Server manuals give URLs with `/chat/completions`, without it, or with no path.
fn base(path: &str) -> &str {
    let path = path.trim_end_matches('/');
    if path.is_empty() { "/v1" } else { path.strip_suffix("/chat/completions").unwrap_or(path) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(endpoint: &str) -> Settings {
        Settings { endpoint: endpoint.into(), model: "m".into(), ..Settings::default() }
    }

    #[test]
    fn endpoint_urls_are_normalised() {
        for path in ["", "/", "/v1", "/v1/", "/v1/chat/completions"] {
            let endpoint = with(&format!("http://LocalHost:8080{path}")).to_endpoint().unwrap();
            assert_eq!(endpoint.unwrap().url.as_str(), "http://localhost:8080/v1/chat/completions");
        }
    }

    #[test]
    fn validation_errors_name_the_setting() {
        for (settings, key) in [
            (with("localhost:8080"), "is not a valid address"),
            (with("http://me:secret@localhost"), "ai.credential"),
            (with("https://localhost.example.com"), "ai.texts_may_leave"),
            (with("http://192.168.1.9:11434"), "ai.texts_may_leave"),
            (Settings { model: " ".into(), ..with("http://[::1]") }, "ai.model"),
            (Settings { program: "bin/x".into(), ..with("") }, "ai.program"),
            (Settings { timeout_seconds: 0, ..with("") }, "ai.timeout_seconds"),
        ] {
            let message = settings.check().unwrap_err().message;
            assert!(message.contains(key) && !message.contains("secret"), "{message}");
        }
    }
}
