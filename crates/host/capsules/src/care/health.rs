//! The health of all capsules, as returned by `query:capsule.health.v1`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The state of a capsule. A later state is worse.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "CapsuleState")]
pub enum State {
    /// All copies or shards are present.
    #[default]
    Whole,
    /// Copies or shards are missing, and members are making new ones.
    BeingRepaired,
    /// Copies or shards are missing, and no member can make new ones now. The capsule is readable.
    Degraded,
    /// The responding members have too few copies or shards to rebuild the capsule.
    Lost,
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Whole => "whole",
            Self::BeingRepaired => "being repaired",
            Self::Degraded => "degraded",
            Self::Lost => "lost",
        })
    }
}

/// The health of all capsules of the realm.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CapsuleHealth")]
pub struct Health {
    /// The worst state of any capsule.
    pub state: State,
    /// Whether all capsules are intact, and nothing is left to check, decide, move or delete.
    pub is_settled: bool,
    /// The number of capsules, including held ones. A capsule with several paths counts once.
    pub capsules: u64,
    /// The sum of their sizes.
    pub bytes: u64,
    /// The capsules that are degraded.
    pub degraded: Affected,
    /// The capsules that are being repaired.
    pub being_repaired: Affected,
    /// The capsules that are lost.
    pub lost: Affected,
    /// Capsules that are being moved to another layout.
    pub moving: u64,
    /// Capsules that will be moved unless their placement program changes its decision.
    pub waiting: u64,
    /// Capsules whose parts a member has yet to check.
    pub to_check: u64,
    /// Capsules whose placement the leader has yet to decide.
    pub to_decide: u64,
    /// Copies and shards that members have yet to delete.
    pub surplus: u64,
    /// Bytes that the running repairs and moves have processed, summed over the members.
    pub done_bytes: u64,
    /// Bytes that they have yet to process.
    pub left_bytes: u64,
    /// The time that the slowest member needs for them. Null if that time is unknown, or if nothing is left.
    pub seconds_left: Option<u64>,
    /// The rate limit of the responding node. Null for no limit.
    pub bytes_per_second_max: Option<u64>,
    /// The members, in the order of their numbers.
    pub members: Vec<MemberHealth>,
    /// The most frequent warnings of placement programs.
    pub warnings: Vec<Warning>,
}

/// The capsules that are in one state.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AffectedCapsules")]
pub struct Affected {
    /// Their number.
    pub count: u64,
    /// Up to 100 of their paths. A held capsule has the path of its first hold.
    pub paths: Vec<String>,
}

/// One member's share of the health report.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberHealth {
    /// The number of the member.
    pub member: u64,
    /// Whether the member takes part.
    pub state: Presence,
    /// Bytes of capsules that the member has yet to obtain or to read back.
    pub left_bytes: u64,
    /// Why the member is not responding or not making progress.
    pub obstacle: Option<String>,
}

/// Whether a member takes part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "MemberPresence")]
pub enum Presence {
    /// The member is responding.
    Answers,
    /// The member is not responding, and the others are still waiting for it.
    Silent,
    /// The member has been offline for so long that other members take its place.
    Gone,
    /// The member is handing its data over.
    Leaving,
}

/// A warning of a placement program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PlacementWarning")]
pub struct Warning {
    /// The id of the program.
    pub program: String,
    /// Why its decision was not applied.
    pub warning: String,
    /// The capsules with this warning.
    pub count: u64,
    /// The path of one of them.
    pub path: String,
}

/// How far a member has handed its data over.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Drained {
    /// Capsules that would be lost without the member.
    pub dependent: u64,
    /// Capsules that would be short of a copy, because no other member has room.
    #[serde(skip)]
    pub homeless: u64,
    /// The health of all capsules.
    pub health: Health,
    /// Whether this node itself refuses a removal that would lose files. An older node does not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guarded: bool,
}
