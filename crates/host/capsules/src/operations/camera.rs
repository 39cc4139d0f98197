//! Operations on camera folders.

use super::{
    capsule::{PutInput, finish_upload},
    on_sys, with,
};
use crate::{
    Capsules, FilePath, FolderPath, api,
    camera::{CameraFolder, Delivered, LeftOut},
    need,
    path::{RESERVED, rooted},
    write_need,
};
use althing_operations::{Context, Nothing, Operation, Quantifier, RequiredGrant, Requirement};
use althing_protocol::{Error, Result, SYS};
use althing_realm::access::Visible;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

/// A camera folder changes what all of these do, so managing one needs them all.
const MANAGES: [&str; 4] = ["get", "list", "put", "delete"];

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    let writes = |input: &CameraFolderInput| Ok(need("put", &FolderPath::trimmed(&input.folder)));
    vec![
        Operation::local_action(
            api::CAMERA_ADD,
            "Makes a folder remember what it has received, so that a repeated upload adds only new photos.",
            Requirement::of(Quantifier::All, SYS, &MANAGES).at_input("folder"),
            writes,
            with(capsules, add),
        ).paths(&["folder"])
        .example(json!({"folder": "/photos/camera"})),
        Operation::local_action(
            api::CAMERA_REMOVE,
            "Makes a camera folder an ordinary one. It keeps its files, and forgets what it has received.",
            Requirement::of(Quantifier::All, SYS, &MANAGES).at_input("folder"),
            writes,
            with(capsules, remove),
        ).paths(&["folder"])
        .example(json!({"folder": "/photos/camera"})),
        Operation::local_action(
            api::CAMERA_RESEND,
            "Has phones send a camera folder's deleted files again. Moved and hidden ones stay out.",
            Requirement::of(Quantifier::All, SYS, &MANAGES).at_input("folder"),
            writes,
            with(capsules, resend),
        ).paths(&["folder"])
        .example(json!({"folder": "/photos/camera"})),
        Operation::query(
            api::CAMERA_LIST,
            "Lists the camera folders that the caller may list, with their phones.",
            on_sys("list"),
            |_: &Nothing| Ok(None::<RequiredGrant>),
            with(capsules, list),
        ),
        Operation::query(
            api::CAMERA_CHECK,
            "Says whether a camera folder would leave a file out, which saves uploading it.",
            on_sys("get").at("path"),
            |input: &CameraCheckInput| Ok(need("get", &rooted(&input.path))),
            with(capsules, check),
        ).paths(&["path"])
        .example(json!({"path": "/photos/camera/a.jpg", "hash": "ab".repeat(32)})),
        Operation::local_action(
            api::CAMERA_PUT,
            "Like action:capsule.put.v1, in any folder, but reports a file that is left out instead of failing.",
            on_sys("put").at("path"),
            |input: &CameraPutInput| Ok(write_need(&rooted(&input.path), input.sign)),
            with(capsules, put),
        ).paths(&["path"])
        .example(json!({"path": "/photos/camera/a.jpg", "upload": "first", "size": 1024})),
        Operation::local_action(
            api::CAMERA_DISMISS,
            "Stops reporting a phone as silent, until it has connected again.",
            on_sys("put"),
            |_: &CameraDismissInput| Ok(None::<RequiredGrant>),
            with(capsules, dismiss),
        )
        .example(json!({"device": "phone"})),
    ]
}

/// A camera folder.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CameraFolderInput {
    /// The path of the folder. It need not exist.
    pub folder: String,
}

impl CameraFolderInput {
    async fn managed_by(&self, context: &Context) -> Result<FolderPath> {
        let folder = FolderPath::trimmed(&self.folder);
        for method in MANAGES {
            context.allow(&need(method, &folder)).await?;
        }
        Ok(folder)
    }
}

async fn add(
    capsules: Arc<Capsules>,
    context: Context,
    input: CameraFolderInput,
) -> Result<Nothing> {
    let folder = input.managed_by(&context).await?;
    capsules.add_camera_folder(&folder).await.map(|()| Nothing {})
}

