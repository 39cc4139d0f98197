//! An S3 API for capsules. Bucket `NAME` maps to the folder `/NAME/`, and `NAME--raw` exposes the untransformed
//! originals.
//!
//! ```text
//!   request ─> service, host, cors ─> s3s: signature ─> dispatch, screen ─> s3s: XML ─> functions ─> capsules
//!                └─> form: signature, policy ───────────┘
//!
//!   buckets, list, get, put, copy, delete, multipart/    the S3 operations
//!   settings, versions, lifecycle/                       a bucket's state, apart from its objects
//!   place, attributes, conditions, payload, refusal      S3 concepts, in terms of capsules
//! ```
//!
//! Out of scope: sockets, TLS and token validation.

pub mod api;
mod attributes;
mod body;
mod buckets;
mod camera;
mod conditions;
mod copy;
mod cors;
mod credentials;
mod delete;
mod dispatch;
mod feature;
mod form;
mod functions;
mod get;
mod host;
mod keep_alive;
mod lifecycle;
mod limits;
mod list;
mod multipart;
mod notes;
mod page;
mod payload;
mod place;
mod put;
mod refusal;
mod screen;
mod service;
mod settings;
mod spellings;
mod tags;
#[cfg(test)]
mod tests;
mod versions;

pub use feature::S3;
pub use host::{Hosts, IsName};
pub use service::{Gate, Service, Work, refuse};
