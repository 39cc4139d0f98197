//! Tests that one-off fetches import each message once and leave the mailbox unchanged.

use super::*;
use crate::{capsules::alone, extensions::ask};
use std::time::{Duration, SystemTime};

#[tokio::test]
async fn each_message_is_imported_once() {
    let machine = alone(&[]).await;
    let server = Dovecot::start(machine.address, &[]);
    let http = machine.http();
    log_in(&machine, &server.address, "sesame");
    let all = input(&server.address, json!({"folders": ["INBOX", "Käufe", "Archive"]}));

    // Cover more mail than fits in one transaction, the same mail in three folders, and malformed mail.
    (0..70).for_each(|number| server.deliver("INBOX", &number.to_string(), letter(number)));
    server.deliver("K&AOQ-ufe", "a", letter(0));
    server.deliver("Archive", "a", format!("Received: by another way\r\n{}", letter(0)));
    server.deliver("Archive", "b", letter(0).replace("Number", "The same id, another text"));
    let latin = b"Content-Type: text/plain; charset=utf-8\r\n\r\nK\xe4se {3}\r\n)\r\na1 OK no end";
    server.deliver("Archive", "c", latin);
    server.deliver("Archive", "d", "");
    let mut limited = all.clone();
    limited["limit"] = 5.into();
    let first = http.call(FETCH, limited);
    assert_eq!((counts(&first), &first["more"]), ((4, 1), &json!(true)));
    let bytes = |path: &Value| http.get(path.as_str().unwrap()).ok();
    assert!(first["stored"].as_array().unwrap().iter().any(|path| bytes(path) == latin));
    assert_eq!(counts(&http.call(FETCH, all.clone())), (69, 1));
    assert_eq!(counts(&http.call(FETCH, all.clone())), (0, 0));
    assert_eq!((server.files("new").len(), capsules(&machine, "/post/")), (70, 73));

    // A message that the user deleted must not reappear after the server renumbers its messages.
    http.remove(first["stored"][0].as_str().unwrap());
    for folder in ["INBOX", "Archive"] {
        renumber(&server, folder);
    }
    server.deliver("INBOX", "70", letter(70));
    assert_eq!(counts(&http.call(FETCH, all)), (1, 74));
    assert_eq!((account(&machine)["mails"].as_u64(), capsules(&machine, "/post/")), (Some(74), 73));

    // A new message must be found even after more than one page of old ones.
    let long_ago = SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000_000);
    for number in 1_000..2_100 {
        let old = fs::File::create(server.folder("INBOX").join(format!("new/{number}"))).unwrap();
        old.set_modified(long_ago).unwrap();
    }
    server.deliver("INBOX", "3000", letter(71));
    let told = json!({"since": "2020-01-01", "mark_read": true});
    assert_eq!(counts(&http.call(FETCH, input(&server.address, told))), (1, 71));
    assert_eq!(server.files("cur").iter().filter(|name| name.ends_with(",S")).count(), 72);

    http.try_call(FETCH, input(&server.address, json!({"folders": ["Bills"]})))
        .refused(404, "Bills");
    assert!(http.needs("mail-home"));
}

/// Changes a folder's UIDVALIDITY and assigns UIDs near the maximum.
fn renumber(server: &Dovecot, folder: &str) {
    let folder = server.folder(folder);
    for file in fs::read_dir(&folder).unwrap().flatten() {
        if file.file_name().to_str().unwrap().starts_with("dovecot.") {
            fs::remove_file(file.path()).unwrap();
        }
    }
    fs::write(folder.join("dovecot-uidlist"), "3 V7 N4000000000\n").unwrap();
}