async fn remove(
    capsules: Arc<Capsules>,
    context: Context,
    input: CameraFolderInput,
) -> Result<Nothing> {
    let folder = input.managed_by(&context).await?;
    capsules.remove_camera_folder(&folder).await.map(|()| Nothing {})
}

async fn resend(
    capsules: Arc<Capsules>,
    context: Context,
    input: CameraFolderInput,
) -> Result<Nothing> {
    let folder = input.managed_by(&context).await?;
    capsules.ask_for_resend(&context, folder).await.map(|()| Nothing {})
}

/// The camera folders that the caller may list.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CameraFolders {
    /// The folders, sorted by path.
    pub folders: Visible<CameraFolder>,
}

async fn list(capsules: Arc<Capsules>, context: Context, _: Nothing) -> Result<CameraFolders> {
    let folders = capsules.camera_folders(&context).await?;
    if folders.is_empty() {
        context.allow(&need("list", "/")).await?;
    }
    Ok(CameraFolders { folders })
}

/// A file that the caller is about to upload.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CameraCheckInput {
    /// The destination path.
    pub path: String,
    /// BLAKE3 of the content, in hexadecimal.
    pub hash: String,
}

/// What would become of an upload.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CameraCheck {
    /// Why it would be left out. If this is absent, upload the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
    /// Whether the path has a file that is known to be unreadable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lost: bool,
}

async fn check(
    capsules: Arc<Capsules>,
    context: Context,
    input: CameraCheckInput,
) -> Result<CameraCheck> {
    let path: String = FilePath::parse(&input.path)?.into();
    let hash = blake3::Hash::from_hex(&input.hash)
        .map_err(|_| Error::invalid("hash: expected the 64 hexadecimal digits of a BLAKE3 hash"))?;
    let left_out = capsules.predict_delivery(&context, path.clone(), hash.to_string()).await?;
    Ok(CameraCheck { left_out, is_lost: capsules.is_lost_at(path).await? })
}

/// A completed upload, which a camera folder may leave out.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CameraPutInput {
    /// The upload's destination path.
    pub path: String,
    /// The name of the upload.
    pub upload: String,
    /// The number of bytes sent. Nothing is written if it differs from the number received.
    pub size: u64,
    /// The media type. Default: detected from the content, or else from the file extension.
    pub content_type: Option<String>,
    /// User-defined metadata to store with the file.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
    /// Write only if the path is at this revision. Without it, a camera folder numbers a name that is taken.
    pub if_revision: Option<u64>,
    /// In any folder, leave a photo or video out if the caller has hidden, deleted or moved the same one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub once: bool,
    /// Store the file even if it would be left out.
    #[serde(default)]
    pub again: bool,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

impl From<PutInput> for CameraPutInput {
    fn from(input: PutInput) -> Self {
        let PutInput { path, upload, size, content_type, metadata, if_revision, sign } = input;
        Self {
            path,
            upload,
            size,
            content_type,
            metadata,
            if_revision,
            once: false,
            again: false,
            sign,
        }
    }
}

async fn put(
    capsules: Arc<Capsules>,
    context: Context,
    input: CameraPutInput,
) -> Result<Delivered> {
    finish_upload(&capsules, &context, input).await
}

/// The phone whose silence is no problem.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CameraDismissInput {
    /// Its name, as the problem and the list of camera folders show it.
    pub device: String,
}

async fn dismiss(
    capsules: Arc<Capsules>,
    context: Context,
    input: CameraDismissInput,
) -> Result<Nothing> {
    if capsules.dismiss_camera_client(&context, input.device.clone()).await? {
        return Ok(Nothing {});
    }
    let message = format!(
        "device {:?} sends to none of your camera folders; `althing camera list` shows those that do",
        input.device
    );
    // Only an owner may learn that it does not exist at all.
    let is_owner = context.allow(&need("put", RESERVED)).await.is_ok();
    Err(if is_owner { Error::not_found(message) } else { Error::denied(message) })
}
