//! Calls, live queries and files, as a screen uses them.

use super::{Board, Screen, Tab, UPLOADS};
use althing_harness::until;
use serde_json::{Value, json};

pub(super) fn a_call_is_the_visitors_and_takes_effect_once(board: &Board, ada: &Screen) {
    let keyed = Screen(ada.0.with("idempotency-key", "first"));
    for _ in 0..2 {
        assert_eq!(keyed.add("one").json(), json!({"output": 1}));
    }
    assert!(board.house.says("program export board notes").contains("1,one,ada"));
    let refused: Value = serde_json::from_slice(&ada.add("").body).unwrap();
    assert_eq!(refused["error"]["refusal"]["code"], "empty");

    let elsewhere = json!({"program": "sys", "method": "put", "args": {}});
    ada.0.send_json("POST /.althing/call", &elsewhere).says(400, "program");
    ada.query("logs").says(404, "reload the page");
    Screen(ada.0.without("cookie")).add("stranger").has_status(401);
    Screen(ada.0.with("origin", "http://other.localhost")).add("forged").has_status(403);
}

pub(super) fn each_tab_gets_its_own_changed_answers(board: &Board, ada: &Screen, bob: &Screen) {
    let token = String::from_utf8(board.house.read("bob")).unwrap();
    let client = board.node().with("authorization", &format!("Bearer {}", token.trim()));
    let mut tabs = [
        ada.follow("mine"),
        bob.follow("mine"),
        Tab::of(client.begin("GET /v1/follow?program=board&method=mine")),
    ];
    let mut outputs = || tabs.each_mut().map(|tab| tab.next()["output"].take());
    assert_eq!(outputs(), [json!(["one"]), json!([]), json!([])]);
    // Bob's note does not change Ada's answer, so she is sent nothing for it.
    bob.add("two").ok();
    ada.add("three").ok();
    assert_eq!(outputs(), [json!(["one", "three"]), json!(["two"]), json!(["two"])]);
}

pub(super) fn an_unknown_query_stops_no_other(ada: &Screen) {
    let mut tab = ada.follow_all(&["renamed", "count"]);
    let mut events = [tab.next(), tab.next()];
    events.sort_by_key(|event| event["query"].as_u64());
    assert_eq!(events[0]["error"]["kind"], "not-found");
    assert_eq!(events[1]["output"], 3);
}

pub(super) fn a_hundred_tabs_hold_no_instance(ada: &Screen) {
    let mut tabs = Vec::from_iter((0..100).map(|_| ada.follow("count")));
    tabs.iter_mut().for_each(|tab| assert_eq!(tab.next()["output"], 3));
    assert_eq!(ada.0.get("/version").ok(), "1");
    ada.add("four").ok();
    tabs.iter_mut().for_each(|tab| assert_eq!(tab.next()["output"], 4));
}

pub(super) fn a_costly_query_holds_up_no_other(ada: &Screen) {
    let mut costly = ada.follow("endless");
    assert_eq!(costly.next()["error"]["kind"], "exhausted");
    let mut tab = ada.follow("page");
    for page in 0..3 {
        assert_eq!(tab.next()["output"].as_str().unwrap().trim(), page.to_string());
        ada.turn();
    }
}

pub(super) fn a_tab_that_does_not_read_is_dropped(ada: &Screen) {
    let mut stalled = ada.follow("page");
    until("the node has hung up", || {
        ada.turn();
        stalled.stream.try_write_chunk(b" ").err()
    });
    assert!(ada.follow("page").next()["output"].is_string());
}

pub(super) fn a_revoked_visitor_gets_no_further_answer(board: &Board, ada: &Screen) {
    let [eve, finn] = ["eve", "finn"].map(|person| board.screen_of(person));
    let mut tabs = [&eve, &finn].map(|screen| screen.follow("count"));
    tabs.iter_mut().for_each(|tab| assert_eq!(tab.next()["output"], 4));
    board.house.says("token revoke eve");
    board.house.says("role remove household finn");
    ada.add("five").ok();
    for (screen, mut tab) in [eve, finn].into_iter().zip(tabs) {
        assert_eq!(tab.try_next().filter(|event| event["error"]["kind"] != "denied"), None);
        screen.add("late").has_status(403);
    }
}

pub(super) fn files_stream_in_and_out(board: &Board, ada: &Screen) {
    let photo = board.house.random("photo", 4_500_000);
    let stored = ada.0.send("POST /.althing/files/K%C3%BCche.bin", &photo).json();
    let path = stored["path"].as_str().unwrap();
    // The folder is private, so visitors reach it only through the application.
    for line in [format!("file get {path} -"), format!("file rm {path}")] {
        assert_ne!(board.house.run(&format!("{line} --token-file ada")).code, 0, "{line}");
    }
    board.house.says("token new keeper --role household --out keeper");
    board.house.says(&format!("private add {UPLOADS} keeper"));
    assert!(board.house.bytes(&format!("file get {path} - --token-file keeper")) == photo);

    let encoded = path.replace('ü', "%C3%BC");
    let address = encoded.replace(UPLOADS, "/.althing/files");
    let download = format!("/download?path={encoded}");
    for target in [&address, &download] {
        assert!(ada.0.get(target).has_status(200).body == photo);
        assert_eq!(ada.0.with("range", "bytes=1-2").get(target).has_status(206).body, photo[1..3]);
    }
    let named = ada.0.get(&download);
    assert_eq!(named.header("content-disposition"), Some("attachment; filename=\"Übersicht.jpg\""));
    assert_eq!(ada.0.with("range", "bytes=0-5").get("/screen.js").has_status(206).text(), "import");

    board.house.put("/secret", "secret");
    ada.0.get("/download?path=/secret").has_status(403);
    ada.0.get("/.althing/files/../secret").has_status(400);
    ada.0.without("cookie").get(&address).has_status(401);
}
