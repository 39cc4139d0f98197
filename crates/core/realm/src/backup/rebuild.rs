//! Builds a realm's folder from the streams that a [`Moment`](super::Moment) wrote.

use super::{
    PAGE_BYTES, PAGE_ENTRIES,
    records::{self, Start, Stored, damaged},
};
use crate::{
    LogEntry, Owner, Realm, Recovered, Verified, halt::internal, images::KeptImages,
    realm::state_path, verify::Walk,
};
use althing_blobs::Blobs;
use althing_log::LogCopy;
use althing_protocol::{
    CheckpointValues, Error, Hash, RealmId, Result, next_entry_chain, next_result_chain, realm_id,
};
use althing_state::{Fingerprint, Past, Store, View, snapshot};
use prost::Message;
use std::{
    fs,
    io::Read,
    path::{Path, PathBuf},
};

/// A realm's folder that is being rebuilt. All functions block.
pub struct Rebuild {
    dir: PathBuf,
    store: Store,
    blobs: Blobs,
}

impl Rebuild {
    /// Restores the state and recomputes its hash. `dir` must not contain a realm.
    ///
    /// # Errors
    /// When the state is damaged or too new, or the disk fails.
    pub fn begin(dir: &Path, state: impl Read) -> Result<Self> {
        fs::create_dir_all(dir).map_err(failed(dir))?;
        let store = snapshot::restore(&state_path(dir), state, None, &Default::default());
        let store =
            store.map_err(|error| Error::invalid(format!("the state in the backup: {error}")))?;
        Ok(Self { dir: dir.to_owned(), store, blobs: Blobs::open(dir.join("blobs"))? })
    }

    /// Returns the id of the restored realm.
    pub fn realm(&self) -> RealmId {
        realm_id(&self.store.genesis())
    }

    /// Returns the restored state.
    pub fn view(&self) -> View {
        self.store.view()
    }

    /// Restores the log, verifying its signatures and that its final chain hashes match the state.
    ///
    /// # Errors
    /// `invalid` with the first entry that fails verification, or a disk error.
    pub fn log(&self, mut input: impl Read) -> Result<Verified> {
        let start: Start = records::read(&mut input)?.ok_or_else(|| damaged(&"it is empty"))?;
        let (applied, state_hash) = self.store.durable_values();
        let mut walk = Walk::new(self.realm(), self.pick_up(&start)?, &applied);
        let mut log = LogCopy::begin(&self.dir.join("log"), start.member, start.purged)?;
        while let page @ [_, ..] = &read_page(&mut input)?[..] {
            let past = past(walk.chains, page);
            walk.page(page.iter().map(entry).collect()).map_err(|e| damaged(&e.message))?;
            self.store.past_put(&past).map_err(failed(&self.dir))?;
            log.append(page.iter().map(Stored::record).collect())?;
        }
        let index = applied.index;
        let chains = [applied.entry_chain, applied.result_chain];
        if walk.next.checked_sub(1) != Some(index) || walk.chains != chains {
            return Err(damaged(&format!("its chains do not lead to the state at entry {index}")));
        }
        log.finish()?;
        Ok(Verified { state_index: index, state_hash: state_hash.to_string(), ..walk.done })
    }

    /// Stores the checkpoints. If the log was truncated, returns the checkpoint that it starts after.
    fn pick_up(&self, start: &Start) -> Result<Option<CheckpointValues>> {
        let checkpoints = start.checkpoints()?;
        let kept = checkpoints.iter().try_for_each(|values| self.store.checkpoint_put(values));
        kept.map_err(failed(&self.dir))?;
        let Some(purged) = start.purged else { return Ok(None) };
        let index = purged.index;
        match checkpoints.iter().find(|values| values.index == index) {
            Some(values) if index <= self.store.durable().index => Ok(Some(*values)),
            _ => Err(damaged(&format_args!("it begins at entry {index}, without a checkpoint"))),
        }
    }

    /// Adds an image.
    ///
    /// # Errors
    /// When the image is too large, or the disk fails.
    pub fn image(&self, bytes: &[u8]) -> Result<()> {
        Ok(self.blobs.put(bytes).map(drop)?)
    }

    /// Completes the restore, making `owner`'s node the sole member.
    pub fn finish(self, owner: Owner) -> Result<Recovered> {
        // Any log entry may have used any image, so retain all images until these entries are truncated.
        let images = self.blobs.list()?.into_iter().map(|(image, _)| image).collect();
        let kept = KeptImages::open(&self.store)?;
        kept.update(self.store.durable().index, &images, 0);
        kept.save(&self.store).map_err(internal)?;
        drop((self.store, self.blobs));
        Realm::recover(&self.dir, owner)
    }
}

fn failed<E: std::fmt::Display>(dir: &Path) -> impl Fn(E) -> Error {
    move |error| Error::unavailable(format!("{}: {error}", dir.display()))
}

fn read_page(input: &mut impl Read) -> Result<Vec<Stored>> {
    let mut page = Vec::new();
    let mut bytes = 0;
    while (page.len() as u64) < PAGE_ENTRIES
        && bytes < PAGE_BYTES
        && let Some(stored) = records::read::<Stored>(input)?
    {
        bytes += stored.encoded_len();
        page.push(stored);
    }
    Ok(page)
}

fn entry(stored: &Stored) -> LogEntry {
    let id = stored.record().id;
    let entry = stored.command.clone();
    let result = stored.result.clone();
    LogEntry { index: id.index, term: id.term, entry, result }
}

/// Pairs each result in `page` with the chain hashes after its entry.
fn past([mut entry_chain, mut result_chain]: [Hash; 2], page: &[Stored]) -> Vec<Past> {
    let past = |stored: &Stored| {
        let index = stored.record().id.index;
        let result = stored.result.clone()?;
        entry_chain = next_entry_chain(&entry_chain, index, stored.command.as_ref()?);
        result_chain = next_result_chain(&result_chain, index, &result);
        let chains = Fingerprint { entry_chain, result_chain };
        Some(Past { index, chains, result, note: stored.note.clone() })
    };
    page.iter().filter_map(past).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{realm, run};
    use althing_protocol::sys;
    use std::sync::Arc;

    #[tokio::test(flavor = "multi_thread")]
    async fn restore_rejects_a_log_that_does_not_match_the_state() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(&dir.path().join("source")).await;
        // The value fills several raw blocks of the snapshot.
        run(&realm, sys::put("/key", vec![7; 300_000])).await;
        let source = Arc::clone(&realm);
        let runtime = tokio::runtime::Handle::current();
        let check = move || {
            let moment = source.moment(runtime);
            let mut state = Vec::new();
            let mut log = Vec::new();
            moment.write_state(&mut state).unwrap();
            moment.write_log(&mut log).unwrap();
            let rebuild = |name: &str, log: &[u8]| {
                Rebuild::begin(&dir.path().join(name), &state[..]).unwrap().log(log)
            };
            assert_eq!(rebuild("whole", &log).unwrap().to, moment.view().applied().index);

            let mut altered = log.clone();
            altered[log.len() / 2] ^= 1;
            assert!(rebuild("altered", &altered).unwrap_err().message.contains("another backup"));
            let mut rest = &log[..];
            records::read::<Start>(&mut rest).unwrap();
            records::read::<Stored>(&mut rest).unwrap();
            let short = rebuild("short", &log[..log.len() - rest.len()]).unwrap_err();
            assert!(short.message.contains("do not lead to the state"), "{short}");
            dir
        };
        let _dir = tokio::task::spawn_blocking(check).await.unwrap();
        realm.shutdown().await.unwrap();
    }
}
