//! Lists the members, their liveness and the invitations, and transfers the leadership.

use super::{blocking, need_sys};
use crate::{
    Freshness, Realm, View, api,
    cluster::{InLog, Live, LiveMember, SILENT_MS_MAX},
    halt::internal,
};
use althing_operations::{Context, Operation, with};
use althing_protocol::{Kind, PublicKey, Result, v1};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::MEMBER_LIST,
            "Lists the members of the realm, how they are, and the invitations that are open.",
            need_sys("members"),
            with(realm, list),
        )
        .example(json!({})),
        Operation::needing(
            api::LEADER_TRANSFER,
            "Has the member that leads hand over to another voter.",
            need_sys("transfer_leader"),
            with(realm, transfer),
        )
        .example(json!({})),
    ]
}

/// Which members.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Those as well whose membership has ended.
    #[serde(default)]
    pub removed: bool,
}

/// To whom.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TransferInput {
    /// The voter that is to lead; absent for the fittest that does not.
    pub to: Option<u64>,
}

/// The leadership after a transfer.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Transferred {
    /// The member that leads now.
    pub leader: u64,
    /// The voter that gets the leadership back when it has been well for a while: its priority is
    /// higher.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub returns_to: Option<u64>,
}

/// The members of a realm, as one of them knows them.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberList {
    /// Id of the realm.
    pub realm: String,
    /// The member that leads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The member that says how the others are: the leader, where it is reached.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen_by: Option<u64>,
    /// For how long no leader has been in reach of this node, in milliseconds; absent while one is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leaderless_ms: Option<u64>,
    /// Why the list is what this node knew last, and may be old.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsettled: Option<String>,
    /// By id.
    pub members: Vec<MemberShown>,
    /// Neither used nor taken back; some may have expired.
    pub invites: Vec<InviteShown>,
}

/// A member, as it is to be, and as it is.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberShown {
    /// Its number, which no other member ever has.
    pub id: u64,
    /// The node's public key, in hexadecimal.
    pub key: String,
    /// `voter` or `learner`.
    pub role: String,
    /// The voter with the highest number leads, where it can.
    pub priority: u32,
    /// `HOST:PORT` at which other members reach it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// What it says of itself, and what others say of it, which counts more.
    pub labels: BTreeMap<String, String>,
    /// Index of the entry that made it a member; 0 for the first one.
    pub joined: u64,
    /// Index of the entry that ended its membership.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed: Option<u64>,
    /// How it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub live: Option<MemberNow>,
}

/// How a member is, as another one sees it.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct MemberNow {
    /// What it is in the log: `leader`, `voter`, `learner`, or `none` before it is added.
    pub is: String,
    /// Entries that the leader has and it has not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub behind: Option<u64>,
    /// Since it was heard last, in milliseconds; absent when it never was.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heard_ms_ago: Option<u64>,
    /// For how long it has not answered, in milliseconds; absent while it answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silent_ms: Option<u64>,
    /// Why it cannot lead, by its own words.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unfit: Option<String>,
    /// Version of its binary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The highest number of the semantics that its binary runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub semantics: Option<u32>,
    /// Its clock less that of the member that says so, in microseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_us: Option<i64>,
    /// For how long it has lacked entries and applied none, in milliseconds; absent below ten seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stalled_ms: Option<u64>,
    /// The members that answer it. Each member polls the voters. Absent if a binary is too old to say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reaches: Option<Vec<u64>>,
    /// The members that have not answered its last five polls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub misses: Vec<u64>,
}

/// An invitation that is open.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InviteShown {
    /// Its public key, in hexadecimal: what takes it back.
    pub invite: String,
    /// What the machine becomes: `voter` or `learner`.
    pub role: String,
    /// Not valid from this time on, in microseconds since the Unix epoch.
    pub expires_us: u64,
    /// Index of the entry that made it.
    pub index: u64,
    /// Public key of who made it.
    pub author: String,
}

async fn list(realm: Arc<Realm>, context: Context, input: ListInput) -> Result<MemberList> {
    let (view, unsettled) = view(&realm, context.read).await?;
    let listed = realm.members_in(view, input.removed).await?;
    Ok(MemberList { unsettled, ..listed })
}

impl Realm {
    /// The members in this node's state, with their liveness. Waits for no election, and works after the realm has
    /// stopped.
    ///
    /// # Errors
    /// `internal` when the state cannot be read.
    pub async fn members_now(self: &Arc<Self>) -> Result<MemberList> {
        self.members_in(self.core.store.view(), false).await
    }

    async fn members_in(self: &Arc<Self>, view: View, removed: bool) -> Result<MemberList> {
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

/// A view as fresh as `read`, or else the local view and the reason. A linearizable read needs a leader, and people
/// most want to see the members when there is none.
pub(super) async fn view(realm: &Realm, read: Freshness) -> Result<(View, Option<String>)> {
    match realm.view(read).await {
        Ok(view) => Ok((view, None)),
        Err(error) if error.kind == Kind::Unavailable => {
            Ok((realm.view(Freshness::Local).await?, Some(error.message)))
        }
        Err(error) => Err(error),
    }
}

async fn transfer(realm: Arc<Realm>, _: Context, input: TransferInput) -> Result<Transferred> {
    let leader = realm.transfer_leader(input.to).await?;
    blocking(move || {
        let members = realm.members()?;
        let voters = members.iter().filter(|member| member.is_voter());
        let first = voters.max_by_key(|member| (member.priority, u64::MAX - member.id));
        let priority = |id: u64| members.iter().find(|m| m.id == id).map_or(0, |m| m.priority);
        let above = first.filter(|first| first.priority > priority(leader));
        Ok(Transferred { leader, returns_to: above.map(|member| member.id) })
    })
    .await
}

fn now(live: &Live, id: u64) -> Option<MemberNow> {
    let LiveMember { behind, heard_ms_ago, health, clock_us, stalled_ms, .. } =
        live.members.get(&id)?;
    let is = match live.members[&id].in_log() {
        _ if live.leader == Some(id) => "leader",
        InLog::Voter => "voter",
        InLog::Learner => "learner",
        InLog::Not => "none",
    };
    let health = health.as_ref();
    let reach = health.and_then(|health| health.reach.as_ref());
    let silent_ms = heard_ms_ago.filter(|ms| *ms > SILENT_MS_MAX);
    // A silent member without a health report was never heard. Its time counts from the first poll.
    let was_heard = health.is_some() || silent_ms.is_none();
    Some(MemberNow {
        is: is.to_owned(),
        behind: *behind,
        heard_ms_ago: heard_ms_ago.filter(|_| was_heard),
        silent_ms,
        unfit: health.map(|health| health.unfit.clone()).filter(|why| !why.is_empty()),
        version: health.map(|health| health.version.clone()),
        semantics: health.map(|health| health.semantics),
        clock_us: *clock_us,
        stalled_ms: *stalled_ms,
        reaches: reach.map(|reach| reach.reached.clone()),
        misses: reach.map(|reach| reach.missed.clone()).unwrap_or_default(),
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
