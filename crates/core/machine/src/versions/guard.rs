//! Intake checks on migrations that compare a program's components. None of them affects an outcome.
//!
//! They also cover the versions from before the switch to semantics 3: only their components show whether they migrated,
//! and apply must not wait for an old component that may be lost.

use super::{
    Change, DataVersion, History, Retention, SINCE, outdated_image, outdated_step, version_of,
};
use crate::{Fault, Halt, Prerequisite, actor::records, grants::Read, programs, tables};
use althing_protocol::{ACTOR, Batch, Error, Hash, Result, SYS, decode, v1};
use althing_state::View;
use std::collections::BTreeMap;

const ARGS: &str = "args";

/// Returns the conditions under which `batch` neither repeats nor skips a migration.
pub(crate) fn prerequisites(view: &View, batch: &Batch) -> Result<Vec<Prerequisite>, Fault> {
    let mut guard = Guard { view, programs: BTreeMap::new(), prerequisites: Vec::new() };
    for instruction in &batch.instructions {
        guard.inspect(instruction)?;
    }
    Ok(guard.prerequisites)
}

struct Guard<'a> {
    view: &'a View,
    /// The programs as the batch has left them so far, since one envelope may both stage and activate.
    programs: BTreeMap<String, v1::ProgramInfo>,
    prerequisites: Vec<Prerequisite>,
}

impl Guard<'_> {
    /// Skips instructions whose target is missing, since apply rejects them with the reason.
    fn inspect(&mut self, instruction: &v1::Instruction) -> Result<(), Fault> {
        let v1::Instruction { program_id, method, args, .. } = instruction;
        match (program_id.as_str(), method.as_str()) {
            // The earlier numbers call `migrate` for every build, which could convert the data twice.
            (SYS, "stage" | "activate" | "rollback") if self.view.semantics()? < SINCE => {
                Err(Error::awaits_upgrade("changing a program").into())
            }
            (SYS, "stage") => {
                let v1::Stage { program, image, manifest, .. } = decode(ARGS, args)?;
                self.program(&program)?.staged =
                    Some(v1::ImageInfo { image, manifest, ..Default::default() });
                Ok(())
            }
            (SYS, "activate") => {
                let v1::Activate { program, image } = decode(ARGS, args)?;
                let next = self.program(&program)?.staged.clone().filter(|it| it.image == image);
                next.map_or(Ok(()), |next| self.switch(&program, next))
            }
            (SYS, "rollback") => {
                let args: v1::Rollback = decode(ARGS, args)?;
                let next = programs::rollback_target(self.program(&args.program)?, &args).cloned();
                next.map_or(Ok(()), |next| self.switch(&args.program, next))
            }
            (ACTOR, "rollback") => self.restore_step(&decode(ARGS, args)?),
            _ => Ok(()),
        }
    }

    fn program(&mut self, program: &str) -> Result<&mut v1::ProgramInfo, Halt> {
        let new = || v1::ProgramInfo { program: program.to_owned(), ..Default::default() };
        let stored = programs::find(self.view, program)?.unwrap_or_else(new);
        Ok(self.programs.entry(program.to_owned()).or_insert(stored))
    }

    fn switch(&mut self, program: &str, next: v1::ImageInfo) -> Result<(), Fault> {
        let info = self.program(program)?.clone();
        if let Some(active) = &info.active {
            let history = History::of(self.view, &info)?;
            self.forbid_crossing(program, &history, &next)?;
            self.forbid_relabelling(&info, &history, active, &next)?;
            self.forbid_skip(program, &history, active, &next)?;
            self.forbid_other_format(program, &history, active, &next)?;
        }
        let index = self.view.applied().index + 1;
        programs::take_over(self.program(program)?, next, index, Retention::Images);
        Ok(())
    }

    /// Refuses to go back across a migration.
    fn forbid_crossing(
        &mut self,
        program: &str,
        history: &History,
        next: &v1::ImageInfo,
    ) -> Result<()> {
        let ran_before = history.entry(next).is_some_and(|it| it.untracked.contains(&next.image));
        for later in history.later_than(next) {
            // A component that only got another manifest did not migrate.
            for image in later.untracked.iter().filter(|it| !ran_before || **it != next.image) {
                self.refuse_if_all_migrate(&[image], outdated_image(program, next, later))?;
            }
        }
        Ok(())
    }

    /// Refuses to bring an old component back as a new version, since its migration was written for older data.
    fn forbid_relabelling(
        &mut self,
        info: &v1::ProgramInfo,
        history: &History,
        active: &v1::ImageInfo,
        next: &v1::ImageInfo,
    ) -> Result<()> {
        if active.image == next.image || history.entry(next).is_some() {
            return Ok(());
        }
        // A build of the active version may hold a migration that still waits for the version to be raised.
        let may_be_pending = history
            .entry(active)
            .is_some_and(|it| !it.migrated && !it.untracked.contains(&next.image));
        let mut uses = info.versions.iter().filter(|kept| kept.image == next.image);
        match uses.find(|kept| !may_be_pending || version_of(kept) != version_of(active)) {
            Some(kept) => {
                self.refuse_if_all_migrate(&[&next.image], stale_migration(&info.program, kept))
            }
            None => Ok(()),
        }
    }

    /// Refuses to add a migration to a version that was left before the switch. The kept images do not show whether it
    /// was rolled back, so apply would treat it as an earlier version and not migrate.
    fn forbid_skip(
        &mut self,
        program: &str,
        history: &History,
        active: &v1::ImageInfo,
        next: &v1::ImageInfo,
    ) -> Result<()> {
        let Some(entry) = history.entry(next).filter(|entry| entry.from.is_none()) else {
            return Ok(());
        };
        let was_left_untracked = history.later_than(next).iter().any(|it| !it.untracked.is_empty());
        if was_left_untracked && history.change(active, next) == Change::Return {
            self.prerequisites.push(Prerequisite::SafeMigration {
                migrating: hashes(&[&next.image])?,
                plain: hashes(&entry.untracked)?,
                refusal: skipped_migration(program, next),
            });
        }
        Ok(())
    }

    /// Refuses a build that adds `migrate` to its version or drops it. Such code most likely belongs to the next or the
    /// previous version, and would mix its format into the data.
    fn forbid_other_format(
        &mut self,
        program: &str,
        history: &History,
        active: &v1::ImageInfo,
        next: &v1::ImageInfo,
    ) -> Result<(), Fault> {
        let Some(entry) = history.entry(next) else { return Ok(()) };
        if active.image == next.image || !self.has_data(program)? {
            return Ok(());
        }
        if entry.migrated {
            self.prerequisites.push(Prerequisite::SafeMigration {
                migrating: Vec::new(),
                plain: hashes(&[&next.image])?,
                refusal: dropped_migration(program, entry),
            });
        } else if history.change(active, next) == Change::Rebuild {
            let builds: Vec<_> = entry.untracked.iter().chain([&active.image]).collect();
            self.prerequisites.push(Prerequisite::SafeMigration {
                migrating: hashes(&[&next.image])?,
                plain: hashes(&builds)?,
                refusal: added_migration(program, entry),
            });
        }
        Ok(())
    }

    fn restore_step(&mut self, args: &v1::ActorRollback) -> Result<(), Fault> {
        let Some(actor) = records::info(self.view, &args.actor)? else { return Ok(()) };
        let Some(step) = records::step(self.view, &args.actor, args.to)? else { return Ok(()) };
        let history = History::of(self.view, self.program(&actor.program)?)?;
        for later in history.after_step(&step) {
            for image in later.untracked.iter().filter(|image| **image != step.image) {
                self.refuse_if_all_migrate(&[image], outdated_step(&args.actor, &step, later))?;
            }
        }
        Ok(())
    }

    fn has_data(&self, program: &str) -> Result<bool, Halt> {
        let has_actors = records::program(self.view, program)?.actors > 0;
        Ok(has_actors
            || tables::has_rows(self.view, program)?
            || !self.view.pairs(program, b"", 1)?.is_empty())
    }

    fn refuse_if_all_migrate(&mut self, images: &[&[u8]], refusal: Error) -> Result<()> {
        self.prerequisites.push(Prerequisite::SafeMigration {
            migrating: hashes(images)?,
            plain: Vec::new(),
            refusal,
        });
        Ok(())
    }
}

