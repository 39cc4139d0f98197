//! Capsule operations. Content is transferred over HTTP or through the [`bytes`](super::bytes) operations.

use super::{camera::CameraPutInput, on_sys, with};
use crate::{
    Attributes, Capsule, Capsules, Concluded, DeleteInput, INGEST_SOURCE, Received, Selection,
    Upload, UploadId,
    access::{SEAL, need, write_need},
    api,
    camera::{Delivered, Delivery},
    limits::PATHS_SHOWN_MAX,
    moves::{CopyFolderInput, MoveStep, PlannedMove},
    path::rooted,
};
use althing_operations::{Context, Nothing, Operation, Paths, RequiredGrant};
use althing_protocol::{Cause, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

pub(super) fn queries(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::CAPSULE_STAT,
            "Describes a file and lists its paths.",
            on_sys("get").at("path"),
            |input: &StatInput| Ok(need("get", &rooted(&input.path))),
            with(capsules, stat),
        )
        .paths(&["path"])
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::query(
            api::CAPSULE_LIST,
            "Lists files and folders under a prefix, in order, a page at a time.",
            on_sys("list").at("prefix"),
            // `Capsules::list` checks permissions itself, since it also accepts share links to selected files.
            |_: &ListInput| Ok(None::<RequiredGrant>),
            with(capsules, list),
        )
        .paths(Paths::of(&["prefix"]).resumed_at("after").echoed_in(&[
            "capsules.path",
            "folders",
            "next",
        ]))
        .example(json!({"prefix": "/photos/"})),
        Operation::query(
            "query:capsule.upload.v1",
            "Returns the offset at which to resume an upload.",
            on_sys("put").at("path"),
            |input: &UploadInput| Ok(write_need(&rooted(&input.path), input.sign)),
            with(capsules, upload),
        )
        .paths(&["path"])
        .example(json!({"path": "/photos/a.jpg", "upload": "first"})),
    ]
}

pub(super) fn actions(capsules: &Arc<Capsules>) -> Vec<Operation> {
    let writes = |input: &CopyInput| Ok(write_need(&rooted(&input.to), input.sign));
    vec![
        Operation::local_action(
            api::CAPSULE_PUT,
            "Creates a file from the bytes sent with PUT /v1/capsules/PATH?upload=NAME.",
            on_sys("put").at("path"),
            |input: &PutInput| Ok(write_need(&rooted(&input.path), input.sign)),
            with(capsules, put),
        ).paths(&["path"])
        .example(json!({"path": "/photos/a.jpg", "upload": "first", "size": 1024})),
        Operation::local_action(
            api::CAPSULE_COPY,
            "Gives a capsule one more path. The caller must be allowed to read the original.",
            on_sys("put").at("to"),
            writes,
            with(capsules, copy),
        ).paths(&["from", "to"])
        .example(json!({"from": "/photos/a.jpg", "to": "/best/a.jpg"})),
        Operation::local_action(
            api::FOLDER_COPY,
            "Copies a folder, one transaction a call. Also requires sys/list and sys/get.",
            on_sys("put").at("to"),
            // Each file needs its grants, and one that lacks them is reported.
            |_: &CopyFolderInput| Ok(None::<RequiredGrant>),
            with(capsules, copy_folder),
        ).paths(Paths::of(&["from", "to"]).resumed_at("after"))
        .example(json!({"from": "/photos/trip", "to": "/best/trip"})),
        Operation::local_action(
            api::CAPSULE_MOVE,
            "Copies a file and removes its old path, in one transaction.",
            on_sys("put").at("to"),
            writes,
            with(capsules, rename),
        ).paths(&["from", "to"])
        .example(json!({"from": "/photos/a.jpg", "to": "/photos/b.jpg"})),
        Operation::local_action(
            api::CAPSULE_REMOVE,
            "Removes one path of a capsule.",
            on_sys("delete").at("path"),
            |input: &RemoveInput| {
                Ok(need(if input.sign { SEAL } else { "delete" }, &rooted(&input.path)))
            },
            with(capsules, remove),
        ).paths(&["path"])
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::local_action(
            api::FOLDER_REMOVE,
            "Moves a folder to the trash, one transaction a call. Also requires sys/list.",
            on_sys("delete").at("path"),
            // Each file needs its grant, and one that lacks it is reported.
            |_: &DeleteInput| Ok(None::<RequiredGrant>),
            with(capsules, remove_folder),
        ).paths(Paths::of(&["path"]).resumed_at("after"))
        .example(json!({"path": "/photos/trip"})),
        Operation::needing(
            api::CAPSULE_CONFIRM,
            "Completes a change that the client has signed. Success means that the node kept the chunks until now.",
            need("sessions", ""),
            with(capsules, confirm),
        ).works_alone().example(json!({"ticket": "ab".repeat(32)})),
    ]
}

