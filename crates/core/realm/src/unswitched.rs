//! Points a client to the semantics switch when it asks a realm at semantics 1 for a newer feature.
//!
//! The machine's error text is part of semantics 1 and never changes. So the node that the client asked replaces the
//! message after the intake has refused. It appears in no outcome, and no other node sees it.

use crate::{Realm, cluster::left_behind, halt::internal, realm::Core};
use althing_protocol::{Cause, Error, Result, released};
use althing_state::View;
use futures::FutureExt;

/// The families of methods of `sys` that begin at [`SINCE`].
const FAMILIES: [&str; 3] = ["capsules", "jobs", "leases"];
const SINCE: u32 = 2;

impl Realm {
    /// Checks that the semantics version of `view` supports `family`.
    ///
    /// # Errors
    /// `conflict`, with the command for the switch and the members that cannot follow.
    pub async fn check_switched(&self, family: &str, view: &View) -> Result<()> {
        check_switched(&self.core, family, view).await
    }

    /// Passes `answer` on, unless the intake refused a method that the switch would bring.
    pub(crate) async fn naming_switch<T>(&self, answer: Result<T>) -> Result<T> {
        if let Some(family) = answer.as_ref().err().and_then(unknown_family) {
            self.check_switched(family, &self.core.store.view()).await?;
        }
        answer
    }
}

/// As [`Realm::check_switched`], for any `thing`.
pub(crate) async fn check_switched(core: &Core, thing: &str, view: &View) -> Result<()> {
    // The table is cached, so this check seldom reads the disk.
    let number = core.machine.grants(view).map_err(internal)?.semantics();
    if number >= SINCE {
        return Ok(());
    }
    let members = core.semantics_of_members().boxed().await.unwrap_or_default();
    let ready = match left_behind(&members, SINCE, false) {
        Ok(_) if members.is_empty() => "`althing semantics` shows the members that can".into(),
        Ok(_) => "all members can switch".into(),
        Err(obstacles) => format!("not all members are ready for {}", obstacles.message),
    };
    Err(Error::conflict(format!(
        "{thing}: this realm runs semantics {number}; `althing semantics {SINCE}` switches it; \
         {ready}"
    ))
    .because(Cause::SemanticsTooOld))
}

fn unknown_family(error: &Error) -> Option<&'static str> {
    let (family, _) = released::unknown_method(error)?.split_once('.')?;
    FAMILIES.into_iter().find(|known| *known == family)
}
