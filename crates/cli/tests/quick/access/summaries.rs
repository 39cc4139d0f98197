//! Tests that summaries are updated as data changes.

use super::{Home, now_us, reading};
use serde_json::json;

#[test]
fn silent_sensor_is_still_reported_when_series_exceed_the_list_limit() {
    let home = Home::new();
    let is_silent =
        || home.call("query:house.show.v1", json!({})).to_string().contains("silent-cellar/pump");
    let measure = |time_us| {
        home.does(&format!("kv put /readings/cellar/pump/flow {}", reading("l", time_us)))
    };
    assert!(!is_silent());
    measure(1);
    assert!(is_silent());
    for plugin in 0..101 {
        let put = |name| json!({"put": {"key": format!("/readings/many/p{plugin}/s{name}"), "value": reading("l", now_us())}});
        home.call("action:kv.txn.v1", json!({"success": (0..100).map(put).collect::<Vec<_>>()}));
    }
    assert!(is_silent());
    measure(now_us());
    assert!(!is_silent());
    measure(1);
    assert!(is_silent());
    home.does("kv del /readings/cellar/pump/flow");
    assert!(!is_silent());
}

#[test]
fn the_node_counts_unread_receipts() {
    let home = Home::new();
    let input = json!({"path": "/receipts", "namespace": "receipts", "except": ["txt"]});
    let unread = || home.call("query:vdfs.count_unread.v1", input.clone())["count"].clone();
    for name in ["a.jpg", "b.pdf", "c.TXT", "ann/d.jpg"] {
        home.file(&format!("/receipts/{name}"), "first");
    }
    assert!(home.run("receipts list").err.contains("3 files not read yet"));
    let fields = json!({"content": home.json("entry show /receipts/a.jpg")["hash"]});
    home.call(
        "action:vdfs.update_metadata.v1",
        json!({"entry": "/receipts/a.jpg", "namespace": "receipts", "fields": fields}),
    );
    assert_eq!(unread(), 2);
    home.does("file rm /receipts/b.pdf; private add /receipts/ann role:ann");
    assert_eq!(unread(), 0);
    home.file("/receipts/a.jpg", "second");
    assert_eq!(unread(), 1);
}
