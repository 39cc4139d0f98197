//! Reads the CSV file of a logger into series.
//!
//! ```text
//!   layout    finds the separator, the header and the rows     words   the lists of words.txt
//!   column    profiles all cells of each column                cell    the kind of one cell
//!   time      chooses the columns of the time                  moment  one date, time or zone
//!   timeline  the time of each row                             number  one number
//!   keys      chooses the columns that identify a series       title   the name and unit in a title
//!   sheet     reads the other columns into series              series  sorts and checks one series
//! ```

mod cell;
mod column;
mod keys;
mod layout;
mod moment;
mod number;
mod series;
mod sheet;
#[cfg(test)]
mod tests;
mod time;
mod timeline;
mod title;
mod words;

pub use moment::{Order, Zone};
pub use number::Mark;
pub use series::{Series, Value, hours};
pub use sheet::{Choices, Sheet, looks_like_formula};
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

/// The most columns or series in one file.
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
