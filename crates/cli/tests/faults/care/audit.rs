//! `althing audit` on real nodes.

use crate::capsules::alone;
use althing_harness::{Cluster, User};
use serde_json::{Value, json};

fn records(user: &User, filters: &[&str]) -> Vec<Value> {
    let text = user.says(&[&["audit", "--json"], filters].concat());
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn summaries(user: &User, filters: &[&str]) -> Vec<String> {
    let summary = |record: &Value| record["summary"].as_str().unwrap().to_owned();
    records(user, filters).iter().map(summary).collect()
}

/// Grants the key `camera` write access, uploads two photos with it and revokes the grant. Returns the grant's id.
fn camera_puts_photos(user: &User) -> u64 {
    let camera = format!("key:{}", user.json(&["key", "new", "camera"])["key"].as_str().unwrap());
    let grant = user.json(&["grant", &camera, "sys/put", "--prefix", "/photos"])["id"].clone();
    for path in ["/photos/a", "/photos/b"] {
        user.says(&["kv", "put", path, "x", "--key", "camera"]);
    }
    user.says(&["revoke", &grant.to_string()]);
    grant.as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_reports_the_revoked_grant_even_after_a_kill() {
    let mut cluster = Cluster::of(2).await;
    let grant = camera_puts_photos(&cluster.machines[0].user);
    let before = records(&cluster.machines[0].user, &["--by", "camera"]);
    assert_eq!(before.len(), 2, "{before:?}");
    let under = &before[0]["under"][0];
    let key = before[0]["key"].as_str().unwrap();
    assert_eq!(before[0]["grants"], json!([grant]));
    assert_eq!((&under["prefix"], &under["revoked"]), (&json!("/photos"), &json!(true)));
    cluster.machines[1].kill();
    cluster.machines[1].start().await;
    cluster.agree().await;
    assert_eq!(records(&cluster.machines[1].user, &["--by", key]), before);
    assert_eq!(records(&cluster.machines[0].user, &["--by", &key[..12]]), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn audit_filters_records_and_explains_its_output() {
    let machine = alone(&[]).await;
    let user = &machine.user;
    let grant = camera_puts_photos(user).to_string();
    user.says(&["kv", "put", "/photoshop\u{1b}[2J", "x"]);
    let both = ["put /photos/a", "put /photos/b"];
    assert_eq!(summaries(user, &["--path", "/photos"]), both);
    assert_eq!(summaries(user, &["--grant", &grant, "--since", "1h"]), both);
    assert_eq!(summaries(user, &["--by", "camera", "-n", "1"]), both[1..]);
    let second = records(user, &["--path", "/photos/b"])[0]["index"].to_string();
    assert_eq!(summaries(user, &["--by", "camera", "--since", &second]), both[1..]);
    assert_eq!(summaries(user, &["--by", "camera", "--before", &second]), both[..1]);
    assert!(summaries(user, &["--by", "camera", "--upkeep"]).len() > 2);
    assert_eq!(user.says(&["audit", "--before", "1h"]), "no instructions were found");

    user.says(&["role", "add", "guest", "camera"]);
    let text = user.says(&["audit"]);
    for named in ["granted sys/put at /photos to camera", "gave camera the role guest"] {
        assert!(text.contains(named), "{text}");
    }
    assert!(
        text.contains(&format!("grant {grant}: sys/put at /photos to camera, revoked")),
        "{text}"
    );
    assert!(text.contains("/photoshop") && !text.contains('\u{1b}'), "{text}");

    assert_eq!(user.fails(&["audit", "--by", "nobody"]).1, "not-found");
    assert!(user.fails(&["audit", "--since", "yesterday"]).2.contains("a time ago like 2d"));
    let token = user.path("reader.token");
    let token = token.to_str().unwrap();
    user.says(&["token", "new", "reader", "--grant", "sys/get", "--out", token]);
    assert!(user.fails(&["audit", "--token-file", token]).2.contains("sys/log_read"));
    user.says(&["grant", "reader", "sys/log_read"]);
    assert_eq!(summaries(user, &["--token-file", token, "--path", "/photos"]), both);
    assert!(
        user.fails(&["audit", "--token-file", token, "--replay"]).2.contains("sys/log_explain")
    );
}
