//! The step before a membership ends: the other members take over the capsules of the member.

use super::health::{ASK_AGAIN, Meter};
use crate::prelude::*;
use althing_capsules::{
    Drained, Health, Presence,
    api::{CAPSULE_DRAIN, DrainInput},
};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// For so long the work may stand still at an obstacle, like a full disk or a silent member.
const OBSTACLE_WAIT: Duration = Duration::from_secs(5);
/// For so long it may stand still for no known reason.
const STANDSTILL_WAIT: Duration = Duration::from_secs(60);

/// Waits until the data of `member`, or of the node itself, has moved. If the move cannot end, refuses only if a
/// capsule would be lost. A member that does not answer hands nothing over: then the result is the health without it.
pub(crate) async fn hand_over(remote: &Remote, member: Option<u64>) -> Result<Option<Health>> {
    let meter = Meter::new(remote.out);
    let (mut last, mut since) = (None, Instant::now());
    loop {
        let drained = remote.send(CAPSULE_DRAIN, &DrainInput { member }).await;
        // An older node and an observer cannot drain. The caller learns of a missing grant in the next step.
        let drained = none_if(&[Kind::NotFound, Kind::Conflict, Kind::Denied], drained)?;
        let Some(Drained { dependent, health }) = drained else { return Ok(None) };
        let leaving = health.members.iter().find(|it| Some(it.member) == member);
        if leaving.is_some_and(|it| matches!(it.state, Presence::Silent | Presence::Gone)) {
            return Ok(Some(health));
        }
        let work = [health.moving, health.to_check, health.to_decide, health.left_bytes];
        if last.replace(work) != Some(work) {
            since = Instant::now();
        }
        let mut members = health.members.iter();
        let obstacle =
            members.find_map(|it| Some(format!("member {}: {}", it.member, it.obstacle.as_ref()?)));
        let patience = if obstacle.is_some() { OBSTACLE_WAIT } else { STANDSTILL_WAIT };
        let is_done = work == [0; 4];
        match dependent {
            0 if is_done || since.elapsed() > patience => return Ok(None),
            _ if since.elapsed() > if is_done { OBSTACLE_WAIT } else { patience } => {
                return Err(refusal(member, dependent, obstacle));
            }
            _ => meter.show(&health),
        }
        sleep(ASK_AGAIN).await;
    }
}

fn refusal(member: Option<u64>, dependent: u64, obstacle: Option<String>) -> Error {
    let name = member.map_or_else(|| "this node".to_owned(), |id| format!("member {id}"));
    let reason = obstacle.unwrap_or_else(|| "no other member offers to store files".to_owned());
    Error::conflict(format!(
        "{name}: stays, because no other member has a complete copy of {} ({reason}); fix that, or let \
         another machine join, and try again",
        counted(dependent, "capsule")
    ))
}
