//! (m) Clients that follow a realm: notification latency, the cost of watchers to writers, the cost of encryption, and
//! how fast an observer replays a long log.

mod many;
mod observer;
mod secure;
mod watchers;
mod writers;

use crate::{Bench, node::Node};
use anyhow::Result;

const SETTINGS: [&str; 3] = [
    // Each watcher has a connection of its own.
    "http.connections_max=2048",
    // The observer must replay the log rather than start from a snapshot.
    "log.keep_entries=10000000",
    "log.keep_bytes=10000000000",
];

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    let place = bench.place("watch");
    let node = Node::start_for_all(&bench.althing, &place, &SETTINGS);
    let node = bench.runtime.block_on(node)?;
    // Each benchmark adds its own rows to the table.
    many::run(bench, &node)?;
    secure::run(bench, &node)?;
    observer::run(bench, &node)?;
    node.process.stop()
}
