//! Recognises components that answer web requests.

use crate::plugin::Names;

/// The export of an app that was built with our SDKs.
const REQUESTS: &str = "althing:extension/requests@1.";
const INCOMING_HANDLER: &str = "wasi:http/incoming-handler@0.2.";
/// The exports of web servers in general, including those that no node calls.
const HANDLERS: [&str; 3] = [REQUESTS, "wasi:http/", "fermyon:spin/inbound-http"];

/// The interfaces of a component that answers web requests.
#[derive(Clone, Debug)]
pub struct WebHandler {
    /// What it needs from its host.
    pub imports: Vec<String>,
    /// What it offers.
    pub exports: Vec<String>,
}

impl WebHandler {
    /// Reads the interfaces of `image`, if it answers web requests. It need not be valid, so a component for a newer
    /// WASI can be described too.
    pub fn read(image: &[u8]) -> Option<Self> {
        let mut names = Names::default();
        // The names before any damage are still useful.
        names.walk(image).unwrap_or_default();
        let Names { imports, exports } = names;
        is_web_handler(&exports).then_some(Self { imports, exports })
    }

    /// Whether it has none of the exports that our SDKs add.
    pub fn is_foreign(&self) -> bool {
        !self.exports.iter().any(|name| name.starts_with("althing:"))
    }

    /// Returns the interface through which it expects requests, if a node can call none of its handlers.
    pub fn unsupported_export(&self) -> Option<&str> {
        let is_supported = |name: &String| {
            let patch = name.strip_prefix(INCOMING_HANDLER);
            name.starts_with(REQUESTS) || patch.is_some_and(|patch| !patch.contains('-'))
        };
        if self.exports.iter().any(is_supported) {
            return None;
        }
        self.exports.iter().map(String::as_str).find(|name| is_handler(name))
    }
}

/// Whether `exports` include a handler, and are not those of a contract, a task or another kind of guest.
pub(crate) fn is_web_handler(exports: &[String]) -> bool {
    let is_of_other_kind =
        |name: &String| name.starts_with("althing:") && !name.starts_with("althing:extension/");
    exports.iter().any(|name| is_handler(name)) && !exports.iter().any(is_of_other_kind)
}

fn is_handler(export: &str) -> bool {
    HANDLERS.iter().any(|prefix| export.starts_with(prefix))
}
