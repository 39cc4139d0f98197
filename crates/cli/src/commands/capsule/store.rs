//! `althing file status`, `verify` and `gc`, which print one row per machine.

use crate::{
    commands::{members, names::Names},
    prelude::*,
};
use althing_capsules::{
    Checked, Collected, Report,
    api::{Answers, CAPSULE_GC, CAPSULE_STATUS, CAPSULE_VERIFY, VerifyInput},
};
use althing_operations::Op;
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, collections::BTreeSet, time::Duration};

pub(super) async fn status(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let survey = Survey::of(&remote, CAPSULE_STATUS, &Nothing {}).await?;
    if let Some(Report { paths, bytes, trash_versions, trash_bytes, .. }) = survey.answered().next()
    {
        context.out.say(format!("{}, {}", counted(*paths, "capsule"), size(*bytes)))?;
        let versions = counted(*trash_versions, "version");
        let bytes = size(*trash_bytes);
        context
            .out
            .say(format!("in the trash and in snapshots of folders: {versions}, {bytes}"))?;
    }
    let row = |report: &Report| {
        let free = report.free_bytes.map(size).unwrap_or_default();
        let free = if report.full { format!("{free} (too full)") } else { free };
        vec![copy(report), number(report.uploads), size(report.cache_bytes), free]
    };
    survey.show(context, &["COPY", "UPLOADS", "CACHE", "FREE"], row, notes)
}

fn copy(report: &Report) -> String {
    match report {
        Report { needs_import: true, .. } => "unknown".to_owned(),
        Report { keeps: false, placed: 0, .. } => "keeps none".to_owned(),
        Report { damaged: 1.., .. } => format!("{} damaged", counted(report.damaged, "capsule")),
        Report { to_fill: 1.., .. } => {
            format!("{} to check or fetch", counted(report.to_fill, "capsule"))
        }
        _ => "complete".to_owned(),
    }
}

fn notes(report: &Report) -> Vec<String> {
    let measuring = format!(
        "The leader has yet to check or compute the download size of {}.",
        counted(report.to_measure, "capsule")
    );
    let damaged = "`althing file verify` lists the damaged files.";
    let full =
        "A disk is too full to accept files. `althing status` says what would raise the room.";
    let import = "No member has the realm keys. Run `althing realm-keys import FILE`.";
    let rotation = "A former member has the realm keys. Run `althing realm-keys rotate`.";
    let all = [
        (report.to_measure > 0).then_some(measuring.as_str()),
        (report.damaged > 0).then_some(damaged),
        (report.full && !report.has_stand_ins).then_some(full),
        report.needs_import.then_some(import),
        report.needs_rotation.then_some(rotation),
    ];
    all.into_iter().flatten().map(str::to_owned).collect()
}

pub(super) async fn verify(context: &Context, path: &str) -> Outcome {
    let remote = context.patient_remote().await?;
    let input = VerifyInput { prefix: path.into() };
    let survey = Survey::of(&remote, CAPSULE_VERIFY, &input).await?;
    let row = |it: &Checked| {
        vec![number(it.chunks), size(it.bytes), number(it.mended), number(it.damaged)]
    };
    let damaged = |checked: &Checked| {
        let line = |path| {
            format!(
                "{path}: no machine can supply all its chunks; get it from a backup, and put it again. \
                 If it is an old version, run `althing file empty-trash` for it"
            )
        };
        checked.damaged_paths.iter().map(line).collect()
    };
    let shown =
        survey.show(context, &["CHUNKS", "SIZE", "REPAIRED", "DAMAGED FILES"], row, damaged);
    verdict(survey.answered().all(|checked| checked.damaged == 0))?;
    survey.check_all_answered().and(shown)
}

pub(super) async fn collect(context: &Context) -> Outcome {
    let remote = context.patient_remote().await?;
    let survey = Survey::of(&remote, CAPSULE_GC, &Nothing {}).await?;
    let cell = |bytes, chunks| format!("{} in {}", size(bytes), counted(chunks, "chunk"));
    let row = |done: &Collected| {
        vec![cell(done.freed_bytes, done.freed_chunks), cell(done.kept_bytes, done.kept_chunks)]
    };
    let held = |done: &Collected| {
        let note = format!(
            "{} are kept for running transfers or saved snapshots. Snapshots are stored in \
             DATA/realm*/snapshots on each machine.",
            size(done.held_bytes)
        );
        Vec::from_iter((done.held_bytes > 0).then_some(note))
    };
    let shown = survey.show(context, &["FREED", "KEPT"], row, held);
    survey.check_all_answered().and(shown)
}

/// Maps member ids to names. Ids are shown instead if the caller may not list members.
pub(super) struct Machines(BTreeMap<u64, String>);

impl Machines {
    pub(super) async fn of(remote: &Remote) -> Self {
        let names = Names::of(remote).await;
        let list = members::list(remote, false).await;
        let members = list.into_iter().flat_map(|list| list.output.members);
        Self(members.filter_map(|member| Some((member.id, names.find(&member.key)?))).collect())
    }

    pub(super) fn name(&self, id: u64) -> String {
        self.0.get(&id).cloned().unwrap_or_else(|| format!("member {id}"))
    }
}

/// Responses from all members, along with their machine names.
struct Survey<T> {
    answers: Answers<T>,
    machines: Machines,
}

impl<T: Serialize + DeserializeOwned> Survey<T> {
    async fn of<I: Serialize + JsonSchema>(
        remote: &Remote,
        op: Op<I, Answers<T>>,
        input: &I,
    ) -> Result<Self> {
        let spinner = remote.out.bar("{spinner} waiting for the machines");
        spinner.enable_steady_tick(Duration::from_millis(200));
        let answers = remote.send(op, input).await?;
        Ok(Self { answers, machines: Machines::of(remote).await })
    }

    fn answered(&self) -> impl Iterator<Item = &T> {
        self.answers.members.iter().filter_map(|member| member.answer.as_ref())
    }

    /// Prints a table, followed by the errors and the deduplicated `notes`.
    fn show(
        &self,
        context: &Context,
        titles: &[&str],
        row: impl Fn(&T) -> Vec<String>,
        notes: impl Fn(&T) -> Vec<String>,
    ) -> Outcome {
        context.out.show(&self.answers, || {
            let all = || self.answers.members.iter().map(|it| (self.machines.name(it.member), it));
            let rows = all().map(|(machine, member)| {
                let cells = member.answer.as_ref().map_or_else(|| vec!["unknown".to_owned()], &row);
                [vec![machine], cells].concat()
            });
            let errors = all().filter_map(|(machine, member)| {
                Some(format!("{machine}: {}", member.error.as_ref()?))
            });
            let notes: BTreeSet<String> = self.answered().flat_map(notes).collect();
            let below: Vec<_> =
                errors.chain(notes).map(|line| printable(&line).into_owned()).collect();
            format!("{}\n\n{}", table(&[&["MACHINE"], titles].concat(), rows, ""), below.join("\n"))
        })
    }

    fn check_all_answered(&self) -> Outcome {
        match self.answers.members.len() - self.answered().count() {
            0 => Ok(()),
            failed => Err(Stop::Failed(Error::unavailable(format!(
                "{}: did not finish; see the reasons above, and run the command again",
                counted(failed as u64, "machine")
            )))),
        }
    }
}
