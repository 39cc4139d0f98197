//! Access control scenarios for a household, driven through the CLI.

use super::{Home, reading};
use serde_json::json;

const RESERVE: &str = "grant ann sys/get|list|put|delete --exclusive --prefix";

impl Home {
    /// Returns the values that token `name` receives when watching `folder` from index `from`.
    fn watched(&self, name: &str, folder: &str, from: u64) -> Vec<String> {
        let end = self.json(&format!("kv put {folder}end end"))["modify"].as_u64().unwrap();
        let token = self.user.path(name);
        let from = from.to_string();
        let token = token.to_str().unwrap();
        let mut watch = self.user.start(&[
            "--token-file",
            token,
            "kv",
            "watch",
            folder,
            "--prefix",
            "--from",
            &from,
        ]);
        let changes = std::iter::repeat_with(|| watch.line()).take_while(|it| it["modify"] != end);
        let values = changes.map(|change| change["value"].as_str().unwrap_or("no text").to_owned());
        values.filter(|value| value != "end").collect()
    }
}

#[test]
fn lists_and_watches_leave_a_private_folder_out() {
    let home = Home::new();
    home.token("ann", "");
    home.token("bob", "--grant sys/get|list|status");
    home.does(&format!("{RESERVE} /home/ann; {RESERVE} /readings/bath/scales"));
    home.does("grant ann sys/get|put --prefix /home/half --exclusive; kv put /home/note milk");
    home.does("as ann kv put /home/ann/diary dear; as ann kv put /home/half/diary dear");
    home.does(&format!("as ann kv put /readings/bath/scales/weight {}", reading("kg", 1)));

    let first = home.json(r#"as bob ops call query:kv.list.v1 {"prefix":"/home/","limit":1}"#);
    assert_eq!(first["items"][0]["value"], "milk", "hidden keys make no empty page");
    assert!(!home.does("as bob kv list /home/half/").contains("diary"));
    assert_eq!(home.watched("bob", "/home/", 1), ["milk"]);
    assert!(!home.does("as bob readings list").contains("scales"));
    home.refuses(
        r#"as bob ops call query:readings.history.v1 {"series":"bath/scales/weight"}"#,
        "reserves it",
    );
    let status = home.run("as bob status").out;
    assert!(status.contains("A private sensor") && !status.contains("scales"), "{status}");
    assert!(home.does("as ann kv list /home/ann/").contains("dear"));
}

#[test]
fn history_is_visible_only_from_the_time_of_the_grant() {
    let mut home = Home::new();
    home.token("early", "--role household");
    home.token("late", "");
    home.does("kv put /shared/wifi old; events publish door");
    home.file("/papers/will", "all to the cat");
    home.does("file rm /papers/will; role add household late");
    home.token("guest", "--grant sys/* --prefix / ");
    let index = home.json("kv put /shared/wifi new")["modify"].as_u64().unwrap();
    home.does("role add household late");
    home.restart();

    for name in ["late", "guest"] {
        assert_eq!(home.watched(name, "/shared/", index), ["new"], "{name} goes on");
        assert_eq!(home.watched(name, "/shared/", 1), ["new"], "{name}");
        assert!(!home.does(&format!("as {name} file list /papers --deleted")).contains("will"));
        assert_ne!(home.run(&format!("as {name} file undelete /papers/will")).code, 0);
    }
    assert_eq!(home.watched("early", "/shared/", 1), ["old", "new"]);
    home.does("as early file undelete /papers/will");
    home.does("role remove household early; kv put /shared/wifi newer; role add household early");
    assert!(home.watched("early", "/shared/", 1).is_empty());

    home.does("grant guest node/events_subscribe");
    let heard = home.json(r#"as guest ops call query:events.subscribe.v1 {"after":1}"#);
    assert_eq!((&heard["events"], &heard["gap"]), (&json!([]), &json!(true)));
}

#[test]
fn readers_of_a_private_folder_are_listed() {
    let home = Home::new();
    for (name, role) in [("ann", "household"), ("bob", "auditor"), ("child", "household")] {
        home.token(name, &format!("--role {role}"));
    }
    for line in [&format!("{RESERVE} /diary"), "private add home/ann/ ann", "access /home/ann/a"] {
        let told = home.does(line);
        let row = |name| told.lines().find(|row| row.starts_with(name)).unwrap_or_default();
        assert!(
            row("bob ").contains("sys/log_read") && row("bob ").contains("role:auditor"),
            "{told}"
        );
        assert!(
            row("ann ").contains("get, list, put, delete") && row("child ").is_empty(),
            "{told}"
        );
    }
    home.refuses("as child log tail", "sys/log_read");
    home.refuses("as child access --of ann", "sys/grants");
    assert!(home.does("access --of child").contains("sys/delete|get|list|put at /home/ann"));
    assert!(!home.does("as child access").contains("/home/ann"));
}

#[test]
fn folder_stays_private_after_losing_its_holder() {
    let home = Home::new();
    let key = home.token("ann", "");
    home.token("bob", "--role household");
    // In the other order, the token would expire with its first grant, and the second would inherit that expiry.
    home.does(&format!("{RESERVE} /home/lost; {RESERVE} /home/ended --expires 1s"));
    home.does("as ann kv put /home/lost/diary old; as ann kv put /home/lost/diary dear");
    // Earlier releases created such grants without a reservation.
    let [single, _] = ["/home/single", "/home/older"].map(|prefix| {
        let subject = format!("key:{key}");
        home.call("action:grant.add.v1", json!({"subject": subject, "program": "sys", "method": "*", "prefix": prefix, "exclusive": true}))
    });
    home.waits_for_denial("as ann kv get /home/ended/a");
    assert!(home.does(&format!("revoke {}", single["id"])).contains("/home/single stays private"));
    assert!(home.does("token revoke ann").contains("/home/older stays private"));
    for folder in ["ended", "lost", "single", "older"] {
        home.refuses(&format!("as bob kv get /home/{folder}/diary"), "reserves it");
        home.refuses(&format!("as bob kv put /home/{folder}/diary 1"), "reserves it");
    }
    let grants = home.json("grants");
    let last = &grants["grants"].as_array().unwrap().last().unwrap()["id"];
    home.refuses(&format!("revoke {last}"), "althing private open /home/older");

    home.token("heir", "");
    assert_eq!(
        home.does("private add /home/lost heir; as heir kv get /home/lost/diary").trim(),
        "dear"
    );
    assert_eq!(home.watched("bob", "/home/", 1), [""; 0]);
    assert_eq!(home.does("private open /home/lost; as bob kv get /home/lost/diary").trim(), "dear");
    assert_eq!(home.watched("bob", "/home/", 1), [""; 0], "the past stays closed");
    assert_eq!(home.watched("heir", "/home/lost/", 1), ["old", "dear"]);
}

#[test]
fn new_token_does_not_take_over_access_or_exceed_its_role() {
    let home = Home::new();
    home.token("mum", "");
    home.does(
        "grant role:parents sys/get|list|put --prefix /papers --exclusive; role add parents mum",
    );
    home.does("as mum kv put /papers/tax/2026 due");
    home.token("adviser", "--role parents --prefix /papers/tax");
    home.does("as mum kv get /papers/tax/2026; as adviser kv get /papers/tax/2026");
    home.refuses("token new nosy --role reader --prefix /papers/tax", "/papers is private");
    home.refuses("token new nosy --role guest --ttl 1d", "--prefix FOLDER");

    home.does("grant role:holiday sys/get --prefix /garden --expires 1h");
    let ends =
        home.json("grants")["grants"].as_array().unwrap().last().unwrap()["expires_us"].clone();
    home.token("waterer", "--role holiday --prefix /garden --ttl 30d");
    assert_eq!(home.json("access --of waterer")["grants"][0]["expires_us"], ends);
    home.call(
        "action:grant.add.v1",
        json!({"subject": "role:over", "program": "sys", "method": "get", "expires_us": 1}),
    );
    home.refuses("token new late --role over --prefix /garden", "has no access to");
}

#[test]
fn an_expired_token_stays_expired() {
    let home = Home::new();
    home.does("kv put /notes/a 1; grant any sys/get");
    let key = home.token("sitter", "--grant sys/get --prefix /notes --ttl 1s");
    // Only this token's grant has an expiry, as with tokens from released versions.
    home.token("older", "");
    home.does("grant older sys/get --expires 1s");
    for name in ["sitter", "older"] {
        home.waits_for_denial(&format!("as {name} kv get /notes/a"));
        home.refuses(&format!("role add reader {name}"), "expired at");
    }
    for grant in home.json("grants")["grants"].as_array().unwrap() {
        if grant["expires_us"].is_u64() {
            home.does(&format!("revoke {}", grant["id"]));
        }
    }
    home.call("action:role.add.v1", json!({"role": "reader", "key": key}));
    for name in ["sitter", "older"] {
        assert_eq!(home.run(&format!("as {name} kv get /notes/a")).code, 4);
        home.refuses(&format!("grant {name} sys/get"), "expired at");
    }
    assert!(!home.does("access /notes").contains("sitter"));
    assert!(home.does("grant sitter sys/get --expires 1h").contains("now last until"));
    assert!(
        home.does("as sitter kv get /notes/a; role add writer sitter")
            .contains("ends with the token")
    );
    assert!(!home.does("token revoke sitter; token revoke older; role list").contains("token-"));
}

#[test]
fn a_mistake_at_the_boundary_of_a_private_folder_is_reported() {
    let home = Home::new();
    home.token("ann", "--role household");
    home.file("/photos/a", "kept");
    home.file("/photos/old", "deleted");
    home.does("file rm /photos/old");
    assert!(home.does("private add /home/ann ann role:parnets").contains("has no member"));
    for (line, note) in [
        ("as ann file mv /photos /home/ann", "deleted there stay open"),
        ("as ann file cp /home/ann/a /photos/b", "/photos/b is not"),
        ("token new tv --role auditor", "private folders too"),
    ] {
        let ran = home.run(line);
        assert!(
            ran.code == 0 && format!("{}{}", ran.out, ran.err).contains(note),
            "{line}: {ran:?}"
        );
    }
    home.does("key new own; grant own sys/*; private add /home/own own");
    for (line, folder) in [
        ("as ann kv put home/ann/diary dear", "ann"),
        ("as ann file put ann /home/Ann/b", "ann"),
        ("as ann file cp /photos/b /home/b", "ann"),
        ("as ann file mv /photos/b /home/anna/", "ann"),
        ("--key own kv put /home/Own/diary dear", "own"),
    ] {
        home.refuses(line, &format!("is not in your private folder /home/{folder}"));
    }
    home.refuses("as ann file mv /home/ann /home/anna", "nothing was moved");
    home.does(
        "private add /home/anna ann; as ann file mv /home/ann /home/anna; events publish door",
    );
    assert!(!home.does("as ann kv list /").contains("/.althing/nodes/"));
    home.does("private remove /home/anna ann");
    home.refuses("as ann file get /home/anna/a -", "reserves it");
    home.refuses("token new ben --role household --out ann", "no token was made");
    home.token("ben", "--role household");
}
