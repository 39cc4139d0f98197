//! Takes a folder's policies and snapshot schedules along.
//!
//! Only owners may write those, so nobody else moves a folder that has any. A policy also stays at the old path: it guards
//! the versions that remain there, and whatever a scanner or a phone still sends there.

use super::{MoveInput, Route};
use crate::{
    Capsules, Change, FolderPath, Rule,
    access::may,
    inherit::{Heir, Modules, heirs},
    mount,
    path::{self, RESERVED},
    trash::SnapshotSchedule,
};
use althing_context::json;
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use std::{collections::BTreeMap, sync::Arc};

/// The new prefix of a setting at `prefix`, or `None` if it stays.
fn new_prefix(context: &Context, route: &Route, prefix: &str) -> Option<String> {
    let folder = FolderPath::new(prefix);
    // The root's settings are those of the house, and other people's private folders do not move.
    let is_moved = prefix != "/" && may(context, "list", &folder);
    let new = route.destination(&folder).filter(|_| is_moved)?;
    Some(new.trim_end_matches('/').to_owned())
}

/// What becomes of the policies of a moving folder.
#[derive(Default)]
pub(super) struct PolicyPlan {
    /// The rules to set. They replace none, and do not reach files that are at the new path already.
    pub(super) arriving: Vec<Heir>,
    /// The old prefix of a policy that cannot go along, and whose files would get other settings.
    lost: Option<String>,
}

fn may_carry(context: &Context) -> bool {
    may(context, "put", RESERVED)
}

impl Capsules {
    /// A folder that is hidden takes nothing along, since its settings would tell the owners its new path. Blocks.
    fn takes_settings(&self, view: &View, route: &Route) -> Result<bool> {
        Ok(route.is_folder()
            && !self.would_hide(&route.from, &route.to)?
            && !mount::is_mounted(view, &route.from)?
            && !mount::is_mounted(view, &route.to)?)
    }

    pub(super) async fn plan_policies(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
    ) -> Result<PolicyPlan> {
        let is_merge = self.merges(context, route).await?;
        let (context, route) = (context.clone(), route.clone());
        let planned = self.inspect(Freshness::Local, move |this, view| {
            let mut plan = PolicyPlan::default();
            if !this.takes_settings(view, &route)? {
                return Ok(plan);
            }
            let mut rules = BTreeMap::new();
            for (old, rule) in Rule::within(view, &path::prefix(&route.from)?, |_| true)? {
                let Some(new) = new_prefix(&context, &route, &old) else { continue };
                let present = Rule::nearest(view, &new)?;
                if !is_merge && present.prefix != new {
                    rules.insert(new, rule);
                } else if !rule.under(&present).is_ok_and(|it| it.policy == present.policy) {
                    plan.lost = Some(old);
                }
            }
            if !rules.is_empty() {
                let to = path::prefix(&route.to)?;
                rules.extend(Rule::within(view, &to, |_| true)?);
                plan.arriving = heirs(view, &Rule::above(view, &to)?, rules)?;
            }
            Ok(plan)
        });
        planned.await
    }

    /// Sets the arriving policies before the first file moves.
    ///
    /// # Errors
    /// `conflict` if the caller cannot take the folder's settings along, or a policy would be lost without consent.
    pub(super) async fn carry_policies(
        self: &Arc<Self>,
        context: &Context,
        input: &MoveInput,
        route: &Route,
        PolicyPlan { arriving, lost }: PolicyPlan,
    ) -> Result<()> {
        if arriving.is_empty()
            && lost.is_none()
            && self.plan_schedules(context, route).await?.is_empty()
        {
            return Ok(());
        }
        if input.sign || !may_carry(context) {
            let remedy =
                if input.sign { "move it without --key" } else { "ask an owner to move it" };
            return Err(Error::conflict(format!(
                "{}: would lose its policy or its snapshot schedule, so nothing was moved; {remedy}",
                route.from
            )));
        }
        if let Some(prefix) = lost.filter(|_| !input.widen) {
            return Err(Error::conflict(format!(
                "{prefix}: would lose its policy, because {} has files or a policy already, so nothing was moved; choose \
                 a new name, set the same policy there, or add --widen",
                route.to
            )));
        }
        let (_, keys) = self.keyring.provide().await?;
        let change = self.store_heirs(&keys, arriving, &Modules::new()).await?;
        self.conclude(context, change, false).await.map(drop)
    }

    /// Call this after the last file, or the first snapshot at the new path would lack some.
    pub(super) async fn carry_schedules(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
    ) -> Result<()> {
        if !may_carry(context) {
            return Ok(());
        }
        let change = self.plan_schedules(context, route).await?;
        self.conclude(context, change, false).await.map(drop)
    }

    async fn plan_schedules(self: &Arc<Self>, context: &Context, route: &Route) -> Result<Change> {
        let (context, route) = (context.clone(), route.clone());
        let planned = self.inspect(Freshness::Local, move |this, view| {
            let mut change = Change::default();
            if !this.takes_settings(view, &route)? {
                return Ok(change);
            }
            let all = SnapshotSchedule::all(view)?;
            for old in &all {
                let Some(folder) = new_prefix(&context, &route, &old.folder) else { continue };
                if all.iter().any(|it| it.folder == folder) {
                    continue;
                }
                // Files that stay behind, like other people's private ones, keep their snapshots.
                if this.records.index().under(&old.folder).next().is_none() {
                    change = change.delete(&SnapshotSchedule::key(&old.folder));
                }
                let key = SnapshotSchedule::key(&folder);
                change =
                    change.put(&key, json::encode(&SnapshotSchedule { folder, ..old.clone() }));
            }
            Ok(change)
        });
        planned.await
    }
}
