//! The reasons why a node should not lead.

use althing_protocol::{Hash, UnfitCause};
use std::fmt;

/// Why a node hands over the leadership, and does not stand for election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Unfit {
    /// Its realm has stopped, for this reason.
    Stopped(String),
    /// It was started from an old copy of its data.
    WentBack,
    DiskLow,
    /// Apply is waiting for an image that the node lacks.
    AwaitsImage(Hash),
    /// Apply is waiting until an image is compiled.
    Compiling(Hash),
    /// Apply is waiting for the bytes of a capsule, as described.
    AwaitsContents(String),
    /// The majority has another time, as described.
    WrongClock(String),
}

impl Unfit {
    pub(crate) fn cause(&self) -> UnfitCause {
        match self {
            Self::Stopped(_) => UnfitCause::Stopped,
            Self::DiskLow => UnfitCause::DiskLow,
            Self::AwaitsImage(_) => UnfitCause::AwaitsImage,
            Self::Compiling(_) => UnfitCause::Compiling,
            Self::WentBack | Self::AwaitsContents(_) => UnfitCause::Other,
            Self::WrongClock(_) => UnfitCause::WrongClock,
        }
    }
}

/// Members on earlier releases get only this text, and search it for a keyword.
impl fmt::Display for Unfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stopped(reason) => write!(f, "its realm stopped: {reason}"),
            Self::WentBack => f.write_str("it was started from an old copy of its data"),
            Self::DiskLow => f.write_str("too little of its disk is free"),
            Self::AwaitsImage(hash) => write!(f, "it waits for image {hash}"),
            Self::Compiling(hash) => write!(f, "it compiles image {hash}"),
            Self::AwaitsContents(description) | Self::WrongClock(description) => {
                f.write_str(description)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::released;

    #[test]
    fn a_released_member_finds_the_cause_in_the_text() {
        let hash = Hash([7; 32]);
        let reasons = [
            Unfit::Stopped("the disk failed".into()),
            Unfit::DiskLow,
            Unfit::AwaitsImage(hash),
            Unfit::Compiling(hash),
        ];
        for unfit in reasons {
            assert_eq!(released::unfit_cause(&unfit.to_string()), unfit.cause());
        }
    }
}
