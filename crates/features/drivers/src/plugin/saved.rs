//! Persists plugin state across restarts in `saved/NAME`.

use crate::{folder, instance::Instance, limits};
use std::{
    path::{Path, PathBuf},
    time::Instant,
};

pub(super) struct SavedState {
    path: PathBuf,
    /// A state that could not be written. Otherwise the file is authoritative, so that the owner can delete it.
    unwritten: Option<String>,
    pub(super) asked: Instant,
}

impl SavedState {
    pub(super) fn new(dir: &Path, name: &str) -> Self {
        Self { path: dir.join(folder::SAVED).join(name), unwritten: None, asked: Instant::now() }
    }

    /// Whether a periodic save is due.
    pub(super) fn is_due(&self) -> bool {
        self.asked.elapsed() >= limits::SAVED_EVERY
    }

    pub(super) fn keep(&mut self, state: String) -> Result<(), String> {
        let bytes = state.len();
        let max = limits::SAVED_BYTES_MAX;
        if bytes > max {
            return Err(format!("`save` returned {bytes} bytes, and the limit is {max}"));
        }
        self.unwritten = None;
        // Skip redundant writes to reduce wear on memory cards.
        if self.state().is_ok_and(|old| old.unwrap_or_default() == state) {
            return Ok(());
        }
        if let Err(error) = folder::write(&self.path, &state) {
            let path = self.path.display();
            tracing::warn!(%path, %error, "could not write a plugin's saved state to disk");
            self.unwritten = Some(state);
        }
        Ok(())
    }

    /// Restores the saved state into `instance`, if there is any.
    pub(super) fn restore(&self, instance: &Instance) -> Result<(), String> {
        let restored = self.state().and_then(|state| {
            let done = state.and_then(|state| instance.restore(state)).transpose();
            done.map(drop).map_err(|ended| format!("`restore` failed: {ended}"))
        });
        restored.map_err(|reason| {
            let path = self.path.display();
            format!("{reason}; to start without the state, remove the plugin, then {path}")
        })
    }

    fn state(&self) -> Result<Option<String>, String> {
        if self.unwritten.is_some() || !self.path.exists() {
            return Ok(self.unwritten.clone());
        }
        let bytes = folder::read(&self.path, limits::SAVED_BYTES_MAX as u64)?;
        String::from_utf8(bytes).map(Some).map_err(|_| "the saved state is damaged".into())
    }
}
