//! Diagnosing and recovering from failures.

mod audit;
mod backup;
mod doctor;
mod download;
mod folders;
mod keys;
mod memory;
mod metrics;
mod package;
mod recover;
mod removal;
mod retries;
mod schedule;
