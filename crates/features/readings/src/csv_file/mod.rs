//! Parses CSV files from data loggers into series.
//!
//! ```text
//!   text      decodes the bytes                                words   the lists of words.txt
//!   layout    finds the separator, the header and the rows     cell    the kind of one cell
//!   column    profiles all cells of each column                moment  one date, time or zone
//!   time      chooses the columns of the time                  number  one number
//!   order     chooses the order of day, month and year         title   the name and unit in a title
//!   timeline  the time of each row                             name    a title as part of a series' name
//!   keys      chooses the columns that identify a series       series  sorts and checks one series
//!   sheet     reads the other columns into series
//! ```

mod cell;
mod column;
mod keys;
mod layout;
mod moment;
mod name;
mod number;
mod order;
mod series;
mod sheet;
#[cfg(test)]
mod tests;
mod text;
mod time;
mod timeline;
mod title;
mod words;

pub use moment::{Order, Zone};
pub use number::Mark;
pub use series::{Series, Value, hours};
pub use sheet::{Choices, Sheet, looks_like_formula};
pub use text::{Encoding, Text};
pub use title::{prefix, unit_of};

use althing_operations::shown;
use cell::Cell;
use column::Column;
use layout::Layout;
use moment::{Clock, Moments, Stamp};
use number::Number;
use time::TimeColumns;
use timeline::Timeline;
use words::List;

/// Maximum number of columns or series per file.
const SERIES_MAX: usize = 1_024;

fn check_count(count: usize, max: usize, things: &str) -> Result<(), String> {
    if count > max {
        return Err(format!(
            "has more than {} {things}; split the file",
            shown::number(max as u64)
        ));
    }
    Ok(())
}

/// Quotes the beginning of `text` for a message.
fn quoted(text: &str) -> String {
    format!("\"{}\"", shown::preview(text.as_bytes(), 60))
}
