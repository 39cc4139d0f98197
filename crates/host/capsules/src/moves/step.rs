//! Moves a file, or the next files of a folder.

use super::{FileMove, MoveStep, Route, check::Survey, no_files, route::Page};
use crate::{
    Capsules, Change,
    copy::{Transfer, Verb},
};
use althing_media_kinds::MediaKind;
use althing_operations::{Context, text::shell_word};
use althing_protocol::{Error, Result, limits::TXN_OPS_MAX};
use althing_realm::Freshness;
use futures::FutureExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A file takes four writes or more: its old path, its new path, and two keys for its UUID.
const STEP_FILES_MAX: usize = TXN_OPS_MAX / 4;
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

/// The verb that a move serves.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Purpose {
    Move,
    Hide,
    Unhide,
}

/// The move of one file.
pub enum PlannedMove {
    /// Moves the file and its companions.
    Ready(Change),
    /// It has gone there along with its photo, and has this revision.
    Done(u64),
}

impl Capsules {
    /// Plans the move of one file for a route that has no way to ask for consent. It replaces what is at `to`, unless the
    /// caller adds a condition.
    ///
    /// # Errors
    /// `denied`; `not-found`; `conflict` if the file would be hidden, and a companion cannot follow.
    pub async fn plan_move(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        to: &str,
    ) -> Result<PlannedMove> {
        let file = self.begin_file(Purpose::Move, context, from, to).await?;
        match file.done_at().await? {
            Some(revision) => Ok(PlannedMove::Done(revision)),
            None => Ok(PlannedMove::Ready(file.plan().boxed().await?.change)),
        }
    }

    async fn begin_file(
        self: &Arc<Self>,
        purpose: Purpose,
        context: &Context,
        from: &str,
        to: &str,
    ) -> Result<FileMove> {
        self.trash.require_migration(from).await?;
        let mut file = self.begin_move(context, from, to).await?;
        file.is_return = purpose == Purpose::Unhide;
        file.wait_for_related_moves().boxed().await;
        Ok(file)
    }

    /// Runs the next step of a move.
    ///
    /// # Errors
    /// `conflict` if the move would replace or expose a file without the caller's consent. The first step checks all
    /// files, so such a move does not begin.
    pub async fn move_step(
        self: &Arc<Self>,
        context: &Context,
        input: &MoveInput,
    ) -> Result<MoveStep> {
        self.move_for(Purpose::Move, context, input).await
    }

    pub(super) async fn move_for(
        self: &Arc<Self>,
        purpose: Purpose,
        context: &Context,
        input: &MoveInput,
    ) -> Result<MoveStep> {
        // A stale read could miss a link or a private folder.
        let context = &Context { read: Freshness::Linearizable, ..context.clone() };
        let route = Route { from: input.from.clone(), to: input.to.clone() };
        let route = self.resolve_route(context, &route, input.after.as_deref()).await?;
        match route.is_folder() {
            true => self.move_folder(purpose, context, input, &route).boxed().await,
            false => self.move_file(purpose, context, input, &route).boxed().await,
        }
    }

    async fn move_file(
        self: &Arc<Self>,
        purpose: Purpose,
        context: &Context,
        input: &MoveInput,
        route: &Route,
    ) -> Result<MoveStep> {
        let file = self.begin_file(purpose, context, &route.from, &route.to).await?;
        let mut step = MoveStep::default();
        if file.done_at().await?.is_some() {
            return Ok(step);
        }
        let transfers =
            Arc::<[Transfer]>::from(self.moves(context, route, None, 1).await?.transfers);
        let survey = self.survey(context, Arc::clone(&transfers), Survey::default()).await?;
        input.check_consent(purpose, route, &survey)?;
        let all = file.plan().await?;
        transfers.iter().map(|it| &it.source).chain(&all.companions).for_each(|it| step.count(it));
        let change = all.change.expect(&route.to, (!input.replace).then_some(0));
        step.change = self.conclude(context, change, input.sign).await?;
        Ok(step)
    }

    async fn move_folder(
        self: &Arc<Self>,
        purpose: Purpose,
        context: &Context,
        input: &MoveInput,
        route: &Route,
    ) -> Result<MoveStep> {
        self.trash.require_migration(&route.from).await?;
        if input.after.is_none() {
            self.begin_folder(purpose, context, input, route).await?;
        }
        let Page { transfers, next } =
            self.moves(context, route, input.after.clone(), STEP_FILES_MAX).await?;
        if transfers.is_empty() {
            if next.is_none() {
                self.finish_folder(purpose, context, input, route).await?;
            }
            return Ok(MoveStep { next, ..MoveStep::default() });
        }
        let transfers = Arc::<[Transfer]>::from(transfers);
        let survey = self.survey(context, Arc::clone(&transfers), Survey::default()).await?;
        input.check_consent(purpose, route, &survey)?;
        let has_photos = transfers.iter().any(|it| MediaKind::of_name(&it.source.path).is_some());
        if survey.check.hides && has_photos {
            self.check_preview_caches(context, route).await?;
        }
        let (mut step, change) =
            self.transfer_page(context, route, &transfers, Verb::Move, input.replace).await?;
        let change = change.moving_folder(&route.from, &route.to);
        step.change = self.conclude(context, change, input.sign).await?;
        Ok(step)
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
        purpose: Purpose,
        context: &Context,
        input: &MoveInput,
        route: &Route,
    ) -> Result<()> {
        let has_versions = match purpose {
            Purpose::Hide => self.trash.hide_folder(context, route).await?,
            Purpose::Move | Purpose::Unhide => self.trash.carry(context, route).await?,
        };
        if !has_versions && input.after.is_none() {
            return Err(no_files(route.from.trim_end_matches('/')));
        }
        self.carry_schedules(context, route).await
    }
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
