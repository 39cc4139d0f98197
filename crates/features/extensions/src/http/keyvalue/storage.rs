//! Reads and writes the buckets of all apps, on any member.

use super::{
    CALL_KEYS_MAX,
    batch::{BatchSize, Count, ItemChange, ItemWrite},
    layout::{self, Bucket, KeyPage},
    writer::{TOPIC, WriteCall, Writer},
};
use althing_capsules::Capsules;
use althing_context::NodeContext;
use althing_keys::Sealer;
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Freshness::Linearizable, View};
use std::sync::Arc;

/// A key and its value.
pub(super) type Pair = (String, Vec<u8>);

/// A node's access to the data of apps.
pub(crate) struct Storage {
    node: NodeContext,
    capsules: Arc<Capsules>,
    writer: Arc<Writer>,
}

impl Storage {
    /// Also starts to accept the writes of other members.
    pub(crate) fn new(node: &NodeContext, capsules: &Arc<Capsules>) -> Arc<Self> {
        let writer = Writer::new(node.clone(), Arc::clone(capsules));
        node.realm.offer_service(TOPIC, Arc::<Writer>::downgrade(&writer));
        Arc::new(Self { node: node.clone(), capsules: Arc::clone(capsules), writer })
    }

    pub(super) async fn get(&self, bucket: Bucket, key: String) -> Result<Option<Vec<u8>>> {
        self.read(move |view, sealer| bucket.get(view, sealer, &key)).await
    }

    /// Reads all `keys` from one state. Their values may have `bytes_max` in total.
    pub(super) async fn get_many(
        &self,
        bucket: Bucket,
        keys: Vec<String>,
        bytes_max: usize,
    ) -> Result<Vec<Option<Pair>>> {
        check_count(keys.len())?;
        let pairs = self.read(move |view, sealer| {
            let mut pairs = Vec::new();
            let mut bytes = 0;
            for key in keys {
                let value = bucket.get(view, sealer, &key)?;
                bytes += value.as_ref().map_or(0, Vec::len);
                if bytes > bytes_max {
                    return Err(Error::invalid(format!(
                        "the values have more than {bytes_max} bytes (limits.reply_bytes_max); ask for fewer keys"
                    )));
                }
                pairs.push(value.map(|value| (key, value)));
            }
            Ok(pairs)
        });
        pairs.await
    }

    pub(super) async fn list(&self, bucket: Bucket, cursor: Option<u64>) -> Result<KeyPage> {
        let from = cursor.unwrap_or(0);
        self.read(move |view, sealer| bucket.keys(view, sealer, from, CALL_KEYS_MAX)).await
    }

    pub(super) async fn set(&self, bucket: Bucket, pairs: Vec<Pair>) -> Result<()> {
        check_count(pairs.len())?;
        pairs.iter().try_for_each(|(_, value)| layout::check_value(value))?;
        let set = |(key, value): Pair| item(&bucket, &key, ItemChange::Set(value));
        let writes = pairs.into_iter().map(set).collect::<Result<_>>()?;
        self.write(&bucket, writes).await.map(drop)
    }

    pub(super) async fn delete(&self, bucket: Bucket, keys: Vec<String>) -> Result<()> {
        check_count(keys.len())?;
        let delete = |key: String| item(&bucket, &key, ItemChange::Delete);
        let writes = keys.into_iter().map(delete).collect::<Result<_>>()?;
        self.write(&bucket, writes).await.map(drop)
    }

    pub(super) async fn increment(&self, bucket: Bucket, key: String, delta: u64) -> Result<u64> {
        let write = item(&bucket, &key, ItemChange::Increment(delta))?;
        let count = self.write(&bucket, vec![write]).await?;
        count.ok_or_else(|| Error::internal("an increment returned no count"))
    }

    pub(super) async fn add(&self, bucket: Bucket, key: String, delta: i64) -> Result<i64> {
        self.node.realm.check_upgraded("a counter with a sign")?;
        let count = self.write(&bucket, vec![item(&bucket, &key, ItemChange::Add(delta))?]).await?;
        count.map(u64::cast_signed).ok_or_else(|| Error::internal("an increment returned no count"))
    }

