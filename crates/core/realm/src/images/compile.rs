//! The compiler thread. It never blocks on the network: missing images are passed to the fetch threads and requeued
//! once downloaded.

use super::{Loaded, NodeImages, image_cache::ImageCache, missing};
use althing_blobs::BlobError;
use althing_machine::Halt;
use althing_protocol::Hash;
use althing_sandbox::{LoadError, Progress};
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    time::Instant,
};

impl NodeImages {
    /// Compiles queued images until shutdown.
    pub(super) fn compile_all(&self) {
        // The compiler's worker threads inherit this thread's low priority.
        crate::background::yield_to_others();
        let next = |image_cache: &mut ImageCache| {
            let hash = image_cache.queue.pop_front()?;
            Some((hash, Arc::clone(&image_cache.jobs.get(&hash)?.progress)))
        };
        while let Some((hash, progress)) = self.wait_for(next) {
            let compile = AssertUnwindSafe(|| self.compile(&hash, &progress));
            let loaded = catch_unwind(compile).unwrap_or_else(|_| {
                Some(Err(Halt::new(format!("image {hash}: the compiler panicked, which is a bug"))))
            });
            match loaded {
                Some(loaded) => self.image_cache.lock().end(&hash, loaded),
                None if self.source.get().is_some() => {
                    self.image_cache.lock().absent.push_back(hash)
                }
                None => self.image_cache.lock().end(&hash, Err(missing(&hash, ""))),
            }
            self.changed.notify_all();
        }
    }

    /// Compiles an image, or returns `None` if its blob is missing.
    fn compile(&self, hash: &Hash, progress: &Arc<Progress>) -> Option<Loaded> {
        let begun = Instant::now();
        let took = || begun.elapsed().as_millis() as u64;
        if let Some(image) = self.engine.cached(hash) {
            tracing::info!(%hash, ms = took(), "image loaded");
            return Some(Ok(Ok(Arc::new(image))));
        }
        let bytes = match self.blobs.get(hash) {
            Ok(Some(bytes)) => bytes,
            // A corrupt blob has been quarantined. Another node may have an intact copy.
            Ok(None) | Err(BlobError::Damaged { .. }) => return None,
            Err(error) => return Some(Err(Halt::new(format!("image {hash}: {error}")))),
        };
        tracing::info!(%hash, bytes = bytes.len(), "compiling an image");
        Some(match self.engine.compile(hash, &bytes, progress) {
            Ok(image) => {
                let (_, functions) = progress.functions();
                tracing::info!(%hash, functions, ms = took(), "image compiled");
                Ok(Ok(Arc::new(image)))
            }
            Err(LoadError::Refused(error)) => {
                tracing::info!(%hash, %error, "image refused");
                Ok(Err(error))
            }
            Err(LoadError::Halt(halt)) => Err(halt.into()),
        })
    }
}
