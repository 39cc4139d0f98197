//! Operations that install, list and remove models.

use crate::{
    Runner, api,
    model::{self, ALL, LICENCE, OCR},
    reader::interrupted,
    service::READERS,
};
use althing_capsules::{Capsules, Change, Concluded, Upload, collect, path::RESERVED, write_need};
use althing_operations::{
    Context, GrantTemplate, Operation, RequiredGrant, Requirement, task::spawn_blocking, with,
};
use althing_protocol::{Error, Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(runner: &Arc<Runner>) -> [Operation; 3] {
    let capsules = &runner.capsules;
    let of_owner = || Requirement::new(SYS, "put").at_path(RESERVED);
    let uploads = OCR.files.each_ref().map(|file| json!({"name": "first", "size": file.size}));
    [
        Operation::local_action(
            api::MODELS_INSTALL,
            "Stores a model in the realm. The files must have the pinned hashes.",
            of_owner(),
            |input: &InstallModelInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, install),
        )
        .example(json!({"name": OCR.name, "uploads": uploads})),
        Operation::local_action(
            api::MODELS_REMOVE,
            "Removes a model from the realm.",
            of_owner(),
            |input: &RemoveModelInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, remove),
        )
        .example(json!({"name": OCR.name})),
        Operation::query(
            api::MODELS_LIST,
            "Lists the models that this node can run, and says whether the realm has them.",
            GrantTemplate::none(),
            |_: &ListModelsInput| Ok(None::<RequiredGrant>),
            with(runner, list),
        )
        .example(json!({})),
    ]
}

/// The model to install, with its uploaded files.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InstallModelInput {
    /// The name of the model: `ocr` or `embeddings`.
    pub name: String,
    /// An upload for each of the `paths` that `query:models.list.v1` returns, in the same order.
    pub uploads: Vec<Upload>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn install(
    capsules: Arc<Capsules>,
    context: Context,
    input: InstallModelInput,
) -> Result<Concluded> {
    let model = model::named(&input.name)?;
    if input.uploads.len() != model.files.len() {
        let count = model.files.len();
        return Err(Error::invalid(format!("uploads: the model has {count} files; send each one")));
    }
    let mut change = Change::default();
    for (file, upload) in model.files.iter().zip(&input.uploads) {
        let received = capsules.uploaded(&context, &model.path(file), upload).await?;
        let body = capsules.received_bytes(&received);
        let bytes = collect(file.name, body, file.size as usize).await?;
        spawn_blocking(move || model.check(file, &bytes)).await.map_err(interrupted)??;
        change = change.and(capsules.keep(&received, &model.path(file))?);
    }
    capsules.conclude(&context, change, input.sign).await
}

/// The model to remove.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveModelInput {
    /// The name of the model: `ocr` or `embeddings`.
    pub name: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn remove(
    capsules: Arc<Capsules>,
    context: Context,
    input: RemoveModelInput,
) -> Result<Concluded> {
    let model = model::named(&input.name)?;
    let change =
        model.files.iter().fold(Change::default(), |change, file| change.delete(&model.path(file)));
    capsules.conclude(&context, change, input.sign).await
}

/// Listing models takes no parameters.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(description = "")]
pub struct ListModelsInput {}

/// The models that this node can run.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Models {
    /// The models, installed or not.
    pub models: Vec<ListedModel>,
    /// The reason and remedy, if no member can run the models.
    pub lack: Option<String>,
}

/// A model that this node can run.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListedModel {
    /// The name for `althing models install`.
    pub name: String,
    /// The model's upstream name.
    pub model: String,
    /// The licence, as an SPDX identifier.
    pub licence: String,
    /// The total size of the model's files, in bytes.
    pub size: u64,
    /// The paths of the files in the realm.
    pub paths: Vec<String>,
    /// Whether the model's files are stored in the realm.
    pub installed: bool,
    /// The host that the model is downloaded from by default.
    pub site: String,
}

async fn list(runner: Arc<Runner>, context: Context, _: ListModelsInput) -> Result<Models> {
    let mut models = Vec::new();
    for model in ALL {
        models.push(ListedModel {
            name: model.name.into(),
            model: model.title.into(),
            licence: LICENCE.into(),
            size: model.files.iter().map(|file| file.size).sum(),
            paths: model.files.iter().map(|file| model.path(file)).collect(),
            installed: model.is_installed(&runner.capsules, context.read).await?,
            site: model.site().into(),
        });
    }
    // The error applies to all models, so the remedy uses a placeholder name.
    let lack = runner.choose(&READERS, "NAME").await.err().map(|error| error.message);
    Ok(Models { models, lack })
}
