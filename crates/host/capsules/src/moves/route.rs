//! Maps the files of a move to their new paths.

use crate::{Capsules, FilePath, FolderPath, Selection, access, copy::Transfer, path};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A file or a folder, and its new path.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MoveRoute")]
pub struct Route {
    /// A file, or a folder with a trailing slash.
    pub from: String,
    /// The new path.
    pub to: String,
}

impl Route {
    /// Whether a folder is being moved.
    pub fn is_folder(&self) -> bool {
        self.from.ends_with('/')
    }

    /// The new path for `path`, or `None` if it stays.
    pub(crate) fn destination(&self, path: &str) -> Option<String> {
        let new = format!("{}{}", self.to, path.strip_prefix(&self.from)?);
        // A move into a subfolder must not pick up its own results.
        let has_arrived = self.leads_inward() && path.starts_with(&self.to);
        // The root has no folder marker.
        (!has_arrived && new != "/").then_some(new)
    }

    fn leads_inward(&self) -> bool {
        self.is_folder() && self.to.starts_with(&self.from)
    }

    /// Whether a file that has moved up to `new` would look like one that has yet to move.
    fn would_move_again(&self, new: &str) -> bool {
        self.is_folder() && !self.leads_inward() && new.starts_with(&self.from)
    }
}

/// Returns the folder `from` as the cursor `after` spells it. Once a folder is empty, its name resolves to a twin in
/// another Unicode form, which must not move too.
fn source_of(after: &str, from: &str) -> Result<String> {
    let depth = from.matches('/').count();
    let folder = String::from_iter(after.split_inclusive('/').take(depth));
    if path::composed(&folder) != path::composed(from) {
        return Err(Error::invalid("after: expected the `next` value of an earlier response"));
    }
    Ok(folder)
}

/// Consecutive files of a move.
pub(super) struct Page {
    pub(super) transfers: Vec<Transfer>,
    pub(super) next: Option<String>,
}

impl Capsules {
    /// Validates `route`, and gives both paths their stored spelling.
    pub(super) async fn resolve_route(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
        after: Option<&str>,
    ) -> Result<Route> {
        // An unset variable in a script must not select the root.
        if route.from.is_empty() || route.to.is_empty() {
            return Err(Error::invalid("from or to: is empty; use / for the root"));
        }
        let to = match route.is_folder() {
            true => FolderPath::new(&route.to).into(),
            false => path::rooted(&route.to),
        };
        let from = path::rooted(&route.from);
        let from = match after {
            Some(after) => source_of(after, &from)?,
            None => self.resolve(context, &from).await?,
        };
        let to = self.resolve(context, &to).await?;
        path::check_is_free(&from)?;
        path::check_is_for_capsules(&to)?;
        if from == to {
            return Err(Error::invalid(format!(
                "{from}: is already at this path; choose another path"
            )));
        }
        Ok(Route { from, to })
    }

    /// Like [`Self::transfers`], but fails unless the caller may move them all.
    pub(super) async fn moves(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
        after: Option<String>,
        limit: usize,
    ) -> Result<Page> {
        let page = self.transfers(context, route, after, limit).await?;
        // The listing has brought this node up to date.
        let context = Context { read: Freshness::Local, ..context.clone() };
        for Transfer { source, to } in &page.transfers {
            access::allow_preparing(&self.realm, &context, "delete", &source.path).await?;
            access::allow_preparing(&self.realm, &context, "put", to).await?;
        }
        Ok(page)
    }

    /// The next files of a move or a copy. Other people's private folders are not listed, so they stay.
    pub(super) async fn transfers(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
        after: Option<String>,
        limit: usize,
    ) -> Result<Page> {
        let mut page = Page { transfers: Vec::new(), next: None };
        let sources = if route.is_folder() {
            let prefix = route.from.clone();
            let selection = Selection { prefix, after, limit, ..Selection::default() };
            let listing = self.list(context, selection).await?;
            page.next = listing.next;
            listing.capsules.into()
        } else {
            vec![self.open(context, &route.from, false).await?]
        };
        let routed = sources.into_iter().filter_map(|it| Some((route.destination(&it.path)?, it)));
        let (paths, sources): (Vec<_>, Vec<_>) = routed.unzip();
        for (source, to) in sources.into_iter().zip(self.resolve_each(context, paths).await?) {
            let to = FilePath::parse(&to)?;
            if route.would_move_again(&to) {
                return Err(Error::invalid(format!(
                    "file {to}: lies among the sources, which would be replaced or moved twice; rename {} first",
                    route.from
                )));
            }
            page.transfers.push(Transfer { source, to });
        }
        Ok(page)
    }
}
