//! What each member that listens on the network tells the others.

use althing_context::records::Record;
use serde::{Deserialize, Serialize};

/// The name of a record is the member's id.
pub(crate) const PRESENCES: &str = "/.althing/nodes/address/members/";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Presence {
    /// Its own names and addresses. A page that was opened at one of them may use the other members.
    pub(crate) hosts: Vec<String>,
    pub(crate) port: u16,
    pub(crate) s3_port: Option<u16>,
    /// Whether it takes turns in answering for the name while it runs.
    pub(crate) answers: bool,
}

impl Record for Presence {
    const NOUN: &str = "address of a member";
    const VERSION: u32 = 1;
}
