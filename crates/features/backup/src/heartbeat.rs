//! Calls a webhook after each good backup, so that an external monitor notices if the whole realm is down.

use crate::{
    Backups,
    archive::{Backup, Place},
};
use althing_protocol::{Kind, Result};
use serde_json::json;
use std::time::Duration;

/// Delay before each retry.
const RETRY_DELAYS: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(5)];

impl Backups {
    /// Calls the heartbeat webhook, unless the backup is incomplete, or does not count at `place`.
    pub(crate) async fn send_heartbeat(&self, place: &Place, backup: &Backup) -> Result<()> {
        if self.webhook.is_empty() || backup.gaps > 0 || self.site(place).await?.fault().is_some() {
            return Ok(());
        }
        let body = json!({ "backup": backup.id, "time_us": backup.header.time_us });
        let mut pauses = RETRY_DELAYS.into_iter();
        while let Err(error) = self.outbound.post(&self.webhook, &backup.id, &body).await {
            let Some(pause) = pauses.next().filter(|_| error.kind == Kind::Unavailable) else {
                return Err(error.at("the backup succeeded, but backup.heartbeat failed"));
            };
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }
}
