//! Tests versioning and lifecycles against an in-process realm.

mod camera;
mod spellings;

use crate::{
    Gate, S3, Work, buckets,
    conditions::Conditions,
    delete,
    functions::{Api, Call},
    lifecycle, list,
    place::Place,
    put,
    refusal::Answer,
    settings, versions,
};
use althing_capsules::{Attributes, Change, WHOLE, body_of};
use althing_context::Feature;
use althing_keys::SECRETS;
use althing_operations::{Caller, GrantCheck};
use althing_protocol::{Result, SYS, sys, v1};
use althing_realm::{Realm, now_us};
use althing_test_host::{OWNER, TestHost, TestNode, context, key};
use futures::{TryStreamExt, future::BoxFuture};
use s3s::dto;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const BUCKET: &str = "box";
const WRITER: u8 = 2;
const DAY_SECONDS: u64 = 24 * 60 * 60;

/// Treats every secret as the owner's.
struct OwnerGate(Arc<Realm>);

impl Gate for OwnerGate {
    fn caller(&self, _: &str) -> Option<Caller> {
        Some(context(&self.0, OWNER).caller)
    }

    fn admit<'a>(
        self: Arc<Self>,
        _: &'a str,
        _: Caller,
        check: GrantCheck,
        work: Work<'a>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(context(&self.0, OWNER).admit(check, |context| work(context, permit())))
    }
}

fn permit() -> OwnedSemaphorePermit {
    Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap()
}

fn code<T>(answer: Answer<T>) -> String {
    answer.map_or_else(|refusal| refusal.code.as_str().into(), |_| "OK".into())
}

/// A node with one bucket.
struct Server {
    node: TestNode,
    api: Api,
}

impl Server {
    async fn new() -> Self {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let capsules = node.storing_capsules().await;
        let name = key(OWNER).public().to_string();
        let secret = capsules.seal_secret(&name, b"secret").await.unwrap();
        capsules.commit(&context(&node.realm, OWNER), secret).await.unwrap();
        let gate = Arc::new(OwnerGate(Arc::clone(&node.realm)));
        let api = Api { capsules, gate, uploads: Arc::default(), secrets: Arc::default() };
        let server = Self { node, api };
        buckets::mark(&server.call(OWNER), BUCKET).await.unwrap();
        server
    }

    fn call(&self, caller: u8) -> Call {
        self.api.call(context(&self.node.realm, caller), permit())
    }

    async fn admit_writer(&self) {
        let grant = v1::Grant {
            subject: format!("key:{}", key(WRITER).public()),
            program: SYS.into(),
            method: "get|list|put|delete".into(),
            prefix: format!("/{BUCKET}").into(),
            ..v1::Grant::default()
        };
        self.node.submit(sys::grant(&grant)).await;
    }

    async fn versioning(&self, caller: u8, status: &str) -> String {
        let status = Some(status.to_owned().into());
        let input = dto::PutBucketVersioningInput {
            bucket: BUCKET.into(),
            checksum_algorithm: None,
            content_md5: None,
            expected_bucket_owner: None,
            mfa: None,
            versioning_configuration: dto::VersioningConfiguration { status, mfa_delete: None },
        };
        code(buckets::put_versioning(self.call(caller), input).await)
    }

    /// Writes an object and returns its version id.
    async fn put(&self, key: &str, text: &str) -> String {
        let call = self.call(OWNER);
        let place = Place::new(BUCKET, key);
        let stored = put::store(
            &call,
            &place,
            Attributes::default(),
            Default::default(),
            body_of(text.into()),
        );
        let (change, _) = stored.await.unwrap();
        let id = change.version_id.to_string();
        call.capsules.commit(&call.context, change).await.unwrap();
        id
    }

    /// Returns the object's content, or the S3 error code.
    async fn get(&self, caller: u8, key: &str, id: Option<&str>) -> String {
        let call = self.call(caller);
        let found = match versions::open(&call, &Place::new(BUCKET, key), id).await {
            Ok(found) => found,
            refused => return code(refused),
        };
        let body = call.capsules.read(&call.context, &found, WHOLE).await.unwrap();
        String::from_utf8(body.try_collect::<Vec<_>>().await.unwrap().concat()).unwrap()
    }

