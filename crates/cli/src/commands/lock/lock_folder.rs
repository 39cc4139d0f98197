//! The sessions that `althing lock --key` keeps from run to run.
//!
//! COMMAND may need the key's kept session, and a new session for each run would push that session out of the
//! realm. So each lock takes the first free lock folder: a folder beside the key, with a kept session of its own.

use crate::prelude::*;
use althing_protocol::limits;
use std::{
    fs::{DirBuilder, File},
    os::unix::fs::DirBuilderExt as _,
    path::PathBuf,
};

/// A folder that this process alone uses.
pub(super) struct LockFolder {
    pub(super) session_file: PathBuf,
    _locked: File,
}

impl LockFolder {
    /// None without `--key`, and if no folder can be used.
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
