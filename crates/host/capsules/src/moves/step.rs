//! Moves the files that fit into one transaction.

use super::{
    Accompanied, FileMove, Route, TieNotes,
    check::Survey,
    route::{Page, Transfer},
};
use crate::{Capsules, Change, Concluded, Found};
use althing_media_kinds::MediaKind;
use althing_operations::{Context, text::shell_word};
use althing_protocol::{
    Error, Kind, Result,
    limits::{ENVELOPE_BYTES_MAX, TXN_OPS_MAX},
};
use althing_realm::Freshness;
use futures::FutureExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// A file takes four writes or more: its old path, its new path, and two keys for its UUID.
const STEP_FILES_MAX: usize = TXN_OPS_MAX / 4;
/// A step takes no further file after this time, since the new policy may have to rewrite each one.
const STEP_TIME: Duration = Duration::from_secs(2);
/// Maximum paths listed in an error.
const NAMED_MAX: usize = 5;

/// A file or a folder to move.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MoveFilesInput")]
pub struct MoveInput {
    /// A file, or a folder with a trailing slash.
    pub from: String,
    /// The new path.
    pub to: String,
    /// Replace what exists at the new paths.
    #[serde(default)]
    pub replace: bool,
    /// Move a folder even if others then see more than they do now, or it loses its policy.
    #[serde(default)]
    pub widen: bool,
    /// The `next` value of the previous call.
    pub after: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// One transaction of a move, or of moving a folder to the trash.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct MoveStep {
    /// The old paths of the moved files, including those that follow a photo.
    pub paths: Vec<String>,
    /// Their total size.
    pub bytes: u64,
    /// The files of a folder that stay, for example because the new policy rejects them.
    pub failures: Vec<MoveFailure>,
    /// Set if more work may remain. Pass it as `after` in the next call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The result of the transaction.
    #[serde(flatten)]
    pub change: Concluded,
}

impl MoveStep {
    fn count(&mut self, file: &Found) {
        self.paths.push(file.path.clone());
        self.bytes += file.record.size();
    }

    /// Counts a `file` of a folder, so that the next step begins behind it.
    pub(crate) fn advance(&mut self, file: &Found) {
        self.count(file);
        self.next = Some(file.path.clone());
    }

    /// Passes over a `file` of a folder, which must not hold up those behind it for ever. An outage would fail them all.
    pub(crate) fn skip(&mut self, file: &Found, error: Error) -> Result<()> {
        if error.kind == Kind::Unavailable {
            return Err(error);
        }
        let (path, kind) = (file.path.clone(), error.kind.to_string());
        self.next = Some(path.clone());
        self.failures.push(MoveFailure { path, kind, message: error.message });
        Ok(())
    }
}

/// A file that could not be moved or deleted.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MoveFailure {
    /// Its path.
    pub path: String,
    /// The kind of the error, like `denied`.
    pub kind: String,
    /// The reason.
    pub message: String,
}

/// The verb that a move serves.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Purpose {
    Move,
    Hide,
    Unhide,
}

impl Capsules {
    /// Runs the next step of a move. `along` supplies further writes for each file.
    ///
    /// # Errors
    /// `conflict` if the move would replace or expose a file without the caller's consent. The first step checks all
    /// files, so such a move does not begin.
    pub async fn move_step<F: Future<Output = Result<Change>>>(
        self: &Arc<Self>,
        context: &Context,
        input: &MoveInput,
        along: impl Fn(Route) -> F,
    ) -> Result<MoveStep> {
        self.move_for(Purpose::Move, context, input, along).await
    }

    pub(super) async fn move_for<F: Future<Output = Result<Change>>>(
        self: &Arc<Self>,
        purpose: Purpose,
        context: &Context,
        input: &MoveInput,
        along: impl Fn(Route) -> F,
    ) -> Result<MoveStep> {
        // A stale read could miss a link or a private folder.
        let context = &Context { read: Freshness::Linearizable, ..context.clone() };
        let route = Route { from: input.from.clone(), to: input.to.clone() };
        let route = self.resolve_route(context, &route, input.after.as_deref()).await?;
        if route.is_folder() && input.after.is_none() {
            self.begin_folder(purpose, context, input, &route).boxed().await?;
        }
        let mut single = None;
        if !route.is_folder() {
            let mut file = self.begin_move(context, &route.from, &route.to).await?;
            file.is_return = purpose == Purpose::Unhide;
            file.wait_for_related_moves().boxed().await;
            if file.done_at().await?.is_some() {
                return Ok(MoveStep::default());
            }
            single = Some(file);
        }
        let Page { transfers, next } =
            self.transfers(context, &route, input.after.clone(), STEP_FILES_MAX).await?;
        if transfers.is_empty() {
            if next.is_none() {
                self.finish_folder(context, input, &route).await?;
            }
            return Ok(MoveStep { next, ..MoveStep::default() });
        }
        let transfers = Arc::<[Transfer]>::from(transfers);
        let survey = self.survey(context, Arc::clone(&transfers), Survey::default()).await?;
        input.check_consent(purpose, &route, &survey)?;
        let has_photos = transfers.iter().any(|it| MediaKind::of_name(&it.source.path).is_some());
        if route.is_folder() && survey.check.hides && has_photos {
            self.check_preview_caches(context, &route).boxed().await?;
        }
        self.transfer(context, input, &route, &transfers, single.as_ref(), along).await
    }

    /// Checks all files. Then the policies go ahead, so that no file is ever without its own.
    async fn begin_folder(
        self: &Arc<Self>,
        purpose: Purpose,
        context: &Context,
        input: &MoveInput,
        route: &Route,
    ) -> Result<()> {
        let policies = self.plan_policies(context, route).await?;
        let survey = self.survey_all(context, route, &policies.arriving).await?;
        input.check_consent(purpose, route, &survey)?;
        if survey.check.files == 0 {
            return Ok(());
        }
        self.carry_policies(context, input, route, policies).await
    }