    /// Sets `key`, if its value still has the hash `seen`. Returns whether it had.
    pub(super) async fn swap(
        &self,
        bucket: Bucket,
        key: String,
        seen: Option<Hash>,
        value: Vec<u8>,
    ) -> Result<bool> {
        self.node.realm.check_upgraded("a swap")?;
        layout::check_value(&value)?;
        let write = item(&bucket, &key, ItemChange::Swap(seen.map(|hash| hash.0), value))?;
        Ok(self.write(&bucket, vec![write]).await?.is_some())
    }

    async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&View, &Sealer) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let capsules = Arc::clone(&self.capsules);
        self.node.read(Linearizable, move |view| work(view, &capsules.keyring.sealer(view)?)).await
    }

    /// Makes `writes` in order, in as many transactions as they need.
    async fn write(&self, bucket: &Bucket, mut writes: Vec<ItemWrite>) -> Result<Count> {
        let mut count = None;
        while !writes.is_empty() {
            let mut size = BatchSize::default();
            let fitting = writes.iter().take_while(|write| size.add(write)).count().max(1);
            let rest = writes.split_off(fitting);
            count = self.writer.write(WriteCall { app: bucket.app.clone(), writes }).await?;
            writes = rest;
        }
        Ok(count)
    }
}

fn item(bucket: &Bucket, key: &str, change: ItemChange) -> Result<ItemWrite> {
    Ok(ItemWrite { name: bucket.item(key)?, change })
}

