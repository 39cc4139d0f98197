//! Reports this node's view of the members, their liveness and the open invitations.

use crate::{
    Realm, View, blocking,
    cluster::{Comparison, Fork, InLog, Live, LiveMember, SILENT_MS_MAX},
    halt::internal,
};
use althing_protocol::{PublicKey, Result, UnfitCause, v1};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// A realm's members, as seen by one member.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberList {
    /// Id of the realm.
    pub realm: String,
    /// The current leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The member that reported the status of the others: the leader, if it is reachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen_by: Option<u64>,
    /// How long this node has been unable to reach a leader, in milliseconds. Absent while it can.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leaderless_ms: Option<u64>,
    /// Why the list may be stale, if it could only be read from this node's local state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsettled: Option<String>,
    /// The members, sorted by id.
    pub members: Vec<MemberShown>,
    /// Invitations that have been neither used nor revoked. Some may have expired.
    pub invites: Vec<InviteShown>,
}

/// A member's configuration and current status.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberShown {
    /// Member id. Never reused.
    pub id: u64,
    /// The node's public key, in hexadecimal.
    pub key: String,
    /// `voter`, `standby` or `learner`.
    pub role: String,
    /// The voter with the highest priority becomes the leader, if it is able to.
    pub priority: u32,
    /// The member's advertised `HOST:PORT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The member's labels. Those set by others override self-reported ones.
    pub labels: BTreeMap<String, String>,
    /// Index of the entry that added the member; 0 for the first member.
    pub joined: u64,
    /// Index of the entry that removed the member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed: Option<u64>,
    /// The member's current status.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub live: Option<MemberNow>,
}

/// The status of a member, as seen by another member.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct MemberNow {
    /// Raft role: `leader`, `voter`, `learner`, or `none` if not yet added.
    pub is: String,
    /// Number of entries by which the member lags the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub behind: Option<u64>,
    /// Milliseconds since the member last responded. Absent if it never has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heard_ms_ago: Option<u64>,
    /// How long the member has been unresponsive, in milliseconds. Absent while it is responding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silent_ms: Option<u64>,
    /// The member's reported reason for being unable to lead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unfit: Option<String>,
    /// The machine-readable reason: `stopped`, `disk-low`, `wrong-clock`, `awaits-image`, `compiling`, `slow-link`
    /// or `other`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unfit_cause: Option<String>,
    /// The member's binary version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Highest semantics version that the member supports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub semantics: Option<u32>,
    /// Clock offset from the reporting member, in microseconds. Positive if ahead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_us: Option<i64>,
    /// How long the member has lagged without progress, in milliseconds. Absent below ten seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stalled_ms: Option<u64>,
    /// The round trip between the reporting member and this one, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub round_trip_ms: Option<u64>,
    /// The rate from the reporting member to this one. Absent unless it has limited a transfer in the last minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes_per_second: Option<u64>,
    /// Members that respond to this member's polls. Each member polls the voters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reaches: Option<Vec<u64>>,
    /// Members that missed this member's last five polls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub misses: Vec<u64>,
    /// Result of the last history comparison with the reporting member, if any. `went-back`: the member started from an
    /// old copy of its data and has not caught up. `waiting`: it may have, and waits for the members that would
    /// know. `other-results`: the same entries produced different results.
    #[serde(default, skip_serializing_if = "Comparison::is_missing")]
    pub history: Comparison,
    /// Details of the fork, if the member's history has diverged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fork: Option<Fork>,
}

/// An open invitation.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InviteShown {
    /// The invitation's public key, in hexadecimal. Use it to revoke the invitation.
    pub invite: String,
    /// Role of the invited machine: `voter`, `standby` or `learner`.
    pub role: String,
    /// Expiry time, in microseconds since the Unix epoch.
    pub expires_us: u64,
    /// Index of the entry that created the invitation.
    pub index: u64,
    /// Public key of the invitation's creator.
    pub author: String,
}

