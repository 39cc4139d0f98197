//! The causes of errors that programs act on.

use std::fmt;

/// Why a request failed, where the [`Kind`](crate::Kind) alone does not say what to do next. Most errors have none.
///
/// Code decides by the cause, never by the message. Later versions add causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Cause {
    /// The caller lacks a grant that an owner could give.
    MissingGrant,
    /// The caller lacks a grant at the realm's own keys, which are for its owners.
    OwnersOnly,
    /// An exclusive grant reserves the path for others.
    PrivateFolder,
    /// The realm must switch to a later number of the semantics first.
    SemanticsTooOld,
    /// A disk has no room. The same request works once there is room.
    DiskFull,
    /// The node has no such operation.
    UnknownOperation,
    /// The input of an operation has a field, or a choice, that the node does not know.
    UnknownField,
    /// `sys` has no such method at the semantics in force.
    UnknownMethod,
    /// The session is not open, so nothing was decided.
    SessionClosed,
    /// The session has already used this sequence number for another instruction.
    AlreadyDecided,
    /// Somebody else holds the lease, or the caller no longer does.
    LeaseConflict,
    /// The two nodes continue the realm from different histories.
    OtherHistory,
    /// The node does not know the caller as a member.
    UnknownMember,
    /// The program `althing-models` is missing, or does not fit this binary.
    ModelsProgramMissing,
    /// A file could not be read or written on the machine that reports the error.
    LocalFile,
    /// The member stays, because it may have the only good copy of some files.
    WouldLoseFiles,
    /// The member stays until the others have its files. The work goes on while the request is repeated.
    HandingOver,
}

impl Cause {
    /// All causes.
    pub const ALL: &[Self] = &[
        Self::MissingGrant,
        Self::OwnersOnly,
        Self::PrivateFolder,
        Self::SemanticsTooOld,
        Self::DiskFull,
        Self::UnknownOperation,
        Self::UnknownField,
        Self::UnknownMethod,
        Self::SessionClosed,
        Self::AlreadyDecided,
        Self::LeaseConflict,
        Self::OtherHistory,
        Self::UnknownMember,
        Self::ModelsProgramMissing,
        Self::LocalFile,
        Self::WouldLoseFiles,
        Self::HandingOver,
    ];

    /// Its name in JSON, in gRPC metadata and between nodes.
    pub fn name(self) -> &'static str {
        match self {
            Self::MissingGrant => "missing-grant",
            Self::OwnersOnly => "owners-only",
            Self::PrivateFolder => "private-folder",
            Self::SemanticsTooOld => "semantics-too-old",
            Self::DiskFull => "disk-full",
            Self::UnknownOperation => "unknown-operation",
            Self::UnknownField => "unknown-field",
            Self::UnknownMethod => "unknown-method",
            Self::SessionClosed => "session-closed",
            Self::AlreadyDecided => "already-decided",
            Self::LeaseConflict => "lease-conflict",
            Self::OtherHistory => "other-history",
            Self::UnknownMember => "unknown-member",
            Self::ModelsProgramMissing => "models-program-missing",
            Self::LocalFile => "local-file",
            Self::WouldLoseFiles => "would-lose-files",
            Self::HandingOver => "handing-over",
        }
    }

    /// The cause called `name`, unless only a later version knows it.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|cause| cause.name() == name)
    }

    /// The cause of a refusal for lack of a grant at `path`.
    pub fn of_denial(path: &[u8], is_reserved: bool) -> Self {
        if crate::is_prefix(OWNERS_FOLDER.as_bytes(), path) {
            Self::OwnersOnly
        } else if is_reserved {
            Self::PrivateFolder
        } else {
            Self::MissingGrant
        }
    }

    /// Whether the realm's table of grants refused the caller, as opposed to a check of its token.
    pub fn is_lack_of_grant(self) -> bool {
        matches!(self, Self::MissingGrant | Self::OwnersOnly | Self::PrivateFolder)
    }
}

/// The folder of the realm's own keys.
const OWNERS_FOLDER: &str = "/.althing";

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Why a member cannot lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnfitCause {
    /// Its realm has stopped.
    Stopped,
    /// Its disk is nearly full.
    DiskLow,
    /// Its clock differs from those of the majority.
    WrongClock,
    /// It is waiting for the image of a program.
    AwaitsImage,
    /// It is compiling the image of a program.
    Compiling,
    /// Any other reason, including those that only a later version knows.
    Other,
}

impl UnfitCause {
    const ALL: [Self; 6] = [
        Self::Stopped,
        Self::DiskLow,
        Self::WrongClock,
        Self::AwaitsImage,
        Self::Compiling,
        Self::Other,
    ];

    /// Its name in JSON and between nodes.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::DiskLow => "disk-low",
            Self::WrongClock => "wrong-clock",
            Self::AwaitsImage => "awaits-image",
            Self::Compiling => "compiling",
            Self::Other => "other",
        }
    }

    /// The cause that a member has sent as `name`, beside its `reason`. A released node sends an empty name.
    pub fn received(name: &str, reason: &str) -> Self {
        if name.is_empty() {
            return crate::released::unfit_cause(reason);
        }
        Self::ALL.into_iter().find(|cause| cause.name() == name).unwrap_or(Self::Other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cause_is_found_by_its_name() {
        for &cause in Cause::ALL {
            assert_eq!(Cause::named(cause.name()), Some(cause));
        }
        assert_eq!(Cause::named("of-a-later-version"), None);
    }

    #[test]
    fn the_cause_name_takes_precedence_over_the_reason_text() {
        for cause in UnfitCause::ALL {
            assert_eq!(UnfitCause::received(cause.name(), "its disk has stopped"), cause);
        }
        assert_eq!(UnfitCause::received("overheated", "its disk is hot"), UnfitCause::Other);
    }
}
