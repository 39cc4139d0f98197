//! OCR and model management operations.

pub(crate) mod models;
pub(crate) mod ocr;

use crate::Ocr;
use althing_operations::Operation;
use std::sync::Arc;

/// Returns this crate's operations.
pub fn operations(ocr: &Arc<Ocr>) -> Vec<Operation> {
    [ocr::operation(ocr)].into_iter().chain(models::operations(&ocr.runner)).collect()
}
