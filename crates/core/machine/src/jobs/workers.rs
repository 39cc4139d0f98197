//! Worker registration.

use super::tables::WORKER;
use crate::{Fault, family::Editor};
use althing_protocol::{Error, PublicKey, limits, v1};

/// Registering a new worker removes those that have been silent for this long, in microseconds.
const SILENT_US_MAX: u64 = 30 * 24 * 3_600_000_000;

pub(super) fn offer(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    offer: v1::JobOffer,
) -> Result<(), Fault> {
    if editor.tables().worker(author, &offer.name)?.is_none() {
        make_room(editor, &author.0, limits::WORKERS_MAX / 4, "one key")?;
        make_room(editor, b"", limits::WORKERS_MAX, "a realm")?;
    }
    let key = [&author.0, offer.name.as_bytes()].concat();
    let worker =
        v1::JobWorker { key: author.0.to_vec(), offer: Some(offer), offered_us: editor.now_us };
    editor.put(WORKER, &key, &worker)
}

/// Evicts workers with `prefix` until fewer than `max` remain, longest offline first.
fn make_room(editor: &mut Editor<'_>, prefix: &[u8], max: usize, owner: &str) -> Result<(), Fault> {
    let mut workers = editor.tables().all::<v1::JobWorker>(WORKER)?;
    workers.retain(|(key, _)| key.starts_with(prefix));
    workers.sort_by_key(|(_, worker)| worker.offered_us);
    let mut count = workers.len();
    for (key, worker) in workers {
        let is_forgotten = editor.now_us.saturating_sub(worker.offered_us) > SILENT_US_MAX;
        if is_forgotten || (count >= max && worker.is_away(editor.now_us)) {
            editor.delete(WORKER, &key)?;
            count -= 1;
        }
    }
    if count >= max {
        return Err(Error::exhausted(format!(
            "workers: {owner} may have {max}; stop another worker"
        ))
        .into());
    }
    Ok(())
}