    /// Deletes an object or version, and returns the delete marker's id.
    async fn delete(&self, key: &str, id: Option<&str>) -> Option<String> {
        let call = self.call(OWNER);
        let place = Place::new(BUCKET, key);
        let marker = delete::object(&call, place, id, Conditions::default()).await.unwrap();
        marker.map(|id| id.to_string())
    }

    /// Lists all versions (as `key id`) and folders, fetching one item per page.
    async fn list(&self, caller: u8, delimiter: &str) -> Vec<String> {
        let mut all = Vec::new();
        let mut markers = (None, None);
        loop {
            let input = dto::ListObjectVersionsInput {
                bucket: BUCKET.into(),
                delimiter: Some(delimiter.into()),
                max_keys: Some(1),
                key_marker: markers.0,
                version_id_marker: markers.1,
                ..Default::default()
            };
            let page = list::versions(self.call(caller), input).await.unwrap();
            let versions = page.versions.unwrap().into_iter().map(|it| (it.key, it.version_id));
            let deleted =
                page.delete_markers.unwrap().into_iter().map(|it| (it.key, it.version_id));
            all.extend(versions.chain(deleted).map(|(key, id)| line(&key.unwrap(), &id.unwrap())));
            all.extend(page.common_prefixes.unwrap().into_iter().filter_map(|it| it.prefix));
            if page.is_truncated != Some(true) {
                return all;
            }
            markers = (page.next_key_marker, page.next_version_id_marker);
        }
    }

    async fn delete_bucket(&self) -> String {
        let input = dto::DeleteBucketInput { bucket: BUCKET.into(), expected_bucket_owner: None };
        code(buckets::delete(self.call(OWNER), input).await)
    }

    /// For each version in the trash, whether it expires within a year.
    async fn trash(&self) -> Vec<bool> {
        let page = self.node.call("query:trash.list.v1", json!({"path": "/"})).await;
        let year_us = now_us() + 365 * DAY_SECONDS * 1_000_000;
        let versions = page["versions"].as_array().unwrap().iter();
        versions.map(|it| it["until_us"].as_u64().unwrap() < year_us).collect()
    }

    /// Sets the lifecycle rules. Each defaults to enabled, with an empty filter.
    async fn lifecycle(&self, rules: &[Value]) -> String {
        let rule = |fields: &Value| {
            let mut rule = json!({"status": "Enabled", "filter": {}});
            rule.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
            serde_json::from_value(rule).unwrap()
        };
        let rules = rules.iter().map(rule).collect();
        let input = dto::PutBucketLifecycleConfigurationInput {
            bucket: BUCKET.into(),
            lifecycle_configuration: Some(dto::BucketLifecycleConfiguration { rules }),
            ..Default::default()
        };
        code(lifecycle::put(self.call(OWNER), input).await)
    }

    async fn run_after(&self, days: u64) {
        lifecycle::runner::round(&self.api, now_us() / 1_000_000 + days * DAY_SECONDS)
            .await
            .unwrap();
    }
}

