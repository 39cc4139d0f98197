//! Links the separate requests of a client that moves files one by one. A restart forgets them.

use crate::recent::{Recent, Subject};
use althing_operations::Context;

/// The paths that each caller's files went to most recently.
#[derive(Default)]
pub(super) struct RecentDestinations(Recent<String, 4_096>);

impl RecentDestinations {
    pub(super) fn insert(&self, context: &Context, file: &str, to: &str) {
        self.0.insert(Subject::new(&context.caller.key.0, file), to.to_owned());
    }

    pub(super) fn get(&self, context: &Context, file: &str) -> Option<String> {
        self.0.get(Subject::new(&context.caller.key.0, file))
    }
}
