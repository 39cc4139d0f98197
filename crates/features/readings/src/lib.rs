//! Sensor readings and their history, stored as `sys` keys.
//!
//! ```text
//!   Recorder::record ──> /readings/NODE/PLUGIN/NAME            the newest reading, JSON
//!     each cycle    └──> /readings-history/NODE/.open/NUMBER   all points of the cycle, in one key
//!                             │ each hour
//!                             v
//!                        /readings-history/NODE/PLUGIN/NAME/raw/...     points of an hour
//!                                                          /minute/...  rows of a day
//!                                                          /hour/...    rows of thirty days
//!                                                          /gaps        when nobody was listening
//! ```
//!
//! The measuring node writes readings, compacts completed hours and deletes expired history. Any node can answer
//! queries. Charts read the coarsest sufficient resolution, so their cost does not grow with the history.
//!
//! [`transfer`] copies one node's keys from its own realm to a hub's.
//!
//! `run` defines the history's encoding, and `draft` how its keys change. Neither depends on the realm.

mod access;
pub mod api;
mod chart;
mod claim;
mod close;
mod column;
pub mod csv_file;
mod cycle;
mod draft;
mod feed;
mod flight;
mod gaps;
mod history;
mod import;
mod intake;
mod keep;
mod list;
mod lookup;
mod measurement;
mod newest;
mod recorder;
mod run;
mod sensors;
mod series;
mod silence;
mod store;
mod submit;
mod summary;
pub mod transfer;
mod unit;
mod varint;
mod waiting;

pub use access::{grant_at, grants};
pub use claim::{MQTT_IN, node_name};
pub use feed::{Feed, NewReadings};
pub use gaps::Gap;
pub use history::HistoryOutput;
pub use import::Imported;
pub use keep::{Keep, KeepInput, KeepOutput};
pub use list::{Readings, current, need};
pub use lookup::{each_series, reading, readings_of};
pub use measurement::{AHEAD_US_MAX, Measurement, Quality};
pub use newest::{QualityShown, Reading};
pub use recorder::Recorder;
pub use sensors::{NODE_SERIES_MAX, PLUGIN_SERIES_MAX};
pub use series::Series;
pub use silence::{Silence, Silences};
pub use unit::convert;

use althing_operations::Operation;
use althing_realm::Realm;
use std::sync::Arc;

/// All operations on readings.
pub fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    let mut all = vec![list::operation(realm), history::operation(realm), import::operation(realm)];
    all.extend(keep::operations(realm));
    all
}