/// The capsule to describe.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatInput {
    /// The capsule's path or UUID.
    pub path: String,
}

/// A capsule with all its paths.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Stat {
    /// The capsule at the requested path.
    pub capsule: Capsule,
    /// Up to 100 of the capsule's paths that the caller may read.
    pub paths: Vec<String>,
}

async fn stat(capsules: Arc<Capsules>, context: Context, input: StatInput) -> Result<Stat> {
    let found =
        capsules.open(&context, &capsules.locate(&context, &input.path).await?, false).await?;
    let mut paths = capsules.paths_of(&context, found.record.details.id).await?;
    // Paths inside mounts are not in the catalogue.
    if let Err(at) = paths.binary_search(&found.path) {
        paths.insert(at, found.path.clone());
    }
    paths.truncate(PATHS_SHOWN_MAX);
    Ok(Stat { capsule: found.show(&context), paths })
}

/// Options for listing capsules.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Only paths that begin with this text. For a folder, end it with a slash. Default: `/`.
    #[serde(default)]
    pub prefix: String,
    /// List the capsules in subfolders instead of the subfolders themselves.
    #[serde(default)]
    pub recursive: bool,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The maximum number of files and folders to return, up to 1,000. Default: 100.
    pub limit: Option<usize>,
}

/// Capsules and folders, each sorted by path.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CapsulePage {
    /// The capsules. An empty capsule whose path ends with a slash is an S3 folder marker.
    pub capsules: Vec<Capsule>,
    /// The folders, each with a trailing slash.
    pub folders: Vec<String>,
    /// The `after` value for the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

async fn list(capsules: Arc<Capsules>, context: Context, input: ListInput) -> Result<CapsulePage> {
    let limit = Selection::limit(input.limit)?;
    let delimiter = (!input.recursive).then(|| "/".to_owned());
    let selection =
        Selection { prefix: input.prefix, delimiter, after: input.after, limit, raw: false };
    let listing = capsules.list(&context, selection).await?;
    let shown = listing.capsules.iter().map(|found| found.show(&context)).collect();
    Ok(CapsulePage { capsules: shown, folders: listing.folders.into(), next: listing.next })
}

/// Identifies one of the caller's uploads on this node.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UploadInput {
    /// The path of the new capsule.
    path: String,
    /// The name that the caller gave the upload.
    upload: String,
    /// Whether the client will sign the put with its own key.
    #[serde(default)]
    sign: bool,
}

/// The progress of an upload.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Uploaded {
    /// The number of bytes received so far, or 0 for an unknown upload.
    pub offset: u64,
}

async fn upload(capsules: Arc<Capsules>, context: Context, input: UploadInput) -> Result<Uploaded> {
    let id = UploadId::new(&context, &input.path, &input.upload)?;
    Ok(Uploaded { offset: capsules.uploads.offset(&id) })
}

