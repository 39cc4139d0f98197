//! The power supply of a simulated machine. Once it is cut, nothing from that run reaches the disk or the network.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How a machine goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Crash {
    /// The process dies, but the operating system keeps its writes to the state.
    Kill,
    /// Some or all unsynced writes are lost.
    Power,
}

/// A crash that a future sync triggers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fuse {
    /// Number of syncs that succeed before the crash.
    pub(crate) syncs: u64,
    /// Whether the triggering sync takes effect.
    pub(crate) after: bool,
    pub(crate) crash: Crash,
}

#[derive(Debug, Default)]
struct State {
    /// Boot count. Handles from earlier boots are invalid.
    run: u64,
    off: Option<Crash>,
    fuse: Option<Fuse>,
}

/// A machine's power state, shared by its disks, its network and the simulation driver.
#[derive(Clone, Debug, Default)]
pub(crate) struct Supply(Arc<Mutex<State>>);

/// A handle to the power supply, valid for one boot.
#[derive(Clone, Debug)]
pub(crate) struct Power {
    supply: Supply,
    run: u64,
}

impl Supply {
    /// Powers the machine on.
    pub(crate) fn start(&self) -> Power {
        let mut state = self.lock();
        state.run += 1;
        (state.off, state.fuse) = (None, None);
        Power { supply: self.clone(), run: state.run }
    }

    pub(crate) fn arm(&self, fuse: Fuse) {
        self.lock().fuse = Some(fuse);
    }

    /// Cuts the power. Code that is still running has no further effect.
    pub(crate) fn cut(&self, crash: Crash) {
        self.lock().off.get_or_insert(crash);
    }

    /// How the machine went down, if it did.
    pub(crate) fn off(&self) -> Option<Crash> {
        self.lock().off
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Power {
    /// Returns the boot count that this handle belongs to.
    pub(crate) fn run(&self) -> u64 {
        self.run
    }

    pub(crate) fn is_on(&self) -> bool {
        let state = self.supply.lock();
        state.run == self.run && state.off.is_none()
    }

    /// Fails if the power is off.
    pub(crate) fn check(&self) -> io::Result<()> {
        if self.is_on() { Ok(()) } else { Err(no_power()) }
    }

    /// Runs `sync` unless the power is cut first. Fails if it is cut either before or after.
    pub(crate) fn sync(&self, sync: &mut dyn FnMut()) -> io::Result<()> {
        self.check()?;
        let blown = {
            let mut state = self.supply.lock();
            match &mut state.fuse {
                Some(fuse) if fuse.syncs == 0 => state.fuse.take(),
                Some(fuse) => {
                    fuse.syncs -= 1;
                    None
                }
                None => None,
            }
        };
        if blown.is_none_or(|fuse| fuse.after) {
            sync();
        }
        match blown {
            Some(fuse) => {
                self.supply.cut(fuse.crash);
                Err(no_power())
            }
            None => Ok(()),
        }
    }
}

fn no_power() -> io::Error {
    io::Error::other("no power")
}
