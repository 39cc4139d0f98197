//! Runs the background work of features: where it belongs, when it is due, and again after it has failed.
//!
//! | the work | use |
//! |---|---|
//! | is a round that repeats | [`NodeContext::repeat`] |
//! | the same, and remembers something between rounds | a [`Worker`], and [`NodeContext::work`] |
//! | keeps a connection or a lease, and has its own loop | [`NodeContext::spawn`] |
//!
//! After a panic, each kind starts afresh. Panics and lasting failures become problems.

use crate::NodeContext;
use crate::task::{self, note_error};
use althing_protocol::{Backoff, Result};
use althing_realm::Realm;
use futures::{FutureExt as _, future::BoxFuture};
use std::{sync::Arc, time::Duration};
use tokio::{sync::watch, time::sleep};

const AFTER_FAILURE: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(10));

/// Where work runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runs {
    /// On every node, including observers.
    Everywhere,
    /// On every member.
    OnMembers,
    /// On the leader. The work is dropped when the node no longer leads, and starts afresh in its next term.
    OnLeader,
}

/// When the next round is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wake {
    /// After this time.
    After(Duration),
    /// After this time, but rarely while the realm is at rest. For work that mostly follows from new entries.
    Poll(Duration),
    /// Once there is a new entry. A busy realm starts a round no more often than this.
    OnChange(Duration),
    /// The work is done.
    Never,
}

/// Work that is done in rounds.
pub trait Worker: Send + 'static {
    /// Does what is due. After an error, the next round comes with a growing delay.
    fn round(&mut self) -> impl Future<Output = Result<Wake>> + Send;
}

type Round<'a> = BoxFuture<'a, Result<Wake>>;

/// A [`Worker`] behind a pointer, so that the supervisor is compiled once.
trait AnyWorker: Send {
    fn boxed_round(&mut self) -> Round<'_>;
}

impl<W: Worker> AnyWorker for W {
    fn boxed_round(&mut self) -> Round<'_> {
        self.round().boxed()
    }
}

type Make = Arc<dyn Fn() -> Box<dyn AnyWorker> + Send + Sync>;

struct Stateless(Arc<dyn Fn() -> Round<'static> + Send + Sync>);

impl AnyWorker for Stateless {
    fn boxed_round(&mut self) -> Round<'_> {
        self.0()
    }
}

impl NodeContext {
    /// Runs the rounds of a worker that `make` builds from `part`. `althing doctor` lists it by its name.
    pub fn work<P: Send + Sync + 'static, W: Worker>(
        &self,
        name: &'static str,
        runs: Runs,
        part: &Arc<P>,
        make: impl Fn(Arc<P>) -> W + Send + Sync + 'static,
    ) {
        let part = Arc::clone(part);
        self.supervise(name, runs, Arc::new(move || Box::new(make(Arc::clone(&part)))));
    }

    /// Like [`Self::work`], for rounds that remember nothing.
    pub fn repeat<P: Send + Sync + 'static, F: Future<Output = Result<Wake>> + Send + 'static>(
        &self,
        name: &'static str,
        runs: Runs,
        part: &Arc<P>,
        round: impl Fn(Arc<P>) -> F + Send + Sync + 'static,
    ) {
        let part = Arc::clone(part);
        let round = Arc::new(move || round(Arc::clone(&part)).boxed());
        self.supervise(name, runs, Arc::new(move || Box::new(Stateless(round.clone()))));
    }

    fn supervise(&self, name: &'static str, runs: Runs, make: Make) {
        if runs != Runs::Everywhere && self.realm.observes() {
            return;
        }
        self.spawn(name, &self.realm, move |realm| {
            let make = Arc::clone(&make);
            async move {
                match runs {
                    Runs::OnLeader => while_leader(&realm, &make).await,
                    Runs::Everywhere | Runs::OnMembers => run_rounds(&realm, make()).await,
                }
            }
        });
    }
}

/// Runs a new worker in each term of this node, until one is done.
async fn while_leader(realm: &Realm, make: &Make) {
    let mut leadership = realm.leadership();
    loop {
        task::note_state("waits until this node leads");
        task::note_success();
        if leadership.wait_for(|leads| *leads).await.is_err() {
            return;
        }
        task::note_state(task::RUNS);
        tokio::select! {
            biased;
            _ = leadership.changed() => {}
            () = run_rounds(realm, make()) => return,
        }
    }
}

async fn run_rounds(realm: &Realm, mut worker: Box<dyn AnyWorker>) {
    let mut applied = realm.applied();
    let mut backoff = AFTER_FAILURE;
    loop {
        applied.mark_unchanged();
        let wake = match worker.boxed_round().await {
            Ok(wake) => {
                task::note_success();
                backoff.reset();
                wake
            }
            Err(error) => {
                note_error(&error);
                task::note_failure(&error);
                Wake::After(backoff.pause())
            }
        };
        match wake {
            Wake::After(pause) => sleep(pause).await,
            Wake::Poll(pause) => realm.pause(pause).await,
            Wake::OnChange(pause) => next_entry(&mut applied, pause).await,
            Wake::Never => return,
        }
    }
}

/// Returns after `pause`, once there is an entry that `applied` has not seen.
async fn next_entry(applied: &mut watch::Receiver<u64>, pause: Duration) {
    sleep(pause).await;
    if applied.changed().await.is_err() {
        std::future::pending().await
    }
}
