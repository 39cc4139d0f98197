//! Standard components run unchanged.

use super::{GREETING, HOST_ERROR, Owner, open_echo};
use crate::capsules::noise;
use althing_harness::{House, User, web::WebClient};
use althing_testing::built;
use serde_json::{Value, json};
use std::fs;

#[test]
fn three_commands_lead_from_an_axum_app_to_its_page() {
    let mut user = User::new();
    user.cache = None;
    fs::copy(built("foreign/hello"), user.path("hello_world.wasm")).unwrap();

    let house = House::of(user, &[]);
    let installed = house.says("extension install hello_world.wasm");
    let (_, next) = installed.rsplit_once("althing ").expect(&installed);
    let url = house.says(next);

    let visitor = Owner(&house.user).stranger().sign_in(&url);
    assert_eq!(visitor.get("/").ok(), GREETING);
    let address = visitor.header("origin");
    assert!(address.starts_with("http://hello-world.localhost:"), "{address}");
    assert!(installed.contains(address), "{installed}");
    house.ends("app list", 0, address);
    let missing = visitor.get("/nowhere").has_status(404);
    assert_eq!(missing.header("content-type"), Some("text/plain; charset=utf-8"));

    house.says("extension install hello_world.wasm --hook /ring");
    house.ends("extension install hello_world.wasm --hook /knock", 0, "no longer call /ring");
}

/// Installs a bare component with the default limits, and checks the routes that all of them have.
fn runs_unchanged(house: &House, app: &str, greeting: &str) -> WebClient {
    fs::copy(built(&format!("foreign/{app}")), house.user.path(&format!("{app}.wasm"))).unwrap();
    house.ends(&format!("inspect {app}.wasm"), 0, "althing extension install");
    house.says(&format!("extension install {app}.wasm --set greeting=Grüezi"));
    let visitor = Owner(&house.user).visit(app);
    visitor.get("/").says(200, greeting);
    let bytes = noise(1, 20_000);
    assert!(visitor.send("POST /echo", &bytes).has_status(200).body == bytes);
    for count in ["1", "2"] {
        assert_eq!(visitor.send("POST /count/visits", "").ok(), count);
    }
    assert_eq!(visitor.get("/config").json(), json!({"greeting": "Grüezi"}));
    assert_eq!(visitor.get("/seen").json()["althing-visitor"], json!(["local"]));
    visitor
}

#[test]
fn componentize_py_runs_unchanged() {
    runs_unchanged(&House::new(), "python", "Hello from Python");
}

#[test]
fn hono_runs_unchanged() {
    let house = House::new();
    let visitor = runs_unchanged(&house, "hono", "Hello from Hono");
    // Its adapter writes the whole body before it hands over the response.
    let bytes = noise(2, 3_500_000);
    assert!(visitor.send("POST /echo", &bytes).has_status(200).body == bytes);
}

#[test]
fn axum_runs_unchanged() {
    let house = House::new();
    let visitor = runs_unchanged(&house, "axum", GREETING);
    for _ in 0..2 {
        assert_eq!(visitor.get("/served").ok(), "1", "an instance was reused");
    }
    assert_eq!(visitor.get("/config/greeting").ok(), "Grüezi");
    visitor.get("/config/missing").has_status(404);
    bodies_stream_both_ways(&visitor);
    keys_are_stored(&visitor);
    batches_are_stored(&visitor);
}

/// Each side waits for the other, so this would hang if the node buffered either body.
fn bodies_stream_both_ways(visitor: &WebClient) {
    let mut exchange = open_echo(visitor, "/echo");
    for chunk in ["b", "c", ""].map(str::as_bytes) {
        exchange.write_chunk(chunk);
        assert_eq!(exchange.read_chunk().unwrap(), chunk);
    }
}

fn keys_are_stored(visitor: &WebClient) {
    let key = "..%2Fk%C3%A4se";
    for value in [noise(2, 1_000), Vec::new()] {
        visitor.send(&format!("PUT /keys/{key}"), &value).ok();
        assert_eq!(visitor.get(&format!("/keys/{key}")).has_status(200).body, value);
    }
    assert_eq!(visitor.get(&format!("/exists/{key}")).ok(), "true");
    assert_eq!(visitor.get("/keys").json(), json!(["../käse", "visits"]));
    visitor.send(&format!("DELETE /keys/{key}"), "").ok();
    assert_eq!(visitor.get(&format!("/exists/{key}")).ok(), "false");
    visitor.get(&format!("/keys/{key}")).has_status(404);
    visitor.send("PUT /keys/large", vec![0_u8; 1 << 20]).says(HOST_ERROR, "the limit is");
}

/// Stores more keys than one transaction writes, and than one page lists.
fn batches_are_stored(visitor: &WebClient) {
    for batch in ["a", "b"] {
        let pairs: Value = (0..600).map(|number| (format!("{batch}{number}"), batch)).collect();
        visitor.send_json("PUT /batch", &pairs).ok();
    }
    assert_eq!(visitor.get("/keys").json().as_array().unwrap().len(), 1_201);
    visitor.send_json("DELETE /batch", &json!(["a1", "missing"])).ok();
    let found = visitor.send_json("POST /batch", &json!(["a0", "a1", "b599"])).json();
    assert_eq!(found, json!({"a0": "a", "b599": "b"}));
}

/// The app's own node stands in for the remote server.
#[test]
fn outgoing_requests_follow_the_grants() {
    let house = House::new();
    let owner = Owner(&house.user);
    let server = format!("http://{}", owner.node());
    owner.install("rates", "");
    let visitor = owner.visit("rates");
    let fetch = |path: &str| visitor.send("POST /fetch", format!("{server}{path}"));
    fetch("/healthz").says(HOST_ERROR, "HttpRequestDenied");
    owner.finds_in_log("rates", &["node/http_get"]);

    let manifest = format!(
        "[http]
        [[grants]]
        operations = ['query:http.request.v1']
        allowed_domains = ['{server}/healthz']
        private_addresses = true
        reason = 'To test.'"
    );
    owner.install_package("rates", &manifest);
    assert_eq!(fetch("/healthz").ok(), owner.stranger().get("/healthz").ok());
    fetch("/").says(HOST_ERROR, "HttpRequestDenied");
    owner.says("extension revoke rates --all");
    fetch("/healthz").says(HOST_ERROR, "HttpRequestDenied");
}

#[test]
fn inspect_and_install_name_each_missing_interface() {
    let component = r#"(component
        (import "wasi:http/types@0.3.0" (instance (type (stream u8))))
        (import "wasi:clocks/monotonic-clock@0.3.0" (instance (type (future))))
        (import "wasi:io/poll@0.2.6" (instance))
        (instance $handler)
        (export "wasi:http/handler@0.3.0" (instance $handler)))"#;
    let user = User::new();
    let file = user.path("newer.wasm");
    fs::write(&file, wat::parse_str(component).unwrap()).unwrap();
    let file = file.to_str().unwrap();
    for args in [&["inspect", file][..], &["extension", "install", "--dry-run", file]] {
        let ran = user.run(args);
        assert_ne!(ran.code, 0, "{ran:?}");
        let said = ran.out + &ran.err;
        for interface in ["http/types", "clocks/monotonic-clock", "http/handler"] {
            assert!(said.contains(&format!("`wasi:{interface}@0.3.0`")), "{said}");
        }
        assert!(said.contains("build it for WASI 0.2") && !said.contains("`wasi:io/"), "{said}");
    }
}
