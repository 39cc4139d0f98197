//! Deletes the passwords that were signed out, or whose people have left. Those open nothing, but their phones would be reported as silent.

use super::Passwords;
use althing_context::Wake;
use althing_protocol::Result;
use althing_realm::Freshness;
use std::{sync::Arc, time::Duration};

const INTERVAL: Duration = Duration::from_secs(600);
/// Fits into one transaction.
const BATCH_MAX: usize = 32;

pub(super) async fn round(passwords: Arc<Passwords>) -> Result<Wake> {
    sweep(&passwords).await.map(|()| Wake::After(INTERVAL))
}

async fn sweep(passwords: &Passwords) -> Result<()> {
    let _changing = passwords.changing.lock().await;
    let snapshot = passwords.store.snapshot(Freshness::Local).await?;
    let (grants, now_us) = passwords.capsules.realm().grants()?;
    let ended: Vec<_> = snapshot
        .passwords
        .iter()
        .filter(|it| !it.can_sign(&grants, now_us))
        .take(BATCH_MAX)
        .collect();
    if ended.is_empty() {
        return Ok(());
    }
    for password in &ended {
        let (holder, phone) = (password.holder, &password.device.name);
        match grants.names(&holder, now_us) {
            true => passwords.capsules.revoke_phone(holder, phone).await?,
            false => passwords.capsules.forget_phone(holder, phone).await?,
        }
    }
    passwords.store.commit(snapshot.removing(&ended)).await
}
