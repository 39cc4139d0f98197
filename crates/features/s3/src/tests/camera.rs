//! Tests an S3 key as the sync client of a camera folder.

use super::{BUCKET, DAY_SECONDS, OWNER, Server, WRITER, code};
use crate::{body, conditions::Conditions, copy, delete, get, multipart, place::Place, put};
use althing_capsules::{
    Announced, Attributes, FolderPath, body_of,
    camera::{Delivery, Sender},
};
use althing_context::{Feature, Problem};
use althing_protocol::{Error, Kind, SYS, sys, v1};
use althing_realm::now_us;
use futures::{StreamExt, TryStreamExt, stream};
use s3s::dto;
use serde_json::json;

impl Server {
    /// The bucket is a camera folder, and `WRITER` is the phone.
    async fn with_camera() -> Self {
        let server = Self::new().await;
        server.admit_writer().await;
        server.node.call("action:camera.add.v1", json!({"folder": BUCKET})).await;
        server
    }

    async fn send(&self, key: &str, text: &str) {
        let body = Some(body::blob(body_of(text.into())));
        let input = dto::PutObjectInput {
            bucket: BUCKET.into(),
            key: key.into(),
            body,
            ..Default::default()
        };
        put::put(self.call(WRITER), input).await.unwrap();
    }

    async fn send_in_parts(&self, key: &str, text: &str) {
        let input = dto::CreateMultipartUploadInput {
            bucket: BUCKET.into(),
            key: key.into(),
            ..Default::default()
        };
        let upload_id =
            multipart::create(self.call(WRITER), input).await.unwrap().upload_id.unwrap();
        let input = dto::UploadPartInput {
            bucket: BUCKET.into(),
            key: key.into(),
            upload_id: upload_id.clone(),
            part_number: 1,
            body: Some(body::blob(body_of(text.into()))),
            ..Default::default()
        };
        let e_tag = multipart::put_part(self.call(WRITER), input).await.unwrap().e_tag;
        let part = dto::CompletedPart { e_tag, part_number: Some(1), ..Default::default() };
        let input = dto::CompleteMultipartUploadInput {
            bucket: BUCKET.into(),
            key: key.into(),
            upload_id,
            multipart_upload: Some(dto::CompletedMultipartUpload { parts: Some(vec![part]) }),
            ..Default::default()
        };
        multipart::complete(self.call(WRITER), input).await.unwrap();
    }

    async fn delete_as(&self, caller: u8, key: &str) -> String {
        code(
            delete::remove(&self.call(caller), Place::new(BUCKET, key), Conditions::default())
                .await,
        )
    }

    async fn rename(&self, from: &str, to: &str) {
        let source =
            dto::CopySource::Bucket { bucket: BUCKET.into(), key: from.into(), version_id: None };
        let input = dto::CopyObjectInput::builder().bucket(BUCKET.into()).key(to.into());
        copy::copy(self.call(WRITER), input.copy_source(source).build().unwrap()).await.unwrap();
        assert_eq!(self.delete_as(WRITER, from).await, "OK");
    }

    /// Returns what the phone downloads, or the S3 error code.
    async fn download(&self, key: &str) -> String {
        let input =
            dto::GetObjectInput { bucket: BUCKET.into(), key: key.into(), ..Default::default() };
        let body = match get::get(self.call(WRITER), input).await {
            Ok(output) => output.body.unwrap(),
            refused => return code(refused),
        };
        String::from_utf8(body.try_collect::<Vec<_>>().await.unwrap().concat()).unwrap()
    }

    /// Lists the bucket in pages of two.
    async fn shown_to(&self, caller: u8, delimiter: &str) -> Vec<String> {
        let input = dto::ListObjectsV2Input {
            bucket: BUCKET.into(),
            delimiter: Some(delimiter.into()),
            max_keys: Some(2),
            ..Default::default()
        };
        self.keys(caller, input).await
    }

    async fn tidy_away(&self, key: &str) {
        let input = json!({"from": format!("/{BUCKET}/{key}"), "to": format!("/album/{key}")});
        self.node.call("action:capsule.move.v1", input).await;
    }

    async fn problems_in(&self, days: u64) -> Vec<Problem> {
        let then_us = now_us() + days * DAY_SECONDS * 1_000_000;
        Feature::problems(&*self.api.capsules, then_us).await.unwrap().present
    }
}

