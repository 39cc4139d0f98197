//! Looks up native programs by semantics version.

use crate::{
    Images, Native, actor::Actor, capsules::Capsules, jobs::Jobs, leases::Leases, people::People,
    sys::Sys, tables::Import,
};
use althing_protocol::{ACTOR, ProgramId, RealmId, SEMANTICS_FIRST, SYS, v1};
use std::sync::Arc;

/// The ids of the native programs. The list never grows: a user's program may have any other id.
pub(crate) const PROGRAMS: [&str; 2] = [SYS, ACTOR];

/// `sys`, `actor`, and the families of methods of `sys`.
pub(crate) struct Natives {
    pub(crate) sys: Sys,
    /// Sorted by id, because hook order affects outcomes.
    families: Vec<Box<dyn Native>>,
}

impl Natives {
    pub(crate) fn new(
        realm: RealmId,
        images: Arc<dyn Images>,
        mut families: Vec<Box<dyn Native>>,
    ) -> Self {
        families.extend([
            Box::new(Capsules) as _,
            Box::new(Jobs) as _,
            Box::new(Leases) as _,
            Box::new(People) as _,
            Box::new(Import) as _,
        ]);
        families.sort_by_key(|family| family.id());
        let mut taken = PROGRAMS.to_vec();
        for family in &families {
            let id = family.id();
            assert!(ProgramId::new(id).is_ok(), "family {id}: not named like a program");
            assert!(!taken.contains(&id), "family {id}: the name is taken");
            assert!(family.since() > SEMANTICS_FIRST, "family {id}: the first number is frozen");
            taken.push(id);
        }
        let listed = families.iter().map(|family| (family.since(), family.id()));
        Self { sys: Sys::new(realm, images, listed), families }
    }

    /// The native code that handles `instruction` under `semantics`. `None` for a WASM program.
    pub(crate) fn find(
        &self,
        semantics: u32,
        instruction: &v1::Instruction,
    ) -> Option<&dyn Native> {
        let is_meant = |family: &&dyn Native| {
            instruction.method.strip_prefix(family.id()).is_some_and(|rest| rest.starts_with('.'))
        };
        match instruction.program_id.as_str() {
            SYS => Some(self.families(semantics).find(is_meant).unwrap_or(&self.sys)),
            ACTOR => Some(&Actor),
            _ => None,
        }
    }

    /// Returns the native programs available under `semantics`, in hook order, each with the program id used for its
    /// events.
    pub(crate) fn all(&self, semantics: u32) -> impl Iterator<Item = (&'static str, &dyn Native)> {
        let programs: [(_, &dyn Native); 2] = [(SYS, &self.sys), (ACTOR, &Actor)];
        programs.into_iter().chain(self.families(semantics).map(|family| (SYS, family)))
    }

    fn families(&self, semantics: u32) -> impl Iterator<Item = &dyn Native> {
        let in_force = self.families.iter().filter(move |family| family.since() <= semantics);
        in_force.map(|family| &**family as &dyn Native)
    }
}
