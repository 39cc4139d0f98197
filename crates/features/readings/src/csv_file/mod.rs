//! Reads the CSV file of a logger into series.
//!
//! ```text
//!   layout    finds the separator, the header and the first row
//!   columns   says which column holds the time, and which hold values, with their units
//!   timeline  the time of each row                 moment   one date, time or zone
//!   sheet     reads all rows into series           number   one number
//!   series    sorts and checks one series
//! ```

mod columns;
mod layout;
mod moment;
mod number;
mod series;
mod sheet;
#[cfg(test)]
mod tests;
mod timeline;

pub use columns::{prefix, unit_of};
pub use moment::{Order, Zone};
pub use number::Mark;
pub use series::{Series, Value, hours};
pub use sheet::{Choices, Sheet, looks_like_formula};

use althing_operations::shown::preview;

/// The beginning of a text of the file, for a message.
fn quoted(text: &str) -> String {
    format!("\"{}\"", preview(text.as_bytes(), 60))
}
