//! Changes a contract's version over as many entries as its data needs.
//!
//! ```text
//!   begin     sys/activate, sys/rollback: the new declarations, and a first step. Most upgrades end here
//!   steps     ticks: the tables, then `migrate`. The contract takes no calls, and `undo` notes each step
//!   activate  with the last step                      | fail: a step has failed, or a manager has rolled back
//!   end       ticks: the notes are deleted            | ticks: the steps are undone, the last one first
//! ```
//!
//! Each step is part of an entry, so a new leader simply goes on.

mod undo;

use crate::{
    Call, Fault, Halt, contract,
    family::{Editor, rows},
    later, programs, tables,
    versions::version_of,
};
use althing_protocol::{Error, limits, v1};
use althing_state::Scope;
use prost::Message;

/// The first semantics version with such upgrades. Only images with its imports need them.
pub(crate) const SINCE: u32 = 4;

/// Begins `upgrade`, and ends it if one step is enough. Returns the program's record.
pub(crate) fn begin(
    call: &mut Call<'_>,
    mut info: v1::ProgramInfo,
    upgrade: v1::ContractUpgrade,
) -> Result<v1::ProgramInfo, Fault> {
    let program = info.program.clone();
    (info.upgrade, info.undone) = (Some(upgrade), None);
    step(call, &mut info, true)?;
    if info.upgrade.is_some() {
        call.emit("program.upgrading", program.as_bytes())?;
    }
    save(call.scope, &info)?;
    later::rearm(&mut call.editor(), &program)?;
    Ok(info)
}

/// Does the next piece of work.
pub(crate) fn advance(call: &mut Call<'_>, program: &str) -> Result<(), Fault> {
    let mut info = stored(call.scope, program)?;
    match &info.upgrade {
        Some(upgrade) if upgrade.is_active || upgrade.failure.is_some() => {
            wind_up(call, &mut info)?
        }
        _ => step(call, &mut info, false)?,
    }
    save(call.scope, &info)
}

/// Lets the next ticks undo the upgrade, unless its image is active already.
pub(crate) fn fail(
    editor: &mut Editor<'_>,
    program: &str,
    error: &Error,
) -> Result<v1::ProgramInfo, Fault> {
    let mut info = stored(editor.scope, program)?;
    if let Some(upgrade) = info.upgrade.as_mut().filter(|upgrade| !upgrade.is_active) {
        upgrade.failure.get_or_insert_with(|| error.into());
    }
    save(editor.scope, &info).map(|()| info)
}

fn step(call: &mut Call<'_>, info: &mut v1::ProgramInfo, is_first: bool) -> Result<(), Fault> {
    let mut upgrade = info.upgrade.take().unwrap_or_default();
    // The savepoint tells the writes of this step from the others.
    let savepoint = call.scope.savepoint();
    let changes = work(call, info, &mut upgrade, is_first)
        .and_then(|is_last| Ok(if is_last { None } else { Some(call.scope.changes()?) }));
    call.scope.release(savepoint);
    if let Some(changes) = changes? {
        upgrade.steps += 1;
        if upgrade.steps > limits::UPGRADE_STEPS_MAX {
            return Err(Error::exhausted(format!(
                "migrate: has taken {} steps; do more in each, and ask for no step after the last row",
                limits::UPGRADE_STEPS_MAX
            ))
            .into());
        }
        undo::note(call.scope, &info.program, upgrade.steps, changes)?;
        info.upgrade = Some(upgrade);
        return Ok(());
    }
    let image = upgrade.image.clone().unwrap_or_default();
    programs::activate(call.scope, info, image, call.context.index, upgrade.migrates)?;
    info.upgrade = Some(v1::ContractUpgrade { is_active: true, ..upgrade });
    wind_up(call, info)
}

/// Returns whether nothing is left to do.
fn work(
    call: &mut Call<'_>,
    info: &v1::ProgramInfo,
    upgrade: &mut v1::ContractUpgrade,
    is_first: bool,
) -> Result<bool, Fault> {
    let (program, image) = (&info.program, upgrade.image.clone().unwrap_or_default());
    if is_first && call.guests.contracts.compiled(&image)?.has_tables() {
        let declared = contract::declarations(call, program, &image)?;
        upgrade.changes = tables::declare(call.scope, program, &declared)?;
    }
    *call.guests.fuel +=
        tables::change(call.scope, program, &mut upgrade.changes, upgrade.migrates)?;
    if !upgrade.changes.is_empty() {
        return Ok(false);
    }
    let Some(before) = info.active.as_ref().filter(|_| upgrade.migrates) else { return Ok(true) };
    upgrade.cursor = contract::migrate(call, program, &image, version_of(before), &upgrade.cursor)?;
    if !upgrade.cursor.is_empty() {
        return Ok(false);
    }
    tables::check_migrated(call.scope, program).map(|()| true)
}

/// Undoes some steps of a failed upgrade, or forgets some of a successful one. With the first step, the upgrade ends.
fn wind_up(call: &mut Call<'_>, info: &mut v1::ProgramInfo) -> Result<(), Fault> {
    let mut upgrade = info.upgrade.take().unwrap_or_default();
    upgrade.steps = undo::take_some(call.scope, &info.program, upgrade.steps, !upgrade.is_active)?;
    if upgrade.steps > 0 {
        info.upgrade = Some(upgrade);
        return Ok(());
    }
    let topic = if upgrade.is_active { &upgrade.topic } else { "program.upgrade_failed" };
    call.emit(topic, info.program.as_bytes())?;
    info.undone = (!upgrade.is_active).then_some(upgrade);
    Ok(())
}

fn stored(scope: &Scope, program: &str) -> Result<v1::ProgramInfo, Halt> {
    programs::find(scope, program)?.ok_or_else(|| rows::missing("a program that is being upgraded"))
}

fn save(scope: &mut Scope, info: &v1::ProgramInfo) -> Result<(), Fault> {
    Ok(scope.put(programs::key(&info.program), info.encode_to_vec())?)
}
