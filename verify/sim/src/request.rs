//! The messages between clients and nodes.

use althing_protocol::v1;
use prost::Message;

/// A request to a node. Exactly one field is set.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Request {
    /// Instructions to run.
    #[prost(message, optional, tag = "1")]
    pub(crate) submit: Option<v1::Envelope>,
    /// A key to read, linearizably.
    #[prost(bytes = "vec", optional, tag = "2")]
    pub(crate) read: Option<Vec<u8>>,
}

/// A node's response.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Answer {
    /// Why the request failed.
    #[prost(string, optional, tag = "1")]
    pub(crate) error: Option<String>,
    /// The current leader, if known.
    #[prost(uint64, optional, tag = "2")]
    pub(crate) leader: Option<u64>,
    /// The result of the submitted instructions.
    #[prost(message, optional, tag = "3")]
    pub(crate) result: Option<v1::Result>,
    /// The value stored at the key.
    #[prost(bytes = "vec", optional, tag = "4")]
    pub(crate) stored: Option<Vec<u8>>,
    /// The responding node's id.
    #[prost(uint64, tag = "5")]
    pub(crate) node: u64,
}