#[tokio::test]
async fn tidied_photos_stay_listed_for_their_sender_and_do_not_return() {
    const ROLL: [&str; 5] = ["a.jpg", "b.jpg", "c/d.jpg", "c/e.jpg", "f.jpg"];
    let server = Server::with_camera().await;
    for key in ROLL {
        server.send(key, key).await;
    }
    for key in ["a.jpg", "c/d.jpg", "c/e.jpg"] {
        server.tidy_away(key).await;
    }
    server.node.call("action:capsule.remove.v1", json!({"path": "/box/f.jpg"})).await;
    assert_eq!(server.shown_to(WRITER, "").await, ROLL);
    assert_eq!(server.shown_to(WRITER, "/").await, ["a.jpg", "b.jpg", "c/", "f.jpg"]);
    let input =
        dto::HeadObjectInput { bucket: BUCKET.into(), key: "a.jpg".into(), ..Default::default() };
    assert_eq!(get::head(server.call(WRITER), input).await.unwrap().content_length, Some(5));
    assert_eq!(server.download("a.jpg").await, "NoSuchKey");

    for key in ROLL {
        server.send(key, key).await;
        server.send_in_parts(key, key).await;
    }
    server.send_in_parts("new.jpg", "new").await;
    assert_eq!(server.shown_to(OWNER, "").await, ["b.jpg", "new.jpg"]);
}

#[tokio::test]
async fn a_sync_client_neither_replaces_nor_deletes_a_photo() {
    let server = Server::with_camera().await;
    for text in ["", "first", "", "second", "second"] {
        server.send("a.jpg", text).await;
    }
    assert_eq!(server.download("a.jpg").await, "second");
    assert_eq!(server.delete_as(OWNER, "a.jpg").await, "AccessDenied");
    for key in ["a.jpg", "a (2).jpg"] {
        assert_eq!(server.delete_as(WRITER, key).await, "OK");
    }
    assert!(server.shown_to(WRITER, "").await.is_empty());
    assert_eq!(server.shown_to(OWNER, "").await, ["a (2).jpg", "a.jpg"]);
    assert_eq!(server.get(OWNER, "a.jpg", None).await, "first");
}

#[tokio::test]
async fn a_temporary_name_arrives_with_its_rename() {
    let server = Server::with_camera().await;
    server.send("a.part", "photo").await;
    assert_eq!(server.delete_as(WRITER, "a.part").await, "OK");
    server.send("a.part", "photo").await;
    server.rename("a.part", "a.jpg").await;
    server.rename("a.jpg", "b.jpg").await;
    assert_eq!(server.shown_to(OWNER, "").await, ["b.jpg"]);

    server.tidy_away("b.jpg").await;
    server.send("c.part", "photo").await;
    server.rename("c.part", "c.jpg").await;
    assert!(server.shown_to(OWNER, "").await.is_empty());
    assert_eq!(server.shown_to(WRITER, "").await, ["b.jpg", "c.jpg"]);
}

#[tokio::test]
async fn only_committed_files_are_remembered_even_without_a_delivery() {
    let server = Server::with_camera().await;
    // A put that is no delivery writes no receipt.
    server.put("old.jpg", "old").await;
    server.tidy_away("old.jpg").await;
    let call = server.call(OWNER);
    let deliver = async |text: &str, if_revision| {
        let body = body_of(text.into());
        let received =
            call.capsules.receive(&call.context, "/box/a.jpg", false, Announced::default(), body);
        let received = received.await.unwrap();
        let change = call.capsules.seal(&call.context, &received, Attributes::default()).await;
        let delivery = Delivery { if_revision, ..Delivery::default() };
        call.capsules.deliver(&call.context, change.unwrap(), delivery).await
    };
    assert!(deliver("old", None).await.unwrap().require_stored("/box/a.jpg").is_err());
    assert_eq!(deliver("new", Some(1)).await.unwrap_err().kind, Kind::Conflict);
    assert_eq!(deliver("new", None).await.unwrap().left_out, None);

    for key in ["a.xmp", "b.xmp"] {
        server.send(key, "equal sidecars").await;
    }
    assert_eq!(server.shown_to(OWNER, "").await, ["a.jpg", "a.xmp", "b.xmp"]);
}

