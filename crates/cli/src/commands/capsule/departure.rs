//! Shows progress while the other members take over the files of a departing member.

use super::health::{Meter, POLL_INTERVAL};
use crate::prelude::*;
use althing_capsules::api::{CAPSULE_DRAIN, CAPSULE_HEALTH, DrainInput};
use althing_protocol::Cause;
use tokio::time::sleep;

/// Retries `end_membership` until the files on `member` (default: this node) have been handed over.
pub(crate) async fn hand_over<T>(
    remote: &Remote,
    member: Option<u64>,
    end_membership: impl AsyncFn() -> Result<T>,
) -> Result<T> {
    // Errors are ignored here because the next step reports them.
    if let Ok(drained) = remote.send(CAPSULE_DRAIN, &DrainInput { member }).await
        && !drained.is_guarded
        && drained.health.capsules > 0
    {
        return Err(Error::conflict(
            "this command line is newer than the node, which does not check whether files would be lost; restart \
             the node with the new binary, or use the `althing` that the node runs",
        ));
    }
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