fn line(key: &str, id: &str) -> String {
    format!("{key} {id}")
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_in_an_unversioned_bucket_have_the_null_version() {
    let server = Server::new().await;
    for key in ["a", "a", "b/c"] {
        server.put(key, key).await;
    }
    assert_eq!(server.list(OWNER, "").await, ["a null", "b/c null"]);
    assert_eq!(server.get(OWNER, "a", Some("null")).await, "a");
    assert_eq!(server.get(OWNER, "a", Some(&"1".repeat(32))).await, "NoSuchVersion");
    assert_eq!(server.get(OWNER, "a", Some("1")).await, "InvalidArgument");
    assert_eq!(server.delete("a", Some("null")).await, None);
    assert_eq!(server.delete("b/c", None).await, None);
    assert_eq!(server.delete_bucket().await, "OK");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_the_newest_version_restores_the_previous_one() {
    let server = Server::new().await;
    server.put("a", "zero").await;
    assert_eq!(server.versioning(OWNER, "Enabled").await, "OK");
    let (one, same) = (server.put("a", "one").await, server.put("a", "one").await);
    let first = server.delete("a", None).await.unwrap();
    let second = server.delete("a", None).await.unwrap();
    let lone = server.delete("b/c", None).await.unwrap();
    let mut all = Vec::from([&*second, &*first, &*same, &*one, "null"].map(|id| line("a", id)));
    all.push("b/".into());
    assert_eq!(server.list(OWNER, "/").await, all);
    assert_eq!(server.get(OWNER, "a", None).await, "NoSuchKey");
    assert_eq!(server.get(OWNER, "a", Some(&first)).await, "MethodNotAllowed");
    assert_eq!(server.get(OWNER, "a", Some("null")).await, "zero");
    assert_eq!(server.trash().await, [false; 3]);
    assert_eq!(server.delete_bucket().await, "BucketNotEmpty");

    assert_eq!(server.delete("a", Some(&second)).await.as_ref(), Some(&second));
    assert_eq!(server.get(OWNER, "a", None).await, "NoSuchKey");
    assert_eq!(server.delete("a", Some(&first)).await.as_ref(), Some(&first));
    assert_eq!(server.get(OWNER, "a", None).await, "one");
    assert_eq!(server.list(OWNER, "/").await, all[2..]);
    for id in [&*one, &*same] {
        assert_eq!(server.delete("a", Some(id)).await, None);
        assert_eq!(server.get(OWNER, "a", Some(id)).await, "NoSuchVersion");
    }
    assert_eq!(server.get(OWNER, "a", None).await, "zero");
    server.delete("a", Some("null")).await;
    server.delete("b/c", Some(&lone)).await;
    assert!(server.list(OWNER, "").await.is_empty());
    assert_eq!(server.trash().await, [true; 3]);
    assert_eq!(server.delete_bucket().await, "OK");
    assert_eq!(server.put("a", "anew").await, "null");
}

#[tokio::test(flavor = "multi_thread")]
async fn suspended_versioning_replaces_only_the_null_version() {
    let server = Server::new().await;
    server.put("a", "zero").await;
    server.versioning(OWNER, "Enabled").await;
    let one = server.put("a", "one").await;
    server.versioning(OWNER, "Suspended").await;
    let all = [line("a", "null"), line("a", &one)];
    for text in ["two", "three"] {
        server.put("a", text).await;
        assert_eq!(server.get(OWNER, "a", Some("null")).await, text);
        assert_eq!(server.list(OWNER, "").await, all);
    }
    for _ in 0..2 {
        assert_eq!(server.delete("a", None).await.unwrap(), "null");
        assert_eq!(server.list(OWNER, "").await, all);
    }
    server.delete("a", Some("null")).await;
    assert_eq!(server.list(OWNER, "").await, all[1..]);
    assert_eq!(server.get(OWNER, "a", None).await, "one");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_writer_cannot_configure_a_bucket_or_access_versions_older_than_its_grant() {
    let server = Server::new().await;
    server.versioning(OWNER, "Enabled").await;
    let old = server.put("a", "secret").await;
    let new = server.put("a", "open").await;
    server.admit_writer().await;
    assert_eq!(server.versioning(WRITER, "Suspended").await, "AccessDenied");
    assert_eq!(code(settings::change(&server.call(WRITER), BUCKET, |_| ()).await), "AccessDenied");
    assert_eq!(server.list(WRITER, "").await, [line("a", &new)]);
    assert_eq!(server.get(WRITER, "a", Some(&old)).await, "NoSuchVersion");
    let call = server.call(WRITER);
    let place = Place::new(BUCKET, "a");
    let deleted = delete::object(&call, place, Some(&new), Conditions::default()).await;
    assert_eq!(code(deleted), "AccessDenied");
    assert_eq!(server.get(WRITER, "a", None).await, "open");
}

#[tokio::test(flavor = "multi_thread")]
async fn versioning_keeps_versions_even_if_the_trash_is_disabled() {
    let server = Server::new().await;
    let policy = json!({"prefix": "/box", "policy": {"trash": "off"}});
    server.node.call("action:policy.set.v1", policy).await;
    server.versioning(OWNER, "Enabled").await;
    let old = server.put("a", "old").await;
    server.put("a", "new").await;
    server.node.call("action:capsule.gc.v1", json!({})).await;
    assert_eq!(server.get(OWNER, "a", Some(&old)).await, "old");
    server.delete("a", Some(&old)).await;
    assert!(server.trash().await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lifecycle_expires_the_objects_that_match_its_filters() {
    let server = Server::new().await;
    for (key, text) in [("big/a", "12345"), ("big/b", "1234"), ("logs/a", ""), ("past", "")] {
        server.put(key, text).await;
    }
    let big = json!({"and": {"prefix": "big/", "object_size_greater_than": 4}});
    let rules = [
        json!({"filter": {"prefix": "logs/"}, "expiration": {"days": 3}}),
        json!({"filter": big, "expiration": {"days": 3}}),
        json!({"filter": {"prefix": "past"}, "expiration": {"date": "2020-01-01T00:00:00Z"}}),
        json!({"filter": {"tag": {"key": "k", "value": "v"}}, "expiration": {"days": 1}}),
        json!({"status": "Disabled", "expiration": {"days": 1}}),
    ];
    assert_eq!(server.lifecycle(&rules).await, "OK");
    server.run_after(2).await;
    assert_eq!(server.list(OWNER, "").await, ["big/a null", "big/b null", "logs/a null"]);
    server.run_after(4).await;
    assert_eq!(server.list(OWNER, "").await, ["big/b null"]);
    assert_eq!(server.trash().await, [true; 3]);
    server.delete("big/b", None).await;
    assert_eq!(server.delete_bucket().await, "OK");
    assert!(settings::read(&server.api.capsules, BUCKET).await.unwrap().lifecycle.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lifecycle_expires_old_versions_and_then_the_lone_marker() {
    let server = Server::new().await;
    server.versioning(OWNER, "Enabled").await;
    let mut all = Vec::new();
    for text in ["1", "2", "3"] {
        all.insert(0, line("a", &server.put("a", text).await));
    }
    let old = json!({"noncurrent_days": 2, "newer_noncurrent_versions": 1});
    server.lifecycle(&[json!({"noncurrent_version_expiration": old})]).await;
    server.run_after(1).await;
    assert_eq!(server.list(OWNER, "").await, all);
    server.run_after(3).await;
    assert_eq!(server.list(OWNER, "").await, all[..2]);

    server.lifecycle(&[json!({"expiration": {"days": 1}})]).await;
    for days in [2, 3] {
        server.run_after(days).await;
        assert_eq!(server.get(OWNER, "a", None).await, "NoSuchKey");
        assert_eq!(server.list(OWNER, "").await[1..], all[..2]);
    }
    let rule = json!({
        "expiration": {"expired_object_delete_marker": true},
        "noncurrent_version_expiration": {"noncurrent_days": 1},
    });
    server.lifecycle(&[rule]).await;
    server.run_after(2).await;
    assert_eq!(server.list(OWNER, "").await.len(), 1);
    server.run_after(3).await;
    assert!(server.list(OWNER, "").await.is_empty());
    assert_eq!(server.trash().await, [true; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lifecycle_whose_token_has_no_grant_is_reported_as_a_problem() {
    let server = Server::new().await;
    let capsules = &server.api.capsules;
    server.lifecycle(&[json!({"expiration": {"days": 1}})]).await;
    let mut settings = settings::read(capsules, BUCKET).await.unwrap();
    settings.lifecycle.as_mut().unwrap().access_key = key(WRITER).public().to_string();
    settings::store(capsules, BUCKET, &settings).await.unwrap();

    let feature = S3(Arc::clone(capsules));
    let needs = feature.problems(0).await.unwrap().present;
    assert!(needs.len() == 1 && needs[0].reason.contains(BUCKET), "{needs:?}");
    server.admit_writer().await;
    assert_eq!(feature.problems(0).await.unwrap().present.len(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_lifecycle_is_rejected_and_not_stored() {
    let server = Server::new().await;
    let day = json!({"days": 1});
    let tag = json!({"key": "k", "value": "v"});
    let newer = json!({"noncurrent_days": 1, "newer_noncurrent_versions": 101});
    let uploads = json!({"days_after_initiation": 1});
    let cases = [
        (json!({}), "InvalidRequest"),
        (json!({"transitions": [day]}), "NotImplemented"),
        (json!({"status": "enabled", "expiration": day}), "MalformedXML"),
        (json!({"prefix": "", "expiration": day}), "MalformedXML"),
        (json!({"filter": {"prefix": "", "tag": tag}, "expiration": day}), "MalformedXML"),
        (json!({"expiration": {"days": 1, "expired_object_delete_marker": true}}), "MalformedXML"),
        (json!({"id": "x".repeat(256), "expiration": day}), "InvalidArgument"),
        (json!({"expiration": {"days": 0}}), "InvalidArgument"),
        (json!({"expiration": {"date": "2030-01-01T00:00:01Z"}}), "InvalidArgument"),
        (json!({"noncurrent_version_expiration": newer}), "InvalidArgument"),
        (json!({"filter": {"object_size_less_than": 0}, "expiration": day}), "InvalidArgument"),
        (json!({"filter": {"and": {"tags": [tag, tag]}}, "expiration": day}), "InvalidRequest"),
        (
            json!({"filter": {"tag": tag}, "abort_incomplete_multipart_upload": uploads}),
            "InvalidRequest",
        ),
    ];
    for (rule, code) in cases {
        assert_eq!(server.lifecycle(std::slice::from_ref(&rule)).await, code, "{rule}");
    }
    let rule = json!({"id": "one", "expiration": day});
    for (count, code) in [(0, "MalformedXML"), (2, "InvalidArgument"), (1_001, "MalformedXML")] {
        assert_eq!(server.lifecycle(&vec![rule.clone(); count]).await, code);
    }
    assert!(settings::read(&server.api.capsules, BUCKET).await.unwrap().lifecycle.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_for_a_folder_with_the_raw_suffix_do_not_affect_others() {
    let server = Server::new().await;
    let call = server.call(OWNER);
    let bucket = "box--raw--raw";
    buckets::mark(&call, bucket).await.unwrap();
    settings::change(&call, bucket, |_| ()).await.unwrap();
    let all = settings::all(&call.capsules).await.unwrap();
    let folders: Vec<_> = all.iter().map(|(bucket, _)| Place::of_bucket(bucket).path).collect();
    assert_eq!(folders, ["/box--raw/"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_settings_are_reported_as_a_problem() {
    let server = Server::new().await;
    let capsules = Arc::clone(&server.api.capsules);
    let of_newer_version = br#"{"cors": "newer"}"#.to_vec();
    let change = Change::default().put("/.althing/nodes/buckets/box", of_newer_version);
    capsules.commit_as_node(change).await.unwrap();
    let needs = S3(capsules).problems(0).await.unwrap().present;
    let titles: Vec<_> = needs.iter().map(|need| need.title.as_str()).collect();
    assert_eq!(titles, ["The S3 configuration of box cannot be read"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn undelete_restores_the_newest_after_deleting_all_versions_by_id() {
    let server = Server::new().await;
    server.versioning(OWNER, "Enabled").await;
    let first = server.put("a", "first").await;
    let last = server.put("a", "last").await;
    for id in [last, first] {
        server.delete("a", Some(&id)).await;
    }
    server.node.call("action:trash.undelete.v1", json!({"path": "/box/a"})).await;
    assert_eq!(server.get(OWNER, "a", None).await, "last");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cached_secret_is_invalidated_when_replaced_or_deleted() {
    let Server { node, api } = Server::new().await;
    let name = key(OWNER).public().to_string();
    let owner = context(&node.realm, OWNER);
    for _ in 0..2 {
        assert_eq!(api.secret(&name).await.unwrap().expose(), "secret");
    }
    let other = api.capsules.seal_secret(&name, b"other").await.unwrap();
    api.capsules.commit(&owner, other).await.unwrap();
    assert_eq!(api.secret(&name).await.unwrap().expose(), "other");
    let deletion = Change::default().delete(&format!("{SECRETS}{name}"));
    api.capsules.commit(&owner, deletion).await.unwrap();
    assert_eq!(code(api.secret(&name).await), "InvalidAccessKeyId");
}