fn hashes(images: &[impl AsRef<[u8]>]) -> Result<Vec<Hash>> {
    images.iter().map(|image| Hash::try_from(image.as_ref())).collect()
}

fn stale_migration(program: &str, kept: &v1::ImageInfo) -> Error {
    Error::conflict(format!(
        "program {program}: this component already ran as version {}, and as a new version its `migrate` \
         could convert the data twice; build it without `migrate`, or with one for the present data",
        version_of(kept)
    ))
}

fn dropped_migration(program: &str, data: &DataVersion) -> Error {
    Error::conflict(format!(
        "program {program}: its data was migrated to version {}, but this build has no `migrate`, so it may \
         be older code that misreads the data; keep `migrate` in every build of this version",
        data.version
    ))
}

fn added_migration(program: &str, data: &DataVersion) -> Error {
    let if_raised = data.from.as_ref().map(|earlier| {
        format!(
            "; if you already raised it from {earlier} for this migration, run `althing rollback {program} \
             --to {earlier}` instead, and deploy again"
        )
    });
    Error::conflict(format!(
        "program {program}: this build adds `migrate`, but its version is still {}, so the migration has \
         not run and the previous build stays active; raise the version in the manifest{}",
        data.version,
        if_raised.unwrap_or_default()
    ))
}

fn skipped_migration(program: &str, next: &v1::ImageInfo) -> Error {
    Error::conflict(format!(
        "program {program}: version {} ran without `migrate` before the switch to semantics {SINCE}, so \
         its migration would not run; give it a new version in the manifest",
        version_of(next)
    ))
}
