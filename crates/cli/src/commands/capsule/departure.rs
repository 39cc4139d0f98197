//! The check before a membership ends: the last complete copy of the capsules must not go.

use crate::context::Remote;
use althing_capsules::{Report, operations::store::Answers};
use althing_protocol::{Error, Kind, Result};
use serde_json::json;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// For the copies of the latest puts.
const FILL_WAIT: Duration = Duration::from_secs(5);
const ASK_AGAIN: Duration = Duration::from_millis(250);

/// Refuses while `member` answers, and no other member has a complete copy.
pub(crate) async fn check_may_depart(remote: &Remote, member: u64) -> Result<()> {
    let until = Instant::now() + FILL_WAIT;
    while Instant::now() < until {
        match remote.ask("query:capsule.status.v1", json!({})).await {
            Ok(reports) if is_needed(&reports, member) => sleep(ASK_AGAIN).await,
            // An older node and an observer have no report, and the end of a membership needs no grant for it.
            Ok(_) | Err(Error { kind: Kind::NotFound | Kind::Conflict | Kind::Denied, .. }) => {
                return Ok(());
            }
            Err(error) => return Err(error),
        }
    }
    Err(Error::conflict(format!(
        "member {member}: no other member has a complete copy of the capsules; wait until \
         `althing capsule status` shows one"
    )))
}

fn is_needed(reports: &Answers<Report>, member: u64) -> bool {
    let all =
        || reports.members.iter().filter_map(|each| Some((each.member, each.answer.as_ref()?)));
    all().any(|(id, report)| id == member && report.paths > 0)
        && !all().any(|(id, report)| id != member && report.keeps && report.to_fill == 0)
}