    /// The trash and the schedules follow in a step of their own, because by then a client that signs has committed the
    /// files.
    async fn finish_folder(
        self: &Arc<Self>,
        context: &Context,
        input: &MoveInput,
        route: &Route,
    ) -> Result<()> {
        if self.trash.carry(context, route).await? || input.after.is_some() {
            return self.carry_schedules(context, route).boxed().await;
        }
        Err(Error::not_found(format!(
            "{}: does not exist, or has no files; `althing file list` shows the files and folders",
            route.from.trim_end_matches('/')
        )))
    }

    async fn transfer<F: Future<Output = Result<Change>>>(
        self: &Arc<Self>,
        context: &Context,
        input: &MoveInput,
        route: &Route,
        transfers: &[Transfer],
        single: Option<&FileMove>,
        along: impl Fn(Route) -> F,
    ) -> Result<MoveStep> {
        let began = Instant::now();
        let mut step = MoveStep::default();
        let mut change = Change::default();
        let mut notes = TieNotes::default();
        for Transfer { source, to } in transfers {
            let from = &source.path;
            let file = Route { from: from.clone(), to: to.to_string() };
            match self.plan_transfer(context, route, &file).await {
                Ok((planned, ties)) => {
                    let vacant = (!input.replace && !to.is_folder_marker()).then_some(0);
                    let moved = planned.change.and(along(file).await?).expect(to, vacant);
                    if !change.is_empty() && !fit_together(&change, &moved) {
                        break;
                    }
                    change = change.and(moved);
                    notes.append(ties);
                    step.count(source);
                    planned.companions.iter().for_each(|companion| step.count(companion));
                }
                Err(error) if route.is_folder() => step.skip(source, error)?,
                Err(error) => return Err(error),
            }
            step.next = route.is_folder().then(|| from.clone());
            if began.elapsed() > STEP_TIME {
                break;
            }
        }
        if route.is_folder() {
            change = change.moving_folder(&route.from, &route.to);
        }
        if let Some(file) = single {
            let all = file.with_followers(change).boxed().await?;
            change = all.change;
            all.companions.iter().for_each(|companion| step.count(companion));
        }
        notes.store(self).await?;
        step.change = self.conclude(context, change, input.sign).await?;
        Ok(step)
    }

    /// Plans the move of one `file` of `route`. A folder contains the companions of its photos, except for those that
    /// an earlier move has left elsewhere.
    async fn plan_transfer(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
        file: &Route,
    ) -> Result<(Accompanied, TieNotes)> {
        let (change, notes) = self.plan_rename(context, &file.from, &file.to).await?;
        if !route.is_folder() {
            return Ok((Accompanied { change, companions: Vec::new() }, notes));
        }
        let file = self.move_with_folder(context, file.clone(), route);
        Ok((file.with_companions(change).await?, notes))
    }
}

/// Whether two changes can share a transaction.
pub(crate) fn fit_together(one: &Change, other: &Change) -> bool {
    let writes = || one.txn.writes.iter().chain(&other.txn.writes);
    let bytes: usize =
        writes().map(|(key, value)| key.len() + value.as_ref().map_or(0, Vec::len)).sum();
    writes().count() <= TXN_OPS_MAX
        && one.txn.expected.len() + other.txn.expected.len() <= TXN_OPS_MAX
        && bytes <= ENVELOPE_BYTES_MAX / 4
        && !other.txn.writes.keys().any(|key| one.txn.writes.contains_key(key))
}

impl MoveInput {
    fn check_consent(&self, purpose: Purpose, route: &Route, survey: &Survey) -> Result<()> {
        let outcome = if self.after.is_some() { "the move stopped" } else { "nothing was moved" };
        if !self.replace && !survey.check.taken.is_empty() {
            let remedy = match purpose {
                Purpose::Move => "choose another target, or add --replace",
                Purpose::Hide => {
                    "first hide the files of those names one by one, which numbers them"
                }
                Purpose::Unhide => "try again",
            };
            return Err(Error::conflict(format!(
                "{} would be replaced, so {outcome}; {remedy}",
                name_taken(survey)
            )));
        }
        // Naming one file and its destination is consent, as with a copy, unless that very file was made private.
        let needs_consent =
            route.is_folder() || survey.exposure.private.as_ref() == Some(&route.from);
        let Some(exposure) =
            survey.check.exposure.as_ref().filter(|_| needs_consent && !self.widen)
        else {
            return Ok(());
        };
        let private = survey.exposure.private.as_deref().map(|it| it.trim_end_matches('/'));
        let remedy = match private.and_then(|it| route.destination(&format!("{it}/"))) {
            _ if purpose == Purpose::Hide => "choose a private folder that is yours alone".into(),
            Some(folder) => format!(
                "have an owner run `althing private add {} NAME` first, or add --widen",
                shell_word(folder.trim_end_matches('/'))
            ),
            None => "choose another target, or add --widen".into(),
        };
        Err(Error::conflict(format!(
            "{}: others would see more at {}, so {outcome}: {exposure}; {remedy}",
            route.from, route.to
        )))
    }
}

fn name_taken(survey: &Survey) -> String {
    if let Some(path) = &survey.taken_by_value {
        return format!("{path}: holds a value that");
    }
    let taken = &survey.check.taken;
    let more = if taken.len() > NAMED_MAX { " and more" } else { "" };
    format!("{}{more}:", taken[..taken.len().min(NAMED_MAX)].join(", "))
}
