//! Tests continuous mail fetching: IDLE, polling, unresponsive servers and node failure.

use super::*;
use crate::capsules::alone;
use althing_harness::Cluster;

#[tokio::test]
async fn account_is_followed_by_one_node_and_fails_over() {
    let mut cluster = Cluster::of(3).await;
    let first = &cluster.machines[0];
    let server = Dovecot::start(first.address, &[]);
    log_in(first, &server.address, "sesame");
    first.user.says(&["grant", "any", "sys/delete", "--prefix", "/.althing"]);
    // No poll happens during this test, so only IDLE can deliver the mail.
    let connect = ["mail", "connect", "home", &server.address, "--every", "25m", "--lease", "5s"];
    first.user.says(&[&connect[..], &INBOX].concat());
    until_account(first, "is_pushed", true).await;
    server.deliver("INBOX", "1", letter(1));
    until_account(first, "mails", 1).await;
    for machine in &cluster.machines {
        machine
            .http()
            .try_call(FETCH, input(&server.address, json!({})))
            .refused(409, "follows it");
        assert!(machine.user.says(&["status"]).contains("; mail last seen: 20"));
    }

    until_account(first, "state", "connected").await;
    let holder = account(first)["member"].as_u64();
    for machine in &mut cluster.machines {
        if Some(machine.number("member").await) == holder {
            machine.kill();
        }
    }
    server.deliver("INBOX", "2", letter(2));
    let other = cluster.running();
    until_account(other, "mails", 2).await;
    until_account(other, "state", "connected").await;
    assert_ne!(account(other)["member"].as_u64(), holder);

    other.user.says(&["mail", "disconnect", "home"]);
    until("the lease ends", async || !other.user.says(&["leases"]).contains("althing/mail")).await;
    assert!(account(other).is_null() && !other.user.says(&["grants"]).contains("/receipts/mail"));
    assert_eq!(capsules(other, "/receipts/mail/home/"), 2);
}

#[tokio::test]
async fn wrong_password_is_reported_as_a_problem_but_a_server_timeout_is_not() {
    let machine = alone(&[]).await;
    let server = Dovecot::start(machine.address, &[]);
    let http = machine.http();
    log_in(&machine, &server.address, "barley");
    let connect = ["mail", "connect", "home", &server.address, "--every", "1s", "--silence", "2s"];
    let _ = machine.user.run(&[&connect[..], &INBOX].concat());
    until_account(&machine, "state", "reconnect").await;
    assert!(http.needs("mail-home"));
    let status = machine.user.says(&["status"]);
    assert!(status.contains("Try: althing credentials store home --for imap://"), "{status}");
    log_in(&machine, &server.address, "sesame");
    until_account(&machine, "state", "connected").await;

    // Freeze the server process, leaving the connection open but unresponsive.
    let log = server.log();
    let process = log.rsplit_once("mpid=").unwrap().1.split(',').next().unwrap();
    let process = Pid::from_raw(process.parse().unwrap()).unwrap();
    kill_process(process, Signal::STOP).unwrap();
    until("the silence is noticed", async || machine.log().contains("has not answered for 2 s"))
        .await;
    assert!(!http.needs("mail-home"));
    kill_process(process, Signal::KILL).unwrap();
    server.deliver("INBOX", "1", letter(1));
    until_account(&machine, "mails", 1).await;
    assert!(!machine.log().contains("sesame") && !machine.log().contains("barley"));
}

#[tokio::test]
async fn falls_back_to_polling_without_imap_idle() {
    let machine = alone(&[]).await;
    let server = Dovecot::start(machine.address, &["imap_capability = IMAP4rev1"]);
    log_in(&machine, &server.address, "sesame");
    server.folder("Bills");
    let connect =
        ["mail", "connect", "home", &server.address, "--every", "1s", "--folder", "Bills"];
    assert!(machine.user.says(&connect).contains("connected, polls"));
    server.deliver("Bills", "1", letter(1));
    until_account(&machine, "mails", 1).await;

    let grants = machine.user.json(&["grants"]);
    let last = grants["grants"].as_array().unwrap().last().unwrap();
    machine.user.says(&["revoke", &last["id"].to_string()]);
    server.deliver("Bills", "2", letter(2));
    let command = "althing grant role:node 'sys/get|put' --prefix /receipts/mail/home";
    until("the grant is named", async || machine.user.says(&["mail"]).contains(command)).await;
    machine.user.says(&["grant", "role:node", "sys/get|put", "--prefix", "/receipts/mail/home"]);
    until_account(&machine, "mails", 2).await;
}
