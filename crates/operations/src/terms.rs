//! What an operation declares about itself, so that the node need not know it by name.

use crate::{GrantCheck, Paths};

/// The conditions under which the node runs an operation.
#[derive(Clone, Copy, Debug)]
pub struct Terms {
    /// How the caller's grants are kept current.
    pub check: GrantCheck,
    /// The fields that hold paths of files.
    pub paths: Option<Paths>,
    /// What the operation may wait for, if it is a long poll.
    pub polls: Option<Polls>,
    /// Whether another machine can get in through it. A closed realm refuses that.
    pub admits_machine: bool,
    /// What it changes that the node must look after.
    pub effect: Option<Effect>,
    /// If only the caller `local` may run it: what any other should do.
    pub(crate) remedy_unless_local: Option<&'static str>,
}

/// What a long poll waits for. Each kind has its own limit, so that none takes the place of another request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Polls {
    /// A job to claim.
    Jobs,
    /// The next event of a topic.
    Events,
}

/// A change that needs further steps. They depend on the state or on other features, so no plan can include them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The input is a [`sys::AddInput`](crate::sys::AddInput).
    AddsGrant,
    /// The input is a [`sys::RevokeInput`](crate::sys::RevokeInput).
    RevokesGrant,
    /// The input is a [`sys::RoleInput`](crate::sys::RoleInput).
    GivesRole,
    /// The input is a [`sys::UninviteInput`](crate::sys::UninviteInput).
    WithdrawsInvitation,
    /// A machine stops being a member.
    RemovesMember,
    /// The realm gets a new key, from which the keys of extensions are derived.
    RotatesRealmKeys,
}

impl Terms {
    pub(crate) fn new(check: GrantCheck) -> Self {
        Self {
            check,
            paths: None,
            polls: None,
            admits_machine: false,
            effect: None,
            remedy_unless_local: None,
        }
    }
}