impl Realm {
    /// Lists the members in the local state, with their liveness. Does not wait for a leader, and works after the realm
    /// has stopped.
    ///
    /// # Errors
    /// `internal` when the state cannot be read.
    pub async fn members_now(self: &Arc<Self>) -> Result<MemberList> {
        self.members_in(self.core.store.view(), false).await
    }

    /// All members that `view` has ever had. Blocks.
    pub fn all_members(&self, view: &View) -> Result<Vec<v1::Member>> {
        self.core.machine.members(view).map_err(internal)
    }

    /// Lists the members in `view`, with their liveness. Includes former members if `removed` is set.
    pub async fn members_in(self: &Arc<Self>, view: View, removed: bool) -> Result<MemberList> {
        let live = self.core.cluster.live(Some(self.core.health())).await.ok();
        let realm = Arc::clone(self);
        blocking(move || {
            let machine = &realm.core.machine;
            let members = machine.members(&view).map_err(internal)?;
            let invites = machine.invites(&view).map_err(internal)?;
            let wanted = |member: &v1::Member| removed || member.is_current();
            let with_life = |listed: v1::Member| {
                let now = live.as_ref().and_then(|live| now(live, listed.id));
                MemberShown { live: now, ..member(listed) }
            };
            let leader = live.as_ref().and_then(|live| live.leader);
            let leaderless_ms = realm.core.cluster.pulse.leaderless_ms();
            Ok(MemberList {
                realm: realm.id().to_string(),
                leader,
                seen_by: live.as_ref().map(|live| live.by),
                leaderless_ms: leaderless_ms.filter(|_| leader.is_none()),
                unsettled: None,
                members: members.into_iter().filter(wanted).map(with_life).collect(),
                invites: invites.into_iter().map(invite).collect(),
            })
        })
        .await
    }
}

fn now(live: &Live, id: u64) -> Option<MemberNow> {
    let LiveMember { behind, heard_ms_ago, health, clock_us, stalled_ms, fork, .. } =
        live.members.get(&id)?;
    let is = match live.members[&id].in_log() {
        _ if live.leader == Some(id) => "leader",
        InLog::Voter => "voter",
        InLog::Learner => "learner",
        InLog::Not => "none",
    };
    let health = health.as_ref();
    let reach = health.and_then(|health| health.reach.as_ref());
    let unfit = health.filter(|health| !health.unfit.is_empty());
    let silent_ms = heard_ms_ago.filter(|ms| *ms > SILENT_MS_MAX);
    // An unresponsive member without a health report has never responded. Its silence is measured from the first poll.
    let was_heard = health.is_some() || silent_ms.is_none();
    Some(MemberNow {
        is: is.to_owned(),
        behind: *behind,
        heard_ms_ago: heard_ms_ago.filter(|_| was_heard),
        silent_ms,
        unfit: unfit.map(|health| health.unfit.clone()),
        unfit_cause: unfit.map(|health| UnfitCause::named(&health.unfit_cause).name().into()),
        version: health.map(|health| health.version.clone()),
        semantics: health.map(|health| health.semantics),
        clock_us: *clock_us,
        stalled_ms: *stalled_ms,
        round_trip_ms: live.members[&id].round_trip_ms,
        bytes_per_second: live.members[&id].bytes_per_second,
        reaches: reach.map(|reach| reach.reached.clone()),
        misses: reach.map(|reach| reach.missed.clone()).unwrap_or_default(),
        history: live.members[&id].history(),
        fork: *fork,
    })
}

pub(crate) fn member(member: v1::Member) -> MemberShown {
    let labels = member.labels();
    let labels = labels.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
    MemberShown {
        id: member.id,
        key: HEXLOWER.encode(&member.key),
        role: member.role().to_string(),
        priority: member.priority,
        labels: labels.collect(),
        joined: member.joined,
        removed: (!member.is_current()).then_some(member.removed),
        address: Some(member.address).filter(|address| !address.is_empty()),
        live: None,
    }
}

fn invite((key, invite): (PublicKey, v1::Invite)) -> InviteShown {
    InviteShown {
        invite: key.to_string(),
        role: invite.role().to_string(),
        expires_us: invite.expires_us,
        index: invite.index,
        author: HEXLOWER.encode(&invite.author),
    }
}
