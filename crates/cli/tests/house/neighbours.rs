//! `althing credentials` and `althing mqtt`. The tests with a broker are in `crates/features/mqtt`.

use althing_harness::{User, until};
use std::{fs, net::TcpListener};

#[test]
fn a_secret_comes_from_stdin_or_a_file_and_is_never_printed() {
    let user = User::new();
    let _node = user.up();
    let stored =
        user.run_with(&["credentials", "store", "phone"], b"http://127.0.0.1:9/sesame\r\n");
    assert_eq!(stored.out, "credential phone: stored\n", "{stored:?}");
    // UTF-16 with a BOM, as written by the Windows shell.
    let utf16 = "\u{feff}http://127.0.0.1:9/sesame\r\n".encode_utf16().flat_map(u16::to_le_bytes);
    fs::write(user.path("hook"), Vec::from_iter(utf16)).unwrap();
    user.says(&["credentials", "store", "tablet", "--file", user.path("hook").to_str().unwrap()]);
    assert_eq!(user.json(&["credentials", "list"])["credentials"][1]["kind"], "webhook");

    let (_, _, message) =
        user.fails(&["credentials", "store", "phone", "http://127.0.0.1:9/sesame"]);
    assert!(message.contains("command line") && !message.contains("sesame"), "{message}");
    let log = user.says(&["log", "tail", "--json"]);
    assert!(log.contains("credentials/phone") && !log.contains("sesame"));
}

#[test]
fn a_broker_problem_is_shown_in_the_status() {
    let user = User::new();
    let _node = user.up();
    assert!(user.says(&["mqtt"]).starts_with("no broker"));
    let address =
        format!("mqtt://{}", TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap());
    assert_eq!(
        user.run_with(&["credentials", "store", "pw", "--for", &address], b"sesame").code,
        0
    );
    user.says(&["mqtt", "set", &address, "--user", "me", "--credential", "pw"]);
    until("the reason", || user.says(&["mqtt"]).contains("Connection refused").then_some(()));
    user.says(&["credentials", "delete", "pw"]);
    let remedy = format!("althing credentials store pw --for {address}");
    until("the need", || user.run(&["status"]).out.contains(&remedy).then_some(()));
}
