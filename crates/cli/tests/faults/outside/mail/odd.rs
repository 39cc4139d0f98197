//! Tests against a mock IMAP server with a full mailbox model and the quirks of real providers.

use super::*;
use crate::capsules::alone;
use std::{
    io::Write,
    net::TcpListener,
    sync::{Arc, Mutex},
};

/// A mock mailbox. All folders use the same UIDs for different messages.
#[derive(Clone, Default)]
struct Mailbox {
    uids: Vec<usize>,
    /// A command returns at most this many of the newest messages.
    limit: Option<usize>,
    /// A message that the server fails to read.
    bad: Option<usize>,
    /// Whether the server disconnects on reaching the bad message.
    hangs_up: bool,
}

impl Mailbox {
    /// Starts the server. Returns its address and a handle for modifying the mailbox.
    fn serve(self, machine: &Machine) -> (String, Arc<Mutex<Self>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("imap://{}", listener.local_addr().unwrap());
        let mailbox = Arc::new(Mutex::new(self));
        let served = Arc::clone(&mailbox);
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let _ = stream.write_all(b"* OK hello\r\n");
                let lines = BufReader::new(stream.try_clone().unwrap()).lines();
                for line in lines.map_while(Result::ok) {
                    let (tag, command) = line.split_once(' ').unwrap();
                    let (lines, status) = served.lock().unwrap().answer(command);
                    let _ = stream.write_all(format!("{lines}{tag} {status} so\r\n").as_bytes());
                }
            }
        });
        log_in(machine, &address, "sesame");
        (address, mailbox)
    }

    fn answer(&self, command: &str) -> (String, &'static str) {
        match command.split(' ').collect::<Vec<_>>()[..] {
            ["CAPABILITY"] => {
                let limit = self.limit.map(|limit| format!(" MESSAGELIMIT={limit}"));
                (format!("* CAPABILITY IMAP4rev1{}\r\n", limit.unwrap_or_default()), "OK")
            }
            ["EXAMINE", "\"Gone\""] => (String::new(), "NO"),
            ["EXAMINE", _] => {
                let next = self.uids.last().unwrap() + 1;
                (format!("* OK [UIDVALIDITY 1] so\r\n* OK [UIDNEXT {next}] so\r\n"), "OK")
            }
            ["UID", "FETCH", set, ..] => self.fetch(set, command.contains("BODY")),
            _ => (String::new(), "OK"),
        }
    }

    fn fetch(&self, set: &str, wants_body: bool) -> (String, &'static str) {
        let has = |range: &str, uid: &usize| {
            let (first, last) = range.split_once(':').unwrap_or((range, range));
            (first.parse::<usize>().unwrap()..=last.parse().unwrap()).contains(uid)
        };
        let mut uids = self.uids.clone();
        uids.retain(|uid| set.split(',').any(|range| has(range, uid)));
        let mut lines = String::new();
        let mut status = "OK";
        for &uid in &uids[uids.len().saturating_sub(self.limit.unwrap_or(usize::MAX))..] {
            let mail = letter(uid);
            let size = letter(uid).len();
            if !wants_body {
                lines += &format!("* 1 FETCH (UID {uid} RFC822.SIZE {size} INTERNALDATE NIL)\r\n");
            } else if self.bad != Some(uid) {
                lines += &format!("* 1 FETCH (UID {uid} BODY[] {{{size}}}\r\n{mail})\r\n");
            } else if self.hangs_up {
                lines += "* BYE cannot read\r\n";
            } else {
                status = "NO";
            }
        }
        (lines, status)
    }
}

#[tokio::test]
async fn all_mail_is_fetched_from_a_limited_server_even_with_an_old_cursor() {
    let machine = alone(&[]).await;
    let newest = Mailbox { uids: (1_008..=1_012).collect(), ..Mailbox::default() };
    let (http, (address, mailbox)) = (machine.http(), newest.serve(&machine));
    // Produce a cursor that was made without regard to the limit.
    assert_eq!(counts(&http.call(FETCH, input(&address, json!({})))), (5, 0));
    *mailbox.lock().unwrap() =
        Mailbox { uids: (1_001..=1_012).collect(), limit: Some(5), ..Mailbox::default() };
    assert_eq!(counts(&http.call(FETCH, input(&address, json!({})))), (7, 5));
    assert_eq!(counts(&http.call(FETCH, input(&address, json!({})))), (0, 0));
}

#[tokio::test]
async fn failing_message_or_folder_is_retried_without_blocking_others() {
    let machine = alone(&[]).await;
    let three = Mailbox { uids: vec![1, 2, 3], bad: Some(2), ..Mailbox::default() };
    let (http, (address, mailbox)) = (machine.http(), three.serve(&machine));
    let fetch = |more: Value| http.try_call(FETCH, input(&address, more));
    assert_eq!(counts(&fetch(json!({})).json()), (2, 0));
    assert!(machine.user.says(&["mail"]).contains("tried again: 1 (UID 2 of INBOX)"));

    mailbox.lock().unwrap().uids.push(4);
    fetch(json!({"folders": ["INBOX", "Gone"]})).refused(404, "Gone");
    assert_eq!(capsules(&machine, "/post/"), 3);

    mailbox.lock().unwrap().uids.push(5);
    mailbox.lock().unwrap().hangs_up = true;
    fetch(json!({})).refused(503, "cannot read");
    assert_eq!(capsules(&machine, "/post/"), 4);

    mailbox.lock().unwrap().bad = None;
    assert_eq!(counts(&fetch(json!({})).json()), (1, 0));
    assert!(account(&machine)["failed"].is_null());
}