#[tokio::test]
async fn a_silent_phone_is_a_problem_until_it_is_dismissed() {
    let server = Server::with_camera().await;
    server.send("secret.jpg", "photo").await;
    assert!(server.problems_in(6).await.is_empty());
    let shown = format!("{:?}", server.problems_in(8).await);
    assert!(
        shown.contains("stopped") && !shown.contains("secret") && !shown.contains(BUCKET),
        "{shown}"
    );

    let device = server.call(WRITER).context.caller.name;
    server.node.call("action:camera.dismiss.v1", json!({"device": device})).await;
    assert!(server.problems_in(8).await.is_empty());
    // A listing alone counts as a check-in.
    server.shown_to(WRITER, "").await;
    assert_eq!(server.problems_in(8).await.len(), 1);
}

#[tokio::test]
async fn failing_uploads_are_a_problem_until_one_succeeds() {
    let server = Server::with_camera().await;
    let call = server.call(WRITER);
    let place = Place::new(BUCKET, "a.jpg");
    let body = stream::iter([Err(Error::invalid("cut off"))]).boxed();
    assert!(
        put::store(&call, &place, Attributes::default(), Default::default(), body).await.is_err()
    );
    server.send("a.jpg", "").await;
    assert!(server.problems_in(0).await.is_empty());
    assert!(format!("{:?}", server.problems_in(2).await).contains("uploads"));
    server.send("a.jpg", "photo").await;
    assert!(server.problems_in(2).await.is_empty());

    let folder = FolderPath::new("/box");
    call.capsules.expect_phone(&call.context, "pixel", folder).await.unwrap();
    assert!(format!("{:?}", server.problems_in(2).await).contains("never connected"));
}

#[tokio::test]
async fn a_person_who_cannot_be_told_has_the_upload_stored() {
    const DROPPER: u8 = 3;
    let server = Server::with_camera().await;
    server.send("a.jpg", "photo").await;
    server.tidy_away("a.jpg").await;
    let call = server.call(DROPPER);
    let grant = v1::Grant {
        subject: format!("key:{}", call.context.caller.key),
        program: SYS.into(),
        method: "put".into(),
        prefix: format!("/{BUCKET}").into(),
        ..v1::Grant::default()
    };
    server.node.submit(sys::grant(&grant)).await;
    let place = Place::new(BUCKET, "a.jpg");
    let body = body_of("photo".into());
    let (change, _) =
        put::store(&call, &place, Attributes::default(), Default::default(), body).await.unwrap();
    call.capsules.deliver(&call.context, change, Delivery::default()).await.unwrap();
    assert_eq!(server.get(OWNER, "a.jpg", None).await, "photo");
}

#[tokio::test]
async fn a_version_id_deletes_no_photo() {
    let server = Server::with_camera().await;
    server.versioning(OWNER, "Enabled").await;
    let call = server.call(WRITER);
    for (key, outcome) in [("a.jpg", "AccessDenied"), ("b.part", "OK")] {
        let id = server.put(key, key).await;
        let place = Place::new(BUCKET, key);
        let deleted = delete::object(&call, place, Some(&id), Conditions::default()).await;
        assert_eq!(code(deleted), outcome);
    }
    assert_eq!(server.shown_to(OWNER, "").await, ["a.jpg"]);
}

#[tokio::test]
async fn a_key_shares_its_directory_with_no_other_sender() {
    let server = Server::with_camera().await;
    let call = server.call(OWNER);
    let send = async |device: Option<&str>, key: &str| {
        let place = Place::new(BUCKET, key);
        let body = body_of(key.into());
        let stored = put::store(&call, &place, Attributes::default(), Default::default(), body);
        let (change, _) = stored.await.unwrap();
        let sender = Sender::SyncClient { device: device.map(str::to_owned), spelled: None };
        let delivery = Delivery { sender, ..Delivery::default() };
        call.capsules.deliver(&call.context, change, delivery).await
    };
    call.capsules.expect_phone(&call.context, "pixel", FolderPath::new("/box")).await.unwrap();
    server.send("a.jpg", "photo").await;
    send(Some("pixel"), "own/b.jpg").await.unwrap();
    for (device, key) in [(None, "c.jpg"), (Some("pixel"), "c.jpg"), (None, "own/c.jpg")] {
        assert_eq!(send(device, key).await.unwrap_err().kind, Kind::Denied, "{device:?} {key}");
    }
    call.capsules.revoke_phone(call.context.caller.key, "pixel").await.unwrap();
    assert_eq!(send(None, "own/d.jpg").await.unwrap_err().kind, Kind::Denied);
    send(None, "new/d.jpg").await.unwrap();
    assert_eq!(server.shown_to(OWNER, "").await, ["a.jpg", "new/d.jpg", "own/b.jpg"]);
}
