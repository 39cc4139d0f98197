//! Reads the log of a realm, a page at a time.

use althing_protocol::{Error, Kind, Result};
use althing_realm::{LogEntry, Realm};

/// Reads the log in bounded pages. The caller stores its own log position alongside its derived data.
pub struct Follower {
    /// Maximum entries per page.
    pub entries_max: u64,
    /// Maximum bytes per page. A larger entry gets a page to itself.
    pub bytes_max: usize,
}

/// The result of [`Follower::follow`].
pub enum Followed<T> {
    /// The page's last log index and the output of `work`.
    Entries(u64, T),
    /// The entries were truncated from the log. The caller must read the state instead.
    Cut(Error),
}

impl Follower {
    /// One page of the applied entries from `first` up to `last`. It may be empty.
    ///
    /// # Errors
    /// `not-found` if the log was truncated.
    pub async fn page(&self, realm: &Realm, first: u64, last: u64) -> Result<Vec<LogEntry>> {
        let count = self.entries_max.min(last.saturating_add(1).saturating_sub(first));
        realm.entries(first, count, self.bytes_max).await
    }

    /// Passes one page to `work`. The entry `first` must be applied, and not after `last`.
    ///
    /// # Errors
    /// I/O errors and errors from `work`. `not-found` is reported as truncation instead, since an entry's result may be
    /// pruned before the entry.
    pub async fn follow<T, F: Future<Output = Result<T>>>(
        &self,
        realm: &Realm,
        first: u64,
        last: u64,
        work: impl FnOnce(Vec<LogEntry>) -> F,
    ) -> Result<Followed<T>> {
        let followed = async {
            let page = self.page(realm, first, last).await?;
            let last = page
                .last()
                .ok_or_else(|| Error::not_found("entries: only available in a snapshot"))?;
            Ok::<_, Error>(Followed::Entries(last.index, work(page).await?))
        };
        match followed.await {
            Err(error) if error.kind == Kind::NotFound => Ok(Followed::Cut(error)),
            followed => followed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{SecretKey, sys};
    use althing_realm::{Founding, Options};
    use std::{future::ready, sync::Arc};

    const FOLLOWER: Follower = Follower { entries_max: 2, bytes_max: 1 << 20 };

    /// Creates a realm with more than three entries and returns it with its last index.
    async fn realm(dir: &tempfile::TempDir) -> (Arc<Realm>, u64) {
        let options =
            || Options { disk_low_water_bytes: 0, ..Options::new(dir.path().join("realm")) };
        let [founder, node] = [1, 2].map(|byte| SecretKey::from_seed(&[byte; 32]));
        let founding = Founding {
            name: "test".into(),
            founder: founder.public(),
            node: node.public(),
            grants: Vec::new(),
        };
        Realm::create(&options(), founding).unwrap();
        let realm = Realm::open(options()).await.unwrap();
        let mut last = 0;
        for _ in 0..4 {
            last = realm.submit_as(&founder, vec![sys::put("/a", "b")]).await.unwrap()[0].index;
        }
        (realm, last)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn page_respects_size_limits_and_the_last_index() {
        let dir = tempfile::tempdir().unwrap();
        let (realm, last) = realm(&dir).await;
        for (follower, first, last, count) in [
            (FOLLOWER, last - 3, u64::MAX, 2),
            (FOLLOWER, last - 3, last - 3, 1),
            (FOLLOWER, last, last - 1, 0),
            (Follower { bytes_max: 0, ..FOLLOWER }, last - 3, last, 1),
        ] {
            assert_eq!(follower.page(&realm, first, last).await.unwrap().len(), count);
        }
        realm.shutdown().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn missing_result_or_empty_page_is_reported_as_truncation() {
        let dir = tempfile::tempdir().unwrap();
        let (realm, last) = realm(&dir).await;
        let follow = |first, result| FOLLOWER.follow(&realm, first, last, |_| ready(result));
        assert!(
            matches!(follow(last - 2, Ok(7)).await, Ok(Followed::Entries(at, 7)) if at == last - 1)
        );
        assert!(follow(last, Err(Error::internal("disk"))).await.is_err());
        assert!(matches!(
            follow(last, Err(Error::not_found("result"))).await,
            Ok(Followed::Cut(_))
        ));
        assert!(matches!(follow(last + 1, Ok(7)).await, Ok(Followed::Cut(_))));
        realm.shutdown().await.unwrap();
    }
}
