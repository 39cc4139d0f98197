//! gRPC between a node and its clients: the messages and stubs for `proto/althing/rpc/v1`, and error conversion.

mod status;

/// The messages and stubs of `proto/althing/rpc/v1`.
#[allow(missing_docs, clippy::doc_markdown, clippy::default_trait_access, unreachable_pub)]
pub mod v1 {
    include!("generated/althing.rpc.v1.rs");
}

pub use status::{from_status, to_status};
pub use v1::{node_client::NodeClient, node_server::Node, node_server::NodeServer};

use althing_protocol::limits;

/// HTTP header or gRPC metadata key on watch and event streams: the node's applied index when the stream started.
pub const INDEX: &str = "althing-index";
/// HTTP header or gRPC metadata key set if a watch or event stream starts later than requested: the first entry after
/// the caller was granted access.
pub const FROM: &str = "althing-from";
/// Maximum request size in bytes: an envelope, or the same amount of data as base64 in JSON.
pub const REQUEST_BYTES_MAX: usize = limits::ENVELOPE_BYTES_MAX / 3 * 4 + SLACK_BYTES;
/// Maximum reply size in bytes: all outcomes of a full batch, as base64 in JSON.
pub const REPLY_BYTES_MAX: usize =
    limits::BATCH_PAYLOADS_MAX * limits::OUTCOME_BYTES_MAX / 3 * 4 + SLACK_BYTES;
/// Allowance for JSON field names, numbers and punctuation around the payload.
const SLACK_BYTES: usize = 64 << 10;

/// Wraps `service` in a server with our message size limits.
pub fn server<T: Node>(service: T) -> NodeServer<T> {
    NodeServer::new(service)
        .max_decoding_message_size(REQUEST_BYTES_MAX)
        .max_encoding_message_size(REPLY_BYTES_MAX)
}
