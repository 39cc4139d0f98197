//! Runs one extension on this node while the placement selects the node and it holds the lease.

use crate::{
    Extensions,
    code::Code,
    http::served::keep_loaded,
    limits::PAUSE_MAX,
    placement::{Duty, lease_name},
    record::{Progress, Record},
    runner::Runner,
    shared_state::SharedState,
    worker,
};
use althing_context::lease::{Lease, LeaseTerms};
use althing_plugins::Level;
use althing_protocol::{Backoff, Kind, Result};
use althing_realm::Freshness;
use futures::FutureExt;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::{select, time::sleep};

/// Retry interval for getting the lease, the progress or the code.
const PAUSE: Duration = Duration::from_millis(250);

struct InstanceLoop {
    extensions: Arc<Extensions>,
    shared_state: Arc<SharedState>,
}

pub(crate) async fn run(extensions: Arc<Extensions>, shared_state: Arc<SharedState>) {
    let ended = shared_state.ended.clone();
    let loads = keep_loaded(Arc::clone(&extensions), Arc::clone(&shared_state)).boxed();
    extensions.node.tracker().spawn(ended.clone().run_until_cancelled_owned(loads));
    let instance_loop = Arc::new(InstanceLoop { extensions, shared_state });
    let ahead = Arc::clone(&instance_loop).compile_ahead().boxed();
    instance_loop.extensions.node.tracker().spawn(ended.clone().run_until_cancelled_owned(ahead));
    // A disabled extension needs no lease. The last lease holder reports that it stopped.
    let is_called = |duty: Option<Duty>, record: &Record| {
        duty.filter(|duty| *duty != Duty::Single || record.running().is_some())
    };
    while let Some(duty) = ended.run_until_cancelled(instance_loop.until(is_called)).await {
        let served = match duty {
            Duty::Single => Box::pin(instance_loop.serve_alone()).await,
            _ => Box::pin(instance_loop.serve(duty, None)).await,
        };
        if let Err(error) = served {
            tracing::debug!(extension = instance_loop.shared_state.name, %error, "an extension is not running here");
            if error.kind != Kind::Conflict {
                althing_context::note_error(&error);
            }
            ended.run_until_cancelled(sleep(PAUSE)).await;
        }
    }
}

impl InstanceLoop {
    /// Precompiles the extension on standby nodes, since compiling an interpreter takes minutes. An app is
    /// loaded on every member anyway.
    async fn compile_ahead(self: Arc<Self>) {
        let mut cached = String::new();
        let mut backoff = Backoff::new(PAUSE, PAUSE_MAX);
        loop {
            let wanted = self.until(|_, record| {
                let version = record
                    .running()
                    .filter(|version| version.image != cached && !record.is_app())?;
                self.extensions.standing.borrow().may_take_over(record).then(|| version.clone())
            });
            let (version, loading) = (wanted.await, self.shared_state.loading.lock().await);
            let loaded = Code::load(&self.extensions, &Record::default(), &version).await.map(drop);
            drop(loading);
            match loaded {
                // Retry, since members that store the code may still be starting.
                Err(error) if error.kind != Kind::Invalid => sleep(backoff.pause()).await,
                _ => cached = version.image,
            }
        }
    }

    /// Waits until `find` returns `Some` for this node's duty and the record.
    async fn until<T>(&self, find: impl Fn(Option<Duty>, &Record) -> Option<T>) -> T {
        let mut standing = self.extensions.standing.subscribe();
        let mut records = self.shared_state.record.subscribe();
        loop {
            let record = self.shared_state.record();
            let duty = standing.borrow().duty(&record);
            if let Some(found) = find(duty, &record) {
                return found;
            }
            select! {
                _ = standing.changed() => {}
                _ = records.changed() => {}
            }
        }
    }

    /// Returns when this node no longer has `duty`.
    async fn relieved(&self, duty: Duty) {
        let moved = self.until(|now, _| (now != Some(duty)).then_some(()));
        self.shared_state.ended.run_until_cancelled(moved).await;
    }

    /// Runs the single instance under a lease, stopping it before the lease ends.
    async fn serve_alone(&self) -> Result<()> {
        let node = &self.extensions.node;
        let terms = LeaseTerms {
            name: lease_name(&self.shared_state.name),
            note: "the single instance of an extension",
            ttl: self.extensions.lease_ttl,
        };
        let take = node.take_lease(&terms).boxed();
        let Some(taken) = self.shared_state.ended.run_until_cancelled(take).await else {
            return Ok(());
        };
        let lease = taken?;
        *self.shared_state.lease.lock() = Arc::downgrade(&lease);
        let serve = self.serve(Duty::Single, Some(Arc::clone(&lease)));
        let serve = serve.inspect(|_| *self.shared_state.lease.lock() = Weak::new());
        lease.hold(serve).await.inspect_err(|lost| {
            self.shared_state
                .note(Level::Warn, &format!("the instance was stopped: {}", lost.message));
        })?
    }

    async fn serve(&self, duty: Duty, lease: Option<Arc<Lease>>) -> Result<()> {
        let progress = select! {
            progress = self.resume(duty).boxed() => progress?,
            () = self.relieved(duty) => return Ok(()),
        };
        let runner = Runner::new(&self.extensions, &self.shared_state, duty, lease, progress);
        select! {
            () = runner.run(self.relieved(duty)).boxed() => {}
            () = worker::run(&self.extensions, &self.shared_state).boxed() => {}
        }
        Ok(())
    }

    /// Loads the progress to resume from, which another node may have written.
    async fn resume(&self, duty: Duty) -> Result<Progress> {
        let own = (duty == Duty::Each).then(|| self.extensions.realm().me());
        let name = &self.shared_state.name;
        let both = self.extensions.inspect(Freshness::Linearizable, name, move |_, view, name| {
            Ok((Record::require(view, name)?, Progress::resumed(view, name, own)?))
        });
        let (newest, progress) = both.await?;
        // A node that was offline must not start a version that has since been disabled.
        self.until(|_, known| (known.revision >= newest.revision).then_some(())).await;
        // Ignore progress that a slow member wrote for an earlier extension with this name.
        let progress = progress.filter(|progress| progress.cursor >= newest.created);
        Ok(progress.unwrap_or(Progress { cursor: newest.revision, ..Progress::default() }))
    }
}
