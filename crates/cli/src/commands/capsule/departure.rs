//! Shows progress while the other members take over the files of a departing member.

use super::health::{Meter, POLL_INTERVAL};
use crate::prelude::*;
use althing_capsules::api::CAPSULE_HEALTH;
use althing_protocol::Cause;
use tokio::time::sleep;

/// Retries `end_membership` until the member's files have been handed over.
pub(crate) async fn hand_over<T>(
    remote: &Remote,
    end_membership: impl AsyncFn() -> Result<T>,
) -> Result<T> {
    let meter = Meter::new(remote.out);
    let show_progress = async {
        loop {
            sleep(POLL_INTERVAL).await;
            if let Ok(health) = remote.send(CAPSULE_HEALTH, &Nothing {}).await {
                meter.show(&health);
            }
        }
    };
    let repeat = async {
        loop {
            match end_membership().await {
                Err(error) if error.is(Cause::HandingOver) => {}
                ended => return ended,
            }
        }
    };
    tokio::select! {
        ended = repeat => ended,
        never = show_progress => never,
    }
}
