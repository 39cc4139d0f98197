//! Date extraction loop on the leader. Scans all files once, interleaving new files so that they are not delayed.

use super::{read::Unread, xmp};
use crate::{Media, decoder::Member, takeout};
use althing_capsules::Change;
use althing_context::{Wake, Worker, note_error};
use althing_protocol::{Kind, Result, limits::TXN_OPS_MAX};
use althing_realm::Freshness;
use std::{collections::BTreeSet, mem, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

/// Number of paths that are looked up at once.
const BATCH_FILES: usize = 64;
/// Number of files whose dates are written in one log entry. Each of their XMP files gets a fact too.
const ENTRY_FILES: usize = TXN_OPS_MAX / (1 + xmp::PATHS_MAX);
/// Maximum number of candidate photos checked when a companion is uploaded after its photo.
const CANDIDATES_MAX: usize = 16;
const IDLE_PAUSE: Duration = Duration::from_secs(1);
const DECODER_PAUSE: Duration = Duration::from_secs(5);
/// Initial delay before rescanning to retry unreadable files. Doubles with each rescan.
const RESCAN_PAUSE_MIN: Duration = Duration::from_secs(10);
const RESCAN_PAUSE_MAX: Duration = Duration::from_secs(3_600);

pub(crate) struct Reader {
    media: Arc<Media>,
    /// Where the scan resumes. None between scans.
    scan_from: Option<String>,
    /// Whether another scan is needed.
    has_missed_files: bool,
    scanned_at: Instant,
    rescan_pause: Duration,
}

impl Worker for Reader {
    async fn round(&mut self) -> Result<Wake> {
        let begun = Instant::now();
        self.read_next().await.inspect_err(|_| self.has_missed_files = true)?;
        Ok(match self.scan_from {
            // Leave half of the time for other work.
            Some(_) => Wake::After(begun.elapsed().min(IDLE_PAUSE)),
            None => Wake::Poll(IDLE_PAUSE),
        })
    }
}

impl Reader {
    pub(crate) fn new(media: Arc<Media>) -> Self {
        Self {
            media,
            scan_from: Some(String::new()),
            has_missed_files: false,
            scanned_at: Instant::now(),
            rescan_pause: RESCAN_PAUSE_MIN,
        }
    }

    async fn read_next(&mut self) -> Result<()> {
        match self.media.capsules.take_written("dates").await? {
            Some(written) => {
                for paths in written.chunks(BATCH_FILES) {
                    let paths = self.with_photos_of_companions(paths.into()).await?;
                    self.read(paths).await?;
                }
            }
            None => self.scan_from = Some(String::new()),
        }
        if let Some(start) = self.scan_from.clone() {
            return self.scan(start).await;
        }
        if self.scanned_at.elapsed() >= self.rescan_pause {
            if mem::take(&mut self.has_missed_files) {
                self.scan_from = Some(String::new());
                self.rescan_pause = RESCAN_PAUSE_MAX.min(self.rescan_pause * 2);
            } else {
                self.rescan_pause = RESCAN_PAUSE_MIN;
            }
        }
        Ok(())
    }

    async fn scan(&mut self, start: String) -> Result<()> {
        let paths = self.media.capsules.inspect(Freshness::Local, move |capsules, _| {
            Ok(capsules.paths_from(&start, BATCH_FILES))
        });
        let paths = paths.await?;
        self.scan_from = paths.last().map(|last| format!("{last}\0"));
        self.scanned_at = Instant::now();
        self.read(paths).await
    }

    async fn with_photos_of_companions(&self, paths: Vec<String>) -> Result<Vec<String>> {
        let all = self.media.capsules.inspect(Freshness::Local, move |capsules, _| {
            let mut all = BTreeSet::new();
            for path in &paths {
                let prefix = takeout::photo_prefix(path).or_else(|| xmp::photo_prefix(path));
                let Some(prefix) = prefix else { continue };
                let next = capsules.paths_from(prefix, CANDIDATES_MAX);
                all.extend(next.into_iter().take_while(|path| path.starts_with(prefix)));
            }
            all.extend(paths);
            Ok(Vec::from_iter(all))
        });
        all.await
    }

    async fn read(&mut self, paths: Vec<String>) -> Result<()> {
        let Media { capsules, node, .. } = &*self.media;
        let node = node.as_caller(Freshness::Local);
        let unread = capsules.inspect(Freshness::Local, move |capsules, view| {
            let unread =
                paths.iter().filter_map(|path| Unread::at(capsules, view, &node, path).transpose());
            Ok(Vec::from_iter(unread))
        });
        for files in unread.await?.chunks(ENTRY_FILES) {
            let member = self.wait_for_decoder().await;
            let mut change = Change::default();
            for file in files {
                let noted = match file {
                    Ok(file) => file.read(&self.media, member).await,
                    Err(error) => Err(error.clone()),
                };
                // A file whose keeper is offline must not block the others.
                match noted.inspect_err(note_error) {
                    Ok(noted) => change = change.and(noted),
                    Err(_) => self.has_missed_files = true,
                }
            }
            capsules.commit_as_node(change).await?;
        }
        Ok(())
    }

    async fn wait_for_decoder(&self) -> Member {
        loop {
            match self.media.decoder.choose().await {
                Ok(member) => return member,
                // `althing-models` is optional. Without it, the files show as pending.
                Err(error) if error.kind == Kind::Conflict => {}
                Err(error) => note_error(&error),
            }
            sleep(DECODER_PAUSE).await;
        }
    }
}
