//! Marks a move as complete, on the leader, once every target member has verified its parts.

use super::Reviewer;
use crate::{
    maintenance::{
        LayoutOverride,
        known::{Known, PAGE_CAPSULES},
    },
    records::Records,
};
use althing_chunks::wire::Question;
use althing_protocol::Result;
use althing_realm::Freshness;
use futures::FutureExt;
use std::{collections::HashSet, sync::Arc};
use uuid::Uuid;

impl Reviewer {
    /// Completes finished moves until a page has none. The next round resumes after it, so stuck moves cannot starve
    /// others.
    pub(super) async fn settle(&self) -> Result<()> {
        while self.records.realm.leads() {
            let after = self.settled_up_to.lock().take();
            let tickets = self.records.index().census.moving.page(after, PAGE_CAPSULES);
            *self.settled_up_to.lock() = tickets.get(PAGE_CAPSULES - 1).map(|last| last.id);
            let ids: Vec<_> = tickets.iter().map(|ticket| ticket.id).collect();
            if ids.is_empty() || !self.settle_page(ids).await? {
                break;
            }
        }
        Ok(())
    }

    /// Completes the finished moves among `ids`, and returns whether there were any.
    async fn settle_page(&self, ids: Vec<Uuid>) -> Result<bool> {
        let mut all = Known::read(&self.records, ids.clone()).await?;
        all.retain(|known| known.row.moving_from.is_some() && !known.records.is_empty());
        let Some(index) = all.first().map(|known| known.index) else { return Ok(false) };
        let targets: HashSet<_> =
            all.iter().flat_map(|known| known.layout.members.clone()).collect();
        let own = complete(&self.records, index, ids.clone()).boxed();
        let question = Question::Complete { index, ids };
        let complete = self.store.ask_each(Vec::from_iter(targets), question, own).await;
        all.retain(|Known { id, layout, .. }| {
            let has = |member| matches!(complete.get(member), Some(Ok(ids)) if ids.contains(id));
            !layout.members.is_empty() && layout.members.iter().all(has)
        });
        let settle =
            |it: &Known| it.replace_row(&LayoutOverride { moving_from: None, ..it.row.clone() });
        let changes = all.iter().map(settle).collect::<Result<_>>()?;
        self.write_rows(changes).await.map(|()| !all.is_empty())
    }
}

/// Returns the `ids` that this node has fully stored, according to the layouts at log entry `index` or later.
pub(crate) async fn complete(
    records: &Arc<Records>,
    index: u64,
    mut ids: Vec<Uuid>,
) -> Result<Vec<Uuid>> {
    records.catch_up(Freshness::AtLeast(index)).await?;
    let census = &records.index().census;
    ids.retain(|id| census.is_complete(*id));
    Ok(ids)
}
