//! Collects and debounces file system events.

use super::guard;
use althing_protocol::{Error, Result};
use notify::{
    Config, Event, EventKind, RecommendedWatcher, RecursiveMode, Watcher as _,
    event::{AccessKind, AccessMode, ModifyKind},
};
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::{
    sync::Notify,
    time::{Instant, timeout, timeout_at},
};

/// Debounce interval.
const DEBOUNCE: Duration = Duration::from_millis(200);
/// Maximum delay while events keep arriving.
const WAIT_MAX: Duration = Duration::from_secs(2);
/// Above this many changed paths, a full rescan is cheaper.
const PATHS_MAX: usize = 1_024;
/// How often to check that the root is still the watched folder.
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// How often to restart the watch and rescan everything, because network shares send no events.
const RESCAN_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// How much of a path to rescan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    /// The file or directory itself.
    Alone,
    /// The whole subtree.
    Below,
}

/// The paths that may have changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Touched {
    /// These paths.
    Paths(BTreeMap<PathBuf, Reach>),
    /// Unknown, so everything must be rescanned.
    Everything,
}

impl Default for Touched {
    fn default() -> Self {
        Self::Paths(BTreeMap::new())
    }
}

impl Touched {
    fn is_empty(&self) -> bool {
        matches!(self, Self::Paths(paths) if paths.is_empty())
    }

    fn add(&mut self, path: PathBuf, reach: Reach) {
        let Self::Paths(paths) = self else { return };
        let known = paths.entry(path).or_insert(reach);
        *known = reach.max(*known);
        if paths.len() > PATHS_MAX {
            *self = Self::Everything;
        }
    }

    /// Records the paths in `event`, ignoring those under `without`.
    fn note(&mut self, event: &Event, without: Option<&Path>) {
        if event.need_rescan() {
            *self = Self::Everything;
            return;
        }
        let reach = match event.kind {
            EventKind::Access(AccessKind::Close(AccessMode::Write)) => Reach::Alone,
            // Ignore reads, which change nothing and are also triggered by our own scans.
            EventKind::Access(_) => return,
            EventKind::Modify(ModifyKind::Data(_) | ModifyKind::Metadata(_)) => Reach::Alone,
            _ => Reach::Below,
        };
        for path in &event.paths {
            if without.is_some_and(|without| path.starts_with(without)) {
                continue;
            }
            // Creating or removing a file also changes its directory.
            if let (Reach::Below, Some(parent)) = (reach, path.parent()) {
                self.add(parent.to_owned(), Reach::Alone);
            }
            self.add(path.clone(), reach);
        }
    }

    /// Drops paths outside `root`, and paths under another one that is walked anyway.
    pub(crate) fn within(self, root: &Path) -> Self {
        let Self::Paths(mut paths) = self else { return Self::Everything };
        let mut walked: Option<PathBuf> = None;
        // Paths sort by component, so descendants directly follow their ancestor.
        paths.retain(|path, reach| {
            let covered = walked.as_ref().is_some_and(|above| path.starts_with(above));
            let stays = !covered && path.starts_with(root);
            if stays && *reach == Reach::Below {
                walked = Some(path.clone());
            }
            stays
        });
        Self::Paths(paths)
    }
}

/// Watches a directory tree.
pub struct Watch {
    root: PathBuf,
    without: Option<PathBuf>,
    shared: Arc<Shared>,
    /// Watches until it is dropped.
    watcher: Option<RecommendedWatcher>,
    watched: RootIdentity,
    begun: Instant,
}

/// Detects when the root path refers to a different folder, because OS watches follow folders rather than paths.
#[derive(PartialEq)]
struct RootIdentity {
    root: Option<String>,
    /// The mount table's lines for the root and the folders under it.
    mounts: Vec<String>,
}

impl RootIdentity {
    fn of(root: &Path) -> Self {
        let table = fs::read("/proc/self/mountinfo").unwrap_or_default();
        let table = String::from_utf8_lossy(&table);
        let name = root.to_string_lossy();
        let name = name.replace(' ', r"\040");
        let mounts = table.lines().filter(|line| line.contains(&name)).map(str::to_owned).collect();
        Self { root: guard::identity(root), mounts }
    }
}

#[derive(Default)]
struct Shared {
    touched: Mutex<Touched>,
    news: Notify,
}

impl Watch {
    /// Starts watching `root`, excluding `without`.
    ///
    /// # Errors
    /// `exhausted` if the system's watch limit is reached; `unavailable` if watching fails otherwise.
    pub fn start(root: &Path, without: Option<PathBuf>) -> Result<Self> {
        let shared = Arc::new(Shared::default());
        let noted = Arc::clone(&shared);
        let ignored = without.clone();
        let watched = RootIdentity::of(root);
        let note = move |event: notify::Result<Event>| {
            match event {
                Ok(event) => noted.touched.lock().note(&event, ignored.as_deref()),
                Err(e) => {
                    tracing::warn!("watching the directory: {e}; reading all of it again");
                    *noted.touched.lock() = Touched::Everything;
                }
            }
            noted.news.notify_one();
        };
        let config = Config::default().with_follow_symlinks(false);
        let mut watcher = RecommendedWatcher::new(note, config).map_err(|e| refused(root, &e))?;
        watcher.watch(root, RecursiveMode::Recursive).map_err(|e| refused(root, &e))?;
        let root = root.to_owned();
        let watcher = Some(watcher);
        Ok(Self { root, without, shared, watcher, watched, begun: Instant::now() })
    }

