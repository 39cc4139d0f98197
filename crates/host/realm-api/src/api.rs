//! Typed handles for calling the realm's queries and node-local actions from Rust.
//!
//! Each type is declared next to its operation, and the name used there becomes its schema title.

pub use crate::{
    ShownExplanation,
    operations::{
        access::{KeyAccess, KeyInput, PathAccess, PathInput},
        actors::{
            history::{HistoryInput, HistoryPage, ReplayInput, Replayed},
            programs::{
                Description as ActorDescription, LogsInput as ActorLogsInput,
                ProgramInput as ActorProgramInput, UpgradeOutput,
            },
            states::{ActorPage, ListInput as ActorListInput, StateInput, StateOutput},
            waiting::{
                AfterTopic, Letters, LettersInput, Subscriptions, SubscriptionsInput, Timers,
                TimersInput,
            },
        },
        admin::{Grants, Roles, SaveInput, Saved},
        audit::{AuditInput, AuditPage},
        catalog::{Programs, ShowInput as ProgramShowInput, Shown as ProgramShown},
        images::ImageInput,
        kv::{GetInput as KvGetInput, Item, ListInput as KvListInput, Page as KvPage},
        leases::{
            Found as LeaseFound, GetInput as LeasesGetInput, ListInput as LeasesListInput,
            Page as LeasesPage,
        },
        log::{ExplainInput, ListInput as LogListInput, Page as LogPage},
        members::{ListInput as MemberListInput, TransferInput, Transferred},
        program_keys::{ProgramKeys, ProgramKeysInput},
        programs::{
            Answer as QueryAnswer, DescribeInput, Description as ProgramDescription, Lines,
            LogsInput as ProgramLogsInput, QueryInput,
        },
        query_logs::QueryLogs,
        semantics::{SemanticsShown, SwitchChecked},
        tables::{TableRows, TableRowsInput},
    },
};
pub use althing_operations::{Nothing, api::JOBS_CHECKPOINT, sys::SwitchInput};
pub use althing_realm::{ImageStatus, MemberList, Status, Verified};

use althing_operations::{Op, jobs};

/// Lists a key's effective grants.
pub const ACCESS_KEY: Op<KeyInput, KeyAccess> = Op::new("query:access.key.v1");
/// Lists the keys and programs with access to a path.
pub const ACCESS_PATH: Op<PathInput, PathAccess> = Op::new("query:access.path.v1");
/// Describes an actor program's messages and states.
pub const ACTOR_DESCRIBE: Op<ActorProgramInput, ActorDescription> =
    Op::new("query:actor.describe.v1");
/// Returns an actor's history.
pub const ACTOR_HISTORY: Op<HistoryInput, HistoryPage> = Op::new("query:actor.history.v1");
/// The dead letters.
pub const ACTOR_LETTERS: Op<LettersInput, Letters> = Op::new("query:actor.letters.v1");
/// A page of actors.
pub const ACTOR_LIST: Op<ActorListInput, ActorPage> = Op::new("query:actor.list.v1");
/// The lines that an actor logged.
pub const ACTOR_LOGS: Op<ActorLogsInput, Lines> = Op::new("query:actor.logs.v1");
/// Replays an actor's history.
pub const ACTOR_REPLAY: Op<ReplayInput, Replayed> = Op::new("query:actor.replay.v1");
/// The state of an actor.
pub const ACTOR_STATE: Op<StateInput, StateOutput> = Op::new("query:actor.state.v1");
/// The subscriptions of an actor.
pub const ACTOR_SUBSCRIPTIONS: Op<SubscriptionsInput, Subscriptions> =
    Op::new("query:actor.subscriptions.v1");
