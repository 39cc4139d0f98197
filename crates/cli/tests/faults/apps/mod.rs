//! Tests web apps on real nodes, with the components in `tests/foreign`, which our SDKs did not build. "The probe" is
//! the axum app there.
//!
//! Browsers, certificates and the names of apps on a network are tested in `dashboard/`.

mod bad_input;
mod components;
mod inheritance;
mod members;
mod sign_in;
mod versions;
mod webhooks;

use althing_harness::{
    User, until_within,
    web::{Exchange, Url, WebClient},
    words,
};
use althing_testing::{PATIENCE, built};
use std::{fs, net::SocketAddr};

const GREETING: &str = "<h1>Hello from axum</h1>";
/// The status with which the probe reports an error from the host.
const HOST_ERROR: u16 = 424;

/// What the owner of a running node does with apps.
struct Owner<'a>(&'a User);

impl Owner<'_> {
    #[track_caller]
    fn says(&self, line: &str) -> String {
        self.0.says(&words(line))
    }

    fn node(&self) -> SocketAddr {
        let url = fs::read_to_string(self.0.path("data/address")).unwrap();
        Url::parse(&url).host.parse().unwrap()
    }

    /// A client without a token or a cookie.
    fn stranger(&self) -> WebClient {
        WebClient::of(self.node())
    }

    /// Installs the probe without a manifest.
    #[track_caller]
    fn install(&self, app: &str, flags: &str) {
        let probe = built("foreign/axum");
        self.says(&format!("extension install '{}' --name {app} {flags}", probe.display()));
    }

    /// Installs the probe from the folder `app`, and approves everything. `manifest` lacks only the name.
    #[track_caller]
    fn install_package(&self, app: &str, manifest: &str) {
        self.0.write(&format!("{app}/althing.toml"), &format!("name = '{app}'\n{manifest}"));
        let folder = self.0.path(app);
        fs::copy(built("foreign/axum"), folder.join("probe.wasm")).unwrap();
        self.says(&format!("extension install '{}' --grant all --yes", folder.display()));
    }

    #[track_caller]
    fn visit(&self, app: &str) -> WebClient {
        self.stranger().sign_in(&self.says(&format!("app open {app}")))
    }

    /// Makes a token with the role `household`, in the file `name`.
    fn add_person(&self, name: &str) {
        let file = self.0.path(name);
        self.says(&format!("token new {name} --role household --out '{}'", file.display()));
    }

    /// A sign-in address for `person`.
    #[track_caller]
    fn ticket(&self, person: &str, app: &str) -> String {
        self.says(&format!("--token-file '{}' app open {app}", self.0.path(person).display()))
    }

    #[track_caller]
    fn visit_as(&self, person: &str, app: &str) -> WebClient {
        self.stranger().sign_in(&self.ticket(person, app))
    }

    /// Creates a webhook, and returns `/hooks/APP/SECRET`.
    fn create_hook(&self, app: &str, label: &str) -> String {
        let urls = self.says(&format!("app hook create {app} --label {label}"));
        let first = Url::parse(urls.lines().next().unwrap());
        first.target.split('/').take(4).collect::<Vec<_>>().join("/")
    }

    fn log(&self, app: &str) -> String {
        self.says(&format!("extension logs {app}"))
    }

    /// Waits for a line in the app's log that has all of `parts`.
    #[track_caller]
    fn finds_in_log(&self, app: &str, parts: &[&str]) {
        until_within(PATIENCE, || {
            let log = self.log(app);
            let is_there = log.lines().any(|line| parts.iter().all(|part| line.contains(part)));
            is_there.then_some(()).ok_or_else(|| format!("{parts:?} in the log:\n{log}\n"))
        });
    }
}

/// Begins a request that the probe echoes, and returns it with both bodies still open.
#[track_caller]
fn open_echo(visitor: &WebClient, path: &str) -> Exchange {
    let mut exchange = visitor.stream(&format!("POST {path}"));
    exchange.write_chunk(b"a");
    exchange.head().has_status(200);
    assert_eq!(exchange.read_chunk().unwrap(), b"a");
    exchange
}
