//! Small parts that arrive together go to the disk together: one thread, one look at the disk, and joined flushes.

use super::{Disk, Part};
use althing_operations::task::spawn_blocking;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use parking_lot::Mutex;
use std::{mem, sync::Arc};
use tokio::sync::oneshot;

/// A larger part would hold up the rest of its group.
pub(super) const GROUPED_BYTES_MAX: usize = 256 << 10;
/// While this many threads write, parts wait for the next group.
const WRITERS_USUAL: usize = 2;
/// A full group gets a further thread, because some file systems join only flushes that run at once.
const GROUP_PARTS_MAX: usize = 8;

type Group = Vec<((Part, Bytes), oneshot::Sender<Result<()>>)>;

#[derive(Clone, Default)]
pub(super) struct GroupCommit(Arc<Mutex<Queue>>);

#[derive(Default)]
struct Queue {
    waiting: Group,
    /// A writer ends only when no part waits.
    writers: usize,
}

impl GroupCommit {
    /// Returns when `disk` has flushed the part. If the disk fails, it fails for the whole group.
    pub(super) async fn put(&self, disk: &Arc<Disk>, part: (Part, Bytes)) -> Result<()> {
        let (answer, flushed) = oneshot::channel();
        {
            let mut queue = self.0.lock();
            queue.waiting.push((part, answer));
            if queue.writers < WRITERS_USUAL || queue.waiting.len() == GROUP_PARTS_MAX {
                queue.writers += 1;
                let (this, disk, group) =
                    (self.clone(), disk.clone(), mem::take(&mut queue.waiting));
                drop(queue);
                spawn_blocking(move || this.write(&disk, group));
            }
        }
        flushed
            .await
            .map_err(|_| Error::unavailable("node: is stopping; try again once it is back"))?
    }

    fn write(&self, disk: &Disk, mut group: Group) {
        while !group.is_empty() {
            let (parts, answers): (Vec<_>, Vec<_>) = group.into_iter().unzip();
            let flushed = disk.put(&parts);
            answers.into_iter().for_each(|answer| drop(answer.send(flushed.clone())));
            let mut queue = self.0.lock();
            group = mem::take(&mut queue.waiting);
            queue.writers -= usize::from(group.is_empty());
        }
    }
}

#[cfg(test)]
mod tests;
