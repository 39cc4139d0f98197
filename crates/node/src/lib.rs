//! A node serves a realm: HTTP and gRPC on one port, authentication, admission control, and configuration.
//!
//! ```text
//!   connection ─> guard: Host, Origin, token ─> http | grpc ─> Host: admission, registry ─> realm
//! ```
//!
//! The API layers are thin: everything that the node can do is an operation, and every request, whatever its protocol,
//! goes through `host` and is counted there.
//!
//! Requests that are not realm operations need grants too. Reading the log (`/v1/log`, gRPC `Log`) needs sys/log_read.
//! A program's events need PROGRAM/events, and those of all programs sys/log_read. The node's own operations need
//! node/token_create, node/token_revoke (at the caller's name), node/token_list, node/operation_list, node/board_fault
//! or node/leave. The caller `local` needs no grant for those, or for sys/status. `/metrics` accepts any token, and
//! shows the readings that the token may list. `/healthz` and `/readyz` need no token.

mod admission;
pub mod api;
mod callers;
mod catalog;
mod catching_up;
mod closed;
mod config;
mod data_dir;
mod doctor;
mod features;
mod feed;
mod founding;
mod futile;
mod host;
mod house;
mod init;
mod job_types;
mod join;
mod labels;
mod last_writes;
mod later;
mod listen;
mod live_queries;
mod membership;
mod metrics;
mod mounts;
mod names;
mod node;
mod observer;
pub mod outputs;
mod people;
mod ping;
mod plugins;
mod reach;
mod records;
mod recover;
mod removal;
mod repair;
mod replaced;
mod restore;
mod revocation;
mod rights;
mod rooms;
mod safeguards;
mod salvage;
mod server;
mod signers;
mod spelling;
mod spokes;
mod succession;
mod titles;
mod tokens;
mod upgrade;
mod visitors;
mod watch;
mod worker;
mod workers;

pub use althing_installer::Catalog;
pub use althing_realm::{Elsewhere, FormerMember, Stuck, Survived};
pub use callers::LOCAL;
pub use config::{
    Backup, Board, BoardKind, Bucket, Capsules, Cluster, ClusterRole, Config, Data, Http, Limits,
    Listen, Log, Machine, Name, Names, Observe, OuterAddress, Overrides, Peers, Plugin, Polling,
    S3, Sandbox, Settings, Timings,
};
pub use data_dir::create::{is_vacant, make_directory};
pub use data_dir::mounts::check_disk_is_mounted;
pub use data_dir::scratch::scratch_dir;
pub use doctor::{accept_clock, accept_disk, diagnose};
pub use init::{InitOptions, Initialised, init, init_at};
pub use join::{JoinOptions, Joined, is_joining, join};
pub use labels::{machine_labels, machine_name};
pub use last_writes::LastWrites;
pub use node::{Node, allow_many_files};
pub use observer::{ObserveOptions, observe};
pub use plugins::allow_plugin;
pub use recover::Recovery;
pub use repair::repair;
pub use restore::access::RestoredAccess;
pub use restore::backup::{RestoredBackup, restore_backup};
pub use restore::rollback::Rollback;
pub use restore::{Purpose, Restored, restore};
pub use rights::{is_of_realm, opener};
pub use salvage::Salvage;
