//! Known bugs, to check that the simulation finds them. None is in production code: each is injected where the
//! simulation replaces the disk, the intake or a peer.

use std::fmt;
use std::str::FromStr;

/// An injectable bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A flush is acknowledged before it completes.
    AckBeforeFlush,
    /// A read is served without confirming leadership with a quorum.
    StaleRead,
    /// A vote is kept in memory only.
    LostVote,
    /// A node that lost its disk rejoins with its old Raft id.
    ReusedId,
    /// Snapshots omit the session records that deduplicate instructions.
    LostSessions,
    /// An old binary ignores a semantics switch and keeps running.
    IgnoredSwitch,
}

impl Bug {
    /// All injectable bugs.
    pub const ALL: [Self; 6] = [
        Self::AckBeforeFlush,
        Self::StaleRead,
        Self::LostVote,
        Self::ReusedId,
        Self::LostSessions,
        Self::IgnoredSwitch,
    ];

    /// The name, as on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::AckBeforeFlush => "ack-before-flush",
            Self::StaleRead => "stale-read",
            Self::LostVote => "lost-vote",
            Self::ReusedId => "reused-id",
            Self::LostSessions => "lost-sessions",
            Self::IgnoredSwitch => "ignored-switch",
        }
    }
}

impl fmt::Display for Bug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Bug {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|bug| bug.name() == name).ok_or_else(|| {
            format!("no bug {name:?}; there are: {}", Self::ALL.map(Self::name).join(", "))
        })
    }
}