/// A completed upload and the attributes for the new capsule.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutInput {
    /// The upload's destination path.
    pub path: String,
    /// The name of the upload.
    pub upload: String,
    /// The number of bytes sent. Nothing is written if it differs from the number received.
    pub size: u64,
    /// The media type. Default: detected from the content, or else from the file extension.
    pub content_type: Option<String>,
    /// User-defined metadata to store with the capsule.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
    /// Write only if the path is at this revision. Use 0 to require that it does not exist.
    pub if_revision: Option<u64>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn put(capsules: Arc<Capsules>, context: Context, input: PutInput) -> Result<Concluded> {
    let path = rooted(&input.path);
    let is_ingest = input.metadata.contains_key(INGEST_SOURCE);
    // This output cannot say that a file was left out, and its sender might delete the only copy.
    let stored = finish_upload(&capsules, &context, input.into()).await?.require_stored(&path);
    // With this cause, `ingest` counts the file as left out and goes on.
    stored.map_err(|error| if is_ingest { error.because(Cause::PrivateFolder) } else { error })
}

pub(super) async fn finish_upload(
    capsules: &Arc<Capsules>,
    context: &Context,
    input: CameraPutInput,
) -> Result<Delivered> {
    let CameraPutInput {
        path,
        upload: name,
        size,
        content_type,
        metadata,
        if_revision,
        once,
        again,
        sign,
    } = input;
    let attributes = Attributes { content_type, metadata, etag: None };
    let delivery = Delivery { once, again, if_revision, client_signs: sign, ..Delivery::default() };
    let path = &path;
    let write = |received: Received| async move {
        if attributes.metadata.contains_key(INGEST_SOURCE) {
            capsules.trash.refuse_hidden(path, &received.record(attributes.clone())).await?;
        }
        let change = capsules.seal(context, &received, attributes).await?;
        capsules.deliver(context, change, delivery).await
    };
    capsules.with_upload(context, path, &Upload { name, size }, write).await
}

/// The source and destination of a copy or move.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CopyInput {
    /// The path of the capsule.
    pub from: String,
    /// The new path. An existing value is replaced.
    pub to: String,
    /// Write only if the destination is at this revision. Use 0 to require that it does not exist.
    pub if_revision: Option<u64>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn copy(capsules: Arc<Capsules>, context: Context, input: CopyInput) -> Result<Concluded> {
    let change = capsules.copy(&context, &input.from, &input.to, None).await?;
    let change = change.expect(&rooted(&input.to), input.if_revision);
    capsules.conclude(&context, change, input.sign).await
}

async fn rename(capsules: Arc<Capsules>, context: Context, input: CopyInput) -> Result<Concluded> {
    match capsules.plan_move(&context, &input.from, &input.to).await? {
        PlannedMove::Done(index) => Ok(Concluded { index: Some(index), unsigned: None }),
        PlannedMove::Ready(change) => {
            let change = change.expect(&rooted(&input.to), input.if_revision);
            capsules.conclude(&context, change, input.sign).await
        }
    }
}

async fn copy_folder(
    capsules: Arc<Capsules>,
    context: Context,
    input: CopyFolderInput,
) -> Result<MoveStep> {
    capsules.copy_folder(&context, input).await
}

/// The path to remove.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveInput {
    /// The path of a capsule.
    pub path: String,
    /// Remove only if the path is at this revision.
    pub if_revision: Option<u64>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn remove(
    capsules: Arc<Capsules>,
    context: Context,
    input: RemoveInput,
) -> Result<Concluded> {
    let path = rooted(&input.path);
    let change = capsules.remove(&context, &path).await?.expect(&path, input.if_revision);
    capsules.conclude(&context, change, input.sign).await
}

async fn remove_folder(
    capsules: Arc<Capsules>,
    context: Context,
    input: DeleteInput,
) -> Result<MoveStep> {
    capsules.delete_folder(&context, &input).await
}

/// Confirms that the client has submitted a prepared transaction.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfirmInput {
    /// The ticket returned with the prepared transaction.
    pub ticket: String,
}

async fn confirm(capsules: Arc<Capsules>, _: Context, input: ConfirmInput) -> Result<Nothing> {
    capsules.pending.confirm(&capsules.realm, &input.ticket).await.map(|()| Nothing {})
}
