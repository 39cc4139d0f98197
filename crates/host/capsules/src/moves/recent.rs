//! Links the separate requests of a client that moves files one by one. A restart forgets them.

use althing_operations::Context;
use althing_protocol::Hash;
use parking_lot::Mutex;
use std::collections::HashMap;

const GENERATION_MAX: usize = 4_096;

/// The paths that each caller's files went to most recently.
#[derive(Default)]
pub(super) struct RecentDestinations(Mutex<Generations>);

#[derive(Default)]
struct Generations {
    current: HashMap<Hash, String>,
    previous: HashMap<Hash, String>,
}

impl RecentDestinations {
    pub(super) fn insert(&self, context: &Context, file: &str, to: &str) {
        let mut all = self.0.lock();
        if all.current.len() >= GENERATION_MAX {
            all.previous = std::mem::take(&mut all.current);
        }
        all.current.insert(key(context, file), to.to_owned());
    }

    pub(super) fn get(&self, context: &Context, file: &str) -> Option<String> {
        let key = key(context, file);
        let all = self.0.lock();
        all.current.get(&key).or_else(|| all.previous.get(&key)).cloned()
    }
}

fn key(context: &Context, file: &str) -> Hash {
    Hash::of(format!("{} {file}", context.caller.key).as_bytes())
}
