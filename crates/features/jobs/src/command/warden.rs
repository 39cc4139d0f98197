//! The process between a worker and its commands. It is the worker's own binary, and runs one command after the other.
//!
//! Its stdin is a socket to the worker, which sends an [`Order`] and then each new expiry of its lease. If the socket
//! closes or the lease expires, the warden kills all its descendants and exits, so a command never outlives a killed or
//! frozen worker. For each order, the warden writes the command's process id to the socket, and finally its wait status.

use super::order::{Message, Order};
use crate::descendants;
use althing_operations::uptime;
use rustix::process::{Pid, WaitOptions, wait};
use std::{
    env,
    fs::File,
    io::{self, Write as _},
    iter,
    os::fd::OwnedFd,
    process,
    sync::mpsc::{self, Receiver, RecvTimeoutError, Sender},
    thread,
    time::Duration,
};

/// Flag that starts the warden.
pub(super) const WARDEN: &str = "--job-warden";
/// The conventional shell exit code for a program that cannot be executed.
const CANNOT_START: i32 = 126;

enum Event {
    /// `None` if the worker has hung up.
    Told(Option<Message>),
    /// The wait status of the command.
    Ended(Option<i32>),
}

/// Runs the warden and exits, if a worker spawned this process as one. Call it first in `main`.
pub fn serve_if_helper() {
    if env::args_os().nth(1).is_some_and(|role| role == WARDEN) {
        process::exit(if serve().is_ok() { 0 } else { CANNOT_START });
    }
}

fn serve() -> io::Result<()> {
    descendants::adopt()?;
    let (sender, events) = mpsc::channel();
    let of_worker = sender.clone();
    thread::Builder::new().spawn(move || {
        while let Ok(message) = Message::receive(io::stdin()) {
            of_worker.send(Event::Told(Some(message)))?;
        }
        of_worker.send(Event::Told(None))
    })?;
    // An expiry may arrive after its command has ended.
    while let Ok(Event::Told(Some(message))) = events.recv() {
        if let Message::Run(order, output) = message {
            let Some(status) = run(&order, output, &sender, &events)? else { break };
            tell(status)?;
        }
    }
    Ok(())
}

fn tell(number: i32) -> io::Result<()> {
    Ok(rustix::io::write(io::stdin(), &number.to_be_bytes()).map(drop)?)
}

/// Returns the wait status once all the command's processes are gone, or `None` if the command was killed.
fn run(
    order: &Order,
    [stdout, stderr]: [OwnedFd; 2],
    sender: &Sender<Event>,
    events: &Receiver<Event>,
) -> io::Result<Option<i32>> {
    let command = match order.spawn(stdout, stderr.try_clone()?) {
        Ok(command) => Pid::from_child(&command),
        Err(error) => {
            writeln!(File::from(stderr), "the worker cannot start the program: {error}")?;
            return tell(0).map(|()| Some(CANNOT_START << 8));
        }
    };
    // Ignore errors, since `watch` detects a disconnected worker.
    let _ = tell(command.as_raw_nonzero().get());
    let of_command = sender.clone();
    let reaper = thread::Builder::new().spawn(move || {
        // This reaps the orphans too.
        let mut ended = iter::from_fn(|| wait(WaitOptions::empty()).ok()?);
        let status = ended.find(|(pid, _)| *pid == command).map(|(_, status)| status.as_raw());
        drop(of_command.send(Event::Ended(status)));
    });
    let status = reaper.map(|_| watch(events, order.safe_until));
    descendants::kill_all();
    status
}

/// Returns the wait status of the command, or `None` once it must be killed.
fn watch(events: &Receiver<Event>, mut safe_until: Duration) -> Option<i32> {
    loop {
        match events.recv_timeout(safe_until.saturating_sub(uptime::now()).min(uptime::LOOK)) {
            Ok(Event::Told(Some(Message::SafeUntil(time)))) => safe_until = time,
            Ok(Event::Ended(status)) => return status,
            Err(RecvTimeoutError::Timeout) if uptime::now() < safe_until => {}
            Ok(Event::Told(_)) | Err(_) => return None,
        }
    }
}
