//! What passes from one app or version to the next.

use super::Owner;
use althing_harness::House;
use althing_testing::built;
use serde_json::json;
use std::fs;

#[test]
fn data_passes_to_another_component_only_with_consent() {
    let house = House::new();
    let file = house.user.path("app.wasm");
    fs::copy(built("foreign/axum"), &file).unwrap();
    house.says("extension install app.wasm");
    house.says("extension install app.wasm --set greeting=Hi");
    assert_eq!(Owner(&house.user).visit("app").send("POST /count/visits", "").ok(), "1");
    fs::copy(built("foreign/hello"), &file).unwrap();
    house.ends("extension install app.wasm", 5, "--name app");

    house.ends("extension erase app --yes", 5, "disable app");
    house.says("extension disable app");
    house.ends("extension remove app --yes", 0, "althing extension erase app");
    fs::copy(built("foreign/axum"), &file).unwrap();
    let unanswered = house.run("extension install app.wasm").err;
    assert_eq!(unanswered.matches("inherits the data").count(), 1, "{unanswered}");
    house.ends("app hook create app", 5, "althing extension grant app");
    house.says("app install app.wasm --visitors role:household --hook /ring --yes");
    house.says("app hook create app --label porch");
    house.says("extension disable app");
    house.ends("app list", 0, "(disabled)");
    house.ends("extension install app.wasm", 0, "althing extension enable app");
    house.ends("extension remove app --yes", 0, "visitor role:household, webhook porch");

    house.user.write("app.toml", "name = 'app'\n[http]");
    house.ends("extension install app.wasm --grant all", 1, "inherits the data");
    house.ends("extension erase app --dry-run", 0, "would erase 1 key");
    assert_eq!(house.json("extension data app")["value"], "1");
    house.says("extension erase app --yes");
    assert_eq!(house.says("extension data app"), "");
    house.ends("extension install app.wasm --grant all", 0, "It stores data");
}

#[test]
fn expiring_tokens_gain_and_lose_apps_with_their_role() {
    let house = House::new();
    let owner = Owner(&house.user);
    house.says("token new early --role household --ttl 1h --out early");
    house.says("token new narrow --role household --ttl 1h --prefix /notes --out narrow");
    owner.install("shop", "--visitors role:household");
    let input = json!({"name": "late", "role": "household", "ttl_seconds": 3_600});
    house.says(&format!("ops call action:token.issue.v1 '{input}'"));
    let sees_shop = |token| house.says(&format!("--token-file {token} app list")).contains("shop");
    let visitors = || house.json("extension list shop")["visitors"].take();
    assert!(sees_shop("early") && !sees_shop("narrow"));
    assert_eq!(visitors().as_array().unwrap().len(), 3, "the role, early and late");

    owner.install("shop", "--visitors none");
    assert!(!sees_shop("early") && visitors().is_null());
    house.ends("extension rollback shop --dry-run", 0, "role:household");
}

#[test]
fn revoking_the_visit_of_a_role_ends_its_copies() {
    let house = House::new();
    Owner(&house.user).install("shop", "");
    for token in ["command", "operation"] {
        let granted = house.json("grant role:household app/visit --prefix shop/");
        assert!(!granted.to_string().contains("no program"), "{granted}");
        house.says(&format!("token new {token} --role household --ttl 1h --out {token}"));
        let sees_shop = || house.says(&format!("--token-file {token} app list")).contains("shop");
        assert!(sees_shop());
        let id = &granted["id"];
        house.says(&match token {
            "command" => format!("revoke {id}"),
            _ => format!("ops call action:grant.revoke.v1 '{}'", json!({"id": id})),
        });
        assert!(!sees_shop(), "{token}");
    }
}

#[test]
fn the_household_reads_neither_the_component_nor_the_settings() {
    let house = House::new();
    let owner = Owner(&house.user);
    owner.add_person("ann");
    house.says("grant role:household sys/programs");
    owner.install("shop", "--set password=first");
    house.says("extension reload shop --set password=sesame");
    let shown = house.json("extension list shop");
    assert_eq!(shown["settings"]["password"], "sesame");
    for line in ["--json extension list shop", "kv get /.althing/extensions/records/shop"] {
        let text = house.says(&format!("--token-file ann {line}"));
        assert!(!text.contains("sesame") && !text.contains("first"), "{text}");
    }

    let token = std::fs::read_to_string(house.user.path("ann")).unwrap();
    let ann = owner.stranger().with("authorization", &format!("Bearer {}", token.trim()));
    let is_closed = |name: &str| {
        let input = json!({"key": format!("/.althing/extensions/apps/shop/{name}")});
        ann.send_json("POST /v1/call/query:kv.get.v1", &input).status == 403
    };
    let image = shown["active"]["image"].as_str().unwrap();
    assert!(is_closed(image) && is_closed("record"));
    assert!(
        !house.says("--token-file ann kv list /.althing/extensions/components/").contains(image)
    );
    house.says("extension disable shop");
    house.says("extension remove shop --yes");
    assert!(is_closed(image), "the trash asks for the same grant");
}

#[test]
fn a_visitor_role_without_members_is_reported() {
    let house = House::new();
    let owner = Owner(&house.user);
    owner.add_person("ann");
    owner.install("shop", "--visitors role:houshold,role:ann,role:token-ann");
    house.ends("extension list shop", 0, "did you mean role:household?");
    house.ends("extension list shop", 0, "did you mean role:token-ann?");
    assert_eq!(house.json("extension list shop")["missing"].as_array().unwrap().len(), 2);
}

#[test]
fn a_second_copy_of_an_app_is_told_that_it_shares_its_paths() {
    let house = House::new();
    let manifest = "[http]\n[[grants]]\noperations = ['action:kv.put.v1']\npath = '/board'\nreason = 'To pin.'";
    Owner(&house.user).install_package("board", manifest);
    let again = "extension install board --grant all --yes";
    assert!(!house.run(again).err.contains("same program"));
    house.ends(&format!("{again} --name second"), 0, "board is the same program");
}
