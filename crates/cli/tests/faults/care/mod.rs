//! The day when something broke, and the day after.

mod audit;
mod backup;
mod doctor;
mod download;
mod keys;
mod memory;
mod metrics;
mod package;
mod recover;
mod schedule;
