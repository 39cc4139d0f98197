//! In an ordinary move, a photo takes along the files that are its alone, since other programs look for them by its
//! name. One that cannot follow stays, and does not stop the move.

use super::{
    Accompanied, Audiences, CompanionFinder, FileMove, Route, Turn, copies::may_write, fit_together,
};
use crate::{Change, FolderPath, access::may};
use althing_media_kinds::MediaKind;
use althing_protocol::Result;
use althing_realm::Freshness;

impl FileMove {
    /// Keeps the caller's parallel moves of a photo and of its companions apart. Other moves do not wait.
    pub(super) async fn wait_for_related_moves(&mut self) {
        let Some(finder) = self.capsules.finder().filter(|_| self.turn.is_none()) else { return };
        let route = &self.route;
        let turn = self.capsules.hiding.turn_of(self.context.caller.key);
        if finder.photo_of(&route.from).is_some() {
            self.turn = Some(Turn::Shared { _held: turn.read_owned().await });
        } else if self.own_routes(&*finder, route).await.is_ok_and(|it| !it.is_empty()) {
            self.turn = Some(Turn::Alone { _held: turn.write_owned().await });
        }
    }

    /// Builds the whole move, which keeps the caller's turn. A photo takes its own files along, or all of its companions if
    /// it is being hidden.
    pub(super) async fn plan(self) -> Result<Accompanied> {
        let Self { capsules, context, route, .. } = &self;
        let change = capsules.rename(context, &route.from, &route.to).await?;
        let mut all = self.with_followers(change).await?;
        all.change.turns.extend(self.turn);
        Ok(all)
    }

    async fn with_followers(&self, change: Change) -> Result<Accompanied> {
        let Self { capsules, route: photo, .. } = self;
        let mut all = self.with_companions(change).await?;
        let Some(finder) = capsules.finder() else { return Ok(all) };
        if !capsules.would_hide(&photo.from, &photo.to)?
            && let Err(error) = self.add_followers(&*finder, photo, &mut all).await
        {
            tracing::warn!(kind = %error.kind, "a moved photo's companions could not be looked up");
        }
        Ok(all)
    }

    async fn own_routes(&self, finder: &dyn CompanionFinder, photo: &Route) -> Result<Vec<Route>> {
        // An editor gives a photo a temporary name while it saves the new content under the old one.
        if MediaKind::of_name(&photo.from).is_none() || MediaKind::of_name(&photo.to).is_none() {
            return Ok(Vec::new());
        }
        if !self.is_return {
            return finder.own_routes(photo).await;
        }
        // A companion that lies elsewhere was hidden by another step, which this one does not undo.
        let beside = FolderPath::new(photo.from.rsplit_once('/').map_or("", |(folder, _)| folder));
        let mut routes = finder.routes(&self.context, photo).await?;
        routes.retain(|route| beside.contains(&route.from));
        Ok(routes)
    }

    async fn add_followers(
        &self,
        finder: &dyn CompanionFinder,
        photo: &Route,
        all: &mut Accompanied,
    ) -> Result<()> {
        let Self { capsules, context, .. } = self;
        let routes = self.own_routes(finder, photo).await?;
        if routes.is_empty() {
            return Ok(());
        }
        let audiences =
            capsules.inspect(Freshness::Local, |this, _| Audiences::of(&this.realm)).await?;
        for Route { from, to } in routes {
            let route = Route { from, to: capsules.resolve(context, &to).await? };
            let Route { from, to } = &route;
            let is_allowed = may(context, "get", from)
                && may_write(context, "delete", from)
                && may_write(context, "put", to);
            // `a.xmp` keeps its name when `a.jpeg` becomes `a.jpg`.
            if from == to || !is_allowed || audiences.exposes_more(&route, photo) {
                continue;
            }
            let Some(file) = capsules.records.fetch(context.read, from).await? else { continue };
            let Ok(moved) = self.move_companion(&file, to, &all.change).await else {
                continue;
            };
            if !fit_together(&all.change, &moved) {
                break;
            }
            all.change = std::mem::take(&mut all.change).and(moved);
            all.companions.push(file);
        }
        Ok(())
    }
}
