//! Predicts what a move would replace and expose.

use super::{Audiences, Route, audience::Exposure, route::Page};
use crate::{
    Capsules, Rule, Selection,
    access::may,
    copy::Transfer,
    inherit::Heir,
    limits::{PAGE_ITEMS_MAX, PATHS_SHOWN_MAX},
    path,
};
use althing_operations::Context;
use althing_protocol::{Error, Hash, Result, limits::within};
use althing_realm::{Freshness, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::HashSet, sync::Arc};

/// What a move would do.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct MoveCheck {
    /// The number of files.
    pub files: u64,
    /// Their total size.
    pub bytes: u64,
    /// The first 100 new paths that exist already, or that two files would get.
    pub taken: Vec<String>,
    /// Whether a folder's new path has files already.
    pub merges: bool,
    /// Whether a file becomes private, or private to fewer readers.
    pub hides: bool,
    /// Why others would see more than they do now. Absent if nobody would.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exposure: Option<String>,
}

/// A check in progress.
#[derive(Default)]
pub(super) struct Survey {
    pub(super) check: MoveCheck,
    pub(super) exposure: Exposure,
    /// A taken path that file listings do not show, because it holds a plain value.
    pub(super) taken_by_value: Option<String>,
    /// The rules that the move itself will set, sorted by prefix.
    arriving: Vec<Rule>,
}

impl Capsules {
    /// Predicts the move of one folder, or of several files. Changes nothing.
    ///
    /// # Errors
    /// `denied` unless the caller may move every file; `invalid` for a bad route.
    pub async fn check_move(
        self: &Arc<Self>,
        context: &Context,
        routes: &[Route],
    ) -> Result<MoveCheck> {
        within("number of moves", routes.len(), 1..=PAGE_ITEMS_MAX)?;
        self.realm.view(context.read).await?;
        let context = &Context { read: Freshness::Local, ..context.clone() };
        if let [route] = routes {
            let route = self.resolve_route(context, route, None).await?;
            let policies = self.plan_policies(context, &route).await?.arriving;
            let check = self.survey_all(context, &route, &policies).await?.check;
            return Ok(MoveCheck { merges: self.merges(context, &route).await?, ..check });
        }
        if routes.iter().any(Route::is_folder) {
            return Err(Error::invalid("moves: has a folder among others; check it on its own"));
        }
        let mut transfers = Vec::new();
        for route in routes {
            let route = self.resolve_route(context, route, None).await?;
            transfers.extend(self.moves(context, &route, None, 1).await?.transfers);
        }
        Ok(self.survey(context, transfers.into(), Survey::default()).await?.check)
    }

    pub(super) async fn merges(self: &Arc<Self>, context: &Context, route: &Route) -> Result<bool> {
        if !route.is_folder() || !may(context, "list", &route.to) {
            return Ok(false);
        }
        let prefix = route.to.clone();
        let selection = Selection { prefix, limit: PAGE_ITEMS_MAX, ..Selection::default() };
        let present = self.list(context, selection).await?.capsules;
        Ok(present.iter().any(|found| !found.path.ends_with('/')))
    }

    /// Surveys every file of `route`, a page at a time.
    pub(super) async fn survey_all(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
        policies: &[Heir],
    ) -> Result<Survey> {
        let arriving = policies.iter().map(|heir| heir.rule.clone()).collect();
        let mut survey = Survey { arriving, ..Survey::default() };
        let mut names = HashSet::new();
        let mut after = None;
        loop {
            let Page { transfers, next } =
                self.moves(context, route, after, PAGE_ITEMS_MAX).await?;
            check_no_twins(&transfers, &mut names)?;
            survey = self.survey(context, transfers.into(), survey).await?;
            after = next;
            if after.is_none() {
                return Ok(survey);
            }
        }
    }

    /// Adds `transfers` to `survey`.
    pub(super) async fn survey(
        self: &Arc<Self>,
        context: &Context,
        transfers: Arc<[Transfer]>,
        mut survey: Survey,
    ) -> Result<Survey> {
        let context = context.clone();
        let surveyed = self.inspect(Freshness::Local, move |this, view| {
            let audiences = Audiences::of(&this.realm)?;
            audiences.compare(view, &transfers, &survey.arriving, &mut survey.exposure)?;
            let check = &mut survey.check;
            check.exposure = survey.exposure.describe(&this.link_keys(view)?);
            check.hides |= audiences.hides_any(&transfers);
            for Transfer { source, .. } in transfers.iter() {
                check.files += 1;
                check.bytes += source.record.size();
            }
            this.find_taken(view, &context, &transfers, &mut survey)?;
            Ok(survey)
        });
        surveyed.await
    }

    /// Blocks.
    fn find_taken(
        &self,
        view: &View,
        context: &Context,
        transfers: &[Transfer],
        survey: &mut Survey,
    ) -> Result<()> {
        let mut wanted = HashSet::new();
        for Transfer { to, .. } in transfers {
            // A folder marker has no content to lose. The transaction's condition guards what the caller cannot see.
            if to.is_folder_marker() || !may(context, "get", to) {
                continue;
            }
            let has_file = self.find(view, to)?.is_some();
            let has_value = !has_file && kv::revision(view, to)? > 0;
            if has_value {
                survey.taken_by_value = Some(to.to_string());
            }
            let is_taken = has_file || has_value || !wanted.insert(to);
            if is_taken && survey.check.taken.len() < PATHS_SHOWN_MAX {
                survey.check.taken.push(to.to_string());
            }
        }
        Ok(())
    }
}

/// Rejects two files whose paths differ only in their Unicode form, since they would get the same new path.
fn check_no_twins(transfers: &[Transfer], seen: &mut HashSet<Hash>) -> Result<()> {
    let paths = transfers.iter().map(|it| &it.source.path);
    for path in paths.filter(|path| !path.is_ascii() && !path.ends_with('/')) {
        if !seen.insert(Hash::of(path::composed(path).as_bytes())) {
            return Err(Error::conflict(format!(
                "file {path}: exists in two spellings, so nothing was moved; see `althing file twins`"
            )));
        }
    }
    Ok(())
}
