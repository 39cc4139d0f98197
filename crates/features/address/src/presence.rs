//! The record in which each member publishes its network addresses.

use althing_context::records::Record;
use serde::{Deserialize, Serialize};

/// Prefix for presence records, keyed by member id.
pub(crate) const PRESENCES: &str = "/.althing/nodes/address/members/";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Presence {
    /// The member's host names and IP addresses. Other members accept these as web origins.
    pub(crate) hosts: Vec<String>,
    pub(crate) port: u16,
    pub(crate) s3_port: Option<u16>,
    /// Whether the member responds to mDNS queries when online.
    pub(crate) answers: bool,
}

impl Record for Presence {
    const NOUN: &str = "address of a member";
    const VERSION: u32 = 1;
}
