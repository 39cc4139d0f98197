//! Machine-readable error causes.

use std::fmt;

/// Why a request failed, where the [`Kind`](crate::Kind) alone does not say what to do next. Most errors have none.
///
/// Match on the cause, never on the message. Later versions may add causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Cause {
    /// The caller lacks a grant that an owner could give.
    MissingGrant,
    /// The caller lacks a grant for the realm's internal keys, which are restricted to owners.
    OwnersOnly,
    /// An exclusive grant reserves the path for others.
    PrivateFolder,
    /// The request requires a newer semantics version.
    SemanticsTooOld,
    /// A disk is full. The request can be retried once space is freed.
    DiskFull,
    /// The node has no such operation.
    UnknownOperation,
    /// The input has a field or enum variant that the node does not recognise.
    UnknownField,
    /// `sys` has no such method in the current semantics version.
    UnknownMethod,
    /// The session is not open, so the instruction did not run.
    SessionClosed,
    /// The session has already used this sequence number for another instruction.
    AlreadyDecided,
    /// Somebody else holds the lease, or the caller no longer does.
    LeaseConflict,
    /// The two nodes have diverging histories of the realm.
    OtherHistory,
    /// The node does not recognise the caller as a member.
    UnknownMember,
    /// The `althing-models` program is missing or incompatible with this binary.
    ModelsProgramMissing,
    /// A file could not be read or written on the machine that reports the error.
    LocalFile,
    /// The member was not removed, because it may have the only good copy of some files.
    WouldLoseFiles,
    /// The member cannot be removed until its files are handed over. The handover continues as long as the request is
    /// retried.
    HandingOver,
    /// The machine was removed from the realm.
    Removed,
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
        Self::Removed,
    ];

    /// Returns the name used in JSON, in gRPC metadata and between nodes.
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
            Self::Removed => "removed",
        }
    }

    /// Looks up a cause by name. Returns `None` for causes added in later versions.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|cause| cause.name() == name)
    }

    /// Classifies a permission denial at `path`.
    pub fn of_denial(path: &[u8], is_reserved: bool) -> Self {
        if crate::is_prefix(OWNERS_FOLDER.as_bytes(), path) {
            Self::OwnersOnly
        } else if is_reserved {
            Self::PrivateFolder
        } else {
            Self::MissingGrant
        }
    }

    /// Returns whether this is an authorisation failure (grants) rather than an authentication failure (token).
    pub fn is_lack_of_grant(self) -> bool {
        matches!(self, Self::MissingGrant | Self::OwnersOnly | Self::PrivateFolder)
    }
}

/// The folder that holds the realm's internal keys.
const OWNERS_FOLDER: &str = "/.althing";

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Why a member cannot lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnfitCause {
    /// The realm has stopped on this member.
    Stopped,
    /// Its disk is nearly full.
    DiskLow,
    /// Its clock differs from those of the majority.
    WrongClock,
    /// The member is waiting for a program image.
    AwaitsImage,
    /// The member is compiling a program image.
    Compiling,
    /// Another voter has much faster links.
    SlowLink,
    /// Any other reason, including those added in later versions.
    Other,
}

impl UnfitCause {
    const ALL: [Self; 7] = [
        Self::Stopped,
        Self::DiskLow,
        Self::WrongClock,
        Self::AwaitsImage,
        Self::Compiling,
        Self::SlowLink,
        Self::Other,
    ];

    /// Returns the name used in JSON and between nodes.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::DiskLow => "disk-low",
            Self::WrongClock => "wrong-clock",
            Self::AwaitsImage => "awaits-image",
            Self::Compiling => "compiling",
            Self::SlowLink => "slow-link",
            Self::Other => "other",
        }
    }

    /// Parses the cause `name` sent by a member.
    pub fn named(name: &str) -> Self {
        Self::ALL.into_iter().find(|cause| cause.name() == name).unwrap_or(Self::Other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_names_round_trip() {
        for &cause in Cause::ALL {
            assert_eq!(Cause::named(cause.name()), Some(cause));
        }
        assert_eq!(Cause::named("of-a-later-version"), None);
    }

    #[test]
    fn the_cause_name_takes_precedence_over_the_reason_text() {
        for cause in UnfitCause::ALL {
            assert_eq!(UnfitCause::named(cause.name()), cause);
        }
        assert_eq!(UnfitCause::named("overheated"), UnfitCause::Other);
    }
}
