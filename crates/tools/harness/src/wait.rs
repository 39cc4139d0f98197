//! Polling helpers for synchronous tests. The async ones are in `althing_testing`.

use althing_testing::{PATIENCE, Wait};
use std::{thread, time::Duration};

/// Polls until `ask` returns `Some`.
#[track_caller]
pub fn until<T>(condition: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    until_within(PATIENCE, || ask().ok_or_else(|| condition.to_owned()))
}

/// Polls until `ask` returns `Ok`. After `patience`, the test fails with the last error.
#[track_caller]
pub fn until_within<T>(patience: Duration, mut ask: impl FnMut() -> Result<T, String>) -> T {
    let wait = Wait::begin(patience);
    loop {
        match (ask(), wait.pause()) {
            (Ok(answer), _) => return answer,
            (Err(_), Some(pause)) => thread::sleep(pause),
            (Err(condition), None) => panic!("{condition}: did not come to pass"),
        }
    }
}
