//! Lets a [`Migrate`](crate::Migrate) go on over many entries, each with fresh fuel.
//!
//! The contract refuses calls meanwhile. If a step fails, all steps are undone.

use crate::{Result, host};

/// What the previous step gave to [`continue_at`]. `None` in the first step.
pub fn cursor() -> Option<String> {
    host::steps::cursor()
}

/// Asks for another step, unless `cursor` is `None`. So it takes the `next` of a page as it is.
///
/// # Errors
/// `denied` outside a migration; `invalid` for the cursor of this step.
pub fn continue_at(cursor: Option<&str>) -> Result<()> {
    cursor.map_or(Ok(()), host::steps::continue_at)
}
