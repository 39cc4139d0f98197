//! Tests IMAP server behaviour that dovecot cannot reproduce.

use super::*;
use crate::capsules::alone;
use std::{
    io::Write,
    net::TcpListener,
    sync::{Arc, Mutex},
};

/// A server without AUTHENTICATE, UIDNEXT and STARTTLS. It lists a small message and a huge one.
struct Scripted {
    address: String,
    /// The response to a message download, excluding its final line.
    download: Arc<Mutex<String>>,
    heard: Arc<Mutex<Vec<String>>>,
}

impl Scripted {
    fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("imap://{}", listener.local_addr().unwrap());
        let server = Self { address, download: Arc::default(), heard: Arc::default() };
        let download = server.download.clone();
        let heard = server.heard.clone();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let _ = stream.write_all(b"* OK hello\r\n");
                for line in
                    BufReader::new(stream.try_clone().unwrap()).lines().map_while(Result::ok)
                {
                    let (tag, command) = line.split_once(' ').unwrap();
                    heard.lock().unwrap().push(command.to_owned());
                    let lines = answer(command)
                        .map_or_else(|| download.lock().unwrap().clone(), str::to_owned);
                    let status = if command == "STARTTLS" { "BAD" } else { "OK" };
                    let _ = stream.write_all(format!("{lines}{tag} {status} so\r\n").as_bytes());
                }
            }
        });
        server
    }
}

fn answer(command: &str) -> Option<&'static str> {
    Some(match command {
        "EXAMINE \"INBOX\"" => "* 2 EXISTS\r\n* OK [UIDVALIDITY 1] so\r\n* XUNKNOWN (a b)\r\n",
        "UID FETCH * (UID)" => "* 2 FETCH (UID 2)\r\n",
        _ if command.contains("RFC822.SIZE") => {
            "* 2 FETCH (UID 2 RFC822.SIZE 999999999)\r\n* 1 FETCH (RFC822.SIZE 3 UID 1)\r\n"
        }
        _ if command.contains("BODY.PEEK") => return None,
        _ => "",
    })
}

#[tokio::test]
async fn no_message_is_lost_with_a_non_conforming_server() {
    let machine = alone(&[]).await;
    let server = Scripted::start();
    let http = machine.http();
    let address = &server.address;
    log_in(&machine, address, r#"se"sa\me"#);
    let issuer = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap().cert.pem();
    http.try_call(FETCH, input(address, json!({"ca": issuer}))).refused(400, "refuses STARTTLS");
    assert_eq!(*server.heard.lock().unwrap(), ["STARTTLS"]);

    let fetch = |download: &str, timeout_s: u32| {
        *server.download.lock().unwrap() = download.to_owned();
        http.try_call(FETCH, input(address, json!({ "timeout_s": timeout_s })))
    };
    for bad in
        ["", "* 1 FETCH (UID 1 BODY[] NIL)\r\n", "* 1 FETCH (UID 1 BODY[] {2}\r\nlonger)\r\n"]
    {
        assert_eq!(counts(&fetch(bad, 30).json()), (0, 0), "{bad}");
        assert_eq!(account(&machine)["failed"], json!(["UID 1 of INBOX"]), "{bad}");
    }
    fetch("* 1 FETCH (UID 1 BODY[] {4000000000}\r\nshort)\r\n", 1).refused(503, "has not answered");
    let fetched = fetch("* 1 FETCH (BODY[] {4}\r\nmail UID 1)\r\n", 30).json();
    assert_eq!(http.get(fetched["stored"][0].as_str().unwrap()).ok(), b"mail");
    assert!(machine.user.says(&["mail"]).contains("too large, and stay in the mailbox: 1"));
    assert!(server.heard.lock().unwrap().contains(&r#"LOGIN "anna" "se\"sa\\me""#.to_owned()));
}
