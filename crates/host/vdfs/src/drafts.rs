//! Hands what was attached to a temporary file on to the document whose content it becomes.

use crate::{
    Tree,
    entry::{Loaded, SIDECARS},
    limits::SIDECARS_MAX,
};
use althing_capsules::{Change, attached, moves::Route};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};

impl Tree {
    /// The change that adds the sidecars and metadata of a route's source to the entry at its destination. Where both
    /// use a name, the source wins, since it describes the new content.
    ///
    /// # Errors
    /// `conflict` or `invalid` if one entry cannot hold them all.
    pub async fn merge_draft(&self, route: Route) -> Result<Change> {
        let merged = self.capsules.inspect(Freshness::Linearizable, move |capsules, view| {
            let Route { from, to } = &route;
            let Some(draft) = Loaded::at(capsules, view, from)? else { return Ok(None) };
            let Some(mut document) = Loaded::at(capsules, view, to)? else { return Ok(None) };
            let added = sidecars(view, &draft)?;
            if added.is_empty() && draft.head.metadata.is_empty() {
                return Ok(None);
            }
            let kept = sidecars(view, &document)?.iter().filter(|it| !added.contains(it)).count();
            if kept + added.len() > SIDECARS_MAX {
                return Err(Error::conflict(format!(
                    "entry {to}: with those of {from}, it would have over {SIDECARS_MAX} sidecars; delete some"
                )));
            }
            let copies = capsules.copy_attached(view, from, to, added)?;
            let change = copies.and(draft.guard()).and(document.guard());
            for (namespace, fields) in draft.head.metadata {
                document.head.metadata.entry(namespace).or_default().extend(fields);
            }
            Ok(Some((change, document)))
        });
        let Some((change, document)) = merged.await? else { return Ok(Change::default()) };
        Ok(change.and(document.head.write(&self.capsules, &document.path).await?))
    }
}

/// The attached names of an entry's sidecars, and of its words, which take the room of one. Blocks.
fn sidecars(view: &View, entry: &Loaded) -> Result<Vec<String>> {
    let mut names = attached::names(view, &entry.path, entry.content.create)?;
    names.retain(|name| name.starts_with(SIDECARS) || name == attached::WORDS);
    Ok(names)
}
