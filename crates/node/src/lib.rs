//! One node: the surfaces of a realm. HTTP and gRPC on one port, who may come in, how much at once,
//! and the configuration of all of it.
//!
//! ```text
//!   connection ─> guard: Host, Origin, token ─> http | grpc ─> Host: admission, registry ─> realm
//! ```
//!
//! The surfaces are thin: what the node can do is an operation, and every request, whatever way it
//! came, goes through `host` and is counted there.
//!
//! What is not an operation of the realm needs a grant too: reading the log (`/v1/log`, gRPC `Log`)
//! sys/log_read; events of a program PROGRAM/events, those of all programs sys/log_read; the node's
//! own operations node/token_create, node/token_revoke (at the caller's name), node/token_list,
//! node/operation_list, node/board_fault and node/leave; the caller `local` needs none for those and for sys/status. `/metrics` takes any token,
//! and shows the readings that the token may list. `/healthz` and `/readyz` take none.

mod admission;
pub mod api;
mod callers;
mod catalog;
mod config;
mod data_dir;
mod doctor;
mod features;
mod feed;
mod host;
mod house;
mod init;
mod job_types;
mod join;
mod labels;
mod last_writes;
mod membership;
mod metrics;
mod names;
mod node;
mod observer;
pub mod outputs;
mod ping;
mod plugins;
mod reach;
mod records;
mod recover;
mod removal;
mod repair;
mod restore;
mod revocation;
mod safeguards;
mod salvage;
mod server;
mod spokes;
mod titles;
mod tokens;
mod visitors;
mod watch;
mod worker;
mod workers;

pub use althing_installer::Catalog;
pub use althing_realm::{Elsewhere, FormerMember, Stuck, Survived};
pub use callers::LOCAL;
pub use config::{
    Backup, Board, BoardKind, Bucket, Capsules, Cluster, ClusterRole, Config, Data, Http, Limits,
    Listen, Log, Machine, Name, Names, Observe, Overrides, Peers, Plugin, Polling, S3, Sandbox,
    Settings, Timings,
};
pub use data_dir::mounts::check_disk_is_mounted;
pub use doctor::{accept_clock, accept_disk, diagnose};
pub use init::{InitOptions, Initialised, init, init_at};
pub use join::{JoinOptions, Joined, join};
pub use labels::{machine_labels, machine_name};
pub use last_writes::LastWrites;
pub use membership::join_contacts;
pub use node::{Node, allow_many_files};
pub use observer::{ObserveOptions, observe};
pub use plugins::allow_plugin;
pub use recover::Recovery;
pub use repair::repair;
pub use restore::backup::{RestoredBackup, restore_backup};
pub use restore::{Purpose, Restored, restore};
pub use salvage::Salvage;
