//! Reads pages of the log for the queues of a node. Only the supervisor calls this, one page at a time.

use crate::{
    Extensions,
    letter::{Interests, letters},
    queue::{Page, Queue},
};
use althing_context::{Followed, Follower};
use althing_protocol::Result;
use althing_realm::{ChangedKey, Freshness, LogEntry, View, all_changes};
use std::sync::Arc;

const FOLLOWER: Follower = Follower { entries_max: 256, bytes_max: 1 << 20 };

/// A queue, and its interests during one read.
type Consumer = (Arc<Queue>, Arc<Interests>);

impl Extensions {
    /// Reads from entry `first` up to at most `last`, and fills each queue positioned in that range. `inspect` sees all
    /// the changes first, and may block. Returns the number of consumers woken.
    pub(crate) async fn read_page(
        self: &Arc<Self>,
        first: u64,
        last: u64,
        inspect: impl FnOnce(&Arc<Self>, &View, &[Vec<ChangedKey>]) -> Result<()> + Send + 'static,
    ) -> Result<Followed<u32>> {
        let this = Arc::clone(self);
        let fill = move |view: &View, entries: &[LogEntry]| {
            let last = entries.last().map_or(last, |entry| entry.index);
            let changes = entries.iter().map(all_changes).collect::<Result<Vec<_>>>()?;
            inspect(&this, view, &changes)?;
            // The page has only these consumers' events, so no other queue may use it.
            let mut consumers = this.consumers(last);
            consumers
                .retain(|(queue, _)| queue.wants().is_some_and(|at| (first..=last).contains(&at)));
            if consumers.is_empty() {
                return Ok(0);
            }
            let wanted: Vec<_> =
                consumers.iter().map(|(_, interests)| Arc::clone(interests)).collect();
            let mut page = Page { entries: first..=last, letters: Vec::new() };
            for (entry, changes) in entries.iter().zip(changes) {
                page.letters.extend(letters(&this.capsules, view, entry, changes, &wanted)?);
            }
            let woken = consumers.iter().map(|(queue, interests)| queue.offer(&page, interests));
            Ok(woken.map(u32::from).sum())
        };
        let look = |entries: Vec<_>| {
            self.capsules.inspect(Freshness::Local, move |_, view| fill(view, &entries))
        };
        FOLLOWER.follow(self.realm(), first, last, look).await
    }

    /// The queues that currently accept events. A queue without interests skips to the entry `position`.
    fn consumers(&self, position: u64) -> Vec<Consumer> {
        let living = self.queues.living().into_iter();
        let mut all: Vec<_> =
            living.filter_map(|queue| queue.listening().map(|it| (queue, it))).collect();
        all.extract_if(.., |(_, interests)| interests.is_empty())
            .for_each(|(queue, _)| queue.skip(position));
        all
    }

    /// Refills queues that lag behind `position` and have capacity. Returns whether there were any.
    ///
    /// Reading for the queue furthest behind also serves the others as it reaches them. The queue furthest ahead gets a
    /// read too, so that it does not wait for their backlog.
    pub(crate) async fn catch_up(self: &Arc<Self>, position: u64) -> Result<bool> {
        let behind = || {
            let roomy = self.consumers(position).into_iter().filter(|(queue, _)| queue.is_roomy());
            roomy.filter_map(|(queue, _)| queue.wants()).filter(|at| *at <= position)
        };
        let Some(hindmost) = behind().min() else { return Ok(false) };
        self.read_again(hindmost, position).await?;
        if let Some(foremost) = behind().max() {
            self.read_again(foremost, position).await?;
        }
        Ok(true)
    }

    async fn read_again(self: &Arc<Self>, first: u64, position: u64) -> Result<()> {
        if let Followed::Entries(..) = self.read_page(first, position, |_, _, _| Ok(())).await? {
            return Ok(());
        }
        let kept = self.realm().first_kept()?;
        for (queue, interests) in self.consumers(position) {
            if queue.wants() == Some(first) {
                // A resync makes up for missed changes but not for published events or readings, so their subscribers
                // resume at the oldest retained entry.
                let goes_on =
                    first < kept && !(interests.topics.is_empty() && interests.readings.is_empty());
                queue.lose(if goes_on { kept - 1 } else { position });
            }
        }
        Ok(())
    }
}
