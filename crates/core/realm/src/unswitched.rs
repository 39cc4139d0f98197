//! Suggests a semantics switch when a client requests a feature that semantics 1 lacks.
//!
//! The machine's error text is frozen by semantics 1, so the node serving the client rewrites the intake's rejection.
//! The new message never reaches an outcome or another node.

use crate::{Realm, cluster::left_behind, halt::internal, realm::Core};
use althing_protocol::{Cause, Error, Result, released};
use althing_state::View;
use futures::FutureExt;

/// The `sys` method families introduced in semantics [`SINCE`].
const FAMILIES: [&str; 3] = ["capsules", "jobs", "leases"];
const SINCE: u32 = 2;

impl Realm {
    /// Checks that the semantics version of `view` supports `family`.
    ///
    /// # Errors
    /// `conflict`, with the command to switch and the members that lack support.
    pub async fn check_switched(&self, family: &str, view: &View) -> Result<()> {
        check_switched(&self.core, family, view).await
    }

    /// Returns `answer`, replacing the error if the method requires a semantics switch.
    pub(crate) async fn naming_switch<T>(&self, answer: Result<T>) -> Result<T> {
        if let Some(family) = answer.as_ref().err().and_then(unknown_family) {
            self.check_switched(family, &self.core.store.view()).await?;
        }
        answer
    }
}

/// Like [`Realm::check_switched`], but for an arbitrary feature described by `thing`.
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
