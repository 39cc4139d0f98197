//! The operations on apps and webhooks, with their inputs and outputs.

use althing_operations::{Nothing, Op};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Lists the apps that the caller may visit.
pub const APP_LIST: Op<Nothing, AppList> = Op::new("query:app.list.v1");
/// Makes an address that signs a browser in to an app.
pub const APP_OPEN: Op<AppOpenInput, AppOpened> = Op::new("action:app.open.v1");
/// Signs the caller's token out of all apps.
pub const APP_SIGN_OUT: Op<Nothing, Nothing> = Op::new("action:app.sign_out.v1");
/// Creates a webhook.
pub const HOOK_CREATE: Op<HookCreateInput, HookCreated> = Op::new("action:hook.create.v1");
/// Lists webhooks.
pub const HOOK_LIST: Op<HookListInput, HookList> = Op::new("query:hook.list.v1");
/// Revokes a webhook.
pub const HOOK_REVOKE: Op<HookRevokeInput, HookRevoked> = Op::new("action:hook.revoke.v1");

/// The apps that the caller may visit.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AppList {
    /// Sorted by name.
    pub apps: Vec<AppListed>,
}

/// An extension that answers web requests.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AppListed {
    /// The extension's name.
    pub name: String,
    /// The title in its manifest, or else its name.
    pub title: String,
    /// The description in its manifest.
    pub description: String,
    /// Its address. A browser that is not signed in there is sent to the page first.
    pub url: String,
    /// Whether an owner has disabled it, so that it turns visitors away.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_disabled: bool,
    /// What makes the address work, if no member answers for its host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
}

/// An app to open as the caller.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AppOpenInput {
    /// The app's name.
    pub name: String,
    /// Where the client reaches this node, like `https://home.local:3000`. It selects among the app's addresses.
    pub origin: Option<String>,
    /// The path and query to open in the app. Default: `/`.
    pub path: Option<String>,
    /// The value that the app's address passed to the page. It ties the sign-in to that browser.
    pub state: Option<String>,
    /// Prefer a host that leads only to this member, because the app's usual one leads the browser to a dead machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spare: Option<bool>,
}

/// A sign-in address.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct AppOpened {
    /// Works once, within a minute. Whoever opens it visits the app as the caller.
    pub url: String,
    /// What makes the address work, if no member answers for its host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
}

/// A webhook to create.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HookCreateInput {
    /// The app's name.
    pub app: String,
    /// Names the sender, with a-z 0-9 - _. The app gets it in the header `althing-hook`. Default: the id.
    pub label: Option<String>,
    /// Also accept unencrypted requests from other machines. Anybody on the network can then read the secret.
    #[serde(default)]
    pub plain_http: bool,
}

/// A new webhook.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct HookCreated {
    /// Identifies the webhook. It is not secret.
    pub id: String,
    /// An address for each path in `http.hooks`. They contain the secret, and are shown only once.
    pub urls: Vec<String>,
}

/// Which webhooks to list.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HookListInput {
    /// Only those of this app.
    pub app: Option<String>,
}

/// The webhooks of installed apps.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HookList {
    /// Sorted by app, then by age.
    pub hooks: Vec<HookListed>,
}

/// A webhook, without its secret.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HookListed {
    /// The app's name.
    pub app: String,
    /// Identifies the webhook.
    pub id: String,
    /// Names the sender.
    pub label: String,
    /// Whether it accepts unencrypted requests from other machines.
    pub plain_http: bool,
    /// When it was created, in microseconds since the Unix epoch.
    pub created_us: u64,
}

/// A webhook to revoke.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HookRevokeInput {
    /// The app's name.
    pub app: String,
    /// The webhook's id or label.
    pub id: String,
}

/// A webhook that no member accepts any more.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HookRevoked {
    /// Its id.
    pub id: String,
    /// Its label.
    pub label: String,
}
