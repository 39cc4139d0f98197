//! The hash of a stream that goes elsewhere.

use crate::Body;
use data_encoding::HEXLOWER;
use futures::{StreamExt, TryStreamExt};
use md5::{Digest as _, Md5};
use parking_lot::Mutex;
use std::sync::Arc;

#[derive(Clone)]
pub(crate) enum Digest {
    Blake3(Arc<Mutex<blake3::Hasher>>),
    Md5(Arc<Mutex<Md5>>),
}

impl Digest {
    pub(crate) fn blake3() -> Self {
        Self::Blake3(Arc::default())
    }

    pub(crate) fn md5() -> Self {
        Self::Md5(Arc::default())
    }

    /// The same bytes, hashed as they pass.
    pub(crate) fn watch(&self, body: Body) -> Body {
        let digest = self.clone();
        let watched = body.inspect_ok(move |piece| match &digest {
            Self::Blake3(hasher) => _ = hasher.lock().update(piece),
            Self::Md5(hasher) => hasher.lock().update(piece),
        });
        watched.boxed()
    }

    /// The hash of the bytes so far.
    pub(crate) fn hex(&self) -> String {
        match self {
            Self::Blake3(hasher) => hasher.lock().finalize().to_string(),
            Self::Md5(hasher) => HEXLOWER.encode(&hasher.lock().clone().finalize()),
        }
    }
}