/// The timers of an actor.
pub const ACTOR_TIMERS: Op<TimersInput, Timers> = Op::new("query:actor.timers.v1");
/// Returns the progress of an actor upgrade.
pub const ACTOR_UPGRADE: Op<ActorProgramInput, UpgradeOutput> = Op::new("query:actor.upgrade.v1");
/// Returns a page of the audit log.
pub const AUDIT_LIST: Op<AuditInput, AuditPage> = Op::new("query:audit.list.v1");
/// All grants.
pub const GRANT_LIST: Op<Nothing, Grants> = Op::new("query:grant.list.v1");
/// Starts compiling an image.
pub const IMAGE_PREPARE: Op<ImageInput, ImageStatus> = Op::new("action:image.prepare.v1");
/// The state of an image on one node.
pub const IMAGE_STATUS: Op<ImageInput, ImageStatus> = Op::new("query:image.status.v1");
/// Returns a job group's counts.
pub const JOBS_GROUP: Op<jobs::NameInput, jobs::JobGroup> = Op::new("query:jobs.group.v1");
/// A page of jobs.
pub const JOBS_LIST: Op<jobs::ListInput, jobs::JobPage> = Op::new("query:jobs.list.v1");
/// Returns a job's log output.
pub const JOBS_LOGS: Op<jobs::LogsInput, jobs::JobLogs> = Op::new("query:jobs.logs.v1");
/// Summarises the job queue.
pub const JOBS_OVERVIEW: Op<Nothing, jobs::JobsOverview> = Op::new("query:jobs.overview.v1");
/// Lists job schedules.
pub const JOBS_SCHEDULES: Op<Nothing, jobs::JobSchedules> = Op::new("query:jobs.schedules.v1");
/// Returns a job's details.
pub const JOBS_SHOW: Op<jobs::IdInput, jobs::ShownJob> = Op::new("query:jobs.show.v1");
/// Reads a key's value.
pub const KV_GET: Op<KvGetInput, Item> = Op::new("query:kv.get.v1");
/// A page of keys.
pub const KV_LIST: Op<KvListInput, KvPage> = Op::new("query:kv.list.v1");
/// Transfers leadership to another voter.
pub const LEADER_TRANSFER: Op<TransferInput, Transferred> = Op::new("action:leader.transfer.v1");
/// Looks up a lease by name.
pub const LEASES_GET: Op<LeasesGetInput, LeaseFound> = Op::new("query:leases.get.v1");
/// A page of leases.
pub const LEASES_LIST: Op<LeasesListInput, LeasesPage> = Op::new("query:leases.list.v1");
/// Replays a log entry with a step-by-step trace.
pub const LOG_EXPLAIN: Op<ExplainInput, ShownExplanation> = Op::new("query:log.explain.v1");
/// A page of the log.
pub const LOG_LIST: Op<LogListInput, LogPage> = Op::new("query:log.list.v1");
/// Verifies the hash chains, signatures and state.
pub const LOG_VERIFY: Op<Nothing, Verified> = Op::new("query:log.verify.v1");
/// The members and the invitations.
pub const MEMBER_LIST: Op<MemberListInput, MemberList> = Op::new("query:member.list.v1");
/// A program's description of itself.
pub const PROGRAM_DESCRIBE: Op<DescribeInput, ProgramDescription> =
    Op::new("query:program.describe.v1");
/// A page of a contract's keys.
pub const PROGRAM_KEYS: Op<ProgramKeysInput, ProgramKeys> = Op::new("query:program.keys.v1");
/// All programs.
pub const PROGRAM_LIST: Op<Nothing, Programs> = Op::new("query:program.list.v1");
/// The lines that a program logged.
pub const PROGRAM_LOGS: Op<ProgramLogsInput, Lines> = Op::new("query:program.logs.v1");
/// Runs a query of a contract.
pub const PROGRAM_QUERY: Op<QueryInput, QueryAnswer> = Op::new("query:program.query.v1");
/// The lines that a program's queries logged on the other members.
pub const PROGRAM_QUERY_LOGS: Op<DescribeInput, QueryLogs> = Op::new("query:program.query_logs.v1");
/// A page of a table's rows.
pub const PROGRAM_ROWS: Op<TableRowsInput, TableRows> = Op::new("query:program.rows.v1");
/// Returns a program's details.
pub const PROGRAM_SHOW: Op<ProgramShowInput, ProgramShown> = Op::new("query:program.show.v1");
/// The state of the realm on one node.
pub const REALM_STATUS: Op<Nothing, Status> = Op::new("query:realm.status.v1");
/// All roles and their keys.
pub const ROLE_LIST: Op<Nothing, Roles> = Op::new("query:role.list.v1");
/// Checks whether the realm can switch to another semantics version.
pub const SEMANTICS_CHECK: Op<SwitchInput, SwitchChecked> = Op::new("query:semantics.check.v1");
/// Returns the active semantics version.
pub const SEMANTICS_SHOW: Op<Nothing, SemanticsShown> = Op::new("query:semantics.show.v1");
/// Writes the state to a file.
pub const SNAPSHOT_SAVE: Op<SaveInput, Saved> = Op::new("action:snapshot.save.v1");
