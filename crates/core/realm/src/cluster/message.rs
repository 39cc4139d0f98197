//! Messages that only nodes exchange.

use althing_protocol::{Error, Result, v1};
use bytes::Bytes;
use prost::Message;

/// Decodes a message to which later versions may add fields.
pub(crate) fn read<M: Message + Default>(what: &str, bytes: &[u8]) -> Result<M> {
    M::decode(bytes).map_err(|error| Error::internal(format!("{what}: {error}")))
}

/// A request for the health of one node, or of all members.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Poll {
    /// Always set, because the previous release leaves fields out of its answer otherwise.
    #[prost(bool, tag = "1")]
    pub(crate) takes_any_field: bool,
    /// The requester's address. Only set while it has no leader to report it to.
    #[prost(string, tag = "2")]
    pub(crate) address: String,
}

impl Poll {
    pub(crate) fn body(address: Option<String>) -> Bytes {
        Self { takes_any_field: true, address: address.unwrap_or_default() }.encode_to_vec().into()
    }
}

/// All current and former members, as sent between nodes.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Members {
    /// The applied index of the state from which the list was read.
    #[prost(uint64, tag = "2")]
    pub(crate) as_of: u64,
    #[prost(message, repeated, tag = "1")]
    pub(crate) members: Vec<v1::Member>,
}

/// The `IP:PORT`s at which a node listens for other nodes.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Addresses {
    #[prost(string, repeated, tag = "1")]
    pub(crate) addresses: Vec<String>,
}

/// The leader's answer to a forwarded envelope.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Outcomes {
    #[prost(message, repeated, tag = "1")]
    pub(crate) outcomes: Vec<v1::Outcome>,
    /// Set if the node could not act as leader, and so proposed nothing.
    #[prost(message, optional, tag = "2")]
    pub(crate) not_begun: Option<v1::Failure>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Joined {
    /// The new member.
    #[prost(message, optional, tag = "1")]
    pub(crate) member: Option<v1::Member>,
    /// The realm's genesis. Its hash is the realm's id.
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) genesis: Vec<u8>,
    /// All members, including the new one.
    #[prost(message, optional, tag = "3")]
    pub(crate) members: Option<Members>,
}