fn check_count(keys: usize) -> Result<()> {
    if keys > CALL_KEYS_MAX {
        return Err(Error::invalid(format!(
            "the call has {keys} keys, and the limit is {CALL_KEYS_MAX}; split it"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{super::VALUE_BYTES_MAX, *};
    use crate::Extensions;
    use althing_realm::PeerService;
    use althing_test_host::{TestHost, TestNode};
    use bytes::Bytes;
    use futures::future::{BoxFuture, join_all};
    use std::time::Duration;

    async fn cluster(voters: u8) -> (Vec<TestNode>, Vec<Arc<Storage>>) {
        let host = TestHost::new(vec![layout::reservation()]).with_capsules();
        let nodes = host.cluster(voters).await;
        let storage = |node: &TestNode| {
            let capsules = node.capsules();
            let cache = node.dir.path().join("compiled");
            let lease_ttl = Duration::from_secs(10);
            let extensions = node.add(|it| Extensions::new(it, &capsules, cache, lease_ttl));
            Arc::clone(&extensions.storage)
        };
        let members: Vec<_> = nodes.iter().map(storage).collect();
        members[0].capsules.keyring.provide_keys().await.unwrap();
        (nodes, members)
    }

    fn bucket() -> Bucket {
        Bucket::new("shop", "").unwrap()
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn clients_on_all_members_get_each_count_once() {
        let (_nodes, members) = cluster(3).await;
        let clients = members.iter().cycle().take(64).map(|member| async move {
            let mut counts = Vec::new();
            for _ in 0..5 {
                counts.push(member.increment(bucket(), "n".into(), 1).await.unwrap());
            }
            // Several writers are active at once when the leader changes.
            let writes = vec![item(&bucket(), "n", ItemChange::Increment(1)).unwrap()];
            let call = WriteCall { app: bucket().app, writes };
            counts.extend(member.writer.write_here(call).await.unwrap());
            counts
        });
        let mut counts = join_all(clients).await.concat();
        counts.sort_unstable();
        assert_eq!(counts, (1..=384).collect::<Vec<u64>>());
        for member in &members {
            assert_eq!(member.get(bucket(), "n".into()).await.unwrap().unwrap(), b"384");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_log_shows_no_name_or_value_and_a_rotation_loses_none() {
        let (nodes, members) = cluster(2).await;
        let storage = &members[1];
        let diary = || Bucket::new("shop", "hidden-bucket").unwrap();
        let from = nodes[0].realm.local_view().applied().index;
        storage.set(diary(), vec![("hidden-key".into(), b"hidden-value".to_vec())]).await.unwrap();
        storage.increment(diary(), "hidden-count".into(), 123_456_789_000).await.unwrap();
        nodes[0].call("action:keys.rotate.v1", serde_json::json!({})).await;

        let count = storage.increment(diary(), "hidden-count".into(), 1).await;
        assert_eq!(count, Ok(123_456_789_001));
        let value = storage.get(diary(), "hidden-key".into()).await.unwrap();
        assert_eq!(value.unwrap(), b"hidden-value");
        let mut keys = storage.list(diary(), None).await.unwrap().keys;
        keys.sort();
        assert_eq!(keys, ["hidden-count", "hidden-key"]);

        let mut log = String::new();
        for logged in nodes[0].realm.entries(from, 1_000, 1 << 20).await.unwrap() {
            log.push_str(&String::from_utf8_lossy(&logged.entry.unwrap_or_default()));
        }
        assert!(log.contains(&layout::items_prefix("shop")));
        assert!(!log.contains("hidden") && !log.contains("123456789"));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn of_swaps_that_saw_the_same_value_one_takes_place() {
        let (_nodes, members) = cluster(2).await;
        for (seen, value) in [(None, "-1"), (Some(Hash::of(b"-1")), "-5")] {
            let swaps = members
                .iter()
                .cycle()
                .take(8)
                .map(|it| it.swap(bucket(), "n".into(), seen, value.into()));
            assert_eq!(
                join_all(swaps).await.into_iter().filter(|it| it.clone().unwrap()).count(),
                1
            );
        }
        assert_eq!(members[1].add(bucket(), "n".into(), -2).await, Ok(-7));
    }

    /// Commits each write, and loses the answer.
    struct LosingAnswers(Arc<Writer>);

    impl PeerService for LosingAnswers {
        fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
            Box::pin(async move {
                Arc::clone(&self.0).answer(question).await?;
                Err(Error::unavailable("the connection broke").retry_after_ms(1))
            })
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_write_with_a_lost_answer_is_not_repeated() {
        let (nodes, members) = cluster(2).await;
        let losing = Arc::new(LosingAnswers(Arc::clone(&members[0].writer)));
        members[1].set(bucket(), vec![("n".into(), b"7".to_vec())]).await.unwrap();
        nodes[0].realm.offer_service(TOPIC, Arc::<LosingAnswers>::downgrade(&losing));
        let error = members[1].increment(bucket(), "n".into(), 1).await.unwrap_err();
        assert!(error.message.starts_with("the write may or may not take effect"), "{error}");
        assert_eq!(members[1].get(bucket(), "n".into()).await.unwrap().unwrap(), b"8");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn deleting_a_page_makes_the_cursor_skip_nothing() {
        let (nodes, members) = cluster(1).await;
        let storage = &members[0];
        let mut pairs: Vec<Pair> =
            (0..CALL_KEYS_MAX + 3).map(|n| (n.to_string(), vec![])).collect();
        assert!(storage.set(bucket(), pairs.clone()).await.is_err());
        storage.set(bucket(), pairs.split_off(3)).await.unwrap();
        storage.set(bucket(), pairs).await.unwrap();
        assert!(storage.list(bucket(), Some(u64::MAX)).await.unwrap().keys.is_empty());
        let first = storage.list(bucket(), None).await.unwrap();
        assert!(first.next.is_some());
        storage.delete(bucket(), first.keys).await.unwrap();
        let second = storage.list(bucket(), first.next).await.unwrap();
        assert_eq!((second.keys.len(), second.next), (3, None));
        storage.delete(bucket(), second.keys).await.unwrap();
        assert!(storage.list(bucket(), None).await.unwrap().keys.is_empty());
        assert_eq!(nodes[0].get(&layout::usage_key("shop")).await, None);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn values_and_replies_have_limits() {
        let (_nodes, members) = cluster(1).await;
        let storage = &members[0];
        let pair = |key: &str, bytes: usize| (key.to_owned(), vec![7_u8; bytes]);
        let largest = ["a", "b", "c"].map(|key| pair(key, VALUE_BYTES_MAX));
        storage.set(bucket(), largest.into()).await.unwrap();
        assert!(storage.set(bucket(), vec![pair("d", VALUE_BYTES_MAX + 1)]).await.is_err());
        assert!(storage.increment(bucket(), "c".into(), 1).await.is_err());
        let read = |keys: [&str; 2]| {
            storage.get_many(bucket(), keys.map(String::from).into(), VALUE_BYTES_MAX)
        };
        assert!(read(["d", "c"]).await.unwrap() == [None, Some(pair("c", VALUE_BYTES_MAX))]);
        assert!(read(["a", "b"]).await.is_err());
    }
}
