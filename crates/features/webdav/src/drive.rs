//! The realm's files as the caller of one request may use them.

use althing_capsules::Capsules;
use althing_operations::Context;
use althing_vdfs::Tree;
use std::sync::Arc;

/// What every step of a request works with.
#[derive(Clone)]
pub(crate) struct Drive {
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) tree: Arc<Tree>,
    pub(crate) context: Context,
}
