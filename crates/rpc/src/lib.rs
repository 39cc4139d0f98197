//! gRPC between a node and its clients: the messages and stubs of `proto/althing/rpc/v1`, and how
//! errors travel.

mod status;

/// The messages and stubs of `proto/althing/rpc/v1`.
#[allow(missing_docs, clippy::doc_markdown, clippy::default_trait_access, unreachable_pub)]
pub mod v1 {
    include!("generated/althing.rpc.v1.rs");
}

pub use status::{from_status, to_status};
pub use v1::{node_client::NodeClient, node_server::Node, node_server::NodeServer};

use althing_protocol::limits;

/// The header, or metadata, of a stream of changes or events: the last entry that the node had applied when the
/// stream began.
pub const INDEX: &str = "althing-index";
/// The header, or metadata, set if such a stream starts later than requested: the first entry after the caller was
/// granted access.
pub const FROM: &str = "althing-from";
/// Maximum request size in bytes: an envelope, or the same amount of data as base64 in JSON.
pub const REQUEST_BYTES_MAX: usize = limits::ENVELOPE_BYTES_MAX / 3 * 4 + SLACK_BYTES;
/// Maximum reply size in bytes: all outcomes of a full batch, as base64 in JSON.
pub const REPLY_BYTES_MAX: usize =
    limits::BATCH_PAYLOADS_MAX * limits::OUTCOME_BYTES_MAX / 3 * 4 + SLACK_BYTES;
/// Names, numbers and punctuation around the bytes.
const SLACK_BYTES: usize = 64 << 10;

/// `service` with our limits on message sizes.
pub fn server<T: Node>(service: T) -> NodeServer<T> {
    NodeServer::new(service)
        .max_decoding_message_size(REQUEST_BYTES_MAX)
        .max_encoding_message_size(REPLY_BYTES_MAX)
}
