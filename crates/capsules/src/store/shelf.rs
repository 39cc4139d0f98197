//! The chunks of this node, on its disk or in a bucket.
//!
//! With a bucket, new chunks go there, and the disk still serves the chunks from before.

use super::{Chunk, bucket::Bucket, disk::Disk};
use crate::Options;
use althing_protocol::{Hash, RealmId, Result};
use althing_realm::blocking;

pub(crate) struct Shelf {
    pub(crate) disk: Disk,
    bucket: Option<Bucket>,
}

impl Shelf {
    pub(crate) fn open(options: &Options, realm: &RealmId, member: u64) -> Result<Self> {
        let bucket = options.bucket.as_ref().map(|bucket| Bucket::open(bucket, realm, member));
        let disk = Disk { dir: options.dir.clone(), free_bytes_min: options.free_bytes_min };
        Ok(Self { disk, bucket: bucket.transpose()? })
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Disk) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let disk = self.disk.clone();
        blocking(move || work(&disk)).await
    }

    /// Stores and flushes `chunks`.
    pub(crate) async fn put(&self, chunks: Vec<Chunk>) -> Result<()> {
        match &self.bucket {
            _ if chunks.is_empty() => Ok(()),
            Some(bucket) => bucket.put(chunks).await,
            None => self.on_disk(move |disk| disk.put(&chunks)).await,
        }
    }

    /// None if the chunk is missing, or if its bytes do not have its name.
    pub(crate) async fn get(&self, name: Hash) -> Result<Option<Vec<u8>>> {
        let whole = move |bytes: Option<Vec<u8>>| Ok(bytes.filter(|bytes| Hash::of(bytes) == name));
        match (self.on_disk(move |disk| whole(disk.get(&name)?)).await?, &self.bucket) {
            (None, Some(bucket)) => {
                let bytes = bucket.get(&name).await?;
                blocking(move || whole(bytes)).await
            }
            (bytes, _) => Ok(bytes),
        }
    }

    /// Those of `names` that are not here. No chunk is read.
    pub(crate) async fn lacking(&self, names: Vec<Hash>) -> Result<Vec<Hash>> {
        let names: Vec<_> = self
            .on_disk(|disk| Ok(names.into_iter().filter(|name| !disk.has(name)).collect()))
            .await?;
        let Some(bucket) = &self.bucket else { return Ok(names) };
        let mut lacking = Vec::new();
        for name in names {
            if !bucket.has(&name).await? {
                lacking.push(name);
            }
        }
        Ok(lacking)
    }

    pub(crate) async fn remove(&self, name: Hash) -> Result<()> {
        if let Some(bucket) = &self.bucket {
            bucket.remove(&name).await?;
        }
        self.on_disk(move |disk| disk.remove(&name)).await
    }

    /// Name and stored size of each chunk.
    pub(crate) async fn list(&self) -> Result<Vec<(Hash, u64)>> {
        let mut all = self.on_disk(|disk| disk.list().map_err(|error| disk.failed(&error))).await?;
        if let Some(bucket) = &self.bucket {
            all.extend(bucket.list().await?);
        }
        Ok(all)
    }

    /// Whether the disk refuses new chunks. Blocks.
    pub(crate) fn is_full(&self) -> bool {
        self.bucket.is_none() && self.disk.check_room(super::BATCH_BYTES as u64).is_err()
    }
}
