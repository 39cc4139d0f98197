//! Writes small concurrent parts as a group: one thread, one disk check, and merged flushes.

use crate::{Disk, Part};
use althing_operations::task::spawn_blocking;
use althing_protocol::{Error, Result};
use althing_realm::blocking_with;
use bytes::Bytes;
use std::{mem, sync::Arc};
use tokio::sync::oneshot::{self, Sender};

/// Maximum part size for group commit. Larger parts would delay the rest of the group.
const GROUPED_BYTES_MAX: usize = 256 << 10;
/// Number of active writer threads at which new parts start to queue.
const WRITERS_USUAL: usize = 2;
/// Group size that spawns an extra writer, because some file systems only merge concurrent flushes.
const GROUP_PARTS_MAX: usize = 8;

type Group = Vec<(Vec<(Part, Bytes)>, Sender<Result<()>>)>;

#[derive(Default)]
pub(crate) struct Queue {
    waiting: Group,
    /// Number of writer threads. They exit only when the queue is empty.
    writers: usize,
}

impl Disk {
    /// Async version of [`put`](Self::put) with group commit. A disk error fails the entire group.
    pub(crate) async fn put_grouped(self: &Arc<Self>, parts: Vec<(Part, Bytes)>) -> Result<()> {
        if !matches!(&parts[..], [(_, bytes)] if bytes.len() <= GROUPED_BYTES_MAX) {
            return blocking_with(self, move |disk| disk.put(&parts)).await;
        }
        let (answer, flushed) = oneshot::channel();
        {
            let mut queue = self.queue.lock();
            queue.waiting.push((parts, answer));
            if queue.writers < WRITERS_USUAL || queue.waiting.len() == GROUP_PARTS_MAX {
                queue.writers += 1;
                let disk = Arc::clone(self);
                let group = mem::take(&mut queue.waiting);
                spawn_blocking(move || disk.write_groups(group));
            }
        }
        flushed.await.map_err(|_| Error::unavailable("node: is stopping; try again"))?
    }

    fn write_groups(&self, mut group: Group) {
        while !group.is_empty() {
            let (parts, answers): (Vec<_>, Vec<_>) = group.into_iter().unzip();
            let flushed = self.put(&parts.concat());
            answers.into_iter().for_each(|answer| drop(answer.send(flushed.clone())));
            let mut queue = self.queue.lock();
            group = mem::take(&mut queue.waiting);
            queue.writers -= usize::from(group.is_empty());
        }
    }
}

#[cfg(test)]
mod tests;
