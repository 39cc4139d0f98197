//! The single log reader, and the buffer of recent updates that all watchers share.

use super::news::{News, NewsBatch, of_entries};
use super::watched::Watched;
use althing_context::{Followed, Follower};
use althing_operations::task::spawn;
use althing_realm::Realm;
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// The size of the update buffer, in bytes.
const KEPT_BYTES_MAX: usize = 16 << 20;
/// Maximum batch size in bytes. An entry's updates are never split.
const BATCH_BYTES_MAX: usize = 1 << 20;
const FOLLOWER: Follower = Follower { entries_max: 4_096, bytes_max: 4 << 20 };
/// The pause between reads of the log, so that many entries wake each watcher only once.
const PAUSE: Duration = Duration::from_millis(10);
/// Maximum number of watchers woken at once. A write passes through many tasks, each of which may be scheduled behind
/// all woken watchers.
const GROUP_WATCHERS_MAX: usize = 16;
/// The pause after waking a group, per watcher in it. With many watchers, batches become fewer and larger.
const PAUSE_PER_WATCHER: Duration = Duration::from_micros(50);
/// How often the idle reader checks whether any watchers remain.
const IDLE_CHECK: Duration = Duration::from_secs(5);

/// Recent updates, and the watchers that wait for more.
pub(crate) struct Hub {
    realm: Arc<Realm>,
    recent: Mutex<Recent>,
}

#[derive(Default)]
struct Recent {
    news: VecDeque<Arc<News>>,
    bytes: usize,
    /// The buffer has all updates from this entry up to, but not including, `next`.
    from: u64,
    next: u64,
    /// The batches sent since the last read of the log, by watch target and entry.
    told: HashMap<(Arc<Watched>, u64), Arc<NewsBatch>>,
    /// One channel per watcher group, carrying the next index to be read.
    groups: Vec<watch::Sender<u64>>,
    is_read: bool,
}

/// The result of looking up buffered updates from a given entry.
pub(super) enum Since {
    Here(Arc<NewsBatch>),
    /// No new updates yet.
    Nothing,
    /// The entry is older than the buffer.
    Before,
}

impl Hub {
    pub(crate) fn new(realm: Arc<Realm>) -> Arc<Self> {
        Arc::new(Self { realm, recent: Mutex::default() })
    }

    /// Subscribes a watcher to the index that is read next. The log is only read while such a receiver exists.
    pub(super) fn join(self: &Arc<Self>) -> watch::Receiver<u64> {
        let mut recent = self.recent.lock();
        if !std::mem::replace(&mut recent.is_read, true) {
            recent.reset(&self.realm);
            spawn(read(Arc::clone(self)));
        }
        recent.group().subscribe()
    }

    pub(super) fn since(&self, watched: &Arc<Watched>, next: u64) -> Since {
        self.recent.lock().since(watched, next)
    }

    /// Wakes the watchers one group at a time.
    async fn wake(&self) {
        for group in 0.. {
            let Some(watchers) = self.recent.lock().wake(group) else { return };
            sleep(PAUSE_PER_WATCHER * watchers).await;
        }
    }
}

impl Recent {
    /// Clears the buffer and resumes after the last applied entry. Watchers that are further behind get an error.
    fn reset(&mut self, realm: &Realm) {
        let next = *realm.applied().borrow() + 1;
        let groups = std::mem::take(&mut self.groups);
        *self = Self { from: next, next, groups, is_read: self.is_read, ..Self::default() };
    }

    /// Adds the updates of the entries before `next`, evicting the oldest to make room.
    fn take(&mut self, news: Vec<Arc<News>>, next: u64) {
        self.bytes += news.iter().map(|news| news.weight()).sum::<usize>();
        self.news.extend(news);
        self.next = next;
        self.told.clear();
        while self.bytes > althing_operations::memory::share(KEPT_BYTES_MAX)
            && let Some(oldest) = self.news.pop_front()
        {
            self.bytes -= oldest.weight();
            self.from = oldest.index + 1;
        }
    }

    /// Finds or creates a group with a free slot.
    fn group(&mut self) -> &watch::Sender<u64> {
        let has_room = |group: &watch::Sender<_>| group.receiver_count() < GROUP_WATCHERS_MAX;
        let place = self.groups.iter().position(has_room).unwrap_or_else(|| {
            self.groups.push(watch::Sender::new(self.next));
            self.groups.len() - 1
        });
        &self.groups[place]
    }

    /// Wakes the watchers of a group, if it exists. Returns their number.
    fn wake(&self, group: usize) -> Option<u32> {
        let group = self.groups.get(group)?;
        group.send_replace(self.next);
        u32::try_from(group.receiver_count()).ok()
    }

    /// Whether the reader should exit. The next watcher starts a new one, so only this function may clear `is_read`.
    fn should_exit(&mut self) -> bool {
        self.is_read = self.groups.iter().any(|group| group.receiver_count() > 0);
        !self.is_read
    }

    fn since(&mut self, watched: &Arc<Watched>, next: u64) -> Since {
        if next >= self.next {
            return Since::Nothing;
        }
        if next < self.from {
            return Since::Before;
        }
        let news = &self.news;
        let end = self.next;
        let told = self.told.entry((Arc::clone(watched), next));
        Since::Here(Arc::clone(told.or_insert_with(|| choose(news, watched, next, end))))
    }
}

