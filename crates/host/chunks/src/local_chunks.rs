//! The copies and shards of this node, on its disk or in a bucket.
//!
//! If a bucket is configured, new chunks are written to it and older ones are still read from disk.

use crate::{Options, Part, bucket::Bucket, disk::Disk, layout::Form, read_file};
use althing_context::{durable::failed, threads::FewThreads};
use althing_protocol::{Hash, RealmId, Result};
use althing_realm::{blocking, blocking_with};
use bytes::Bytes;
use std::{collections::HashSet, sync::Arc};
use tokio::sync::Mutex;

/// This member's copies and shards, on its disk or in its bucket.
pub struct LocalChunks {
    /// Also used beside a bucket, for the cache.
    pub disk: Arc<Disk>,
    bucket: Option<Bucket>,
    looks: FewThreads,
    /// Surplus parts pending deletion. Work that starts to rely on a part removes it from this set.
    doomed: Mutex<HashSet<Part>>,
}

impl LocalChunks {
    /// Opens the directory and the bucket of `member`.
    pub fn open(options: &Options, realm: &RealmId, member: u64) -> Result<Self> {
        let bucket = options.bucket.as_ref().map(|bucket| Bucket::open(bucket, realm, member));
        let disk = Arc::new(Disk::new(options.dir.clone(), options.free_bytes_min));
        Ok(Self {
            disk,
            bucket: bucket.transpose()?,
            looks: FewThreads::new(4),
            doomed: Mutex::default(),
        })
    }

    /// Stores and flushes `parts`.
    pub(crate) async fn put(&self, parts: Vec<(Part, Bytes)>) -> Result<()> {
        self.cancel_deletion(parts.iter().map(|(part, _)| *part).collect()).await;
        match &self.bucket {
            _ if parts.is_empty() => Ok(()),
            Some(bucket) => bucket.put(parts).await,
            None => self.disk.put_grouped(parts).await,
        }
    }

    /// Reads and verifies a part. Returns `None` if it is missing or corrupt.
    pub async fn read(&self, part: Part) -> Result<Option<Vec<u8>>> {
        match (blocking_with(&self.disk, move |disk| disk.get(part)).await?, &self.bucket) {
            (None, Some(bucket)) => {
                let bytes = bucket.get(part).await?;
                blocking(move || Ok(bytes.filter(|bytes| part.is(bytes)))).await
            }
            (bytes, _) => Ok(bytes),
        }
    }

    /// Reads a part for a peer that will verify it. With a bucket, verifies anyway so that a corrupt file cannot shadow
    /// an intact object.
    pub(crate) async fn read_unchecked(&self, part: Part) -> Result<Option<Vec<u8>>> {
        let read = move |disk: &Disk| read_file(&disk.file(part)).map_err(failed(&disk.dir));
        match self.bucket {
            Some(_) => self.read(part).await,
            None => blocking_with(&self.disk, read).await,
        }
    }

    /// Verifies a part, bypassing the page cache. Returns its size if it is intact.
    pub async fn read_back(&self, part: Part) -> Result<Option<u64>> {
        self.cancel_deletion(vec![part]).await;
        let uncache = move |disk: &Disk| {
            disk.uncache(part);
            Ok(())
        };
        blocking_with(&self.disk, uncache).await?;
        Ok(self.read(part).await?.map(|bytes| bytes.len() as u64))
    }

    /// Returns the locally stored copies and shards for each of `names`, without verifying them.
    pub async fn forms(&self, names: Vec<Hash>) -> Result<Vec<Vec<Form>>> {
        let (mut all, names) =
            blocking_with(&self.disk, |disk| Ok((disk.forms(&names)?, names))).await?;
        let Some(bucket) = &self.bucket else { return Ok(all) };
        for (forms, name) in all.iter_mut().zip(names) {
            forms.extend(bucket.forms(name).await?);
            forms.sort_unstable();
            forms.dedup();
        }
        Ok(all)
    }

