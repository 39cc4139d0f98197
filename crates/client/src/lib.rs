//! The client for a node: key storage, signing, submitting and retries.
//!
//! An envelope is signed once and resent as often as needed. The node deduplicates it by session and sequence number,
//! so nothing runs twice. An action that the node performs on behalf of a token is not resent if its outcome is
//! unknown.

mod capsule;
mod client;
mod endpoint;
mod http;
mod idempotency;
mod kept;
mod keystore;
mod members;
mod multicast;
pub mod outbox;
mod retry;
mod secure;
mod session;
mod shell;
mod stream;
mod stub;
mod upload;

pub use althing_operations::Descriptor;
pub use althing_rpc::v1::{EventAt, KeyChange, LogEntry};
pub use capsule::{Download, Upload};
pub use client::{Client, Options, Watch};
pub use endpoint::{Endpoint, Token};
pub use http::Body;
pub use hyper::body::Bytes;
pub use keystore::{KeyInfo, Keystore, generate, read_key, write_key, write_secret};
pub use retry::RetryPolicy;
pub use secure::{authority_id, is_authority_id};
pub use shell::{shell_word, start_command};
pub use stream::{Pending, SubmitStream};
