//! The output types of the realm's queries and local actions, for clients in Rust.
//!
//! Each type is declared beside its operation. `althing_operations` has the output types of
//! replicated actions.

/// Outputs of `access.*`.
pub mod access {
    pub use crate::operations::access::{KeyAccess, PathAccess, PathRight};
}

/// Outputs of `actor.*`.
pub mod actors {
    pub use crate::operations::actors::{
        history::{Difference, HistoryPage, Replayed},
        programs::{Description, UpgradeOutput},
        states::{ActorPage, StateOutput},
        waiting::{Letters, Subscriptions, Timers},
    };
}

/// Outputs of `realm.*`, `grant.list`, `role.list` and `snapshot.save`.
pub mod admin {
    pub use crate::operations::admin::{GenesisShown, Grant, Grants, Member, Roles, Saved};
    pub use althing_realm::{Actors, Guests, RestoredSnapshot, Status};
}

/// The output of `audit.list`.
pub mod audit {
    pub use crate::operations::audit::{AuditGrant, AuditPage, AuditRecord};
}

/// Outputs of `kv.*`.
pub mod kv {
    pub use crate::operations::kv::{Item, Page};
}

/// Outputs of `leases.get` and `leases.list`.
pub mod leases {
    pub use crate::operations::leases::{Found, Page};
}

/// Outputs of `log.*`.
pub mod log {
    pub use crate::{
        BytesShown, CallShown, ChangeShown, DeliveryShown, Difference, GrantShown,
        InstructionShown, LogShown, ShownCheckpoint, ShownEntry, ShownEvent, ShownExplanation,
        ShownInstruction, ShownOutcome, operations::log::Page,
    };
    pub use althing_realm::{Verified, VerifyRange};
}

/// Outputs of `member.list` and `leader.transfer`.
pub mod members {
    pub use crate::operations::members::Transferred;
    pub use althing_realm::{InviteShown, MemberList, MemberNow, MemberShown};
}

/// Outputs of `program.*`, `image.*` and `actor.logs`.
pub mod programs {
    pub use crate::operations::{
        catalog::{
            ContractUpgrade, DataVersion, Disabled, Image, LaterWork, Program, Programs, Shown,
        },
        program_keys::{ProgramKey, ProgramKeys},
        programs::{Answer, Description, Lines},
        tables::{StoredTable, TableRows},
    };
    pub use althing_realm::{ImageState, ImageStatus, LoggedLine};
}

/// Outputs of `semantics.show` and `semantics.check`.
pub mod semantics {
    pub use crate::operations::semantics::{SemanticsShown, SwitchChecked};
    pub use althing_realm::MemberSemantics;
}