    /// Waits for the next change. If events may have been missed, restarts the watch and reports everything.
    pub async fn next(&mut self) -> Result<Touched> {
        loop {
            let touched = timeout(POLL_INTERVAL, self.touched()).await.unwrap_or_default();
            let is_root_touched = matches!(&touched, Touched::Paths(paths) if paths.get(&self.root) == Some(&Reach::Below));
            if is_root_touched
                || self.begun.elapsed() > RESCAN_INTERVAL
                || self.watched != RootIdentity::of(&self.root)
            {
                // Two watchers at once could exceed the system's limit.
                drop(self.watcher.take());
                // If the root is missing, the next pass reports it.
                if self.root.is_dir() {
                    *self = Self::start(&self.root, self.without.take())?;
                }
                return Ok(Touched::Everything);
            }
            if !touched.is_empty() {
                return Ok(touched);
            }
        }
    }

    /// Waits for an event, then debounces.
    async fn touched(&self) -> Touched {
        loop {
            while self.shared.touched.lock().is_empty() {
                self.shared.news.notified().await;
            }
            let end = Instant::now() + WAIT_MAX;
            let quiet =
                async { while timeout(DEBOUNCE, self.shared.news.notified()).await.is_ok() {} };
            // Continue either way, whether events stopped or the deadline passed.
            let _ = timeout_at(end, quiet).await;
            let touched = std::mem::take(&mut *self.shared.touched.lock()).within(&self.root);
            if !touched.is_empty() {
                return touched;
            }
        }
    }
}

fn refused(root: &Path, error: &notify::Error) -> Error {
    let root = root.display();
    match error.kind {
        notify::ErrorKind::MaxFilesWatch => Error::exhausted(format!(
            "{root}: has more directories than the system can watch; raise fs.inotify.max_user_watches"
        )),
        _ => Error::unavailable(format!("{root}: cannot be watched: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use notify::event::{CreateKind, DataChange, Flag, RemoveKind, RenameMode};

    fn touched(kind: EventKind, path: &str) -> Touched {
        let mut touched = Touched::default();
        touched.note(&Event::new(kind).add_path(path.into()), Some(Path::new("/t/data")));
        touched
    }

    fn paths(list: &[(&str, Reach)]) -> Touched {
        Touched::Paths(list.iter().map(|(path, reach)| (path.into(), *reach)).collect())
    }

    #[test]
    fn events_determine_the_paths_to_rescan() {
        use Reach::{Alone, Below};
        let data = EventKind::Modify(ModifyKind::Data(DataChange::Any));
        assert_eq!(touched(data, "/t/a"), paths(&[("/t/a", Alone)]));
        for kind in [
            EventKind::Create(CreateKind::Folder),
            EventKind::Remove(RemoveKind::Any),
            EventKind::Modify(ModifyKind::Name(RenameMode::To)),
        ] {
            assert_eq!(touched(kind, "/t/a"), paths(&[("/t", Alone), ("/t/a", Below)]));
        }
        let open = EventKind::Access(AccessKind::Open(AccessMode::Any));
        assert!(touched(open, "/t/a").is_empty());
        assert!(touched(data, "/t/data/realm/state.redb").is_empty());
        let lost = Event::new(EventKind::Other).set_flag(Flag::Rescan);
        let mut touched = paths(&[("/t/a", Alone)]);
        touched.note(&lost, None);
        assert_eq!(touched, Touched::Everything);
    }

    #[test]
    fn paths_under_a_rescanned_directory_are_dropped() {
        use Reach::{Alone, Below};
        let all = paths(&[
            ("/", Alone),
            ("/t", Alone),
            ("/t/a", Below),
            ("/t/a/b", Below),
            ("/t/a.b", Alone),
            ("/u", Below),
        ]);
        let expected = paths(&[("/t", Alone), ("/t/a", Below), ("/t/a.b", Alone)]);
        assert_eq!(all.within(Path::new("/t")), expected);
    }

    #[test]
    fn too_many_paths_trigger_a_full_rescan() {
        let mut touched = Touched::default();
        for n in 0..=PATHS_MAX {
            touched.add(format!("/t/{n}").into(), Reach::Alone);
        }
        assert_eq!(touched, Touched::Everything);
    }

    #[tokio::test]
    async fn file_change_is_detected() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        let mut watch = Watch::start(&root, None).unwrap();
        std::fs::write(root.join("new"), "x").unwrap();
        let Touched::Paths(paths) = watch.next().await.unwrap() else { panic!("everything") };
        assert_eq!(paths.get(&root.join("new")), Some(&Reach::Below));
        assert_eq!(paths.get(&root), Some(&Reach::Alone));
    }

    #[tokio::test]
    async fn watch_restarts_when_the_root_folder_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path().canonicalize().unwrap();
        let root = home.join("disk/in");
        fs::create_dir_all(&root).unwrap();
        let mut watch = Watch::start(&root, None).unwrap();
        // The first swap sends an event. The second one, like a mount, sends none.
        for (swapped, away) in [("disk/in", "first"), ("disk", "second")] {
            fs::rename(home.join(swapped), home.join(away)).unwrap();
            fs::create_dir_all(&root).unwrap();
            let mut next =
                async || timeout(10 * POLL_INTERVAL, watch.next()).await.unwrap().unwrap();
            assert_eq!(next().await, Touched::Everything, "{swapped}");
            fs::write(root.join("new"), "x").unwrap();
            let Touched::Paths(paths) = next().await else { panic!("everything") };
            assert!(paths.contains_key(&root.join("new")), "{swapped}");
        }
    }
}
