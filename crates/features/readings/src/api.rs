//! The operations on readings, with their inputs and outputs.

pub use crate::{
    HistoryOutput, Imported, Keep, KeepInput, KeepOutput, Readings, history::HistoryInput,
    import::ImportInput, list::ListInput,
};

use althing_operations::{Nothing, Op};

/// Lists the newest readings.
pub const READINGS_LIST: Op<ListInput, Readings> = Op::new("query:readings.list.v1");
/// Returns the history of a series.
pub const READINGS_HISTORY: Op<HistoryInput, HistoryOutput> = Op::new("query:readings.history.v1");
/// Adds past values to a history.
pub const READINGS_IMPORT: Op<ImportInput, Imported> = Op::new("action:readings.import.v1");
/// Sets how long the history is kept.
pub const READINGS_KEEP: Op<KeepInput, althing_context::Concluded> =
    Op::new("action:readings.keep.v1");
/// Returns how long the history is kept.
pub const READINGS_KEEP_QUERY: Op<Nothing, KeepOutput> = Op::new("query:readings.keep.v1");
