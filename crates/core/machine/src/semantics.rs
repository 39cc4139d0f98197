//! The semantics version, and the switch to a higher one.
//!
//! A switch entry carries the new version in the field `Signed.semantics`. A binary that does not support that version
//! stops at the entry, before it computes anything. It stops even if the switch then fails, for example because the
//! previous entry revoked the grant: a binary without the field cannot even read the entry. So the intake rejects every
//! switch that would fail on the current state.

use crate::{
    Applied, Call, Fault, Halt, Machine,
    grants::{self, GrantTable, Read},
};
use althing_protocol::{Batch, Error, Result, SYS, decode, v1};
use althing_state::{Key, View, encode_semantics};
use std::sync::Arc;

pub(crate) const SWITCH: &str = "semantics";

impl Machine {
    /// Limits the machine to versions up to `semantics`, to simulate an older binary.
    #[must_use]
    pub fn up_to(self, semantics: u32) -> Self {
        Self { semantics_max: self.semantics_max.min(semantics), ..self }
    }

    /// Returns the `semantics` field for an admitted batch's entry: the target version for a switch, otherwise 0.
    pub fn semantics_field(&self, batch: &Batch) -> u32 {
        target(batch).unwrap_or(0)
    }

    /// Adds the version change to the writes in `told` if `entry` switched semantics. Used by nodes that receive
    /// results instead of running entries.
    ///
    /// # Errors
    /// When this binary does not support the entry's version, or this node's disk fails.
    pub fn follow_switch(
        &self,
        view: &View,
        entry: &v1::Entry,
        told: &mut Applied,
    ) -> Result<(), Halt> {
        let Some(v1::entry::Kind::Signed(v1::Signed { semantics: to @ 1.., .. })) = entry.kind
        else {
            return Ok(());
        };
        self.check_runs(to)?;
        let result = told.result.outcomes.first().and_then(|outcome| outcome.result.as_ref());
        // A retry of an earlier switch reports success again, and must not lower the version.
        if matches!(result, Some(v1::outcome::Result::Output(_))) && to > view.semantics()? {
            told.writes.put_semantics(to);
        }
        Ok(())
    }

    /// Returns the state's grant table. Halts if this machine does not support the state's version.
    pub(crate) fn table_to_run(&self, state: &impl Read) -> Result<Arc<GrantTable>, Halt> {
        let table = self.contracts.grants.get(state)?;
        self.check_runs(table.semantics())?;
        Ok(table)
    }

    pub(crate) fn check_runs(&self, semantics: u32) -> Result<(), Halt> {
        if semantics <= self.semantics_max {
            return Ok(());
        }
        Err(Halt::new(format!(
            "semantics {semantics}: this binary runs up to semantics {}; start the node with a binary \
             that runs semantics {semantics}, and the node goes on without loss",
            self.semantics_max
        )))
    }

    /// Rejects, at intake, a switch that would fail or halt this node.
    pub(crate) fn admit_switch(&self, in_force: u32, batch: &Batch) -> Result<()> {
        if !batch.instructions.iter().any(is_switch) {
            return Ok(());
        }
        match target(batch) {
            None => Err(Error::invalid(
                "sys/semantics: must be the only instruction of its envelope; send it alone",
            )),
            Some(to) => self.check_switch(in_force, to),
        }
    }

    /// Checks that this binary can switch a realm from the version `in_force` to the version `to`.
    ///
    /// # Errors
    /// `invalid` for a version that this binary does not support; `conflict` for a version that is not higher.
    pub fn check_switch(&self, in_force: u32, to: u32) -> Result<()> {
        if to > self.semantics_max {
            return Err(Error::invalid(format!(
                "semantics {to}: this binary runs up to semantics {}; replace the binaries of all \
                 nodes first",
                self.semantics_max
            )));
        }
        check_higher(in_force, to)
    }
}

pub(crate) fn is_switch(instruction: &v1::Instruction) -> bool {
    instruction.method == SWITCH && instruction.program_id == SYS
}

/// The version that `batch` switches to, if a well-formed switch is its only instruction.
fn target(batch: &Batch) -> Option<u32> {
    match batch.instructions.as_slice() {
        [only] if is_switch(only) => {
            decode("args of sys", &only.args).ok().map(|args: v1::Semantics| args.to)
        }
        _ => None,
    }
}

/// Checks, during apply, that an entry with the `semantics` field contains only the switch to that version.
pub(crate) fn check_field(field: u32, batch: &Batch) -> Result<()> {
    if field == 0 || target(batch) == Some(field) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "entry for semantics {field}: its envelope is not the switch to that number alone; send the \
         envelope again"
    )))
}

fn check_higher(in_force: u32, to: u32) -> Result<()> {
    if to > in_force {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "semantics {to}: this realm runs semantics {in_force} already; a realm switches only to a \
         higher number"
    )))
}

/// Runs `sys/semantics`. The rest of this entry still runs under the old version.
pub(crate) fn switch(call: &mut Call<'_>, to: u32) -> Result<Vec<u8>, Fault> {
    check_higher(call.context.semantics, to)?;
    call.scope.put(Key::semantics(), encode_semantics(to))?;
    // The cached grant table includes the semantics version.
    grants::touch(call.scope, format!("{SWITCH} {to}").as_bytes())?;
    call.emit("semantics.raised", to.to_string().as_bytes())?;
    Ok(Vec::new())
}