    /// Returns the parts that are missing locally. Does not verify the others.
    pub async fn lacking(&self, parts: Vec<Part>) -> Result<Vec<Part>> {
        self.cancel_deletion(parts.clone()).await;
        let absent = |disk: &Disk| Ok(parts.into_iter().filter(|part| !disk.has(*part)).collect());
        let parts: Vec<_> = self.looks.run(blocking_with(&self.disk, absent)).await?;
        let Some(bucket) = &self.bucket else { return Ok(parts) };
        let mut lacking = Vec::new();
        for part in parts {
            if !bucket.has(part).await? {
                lacking.push(part);
            }
        }
        Ok(lacking)
    }

    /// Deletes `part`.
    pub async fn remove(&self, part: Part) -> Result<()> {
        if let Some(bucket) = &self.bucket {
            bucket.remove(part).await?;
        }
        blocking_with(&self.disk, move |disk| disk.remove(part)).await
    }

    /// Replaces the set of parts that [`remove_doomed`](Self::remove_doomed) may remove.
    pub async fn doom(&self, parts: HashSet<Part>) {
        *self.doomed.lock().await = parts;
    }

    /// Deletes a part that is pending deletion. Returns false if it has since come back into use.
    pub async fn remove_doomed(&self, part: Part) -> Result<bool> {
        // Hold the lock while deleting, so that a concurrent user sees the part as missing.
        let mut doomed = self.doomed.lock().await;
        if !doomed.remove(&part) {
            return Ok(false);
        }
        self.remove(part).await.map(|()| true)
    }

    async fn cancel_deletion(&self, parts: Vec<Part>) {
        let mut doomed = self.doomed.lock().await;
        parts.iter().for_each(|part| _ = doomed.remove(part));
    }

    /// Folds each part and its stored size into `sum` with `add`.
    pub async fn fold<S, F>(&self, mut sum: S, add: F) -> Result<S>
    where
        S: Send + 'static,
        F: Fn(&mut S, Part, u64) + Send + Sync + 'static,
    {
        let add = Arc::new(add);
        let on_disk = Arc::clone(&add);
        let fold_disk = move |disk: &Disk| {
            disk.each(|part, bytes| on_disk(&mut sum, part, bytes)).map_err(failed(&disk.dir))?;
            Ok(sum)
        };
        let mut sum = blocking_with(&self.disk, fold_disk).await?;
        if let Some(bucket) = &self.bucket {
            bucket.each(|part, bytes| add(&mut sum, part, bytes)).await?;
        }
        Ok(sum)
    }

    /// Returns the space available for chunks, or `None` if there is no known limit.
    pub async fn room_bytes(&self) -> Result<Option<u64>> {
        let room = blocking_with(&self.disk, |disk| Ok(disk.room_bytes())).await?;
        Ok(room.filter(|_| self.bucket.is_none()))
    }

    /// Returns the free space to advertise for placement: 0 if the disk is full or missing, `u64::MAX` if there is no
    /// known limit. Blocks.
    pub fn offered_bytes(&self) -> u64 {
        if self.is_full() || self.check_is_mounted().is_err() {
            return 0;
        }
        self.disk.room_bytes().filter(|_| !self.has_bucket()).unwrap_or(u64::MAX)
    }

    /// Whether the parts go to a bucket.
    pub fn has_bucket(&self) -> bool {
        self.bucket.is_some()
    }

    /// Fails if the chunk disk is not mounted. Blocks.
    pub fn check_is_mounted(&self) -> Result<()> {
        if self.bucket.is_some() { Ok(()) } else { super::disk_id::check(&self.disk.dir) }
    }

    /// Whether the disk is too full for new chunks. Blocks.
    pub fn is_full(&self) -> bool {
        self.bucket.is_none()
            && self.disk.room_bytes().is_some_and(|room| room < crate::store::BATCH_BYTES as u64)
    }
}
