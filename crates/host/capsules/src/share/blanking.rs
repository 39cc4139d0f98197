//! Finds location metadata in a capsule and blanks it out when streaming to a guest.

use super::{Positions, Rights};
use crate::{Body, Capsules, Found, collect};
use althing_chunks::tasks::turn;
use althing_operations::Context;
use althing_positions::{Blanks, Obstacle, Source, names_position};
use althing_protocol::{Error, Result};
use althing_realm::blocking;
use futures::{StreamExt, TryStreamExt, future::try_join};
use parking_lot::Mutex;
use std::{collections::HashMap, ops::Range, sync::Arc};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// Maximum concurrent scans for location metadata. Further scans wait.
const SCANS_MAX: usize = 4;
/// Size of the scan result cache, which is cleared when full.
const VERDICTS_BYTES_MAX: usize = 4 << 20;

type Verdict = std::result::Result<Arc<Blanks>, Obstacle>;

/// Limits concurrent scans and caches their results, since video players make many range requests per file.
pub(crate) struct Scans {
    room: Arc<Semaphore>,
    verdicts: Mutex<Verdicts>,
}

impl Default for Scans {
    fn default() -> Self {
        Self { room: Arc::new(Semaphore::new(SCANS_MAX)), verdicts: Mutex::default() }
    }
}

#[derive(Default)]
struct Verdicts {
    by_version: HashMap<String, Verdict>,
    bytes: usize,
}

impl Verdicts {
    fn insert(&mut self, version: String, verdict: Verdict) {
        const ENTRY_BYTES: usize = 192;
        const BLANK_BYTES: usize = 32;
        let bytes = ENTRY_BYTES + verdict.as_ref().map_or(0, |blanks| blanks.len() * BLANK_BYTES);
        if self.bytes + bytes > VERDICTS_BYTES_MAX {
            *self = Self::default();
        }
        self.bytes += bytes;
        self.by_version.insert(version, verdict);
    }
}

/// Forwards the scanner thread's reads to the request task, so that cancelling the request stops the scan.
struct Relay {
    size: u64,
    reads: mpsc::Sender<Read>,
}

struct Read {
    range: Range<u64>,
    answer: oneshot::Sender<Vec<u8>>,
}

impl Source for Relay {
    fn size(&self) -> u64 {
        self.size
    }

    fn read(&mut self, range: Range<u64>) -> Option<Vec<u8>> {
        let (answer, answered) = oneshot::channel();
        self.reads.blocking_send(Read { range, answer }).ok()?;
        answered.blocking_recv().ok()
    }
}

impl Capsules {
    /// Redacts `found` for the caller, since the original's hash would let a guest brute-force the location.
    /// [`open`](Self::open) and [`list`](Self::list) already do this.
    ///
    /// # Errors
    /// When the grants cannot be read; `denied` if the caller's link no longer shows the file.
    pub fn for_reader(&self, context: &Context, found: Found) -> Result<Found> {
        let rights = Rights::of(&self.realm, context)?;
        rights.check_link(&found)?;
        Ok(Found { positions: rights.positions(&found), ..found })
    }

    /// Checks in advance whether a read would be denied because of location metadata.
    ///
    /// # Errors
    /// `denied` if the file has location metadata that the caller may not see and that cannot be removed.
    pub async fn check_positions(&self, context: &Context, found: &Found) -> Result<()> {
        self.blanks_for(context, found).await.map(drop).map_err(|error| found.named(error))
    }

    /// Rejects copying a file with hidden location metadata, since the caller might read the unredacted copy.
    pub(crate) async fn allow_copying(&self, context: &Context, found: &Found) -> Result<()> {
        match self.blanks_for(context, found).await.map_err(|error| found.named(error))? {
            None => Ok(()),
            Some(_) => Err(found.named(Error::denied(
                "has a position that is not shared with you, so it cannot be copied or moved; download it, \
                 and upload that file",
            ))),
        }
    }

    /// Streams `range` after transforms, blanking any location metadata hidden from the caller.
    pub(crate) async fn bytes_for(
        &self,
        context: &Context,
        found: &Found,
        range: Range<u64>,
    ) -> Result<Body> {
        let blanks = self.blanks_for(context, found).await?;
        let mut offset = range.start;
        let body = self.results.bytes(found, range).await?;
        let Some(blanks) = blanks else { return Ok(body) };
        let blanked = body.map_ok(move |piece| {
            let start = offset;
            offset += piece.len() as u64;
            if !blanks.touches(&(start..offset)) {
                return piece;
            }
            let mut piece = Vec::from(piece);
            blanks.apply(start, &mut piece);
            piece.into()
        });
        Ok(blanked.boxed())
    }

    /// Returns the ranges to blank, or `None` if the caller may read the file unmodified.
    async fn blanks_for(&self, context: &Context, found: &Found) -> Result<Option<Arc<Blanks>>> {
        if Rights::of(&self.realm, context)?.positions(found) == Positions::Shown {
            return Ok(None);
        }
        let blanks = self.find_positions(found).await?.map_err(|obstacle| {
            Error::denied(format!(
                "is not shared, because its position cannot be removed ({obstacle}); ask for a link that \
                 includes positions"
            ))
        })?;
        Ok(Some(blanks).filter(|blanks| !blanks.is_empty()))
    }

    /// Scans the transformed content for location metadata. Does not check grants.
    pub(crate) async fn find_positions(&self, found: &Found) -> Result<Verdict> {
        let version = found.source_version();
        if let Some(known) = self.scans.verdicts.lock().by_version.get(&version) {
            return Ok(known.clone());
        }
        let size = self.results.measure(found).await?.size;
        let place = turn(&self.scans.room, "searches for positions").await?;
        let (reads, mut wanted) = mpsc::channel(1);
        let search = blocking(move || {
            let _until_the_search_ends = place;
            Ok(althing_positions::find(&mut Relay { size, reads }).map(Arc::new))
        });
        let serve = async move {
            while let Some(Read { range, answer }) = wanted.recv().await {
                let length = (range.end - range.start) as usize;
                let body = self.results.bytes(found, range).await?;
                answer.send(collect("block", body, length).await?).ok();
            }
            Ok(())
        };
        let (verdict, ()) = try_join(search, serve).await?;
        self.scans.verdicts.lock().insert(version, verdict.clone());
        Ok(verdict)
    }
}

/// Whether the metadata field `name` holds a location or a checksum of the original.
pub(crate) fn hides_metadata(name: &str) -> bool {
    const CHECKSUMS: [&str; 7] =
        ["md5", "sha1", "sha256", "crc", "hash", "checksum", "s3cmd-attrs"];
    let name = name.to_ascii_lowercase();
    names_position(name.as_bytes()) || CHECKSUMS.iter().any(|word| name.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scan_cache_is_cleared_when_full() {
        let mut verdicts = Verdicts::default();
        for number in 0..30_000 {
            verdicts.insert(number.to_string(), Err(Obstacle::Damaged));
        }
        assert!(verdicts.by_version.contains_key("29999"));
        assert!(!verdicts.by_version.contains_key("0"));
    }
}
