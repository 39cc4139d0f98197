//! The health of all capsules, as returned by `query:capsule.health.v1`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A capsule's health, ordered from best to worst.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "CapsuleState")]
pub enum State {
    /// All copies or shards are present.
    #[default]
    Whole,
    /// Copies or shards are missing, and are being rebuilt.
    BeingRepaired,
    /// Copies or shards are missing, and cannot currently be rebuilt. The capsule is still readable.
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

/// The overall health of the realm's capsules.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CapsuleHealth")]
pub struct Health {
    /// The worst state of any capsule.
    pub state: State,
    /// Whether all capsules are intact, and nothing is left to check, decide, move or delete.
    pub is_settled: bool,
    /// The number of capsules, including held ones. A capsule with several paths counts once.
    pub capsules: u64,
    /// The total size of all capsules.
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
    /// Bytes that running repairs and moves have yet to process.
    pub left_bytes: u64,
    /// Estimated time until the slowest member finishes. Null if unknown, or if no work remains.
    pub seconds_left: Option<u64>,
    /// The rate limit of the responding node. Null for no limit.
    pub bytes_per_second_max: Option<u64>,
    /// The members, sorted by id.
    pub members: Vec<MemberHealth>,
    /// The most frequent warnings of placement programs.
    pub warnings: Vec<Warning>,
}

/// The capsules in a given health state.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AffectedCapsules")]
pub struct Affected {
    /// The number of capsules.
    pub count: u64,
    /// Up to 100 capsule paths. Held capsules use the path at which they were first held.
    pub paths: Vec<String>,
}

/// One member's section of the health report.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberHealth {
    /// The member's id.
    pub member: u64,
    /// The member's availability.
    pub state: Presence,
    /// Capsule bytes that the member still has to fetch or verify.
    pub left_bytes: u64,
    /// Why the member is not responding or not making progress.
    pub obstacle: Option<String>,
}

/// A member's availability.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "MemberPresence")]
pub enum Presence {
    /// The member is responding.
    Answers,
    /// The member is not responding, and the others are still waiting for it.
    Silent,
    /// The member has been offline long enough for other members to replace it.
    Gone,
    /// The member is handing its data over.
    Leaving,
}

/// A warning about a placement program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PlacementWarning")]
pub struct Warning {
    /// The id of the program.
    pub program: String,
    /// Why the program's decision was not applied.
    pub warning: String,
    /// The number of capsules with this warning.
    pub count: u64,
    /// The path of one affected capsule.
    pub path: String,
}

/// The progress of draining a member.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Drained {
    /// Capsules that would be lost without the member.
    pub dependent: u64,
    /// Capsules that would lose a copy because no other member has enough space.
    #[serde(skip)]
    pub homeless: u64,
    /// The health of all capsules.
    pub health: Health,
    /// Always true: this node rejects member removals that would lose files.
    // The command line of the previous release removes no keeper without it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guarded: bool,
}
