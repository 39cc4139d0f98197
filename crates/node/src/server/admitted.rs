//! Extracts the host and the authenticated caller for a route handler.

use crate::host::Host;
use althing_operations::Caller;
use axum::Extension;
use axum::extract::{FromRequestParts, rejection::ExtensionRejection};
use axum::http::request::Parts;
use std::sync::Arc;

pub(super) struct Admitted {
    pub(super) host: Arc<Host>,
    pub(super) caller: Caller,
}

impl FromRequestParts<Arc<Host>> for Admitted {
    type Rejection = ExtensionRejection;

    async fn from_request_parts(
        parts: &mut Parts,
        host: &Arc<Host>,
    ) -> Result<Self, Self::Rejection> {
        let Extension(caller) = Extension::from_request_parts(parts, host).await?;
        Ok(Self { host: Arc::clone(host), caller })
    }
}
