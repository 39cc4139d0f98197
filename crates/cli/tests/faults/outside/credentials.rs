//! Tests extension access to credentials. Token refresh is tested in `crates/host/outbound`, and the browser flow in
//! `dashboard/tests`.

use crate::{
    capsules::{HttpClients as _, alone},
    extensions::ask,
};
use serde_json::{Value, json};

const STORE: &str = "action:credentials.store.v1";
const DELETE: &str = "action:credentials.delete.v1";
const LIST: &str = "query:credentials.list.v1";
const GET: &str = "query:credentials.get.v1";
/// A placeholder address that is never contacted.
const RECEIVER: &str = "http://127.0.0.1:9";

#[tokio::test]
async fn extension_needs_a_grant_to_read_secrets_and_can_store_only_its_own() {
    let machine = alone(&[]).await;
    for name in ["shown", "used"] {
        let args = ["credentials", "store", name, "--for", RECEIVER, "--header", "X-Key"];
        assert_eq!(machine.user.run_with(&args, b" sesame\r\n").code, 0);
    }
    let grants = json!([
        {"operations": [STORE, DELETE, LIST], "reason": "To test."},
        {"operations": [GET], "credentials": ["shown"], "reason": "To test."},
        {"operations": ["query:http.request.v1"], "allowed_domains": [RECEIVER], "credentials": ["used"], "reason": "To test."},
    ]);
    let store = |name| ask(STORE, &json!({"name": name, "secret": "own", "receivers": [RECEIVER]}));
    let named = |operation, name| ask(operation, &json!({"name": name}));
    let allowed = [
        store("shown/a"),
        store("shown/b"),
        named(DELETE, "shown/b"),
        named(GET, "shown"),
        ask(LIST, &json!({"extension": "shown"})),
    ];
    let denied = [
        named(GET, "used"),
        named(GET, "shown/a"),
        store("used"),
        store("other/a"),
        named(DELETE, "shown"),
        ask(LIST, &json!({})),
        ask(LIST, &json!({"extension": "other"})),
    ];
    let steps: Value = allowed.iter().chain(&denied).cloned().collect();
    // Give the extension the same name as a user's credential.
    let probe = machine.http().probe("shown");
    let answers =
        probe.install(json!({"grants": grants, "settings": {"init": steps}})).logged("info");

    let (of_allowed, of_denied) = answers.split_at(allowed.len());
    assert!(of_allowed.iter().all(|answer| answer["error"].is_null()), "{of_allowed:?}");
    assert!(of_allowed[3].to_string().contains(r#""secret":"sesame""#), "{of_allowed:?}");
    let listed = of_allowed[4].to_string();
    assert!(
        listed.contains("shown/a") && !listed.contains("shown/b") && !listed.contains("used"),
        "{listed}"
    );
    let kinds: Vec<_> = of_denied.iter().map(|answer| answer["error"]["kind"].as_str()).collect();
    assert_eq!(kinds, vec![Some("denied"); denied.len()], "{of_denied:?}");
    assert_eq!(machine.user.says(&["credentials", "get", "shown/a"]), "own");
}
