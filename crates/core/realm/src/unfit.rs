//! The reasons why a node should not lead.

use crate::cluster::history::Doubt;
use althing_protocol::{Hash, UnfitCause};
use std::fmt;

/// Why a node hands over the leadership, and does not stand for election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Unfit {
    /// The realm has stopped, for the given reason.
    Stopped(String),
    /// The node started from an old copy of its data.
    WentBack,
    /// The node may be an old copy, and waits for the members that would know.
    Waiting(Doubt),
    DiskLow,
    /// The apply thread is blocked on a missing image.
    AwaitsImage(Hash),
    /// The apply thread is blocked on compiling an image.
    Compiling(Hash),
    /// The apply thread is blocked on a capsule's contents. Holds a description.
    AwaitsContents(String),
    /// The clock disagrees with the majority. Holds a description.
    WrongClock(String),
    /// Another voter reaches a majority much faster.
    SlowLink,
}

impl Unfit {
    pub(crate) fn cause(&self) -> UnfitCause {
        match self {
            Self::Stopped(_) => UnfitCause::Stopped,
            Self::DiskLow => UnfitCause::DiskLow,
            Self::AwaitsImage(_) => UnfitCause::AwaitsImage,
            Self::Compiling(_) => UnfitCause::Compiling,
            Self::WentBack | Self::Waiting(_) | Self::AwaitsContents(_) => UnfitCause::Other,
            Self::WrongClock(_) => UnfitCause::WrongClock,
            Self::SlowLink => UnfitCause::SlowLink,
        }
    }
}

impl fmt::Display for Unfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stopped(reason) => write!(f, "its realm stopped: {reason}"),
            Self::WentBack => f.write_str("it was started from an old copy of its data"),
            Self::Waiting(Doubt::Copied) => f.write_str("its data directory was copied"),
            Self::Waiting(Doubt::LongOff) => f.write_str("its data is more than a day old"),
            Self::DiskLow => f.write_str("too little of its disk is free"),
            Self::SlowLink => f.write_str("its link is slow"),
            Self::AwaitsImage(hash) => write!(f, "it waits for image {hash}"),
            Self::Compiling(hash) => write!(f, "it compiles image {hash}"),
            Self::AwaitsContents(description) | Self::WrongClock(description) => {
                f.write_str(description)
            }
        }
    }
}
