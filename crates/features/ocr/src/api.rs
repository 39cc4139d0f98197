//! The operations that Rust code calls, with their inputs and outputs.

pub use crate::{
    OcrOutput, OcrPages,
    operations::{
        models::{InstallModelInput, ListModelsInput, ListedModel, Models, RemoveModelInput},
        ocr::OcrInput,
    },
};

use althing_capsules::Concluded;
use althing_operations::Op;

/// Reads the text of a picture or PDF.
pub const AI_OCR: Op<OcrInput, OcrOutput> = Op::new("query:ai.ocr.v1");
/// Stores a model in the realm.
pub const MODELS_INSTALL: Op<InstallModelInput, Concluded> = Op::new("action:models.install.v1");
/// Removes a model from the realm.
pub const MODELS_REMOVE: Op<RemoveModelInput, Concluded> = Op::new("action:models.remove.v1");
/// Lists the models.
pub const MODELS_LIST: Op<ListModelsInput, Models> = Op::new("query:models.list.v1");
