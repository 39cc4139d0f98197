//! Deletes the passwords of people who have left. Those open nothing, but their phones would be reported as silent.

use super::Passwords;
use althing_context::note_error;
use althing_protocol::Result;
use althing_realm::Freshness;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(600);
/// Fits into one transaction.
const BATCH_MAX: usize = 32;

pub(super) async fn run(passwords: &Passwords) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        if let Err(error) = sweep(passwords).await {
            note_error(&error);
        }
    }
}

async fn sweep(passwords: &Passwords) -> Result<()> {
    let _changing = passwords.changing.lock().await;
    let snapshot = passwords.store.snapshot(Freshness::Local).await?;
    let (grants, now_us) = passwords.capsules.realm().grants()?;
    let ended: Vec<_> = snapshot
        .passwords
        .iter()
        .filter(|it| !grants.names(&it.holder, now_us))
        .take(BATCH_MAX)
        .collect();
    if ended.is_empty() {
        return Ok(());
    }
    for password in &ended {
        passwords.capsules.forget_phone(password.holder, &password.device.name).await?;
    }
    passwords.store.commit(snapshot.removing(&ended)).await
}
