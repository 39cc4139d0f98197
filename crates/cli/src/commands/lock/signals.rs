//! Signal forwarding from `althing lock` to its command.

use althing_jobs::descendants::stat_field;
use futures::stream::{self, Stream};
use rustix::process::Signal;
use std::{fs, io};
use tokio::signal::unix::{SignalKind, signal};

const PASSED_ON: [Signal; 6] =
    [Signal::HUP, Signal::INT, Signal::QUIT, Signal::TERM, Signal::USR1, Signal::USR2];

/// Installs handlers for the forwarded signals, so that they no longer terminate this process.
///
/// An ignored signal stays ignored, so that the command inherits the effect of `nohup`.
pub(super) fn catch() -> io::Result<impl Stream<Item = Signal> + Unpin> {
    let status = fs::read_to_string("/proc/self/status")?;
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
    let mut caught = stream::SelectAll::new();
    for kind in PASSED_ON.into_iter().filter(|kind| ignored & (1 << (kind.as_raw() - 1)) == 0) {
        let mut arrivals = signal(SignalKind::from_raw(kind.as_raw()))?;
        caught.push(stream::poll_fn(move |task| {
            arrivals.poll_recv(task).map(|one| one.map(|()| kind))
        }));
    }
    Ok(caught)
}

/// Whether a key press in the terminal may have sent the signal. If so, the command has already received it, and many
/// programs skip their cleanup on a second Ctrl-C.
pub(super) fn is_from_terminal(signal: Signal) -> bool {
    const GROUP: usize = 5;
    const FOREGROUND_GROUP: usize = 8;
    [Signal::INT, Signal::QUIT].contains(&signal)
        && fs::read("/proc/self/stat")
            .is_ok_and(|stat| stat_field(&stat, GROUP) == stat_field(&stat, FOREGROUND_GROUP))
}
