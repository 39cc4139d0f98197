//! Tests the recovery key, key rotation and key revocation.

use althing_harness::User;
use serde_json::{Value, json};
use std::fs;

/// Runs a command that must succeed. `line` is split on spaces.
fn does(user: &User, line: &str) -> Value {
    user.json(&line.split(' ').collect::<Vec<_>>())
}

/// Runs a command that must fail with this kind of error, and with `text` in its message.
fn refused(user: &User, line: &str, kind: &str, text: &str) {
    let (_, found, message) = user.fails(&line.split(' ').collect::<Vec<_>>());
    assert!(found == kind && message.contains(text), "{line}: {found}: {message}");
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// Returns the grants of `key`, without their ids and subjects.
fn grants_of(user: &User, key: &str) -> Vec<Value> {
    let all = does(user, "grants");
    let all = all["grants"].as_array().unwrap().iter();
    all.filter(|grant| grant["subject"] == format!("key:{key}"))
        .map(|grant| {
            json!(["program", "method", "prefix", "exclusive", "expires_us"].map(|f| &grant[f]))
        })
        .collect()
}

/// Runs a command on a terminal, asserts success and returns its output.
fn on_terminal(user: &User, args: &str, typed: &str) -> String {
    let ran = user.run_on_terminal(args, typed);
    assert_eq!(ran.code, 0, "{args}: {ran:?}");
    ran.out
}

#[test]
fn init_prints_recovery_words_only_on_a_terminal_or_with_the_flag() {
    let user = User::new();
    let data = |name: &str| user.path(name).display().to_string();
    assert!(!user.says(&["init", "--data", &data("piped")]).contains("24."));
    let unheard = user.run_unheard(&["init", "--recovery", "--data", &data("unheard")]);
    assert!(unheard.code != 0 && unheard.err.contains("key recovery --replace"), "{unheard:?}");

    let shown = on_terminal(&user, "init", "");
    let sheet = shown[shown.find('#').unwrap()..].replace('\r', "");
    // A pasted sheet has comments, an empty line, and six lines of words.
    let typed = on_terminal(&user, "key import paper", &sheet);
    let key = user.says(&["key", "show", "paper"]);
    assert!(typed.contains("words 21 to 24") && typed.contains(&key), "{typed}");
    let _node = user.up();
    let checked = user.run_with(&["key", "recovery", "--check"], sheet.as_bytes());
    assert!(checked.code == 0 && checked.out.contains(&key), "{checked:?}");
    does(&user, "--key paper kv put /.althing/note 1");
}

#[test]
fn recovery_key_can_be_added_later_and_its_words_suffice_to_grant() {
    let user = User::new();
    does(&user, "init");
    let _node = user.up();
    refused(&user, "key recovery --check", "not-found", "althing key recovery");
    refused(&user, "key revoke founder", "conflict", "althing key recovery");
    assert_ne!(user.run_unheard(&["key", "recovery"]).code, 0);
    does(&user, "key new guest");
    does(&user, "grant guest sys/put|delete --prefix /.althing");
    refused(&user, "--key guest key recovery", "denied", "throw them away");

    // This succeeds only if the failed attempts left no recovery key behind.
    let made = does(&user, "key recovery");
    let key = text(&made["recovery"]);
    let words = text(&made["words"]);
    refused(&user, "key recovery", "conflict", "--replace");
    refused(&user, "key rotate recovery", "invalid", "--replace");
    assert!(user.says(&["grants"]).lines().any(|line| line.contains(" recovery  ")));

    // The keystore is lost, and the words were typed on Windows.
    fs::remove_dir_all(user.path("config/althing/keys")).unwrap();
    let typed = format!("\u{feff}{}\r\n", words.to_uppercase().replace(' ', "\r\n"));
    let file = user.path("words.txt").display().to_string();
    fs::write(&file, typed.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    for _ in 0..2 {
        assert_eq!(user.json(&["key", "import", "paper", "--words", &file])["key"], key);
    }
    let (_, _, message) = user.fails(&["key", "import", "other", "--words", words]);
    assert!(message.contains("command line") && !message.contains(words), "{message}");
    refused(&user, "key revoke paper", "conflict", "locked out");
    does(&user, "key new heir");
    does(&user, "--key paper grant heir */*");
    does(&user, "--key paper key revoke founder");

    let (code, _, _) = user.fails(&["key", "recovery", "--replace", "--out", &file]);
    assert_eq!((code, grants_of(&user, key).len()), (5, 3), "the old words are not overwritten");
    let new_file = user.path("new.txt").display().to_string();
    user.says(&["--key", "paper", "key", "recovery", "--replace", "--out", &new_file]);
    let check = |file: &str| user.run(&["key", "recovery", "--check", "--words", file]).code;
    assert_eq!((check(&file), check(&new_file)), (1, 0));
    refused(&user, "--key paper kv put /a 1", "denied", "grant");
}

#[test]
fn rotation_moves_all_permissions_and_resumes_after_a_failure() {
    let user = User::new();
    let _node = user.up();
    user.deploy("counter");
    let key = |name: &str| user.says(&["key", "show", name]);
    for line in [
        "key new desk",
        "key new clerk",
        "grant desk sys/put --prefix /desk --exclusive --expires 30d",
        "role add editor desk",
        "grant clerk sys/grant|role_add|program_rules",
        "rules counter --owner desk --publisher desk --publisher clerk",
    ] {
        does(&user, line);
    }
    let old = key("desk");
    let grants = grants_of(&user, &key("desk"));
    does(&user, "--key desk kv put /desk/a 1");
    does(&user, "--key desk --later kv put /desk/b 1");
    refused(&user, "key rotate desk", "conflict", "outbox");
    does(&user, "--key desk outbox flush");

    // The clerk may grant the new key's permissions, but not revoke the old key's.
    refused(&user, "--key clerk key rotate desk", "denied", "not finished");
    does(&user, "--key desk kv put /desk/c 1");
    let rotated = does(&user, "key rotate desk");
    let new = key("desk");
    let former = text(&rotated["former"]);
    assert_eq!((grants_of(&user, &new), grants_of(&user, &old)), (grants, Vec::new()));
    assert_eq!((key(former), does(&user, "key list")["keys"].as_array().unwrap().len()), (old, 4));
    let roles = does(&user, "role list");
    assert_eq!(roles["members"][0], json!({ "role": "editor", "key": new }));
    let rules = does(&user, "rules counter");
    assert_eq!((&rules["owner"], &rules["publishers"]), (&json!(new), &json!([key("clerk"), new])));
    does(&user, "--key desk kv put /desk/d 1");
    refused(&user, &format!("--key {former} kv put /desk/e 1"), "denied", "grant");
    refused(&user, &format!("key rotate {former}"), "not-found", "has no grant");

    // The program must still require signatures after its only publisher is revoked.
    does(&user, "key revoke clerk");
    assert_eq!(does(&user, "rules counter")["publishers"], json!([new]));
    assert!(user.says(&["key", "revoke", "desk"]).contains("/desk stays private"));
    assert_eq!(does(&user, "rules counter")["publishers"], json!([key("founder")]));

    // The last founder can rotate itself, but not to a key that nobody is known to hold.
    let stranger = User::new().says(&["key", "new", "a"]);
    let before = grants_of(&user, &key("founder"));
    refused(&user, &format!("key rotate founder --to {stranger}"), "conflict", "locked out");
    does(&user, "--key founder key rotate founder");
    assert_eq!(grants_of(&user, &key("founder")), before);
    refused(&user, "key revoke founder", "conflict", "locked out");
    refused(&user, "key revoke local", "invalid", "token revoke");
    does(&user, "--key founder key rotate founder --to desk");
    does(&user, "--key desk grant clerk sys/get");
}

#[test]
fn a_revoked_key_is_denied_and_its_changes_are_listed() {
    let user = User::new();
    let _node = user.up();
    for line in
        ["key new laptop", "key new thief", "role add operator laptop", "grant laptop sys/put"]
    {
        does(&user, line);
    }
    does(&user, "--key laptop kv put /before 1");
    let since = does(&user, "--key laptop kv put /after 1")["modify"].clone();
    does(&user, "kv put /by-another 1");
    does(&user, "--key laptop grant thief sys/get");

    let revoked = does(&user, &format!("key revoke laptop --since {since}"));
    refused(&user, "--key laptop kv put /late 1", "denied", "grant");
    assert_eq!(revoked["revoked"]["roles"], json!(["operator"]));
    let changes = revoked["changes"]["records"].as_array().unwrap();
    let methods: Vec<_> = changes.iter().map(|change| text(&change["method"])).collect();
    assert_eq!((methods, &changes[0]["index"]), (vec!["put", "grant"], &since));
    assert!(text(&revoked["notes"][0]).contains("could grant"), "{revoked}");

    let again = user.says(&["key", "revoke", "laptop"]);
    assert!(again.contains("has no grant") && again.contains("/before"), "{again}");

    // A lost machine's key has no name, and listings show only its prefix.
    let nameless = "09".repeat(32);
    does(&user, &format!("grant key:{nameless} sys/get"));
    assert_eq!(does(&user, &format!("key revoke {}", &nameless[..12]))["key"], nameless);

    // A key can revoke itself, even though each step removes one of the signer's permissions.
    for line in ["role add operator thief", "role add reader thief", "--key thief key revoke thief"]
    {
        does(&user, line);
    }
    assert_eq!(does(&user, "role list")["members"].as_array().unwrap().len(), 1);
}
