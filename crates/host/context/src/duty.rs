//! Duties: the work of a feature that only some machines can do.

use serde::{Deserialize, Serialize};

/// Work that this machine can do for the realm. The work stops if no machine with the same duty is left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Duty {
    /// Identifier shared by all machines that can perform this duty, such as `backup` or `jobs/scan`.
    pub id: String,
    /// The consequence if the work stops, as a clause: "no backups are taken on schedule".
    pub loss: String,
}

impl Duty {
    /// Creates a duty. `loss` is visible to anyone who can see the cluster status, so it must not contain private data.
    pub fn new(id: impl Into<String>, loss: impl Into<String>) -> Self {
        Self { id: id.into(), loss: loss.into() }
    }
}
