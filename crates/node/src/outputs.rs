//! Output types of node and realm operations, for Rust clients.
//!
//! Each type is declared beside its operation. A client may be newer than its node, so a new field
//! is an `Option` or has `#[serde(default)]`. A client may be older too, so no type denies unknown
//! fields.

pub use althing_realm_api::outputs::*;

/// Outputs of `name.list`, `node.leave`, the ping and `GET /v1/identity`.
pub mod node {
    pub use crate::{
        membership::{JoinDraft, Left},
        names::{Named, Names},
        ping::Pong,
        server::identity::{Identity, IdentityMember},
    };
}

/// Outputs of `token.*`.
pub mod tokens {
    pub use crate::tokens::{List, Listed, Revoked, Shown};
}

/// Outputs of `doctor.check` and `node.accept_clock`.
pub mod doctor {
    pub use crate::doctor::{Checked, ClockAccepted, Diagnosis, Finding};
    pub use althing_context::{TaskError, TaskStatus};
}

/// The output of `backup.status`.
pub mod schedule {
    pub use althing_backup::schedule::{Flaw, LastBackup, Scheduled, Status};
}

/// Outputs of `house.show` and `house.without`.
pub mod house {
    pub use crate::house::{
        Effect, EffectKind, House, Machine, Outlook, Problem, Reads, Room, State,
    };

    pub use althing_realm::{Comparison, Fork, ForkSide};
}

/// Outputs of `device.list`, `board.fault` and `plugin.page`.
pub mod devices {
    pub use crate::server::board::PageOutput;
    pub use althing_drivers::{Denial, Device, Devices, FaultOutput, LineShown, PluginShown};
}

/// Outputs of `spoke.list` and `command.*`.
pub mod spokes {
    pub use althing_spokes::{
        CommandShown, CommandState, Commands, Link, LinkState, Refused, Sent, SpokeList,
        SpokeShown, Target,
    };
}

/// Outputs of `readings.*`.
pub mod readings {
    pub use althing_readings::{
        HistoryOutput, Imported, Keep, KeepOutput, QualityShown, Reading, Readings,
    };
}

/// Outputs of `alarm.*`.
pub mod alarms {
    pub use althing_alarms::{
        AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmState, AlarmTrial,
        DeliveryShown, DeliveryState,
    };
}
