//! Runs a realm on one node.
//!
//! ```text
//!   submit ──> intake ───────> proposer ──> log ──> apply thread ──> waiters
//!              signatures in    in order,            machine, tip,     (the proposer's
//!              batches, session, pipelined           chains, views      response)
//!              grant, route                             │ freeze
//!                                                    flusher thread: one sorted transaction
//! ```
//!
//! The intake pre-validates envelopes against the current state and only proposes those that pass. The same checks run
//! authoritatively at apply time. Slow work stays off the async runtime: large batches are verified on a blocking
//! thread, and applying (guests) and flushing (disk) have dedicated threads.

pub mod access;
mod apply;
mod authors;
pub mod background;
mod backlog;
mod backup;
mod bases;
mod changed;
mod checked;
mod checkpoint;
mod cluster;
mod compaction;
mod disk;
mod divergence;
mod dropped;
mod examine;
mod execution;
mod explain;
mod fingerprint;
mod flusher;
mod guests;
mod halt;
mod housekeeping;
mod identity;
mod images;
mod intake;
mod jobs;
pub mod kv;
mod light;
mod log_clock;
mod logs;
mod members;
mod note;
mod observe;
mod options;
mod prepare;
mod progress;
mod proposer;
mod queries;
mod reads;
mod realm;
mod recover;
mod repair;
mod replica;
mod rest;
mod send_sync;
mod snapshot;
mod sources;
mod start;
mod status;
mod supply;
mod tasks;
#[cfg(test)]
mod testing;
pub mod transfer;
mod trusted_clock;
mod unfit;
mod upgrade;
mod uploads;
mod verified;
mod verify;

pub use althing_blobs::Owner as BlobOwner;
pub use althing_machine::{Consulted, Due, GrantTable, Queried};
pub use althing_protocol::RequiredGrant;
pub use althing_sandbox::{Backend, Reservation};
pub use althing_state::View;
pub use backup::{Moment, Rebuild};
pub use changed::{ChangedKey, all_changes, changed_keys};
pub use cluster::{
    Bulk, CatchUp, Comparison, Elections, Fork, ForkSide, Identity, MemberSemantics, OtherHistory,
    PeerService, ReplacedWrites, default_route_sources, is_guest_bridge,
};
pub use divergence::{Beginning, ChainsShown, Divergence, ValuesShown};
pub use examine::{AtRest, Examined};
pub use explain::{Explanation, ShowExplanation};
pub use images::{ImageState, ImageStatus};
pub use intake::now_us;
pub use log_clock::{CLOCK_US_MIN, Lead};
pub use logs::LoggedLine;
pub use members::{InviteShown, MemberList, MemberNow, MemberShown};
pub use observe::{FetchImage, FetchResults, Guide};
pub use options::{Elsewhere, Founding, Options};
pub use reads::{Freshness, LogEntry};
pub use realm::Realm;
pub use recover::{FormerMember, Recovered, Replayed, RollCall, Stuck, Survived};
pub use repair::Repaired;
pub use snapshot::{Owner, Restoration, RestoredSnapshot};
pub use start::Opening;
pub use status::{Actors, Guests, Status};
pub use supply::{Fellows, Patience, Supply};
pub use tasks::{blocking, blocking_with};
pub use trusted_clock::AgeClock;
pub use uploads::Uploads;
pub use verify::{Verified, VerifyRange};