/// Selects the matching updates from entry `next` on, up to `end` or the batch limit.
fn choose(news: &VecDeque<Arc<News>>, watched: &Watched, next: u64, end: u64) -> Arc<NewsBatch> {
    let first = news.partition_point(|news| news.index < next);
    let mut chosen = Vec::new();
    let mut bytes = 0;
    for news in news.range(first..).filter(|news| watched.has(&news.what)) {
        let is_full = bytes >= BATCH_BYTES_MAX;
        if is_full && chosen.last().is_some_and(|last: &Arc<News>| last.index < news.index) {
            return NewsBatch::new(chosen, news.index);
        }
        bytes += news.weight();
        chosen.push(Arc::clone(news));
    }
    NewsBatch::new(chosen, end)
}

/// Reads the log as long as there are watchers.
async fn read(hub: Arc<Hub>) {
    let mut applied = hub.realm.applied();
    while !hub.recent.lock().should_exit() {
        let next = hub.recent.lock().next;
        let news = async { applied.wait_for(|applied| *applied >= next).await.map(drop) };
        match timeout(IDLE_CHECK, news).await {
            Err(_) => {
                hub.recent.lock().told.clear();
                continue;
            }
            Ok(Err(_)) => return,
            Ok(Ok(())) => {}
        }
        match FOLLOWER
            .follow(&hub.realm, next, u64::MAX, |entries| ready(of_entries(&entries)))
            .await
        {
            Ok(Followed::Entries(last, news)) => {
                hub.recent.lock().take(news, last + 1);
                let is_all = last >= *applied.borrow();
                hub.wake().await;
                if is_all {
                    sleep(PAUSE).await;
                }
            }
            Ok(Followed::Cut(error)) => {
                tracing::warn!(%error, "the log was cut before watchers were notified");
                hub.recent.lock().reset(&hub.realm);
                hub.wake().await;
            }
            Err(error) => {
                // Only log the error. Each watcher detects a stopped realm itself.
                tracing::warn!(%error, "following the log for watchers failed");
                sleep(IDLE_CHECK).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::news::What;
    use althing_realm::ChangedKey;

    fn changes(index: u64, values: &[usize]) -> Vec<Arc<News>> {
        let change = |bytes: &usize| ChangedKey {
            key: b"/a".to_vec(),
            value: Some(vec![0; *bytes]),
            author: Default::default(),
        };
        let changes = (0..).zip(values.iter().map(change));
        changes.map(|(position, change)| News::new(index, position, What::Change(change))).collect()
    }

    fn told(recent: &mut Recent, watched: &Arc<Watched>, next: u64) -> Arc<NewsBatch> {
        match recent.since(watched, next) {
            Since::Here(told) => told,
            Since::Nothing => panic!("nothing since {next}"),
            Since::Before => panic!("{next} is forgotten"),
        }
    }

    #[test]
    fn watchers_of_one_target_share_batches_of_whole_entries() {
        let one = Watched::Prefix(b"/".to_vec());
        let other = Watched::Prefix(b"/".to_vec());
        let one = Arc::new(one);
        let other = Arc::new(other);
        let mut recent = Recent { from: 5, next: 5, ..Recent::default() };
        assert!(matches!(recent.since(&one, 5), Since::Nothing));
        recent.take(changes(5, &[BATCH_BYTES_MAX, 1]), 6);
        recent.take(changes(7, &[1]), 9);
        let first = told(&mut recent, &one, 5);
        assert!(Arc::ptr_eq(&first, &told(&mut recent, &other, 5)));
        assert_eq!((first.news.len(), first.next), (2, 7), "the whole entry, and no more");
        let rest = told(&mut recent, &one, first.next);
        assert_eq!((rest.news.len(), rest.next), (1, 9));
    }

    #[test]
    fn a_full_buffer_evicts_whole_entries() {
        let watched = Arc::new(Watched::Key(b"/a".to_vec()));
        let mut recent = Recent { from: 1, next: 1, ..Recent::default() };
        recent.take(changes(1, &[1, 1]), 2);
        recent.take(changes(2, &[1]), 3);
        recent.take(changes(3, &[KEPT_BYTES_MAX / 3 - 250]), 4);
        assert!(recent.bytes <= KEPT_BYTES_MAX);
        assert!(matches!(recent.since(&watched, 1), Since::Before), "one of its changes is gone");
        assert_eq!(told(&mut recent, &watched, 2).news.len(), 2);
    }

    #[test]
    fn watchers_are_woken_in_groups() {
        let mut recent = Recent::default();
        let mut watchers: Vec<_> =
            (0..=GROUP_WATCHERS_MAX).map(|_| recent.group().subscribe()).collect();
        recent.next = 8;
        assert_eq!(recent.wake(0), u32::try_from(GROUP_WATCHERS_MAX).ok());
        assert_eq!((*watchers[0].borrow(), *watchers[GROUP_WATCHERS_MAX].borrow()), (8, 0));
        assert_eq!((recent.wake(1), recent.wake(2)), (Some(1), None));
        watchers.swap_remove(0);
        assert_eq!(
            recent.group().receiver_count(),
            GROUP_WATCHERS_MAX - 1,
            "its place is taken again"
        );
    }
}
