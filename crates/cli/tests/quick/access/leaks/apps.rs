//! Gives two apps a marker each. An app's current visitors must get it from the app, and nobody from anywhere else.
//! Only those visitors reach its contract and its uploads.

use super::{Run, marker};
use althing_extensions::Parts;
use althing_harness::web::WebClient;
use serde_json::json;
use std::{fs, net::SocketAddr};

/// Where the realm keeps the data of apps.
const DATA: &str = "/.althing/nodes/app-data";
/// Has a folder for the uploads of each app.
const UPLOADS: &str = "/apps";

struct App {
    name: &'static str,
    visitors: &'static str,
}

/// The operations' examples name `shopping`, so the probes ask about it.
const APPS: [App; 2] = [
    App { name: "shopping", visitors: "role:household" },
    App { name: "diary", visitors: "role:parents" },
];

/// A browser that stays signed in while its person's roles change or their token ends.
pub(super) struct Session {
    person: String,
    app: &'static str,
    browser: WebClient,
}

impl App {
    fn data(&self) -> String {
        format!("{DATA}/{}", self.name)
    }
}

impl Run {
    pub(super) fn install_apps(&self) {
        let component = wat::parse_str(include_str!("notes.wat")).unwrap();
        let contract = wat::parse_str(include_str!("contract.wat")).unwrap();
        let package = Parts { contract, ..Parts::default() }.attach(component).unwrap();
        fs::write(self.home.user.path("notes.wasm"), package).unwrap();
        for App { name, visitors } in APPS {
            let manifest = format!(
                "name = '{name}'\ncontract = {{}}\nhttp = {{ visitors = ['{visitors}'], uploads = true }}"
            );
            self.home.user.write("notes.toml", &manifest);
            self.home.does("extension install notes.wasm --grant all --yes");
        }
    }

    /// Everybody tries each app in which they have no session yet.
    pub(super) fn sign_in_to_apps(&mut self) {
        let node = WebClient::of(self.node());
        for (person, credentials) in &self.credentials {
            let token = credentials["secret_key"].as_str().unwrap();
            let page = node.with("authorization", &format!("Bearer {token}"));
            for App { name: app, visitors } in APPS {
                if self.sessions.iter().any(|it| it.person == *person && it.app == app) {
                    continue;
                }
                let opened =
                    page.send_json("POST /v1/call/action:app.open.v1", &json!({"name": app}));
                let is_visitor = self.rules.is(person, visitors);
                assert_eq!(
                    opened.status == 200,
                    is_visitor,
                    "{person} opens {app}: {}",
                    opened.text()
                );
                if is_visitor {
                    let browser = node.sign_in(opened.json()["url"].as_str().unwrap());
                    self.sessions.push(Session { person: person.clone(), app, browser });
                }
            }
        }
    }

    /// To the model, the data and the uploads are private folders without holders. So this must follow the steps that
    /// open folders.
    pub(super) fn plant_in_apps(&mut self) {
        self.rules.private.extend([DATA, UPLOADS]);
        for app in APPS {
            let text = marker(self.mark(&app.data()));
            let opened = self.home.call("action:app.open.v1", json!({"name": app.name}));
            let owner = WebClient::of(self.node()).sign_in(opened["url"].as_str().unwrap());
            assert_eq!(owner.send("PUT /", &text).ok(), text);
            let upload = owner.send("POST /.althing/files/note.txt", marker(self.planted.len()));
            self.mark(upload.json()["path"].as_str().unwrap());
        }
    }

    /// The log shows its readers everything but the data of apps, which is sealed.
    pub(super) fn reads_in_log(&self, person: &str, path: &str) -> bool {
        self.rules.reads_log(person) && !path.starts_with(DATA)
    }

    /// Tries each session's cookie at each app.
    pub(super) fn app_faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        for app in APPS {
            let own = marker(self.planted.iter().position(|it| it.path == app.data()).unwrap());
            for Session { person, app: signed_in_to, browser } in &self.sessions {
                let browser = browser.through(self.node()).at_app(app.name);
                let text = browser.get("/").text();
                let is_due = *signed_in_to == app.name && self.rules.is(person, app.visitors);
                let is_right = if is_due { text == own } else { !text.contains("marker") };
                let admitted = admitted_routes(&browser);
                if admitted != [is_due; 4] {
                    faults.push(format!(
                        "{person}, signed in to {signed_in_to}, is admitted by {}: {admitted:?}",
                        app.name
                    ));
                }
                if !is_right {
                    faults.push(format!(
                        "{person}, signed in to {signed_in_to}, gets from {}: {text}",
                        app.name
                    ));
                }
            }
        }
        faults
    }

    fn node(&self) -> SocketAddr {
        self.home.host("address").parse().unwrap()
    }
}

/// Whether a call, a query, a live query and the fetch of an upload get past the guards.
fn admitted_routes(browser: &WebClient) -> [bool; 4] {
    let method = |name: &str| json!({"method": name, "args": {}});
    let mut live = browser.stream("POST /.althing/live");
    // A node that refuses may hang up first.
    let _ = live.try_write_chunk(json!([method("peek")]).to_string().as_bytes());
    let _ = live.try_write_chunk(b"");
    let missing = browser.get(&format!("/.althing/files/{}/missing", "0".repeat(32)));
    [
        browser.send_json("POST /.althing/call", &method("touch")).status == 200,
        browser.send_json("POST /.althing/query", &method("peek")).status == 200,
        live.head().status == 200,
        missing.status == 404,
    ]
}
