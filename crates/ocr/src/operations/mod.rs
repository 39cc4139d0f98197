//! The operations of OCR and of its model.

mod models;
mod ocr;

pub use models::{ListedModel, Models};

use althing_capsules::Capsules;
use althing_operations::Operation;
use std::sync::Arc;

/// All operations of this crate. A node calls this once, so that it has one queue and one worker.
pub fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    [ocr::operation(capsules)].into_iter().chain(models::operations(capsules)).collect()
}