#[tokio::test]
async fn fetch_requires_grants_and_cannot_run_concurrently() {
    let machine = alone(&[]).await;
    let server = Dovecot::start(machine.address, &[]);
    let http = machine.http();
    log_in(&machine, &server.address, "sesame");
    let mut fetch = input(&server.address, json!({}));
    let guest = machine.guest(&["--grant", "sys/status"]);
    for (method, at) in [
        ("node/mail_fetch", "home"),
        ("node/credential_use", "home"),
        ("sys/get", "/post"),
        ("sys/put", "/post"),
    ] {
        guest.try_call(FETCH, fetch.clone()).refused(403, method);
        machine.user.says(&["grant", "guest", method, "--prefix", at]);
    }
    let elsewhere = server.address.replace(&PORT.to_string(), "3144");
    guest.try_call(FETCH, input(&elsewhere, json!({}))).refused(403, "may only be sent to");
    assert!(!server.log().contains("Login"));

    fetch["wait_s"] = 100.into();
    let waiting = std::thread::spawn({
        let fetch = fetch.clone();
        move || guest.call(FETCH, fetch)
    });
    until("the first fetch has logged in", async || server.log().contains("Login")).await;
    http.try_call(FETCH, fetch).refused(409, "another fetch is running");
    server.deliver("INBOX", "1", letter(1));
    assert_eq!(counts(&waiting.join().unwrap()), (1, 0));

    for number in 1..64 {
        let key = format!("/.althing/mail/{number}");
        http.call("action:kv.put.v1", json!({"key": key, "value": "damaged"}));
    }
    assert!(machine.user.says(&["mail"]).contains("its settings are damaged"));
    let one_more = ["mail", "connect", "more", &server.address, "--credential", "home"];
    assert!(
        machine.user.fails(&[&one_more[..], &INBOX].concat()).2.contains("limit of 64 accounts")
    );
    assert!(!machine.user.says(&["grants"]).contains("/receipts/mail"));
}

#[tokio::test]
async fn extension_fetches_mail_using_a_credential_handle() {
    let machine = alone(&[]).await;
    let server = Dovecot::start(machine.address, &[]);
    log_in(&machine, &server.address, "sesame");
    server.deliver("INBOX", "1", letter(1));
    let store = "action:credentials.store.v1";
    let own = json!({"name": "postman/own", "secret": "x", "user": "anna", "receivers": [server.address]});
    let given = input(&server.address, json!({}));
    let mut chosen = input(&server.address, json!({}));
    chosen["source"]["credential"] = "postman/own".into();
    let grants = json!([
        {"operations": [FETCH], "accounts": ["home"], "credentials": ["home"], "path": "/post", "reason": "To test."},
        {"operations": [store], "reason": "To test."},
    ]);
    let init = [ask(store, &own), ask(FETCH, &chosen), ask(FETCH, &given)];
    let probe = machine
        .http()
        .probe("postman")
        .install(json!({"grants": grants, "settings": {"init": init}}));
    until("the answers", async || probe.lines("info").len() == 3).await;
    let answers = probe.lines("info");
    // A server chosen by the extension needs a grant if it is on the local network.
    assert!(answers[1].contains("node/http_private"), "{answers:?}");
    assert!(answers[2].contains("/post/2025-03-04-"), "{answers:?}");
}

#[tokio::test]
async fn a_mailbox_needs_a_folder_and_its_inbox_a_private_place() {
    let machine = alone(&[]).await;
    let server = Dovecot::start(machine.address, &[]);
    log_in(&machine, &server.address, "sesame");
    server.deliver("INBOX", "1", letter(1));
    server.folder("Ums&AOQ-tze");
    let user = &machine.user;
    let connect =
        |more: &[&str]| user.run(&[&["mail", "connect", "home", &server.address], more].concat());

    let refused = connect(&[]).err;
    assert!(refused.contains("needs a folder") && refused.contains("Umsätze"), "{refused}");
    let refused = connect(&["--folder", "inbox"]).err;
    assert!(refused.contains("others could read the whole inbox"), "{refused}");
    assert_eq!(capsules(&machine, "/receipts"), 0);

    user.says(&["private", "add", "/anna", "local"]);
    assert_eq!(connect(&["--folder", "INBOX", "--to", "/anna/mail"]).code, 0);
    until("the letter is stored", async || capsules(&machine, "/anna/mail") == 1).await;
    assert!(!user.run(&["status"]).out.contains("whole inbox"));

    // Another folder must not send the private mail to the household's receipts.
    assert!(user.says(&["mail", "connect", "home", "--folder", "Umsätze"]).contains("/anna/mail"));
    user.says(&["token", "new", "ann", "--role", "household"]);
    user.says(&["private", "add", "/ann", "ann"]);
    for slip in
        [&["--to", "/ana/mail"][..], &["--to", "/ann/mail"], &["--folder", "Umsätze", "--replace"]]
    {
        let refused = connect(slip).err;
        assert!(refused.contains("its mail is private in /anna/mail"), "{refused}");
    }
    assert!(!user.says(&["grants"]).contains("/receipts/mail"));
}
