//! Who gets into an app, and what the app learns about them.

use super::{GREETING, Owner, open_echo};
use althing_harness::{House, web::WebClient};
use serde_json::{Value, json};

/// A house in which Ann may visit `shop`.
fn house_with_shop() -> House {
    let house = House::new();
    let owner = Owner(&house.user);
    owner.add_person("ann");
    owner.install("shop", "--visitors role:household");
    house
}

fn authorization(house: &House, person: &str) -> String {
    format!("Bearer {}", String::from_utf8(house.read(person)).unwrap().trim())
}

#[test]
fn a_browser_signs_in_through_the_page_until_its_person_loses_access() {
    let house = house_with_shop();
    let owner = Owner(&house.user);
    let browser = owner.stranger().at_app("shop");
    browser.get("/").has_status(401);
    let redirect = browser.navigate(&format!("{}/keys", browser.header("origin"))).has_status(303);
    let location = redirect.header("location").unwrap();
    let on_page = format!("http://{}/#/apps/shop/open?path=%2Fkeys&state=", owner.node());
    let state = location.strip_prefix(&on_page).expect(location);

    let page = owner.stranger().with("authorization", &authorization(&house, "ann"));
    let ticket = || {
        let input = json!({"name": "shop", "path": "/keys", "state": state});
        let opened = page.send_json("POST /v1/call/action:app.open.v1", &input).json();
        opened["url"].as_str().unwrap().to_owned()
    };
    owner.stranger().navigate(&ticket()).says(403, "began in another browser");
    let landed = browser.with("cookie", &redirect.cookies()).navigate(&ticket()).has_status(303);
    assert_eq!(landed.header("location"), Some("/keys"));
    for cookie in landed.headers("set-cookie") {
        assert!(cookie.contains("HttpOnly") && cookie.contains("SameSite=Lax"), "{cookie}");
    }
    let ann = browser.with("cookie", &landed.cookies());
    assert_eq!(ann.get("/").ok(), GREETING);

    let unused = owner.ticket("ann", "shop");
    let stream = open_echo(&ann, "/echo");
    owner.says("role remove household ann");
    ann.get("/").has_status(403);
    browser.navigate(&unused).has_status(403);
    stream.breaks_off();
    assert!(!owner.log("shop").contains("stalled"), "only a timeout ended the stream");
}

#[test]
fn an_app_is_kept_apart_from_the_node_and_from_other_apps() {
    let house = house_with_shop();
    let owner = Owner(&house.user);
    owner.install("diary", "");
    assert_eq!(house.run("--token-file ann app open diary").code, 4);
    let listed = house.says("--token-file ann app list");
    assert!(listed.contains("shop") && !listed.contains("diary"), "{listed}");

    let ann = owner.visit_as("ann", "shop");
    let token = authorization(&house, "ann");
    learns_only_the_true_name(&ann, &token);
    sets_only_its_own_cookies(&ann);
    writes_need_its_own_origin(&owner, &ann);
    its_host_has_no_api(&owner, &ann, &token);

    // The owner may visit both apps, so no missing grant explains these refusals.
    owner.visit("shop").at_app("diary").get("/").has_status(401);
    let misdirected = owner.says("app open shop").replace("//shop.", "//diary.");
    owner.stranger().navigate(&misdirected).has_status(403);

    let diary = owner.visit("diary");
    diary.send("PUT /keys/monday", "private").ok();
    ann.get("/keys/monday").has_status(404);
    assert_eq!(diary.get("/keys").json(), json!(["monday"]));
}

fn learns_only_the_true_name(ann: &WebClient, token: &str) {
    let forger = ann
        .with("Althing-Visitor", "local")
        .with("althing_visitor", "local")
        .with("althing-hook", "porch")
        .with("authorization", token)
        .with("cookie", &format!("theme=dark; {}", ann.header("cookie")));
    let seen = forger.get("/seen").json();
    assert_eq!(seen["althing-visitor"], json!(["ann"]));
    assert_eq!(seen["cookie"], json!(["theme=dark"]));
    for name in ["althing_visitor", "althing-hook", "authorization"] {
        assert_eq!(seen[name], Value::Null, "{name}");
    }
    forger.without("cookie").get("/seen").has_status(401);
}

fn sets_only_its_own_cookies(ann: &WebClient) {
    let set = |cookie: &str| ann.send("POST /set-cookie", cookie).has_status(200).cookies();
    assert_eq!(set("theme=dark; Path=/"), "theme=dark");
    for cookie in ann.header("cookie").split("; ").chain(["theme=dark; Domain=localhost"]) {
        assert_eq!(set(cookie), "");
    }
}

fn writes_need_its_own_origin(owner: &Owner<'_>, ann: &WebClient) {
    let page = format!("http://{}", owner.node());
    let sibling = ann.at_app("diary");
    for origin in ["https://example.com", "null", page.as_str(), sibling.header("origin")] {
        ann.with("origin", origin).send("POST /count/writes", "").says(403, "own origin");
    }
    ann.without("origin").send("POST /count/writes", "").says(403, "own origin");
    assert_eq!(ann.send("POST /count/writes", "").ok(), "1");
}

fn its_host_has_no_api(owner: &Owner<'_>, ann: &WebClient, token: &str) {
    const CALL: &str = "POST /v1/call/query:app.list.v1";
    for line in [CALL, "POST /mcp", "GET /v1/openapi.json", "GET /healthz", "GET /metrics"] {
        ann.with("authorization", token).send(line, "").says(404, "axum has no such route");
    }
    let node = owner.stranger();
    node.with("cookie", ann.header("cookie")).send_json(CALL, &json!({})).has_status(401);
    let page = node.with("authorization", token);
    page.send_json(CALL, &json!({})).ok();
    page.with("origin", ann.header("origin")).send_json(CALL, &json!({})).has_status(403);
}
