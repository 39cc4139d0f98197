//! Tests killing the node during mail fetches.

use super::*;
use crate::{
    capsules::alone,
    lots::{Lots, rounds},
};
use std::time::Instant;

const RECEIPTS: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/extensions/receipts.wasm");
/// Each folder is stored in a separate transaction, so a kill can land between them.
const FOLDERS: [&str; 3] = ["INBOX", "A", "B"];

#[tokio::test]
async fn each_receipt_is_imported_once_despite_kills_during_fetches() {
    let mut machine = alone(&[]).await;
    let mut lots = Lots::draw();
    let server = Dovecot::start(machine.address, &[]);
    log_in(&machine, &server.address, "sesame");
    machine.user.says(&["extension", "install", RECEIPTS, "--grant", "all"]);
    let mut fetch = vec!["mail", "fetch", "home", &server.address, "--shared"];
    fetch.extend(FOLDERS.iter().flat_map(|folder| ["--folder", folder]));
    let mut sent = 0;
    let mut deliver = || {
        for (folder, copy) in FOLDERS.iter().zip(FOLDERS.iter().cycle().skip(1)) {
            sent += 1;
            let mail = althing_receipt_samples::mail(1, 2 * sent);
            server.deliver(folder, &mail.name, &mail.bytes);
            server.deliver(copy, &mail.name, &mail.bytes);
        }
    };

    deliver();
    let begun = Instant::now();
    machine.user.says(&fetch);
    let mut took = begun.elapsed();
    let mut interrupted = 0;
    for _ in 0..rounds(10) {
        deliver();
        let logins = server.log().matches("Login").count();
        let mut fetching = machine.user.command(&fetch).spawn().unwrap();
        until("the fetch logs in", async || server.log().matches("Login").count() > logins).await;
        tokio::time::sleep(took * lots.below(100) as u32 / 100).await;
        machine.kill();
        match fetching.wait().unwrap().success() {
            true => took /= 2,
            false => interrupted += 1,
        }
        machine.start().await;
    }
    eprintln!("{interrupted} fetches were interrupted");
    assert!(interrupted > 0);

    machine.user.says(&fetch);
    assert_eq!(account(&machine)["mails"], sent);
    assert_eq!(capsules(&machine, "/receipts/"), sent as usize);
    until("each receipt counts", async || {
        let totals = machine.user.run(&["receipts", "totals", "--json"]).out;
        serde_json::from_str::<Value>(&totals).is_ok_and(|totals| totals["receipts"] == sent)
    })
    .await;
}
