//! Imports every released public name from the client and `outputs`, so that removing one fails to compile.

/// `althing_client`
pub mod client {
    pub use althing_client::{
        Body, Bytes, Client, Descriptor, Download, Endpoint, EventAt, KeyChange, KeyInfo, Keystore,
        LogEntry, Options, Pending, RetryPolicy, SubmitStream, Token, Upload, Watch, authority_id,
        generate, is_authority_id, read_key, shell_word, start_command, write_key, write_secret,
    };
}
/// `althing_client::outbox`
pub mod client_outbox {
    pub use althing_client::outbox::{
        Command, Destination, Flushed, Listed, Outbox, Report, State,
    };
}
/// `althing_node::outputs::access`
pub mod access {
    pub use althing_node::outputs::access::{KeyAccess, PathAccess, PathRight};
}
/// `althing_node::outputs::actors`
pub mod actors {
    pub use althing_node::outputs::actors::{
        ActorPage, Description, Difference, HistoryPage, Letters, Replayed, StateOutput,
        Subscriptions, Timers, UpgradeOutput,
    };
}
/// `althing_node::outputs::admin`
pub mod admin {
    pub use althing_node::outputs::admin::{
        Actors, GenesisShown, Grant, Grants, Guests, Member, RestoredSnapshot, Roles, Saved, Status,
    };
}
/// `althing_node::outputs::alarms`
pub mod alarms {
    pub use althing_node::outputs::alarms::{
        AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmState, AlarmTrial,
        Blocker, DeliveryShown, DeliveryState, Hindrance, INSTALL,
    };
}
/// `althing_node::outputs::audit`
pub mod audit {
    pub use althing_node::outputs::audit::{AuditGrant, AuditPage, AuditRecord};
}
/// `althing_node::outputs::devices`
pub mod devices {
    pub use althing_node::outputs::devices::{
        Denial, Device, Devices, FaultOutput, LineShown, PageOutput, PluginShown,
    };
}
/// `althing_node::outputs::doctor`
pub mod doctor {
    pub use althing_node::outputs::doctor::{
        Checked, ClockAccepted, Diagnosis, Finding, TaskError, TaskStatus,
    };
}
/// `althing_node::outputs::house`
pub mod house {
    pub use althing_node::outputs::house::{
        Effect, EffectKind, House, Machine, Need, Outlook, Problem, Reads, State,
    };
}
/// `althing_node::outputs::kv`
pub mod kv {
    pub use althing_node::outputs::kv::{Item, Page};
}
/// `althing_node::outputs::leases`
pub mod leases {
    pub use althing_node::outputs::leases::{Found, Page};
}
/// `althing_node::outputs::log`
pub mod log {
    pub use althing_node::outputs::log::{
        BytesShown, CallShown, ChangeShown, DeliveryShown, GrantShown, InstructionShown, LogShown,
        Page, ShownCheckpoint, ShownEntry, ShownEvent, ShownExplanation, ShownInstruction,
        ShownOutcome, Verified, VerifyRange,
    };
}
/// `althing_node::outputs::members`
pub mod members {
    pub use althing_node::outputs::members::{
        InviteShown, MemberList, MemberNow, MemberShown, Transferred,
    };
}
/// `althing_node::outputs::node`
pub mod node {
    pub use althing_node::outputs::node::{
        Identity, IdentityMember, JoinDraft, Left, Named, Names, Pong,
    };
}
/// `althing_node::outputs::programs`
pub mod programs {
    pub use althing_node::outputs::programs::{
        Answer, Description, Disabled, Image, ImageState, ImageStatus, Lines, LoggedLine, Program,
        Programs, Shown,
    };
}
/// `althing_node::outputs::readings`
pub mod readings {
    pub use althing_node::outputs::readings::{
        HistoryOutput, Imported, Keep, KeepOutput, Kept, QualityShown, Reading, Readings,
    };
}
/// `althing_node::outputs::schedule`
pub mod schedule {
    pub use althing_node::outputs::schedule::{Flaw, LastBackup, Scheduled, Status};
}
/// `althing_node::outputs::semantics`
pub mod semantics {
    pub use althing_node::outputs::semantics::{MemberSemantics, SemanticsShown, SwitchChecked};
}
/// `althing_node::outputs::spokes`
pub mod spokes {
    pub use althing_node::outputs::spokes::{
        CommandShown, CommandState, Commands, Link, LinkState, Refused, Sent, SpokeList,
        SpokeShown, Standing, Target,
    };
}
/// `althing_node::outputs::tokens`
pub mod tokens {
    pub use althing_node::outputs::tokens::{List, Listed, Revoked, Shown};
}
