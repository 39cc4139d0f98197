//! The operations of OCR and of the models.

pub(crate) mod models;
pub(crate) mod ocr;

use crate::Ocr;
use althing_operations::Operation;
use std::sync::Arc;

/// All operations of this crate.
pub fn operations(ocr: &Arc<Ocr>) -> Vec<Operation> {
    [ocr::operation(ocr)].into_iter().chain(models::operations(&ocr.runner)).collect()
}
