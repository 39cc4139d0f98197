//! Benchmarks importing email into capsules from a local Dovecot server (Debian's package).

use crate::{
    Bench,
    node::Node,
    process::{Process, free_addresses},
    say,
    table::{Row, rate, thousands, time},
};
use althing_operations::Freshness;
use anyhow::{Result, ensure};
use serde_json::json;
use std::{
    fs,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

const SCRIPT: &str = include_str!("../../../../docs/examples/dovecot.sh");
const START_WAIT: Duration = Duration::from_secs(30);

pub(super) async fn rows(bench: &Bench) -> Result<Vec<Row>> {
    if !Path::new("/usr/lib/dovecot/imap-login").exists() {
        say("o: without mail, which needs Debian's dovecot-imapd");
        return Ok(Vec::new());
    }
    let ([at], mailbox, count) = (free_addresses()?, bench.place("mailbox"), bench.count(1_000, 5));
    let server = dovecot(&mailbox, &at.to_string()).await?;
    let mut bytes = 0;
    for number in 1..=count as u32 {
        let mail = althing_receipt_samples::mail(1, number);
        bytes += mail.bytes.len() as u64;
        fs::write(mailbox.join("new").join(mail.name), mail.bytes)?;
    }
    let node = Node::start(&bench.althing, &bench.place("mail"), &[]).await?;
    let client = node.client(None).await?;
    let address = format!("imap://{at}");
    let credential =
        json!({"name": "home", "secret": "sesame", "user": "anna", "receivers": [address]});
    client.call("action:credentials.store.v1", credential, Freshness::default()).await?;
    let fetch = async |account: &str, expected: u64| {
        let source = json!({"address": address, "credential": "home", "path": "/post", "folders": ["INBOX"], "shared": true});
        let input = json!({"account": account, "source": source});
        let begun = Instant::now();
        let fetched = client.call("action:mail.fetch.v1", input, Freshness::default()).await?;
        let stored = fetched["stored"].as_array().map_or(0, Vec::len) as u64;
        ensure!(stored == expected, "{stored} mails are stored, and not {expected}");
        Ok(begun.elapsed())
    };
    let new = fetch("a", count).await?;
    let known = fetch("b", 0).await?;
    let none = fetch("a", 0).await?;
    node.process.stop()?;
    server.stop()?;
    let goes = format!(
        "{}, {} bytes each",
        rate(count as f64 / new.as_secs_f64()),
        thousands(bytes / count)
    );
    Ok(vec![
        Row::new('o', format!("{} mails from dovecot", thousands(count)), time(new)).goes(goes),
        Row::new('o', "the same mails once more", time(known)).goes("downloaded, and recognised"),
        Row::new('o', "a fetch without new mail", time(none)).goes("lease, login and one look"),
    ])
}

async fn dovecot(mailbox: &Path, at: &str) -> Result<Process> {
    let mut command = Command::new("sh");
    let output = mailbox.with_extension("log");
    let mut server =
        Process::start(command.args(["-c", SCRIPT, "sh"]).arg(mailbox).arg(at), &output)?;
    let begun = Instant::now();
    while !fs::read_to_string(&output)?.contains("listens") {
        server.check()?;
        ensure!(begun.elapsed() < START_WAIT, "dovecot does not start; see {}", output.display());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Ok(server)
}
