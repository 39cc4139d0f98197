//! Persistent sessions for `althing lock --key`.
//!
//! COMMAND may need the key's persistent session, and opening a new one on every run would eventually evict it. So each
//! lock claims the first free lock folder next to the key, which holds its own persistent session.

use crate::prelude::*;
use althing_protocol::limits;
use std::{
    fs::{DirBuilder, File},
    os::unix::fs::DirBuilderExt as _,
    path::PathBuf,
};

/// A session directory locked exclusively by this process.
pub(super) struct LockFolder {
    pub(super) session_file: PathBuf,
    _locked: File,
}

impl LockFolder {
    /// Claims the first free lock folder. Returns `None` without `--key` or if none is available.
    pub(super) fn take(context: &Context) -> Option<Self> {
        let key = context.globals.key.as_deref()?;
        let seats = Context::keystore().ok()?.path(key).ok()?.with_extension("locks");
        (0..limits::SESSIONS_PER_AUTHOR_MAX).find_map(|number| {
            let path = seats.join(number.to_string());
            DirBuilder::new().recursive(true).mode(0o700).create(&path).ok()?;
            let folder = File::open(&path).ok()?;
            folder.try_lock().ok()?;
            Some(Self { session_file: path.join("session"), _locked: folder })
        })
    }
}
