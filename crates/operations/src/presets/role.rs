//! Decides when a ready-made role gets its preset. Nodes apply these rules, and so do clients that sign for themselves.

use super::{ROLES, drafts, of_role, preset};
use althing_protocol::{
    RequiredGrant, SYS, sys,
    v1::{Grant, Instruction},
};

/// Pseudo-method of `sys` that marks a role as defined by the owner. It allows nothing.
pub const OWN_ROLE: &str = "own_role";

pub(super) fn is_mark(grant: &Grant) -> bool {
    grant.program == SYS && grant.method == OWN_ROLE
}

/// Grants that accompany a change to a role.
#[derive(Clone, Debug)]
pub struct Addition {
    /// The instructions that add the grants.
    pub instructions: Vec<Instruction>,
    /// Tells the user what was added.
    pub note: String,
}

/// A role that has a preset. Its methods take all the grants of the realm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadyMade(&'static str);

impl ReadyMade {
    /// All ready-made roles.
    pub fn all() -> impl Iterator<Item = Self> {
        ROLES.into_iter().map(Self)
    }

    /// The ready-made role with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|role| role.0 == name)
    }

    /// The ready-made role that a grant's subject names.
    pub fn of_subject(subject: &str) -> Option<Self> {
        Self::named(subject.strip_prefix("role:")?)
    }

    /// The role's name.
    pub fn name(self) -> &'static str {
        self.0
    }

    /// Returns the preset, if the role has no grants.
    pub fn preset(self, grants: &[(u64, Grant)]) -> Option<Addition> {
        let lacking = super::lacking(grants, self.0);
        let may: Vec<_> = lacking.iter().map(|it| need(it, &it.method).to_string()).collect();
        (!lacking.is_empty()).then(|| Addition {
            instructions: lacking.iter().map(sys::grant).collect(),
            note: format!("role {} is new, and may use {}", self.0, may.join(", ")),
        })
    }

    /// Returns the preset, if the role is unused. One with members but no grants may have been emptied on purpose.
    pub fn on_first_use(self, grants: &[(u64, Grant)], has_members: bool) -> Option<Addition> {
        self.preset(grants).filter(|_| !has_members)
    }

    /// Returns the [`OWN_ROLE`] mark, unless the role has it.
    pub fn mark(self, grants: &[(u64, Grant)]) -> Option<Addition> {
        let mark = drafts(self.0, vec![(SYS, OWN_ROLE, None)]);
        (!of_role(grants, self.0).iter().any(is_mark)).then(|| Addition {
            instructions: mark.iter().map(sys::grant).collect(),
            note: format!(
                "role {} is now your own: no ready-made grant is added while it has {SYS}/{OWN_ROLE}",
                self.0
            ),
        })
    }

    /// Returns the mark if grant `id` is part of a preset, so that a narrowed role is never taken for a new one.
    pub fn on_revocation(grants: &[(u64, Grant)], id: u64) -> Option<Addition> {
        let (_, revoked) = grants.iter().find(|(its, _)| *its == id)?;
        let role = Self::of_subject(&revoked.subject)?;
        role.mark(grants).filter(|_| role.drafts().contains(revoked))
    }

    /// Whether the role holds at least one grant of its preset.
    pub fn has_had_preset(self, grants: &[(u64, Grant)]) -> bool {
        let preset = self.drafts();
        grants.iter().any(|(_, grant)| preset.contains(grant))
    }

    /// Returns the parts of the preset that the role lacks, with `|` between methods. A marked role lacks nothing.
    pub fn gaps(self, grants: &[(u64, Grant)], now_us: u64) -> Vec<RequiredGrant> {
        let held = of_role(grants, self.0);
        if held.iter().any(is_mark) {
            return Vec::new();
        }
        let holds =
            |need: RequiredGrant| held.iter().any(|it| it.is_live(now_us) && it.covers(&need));
        let gap = |wanted: &Grant| {
            let methods = wanted.method.split('|');
            let missing: Vec<_> = methods.filter(|method| !holds(need(wanted, method))).collect();
            (!missing.is_empty()).then(|| need(wanted, &missing.join("|")))
        };
        self.drafts().iter().filter_map(gap).collect()
    }

    fn drafts(self) -> Vec<Grant> {
        drafts(self.0, preset(self.0))
    }
}

fn need(grant: &Grant, method: &str) -> RequiredGrant {
    RequiredGrant::new(&grant.program, method).at(grant.prefix.clone())
}
