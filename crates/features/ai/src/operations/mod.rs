//! Text and semantic search operations.

mod search;
mod text;

pub use search::{Embedded, IndexInput, SearchInput};
pub use text::{Classified, ClassifyInput, EmbedInput, Embedding, Providers};

use crate::{Ai, limits::TEXT_BYTES_MAX};
use althing_operations::Operation;
use althing_protocol::{Error, Result};
use std::sync::Arc;

/// Provider name for models that run on the realm's own nodes.
const LOCAL: &str = "local";

/// All operations of this crate and of OCR.
pub(crate) fn operations(ai: &Arc<Ai>) -> Vec<Operation> {
    let of_ocr = althing_ocr::operations(&ai.ocr).into_iter();
    of_ocr.chain(text::operations(ai)).chain(search::operations(ai)).collect()
}

fn check_text(text: &str) -> Result<()> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(Error::invalid(format!(
            "text: has {} bytes; use at most {TEXT_BYTES_MAX}",
            text.len()
        )));
    }
    if text.trim().is_empty() {
        return Err(Error::invalid("text: is empty; provide some text"));
    }
    Ok(())
}
