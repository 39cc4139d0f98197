//! Keeps the safe command of each device that is outside its safe state at the broker, as a last will.
//!
//! The broker publishes a will when its connection ends without a goodbye: the node has stopped or died, or no longer
//! leads. A leader that hangs or has lost its majority fails to renew the deadline, and drops the connections itself.

use super::Position;
use crate::Automations;
use althing_mqtt::{Command, WillEnd};
use althing_realm::Freshness;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::{
    sync::{oneshot, watch},
    time::{Instant, sleep, sleep_until, timeout},
};
use tokio_util::task::AbortOnDropHandle;

/// How long after its last contact with a majority a leader keeps devices outside their safe states.
const DEADLINE: Duration = Duration::from_secs(15);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The wills of one term as leader, by `DEVICE/NAME`.
pub(super) struct Wills {
    keepers: BTreeMap<String, Keeper>,
    deadline: watch::Sender<Instant>,
    /// The devices whose will the broker may have published, until their records say so.
    pub(super) published: BTreeSet<String>,
}

/// The task that leaves and keeps one will.
struct Keeper {
    command: Command,
    safe: Position,
    /// Set once the broker has the will.
    left: Arc<OnceLock<()>>,
    revoke: oneshot::Sender<()>,
    task: AbortOnDropHandle<()>,
}

impl Wills {
    /// An earlier leader may have left wills for the devices `inherited`.
    pub(super) fn new(inherited: BTreeSet<String>) -> Self {
        let deadline = watch::Sender::new(Instant::now());
        Self { keepers: BTreeMap::new(), deadline, published: inherited }
    }

    /// Notes the wills whose connections have ended.
    pub(super) fn collect(&mut self) {
        for (switch, keeper) in self.keepers.extract_if(.., |_, keeper| keeper.task.is_finished()) {
            self.published.extend(keeper.left.get().map(|()| switch));
        }
    }

    /// Has the broker publish the wills of devices that can no longer be controlled.
    pub(super) fn retain(&mut self, is_controlled: impl Fn(&str) -> bool) {
        self.keepers.retain(|switch, _| is_controlled(switch));
    }

    /// Whether the broker has a will for `switch`.
    pub(super) fn is_left(&self, switch: &str) -> bool {
        self.keepers.get(switch).is_some_and(|keeper| keeper.left.get().is_some())
    }

    /// Whether a will for `switch` has yet to reach the broker.
    pub(super) fn is_under_way(&self, switch: &str) -> bool {
        self.keepers.contains_key(switch) && !self.is_left(switch)
    }

    /// Leaves a will that takes `switch` to `safe`, unless the broker has it. Call this at every poll that needs it.
    pub(super) async fn renew(
        &mut self,
        automations: &Arc<Automations>,
        switch: &str,
        command: &Command,
        safe: Position,
    ) {
        if self.keepers.get(switch).is_some_and(|it| it.command != *command || it.safe != safe) {
            self.revoke(switch);
        }
        if self.extend_deadline(automations).await && !self.keepers.contains_key(switch) {
            let keeper =
                Keeper::start(automations, switch, command, safe, self.deadline.subscribe());
            self.keepers.insert(switch.to_owned(), keeper);
        }
    }

    /// Has the broker discard the will for `switch`, if there is one.
    pub(super) fn revoke(&mut self, switch: &str) {
        if let Some(Keeper { revoke, task, .. }) = self.keepers.remove(switch) {
            let _ = revoke.send(());
            drop(task.detach());
        }
    }

    /// Asks a majority whether this node still leads, if that is due. Returns whether the deadline lies ahead.
    async fn extend_deadline(&mut self, automations: &Automations) -> bool {
        let asked = Instant::now();
        if *self.deadline.borrow() + RENEWAL_INTERVAL < asked + DEADLINE {
            let realm = &automations.node.realm;
            let answer = timeout(RENEWAL_INTERVAL, realm.view(Freshness::Linearizable)).await;
            if matches!(answer, Ok(Ok(_))) && realm.leads() {
                self.deadline.send_replace(asked + DEADLINE);
            }
        }
        *self.deadline.borrow() > Instant::now()
    }
}

impl Keeper {
    fn start(
        automations: &Arc<Automations>,
        switch: &str,
        command: &Command,
        safe: Position,
        deadline: watch::Receiver<Instant>,
    ) -> Self {
        let left = Arc::new(OnceLock::new());
        let (revoke, revoked) = oneshot::channel();
        let mqtt = Arc::clone(&automations.mqtt);
        let (switch, will, is_left) = (switch.to_owned(), command.clone(), Arc::clone(&left));
        let keep = async move {
            let payload = will.payload(safe.is_on());
            let Ok(will) = mqtt.leave_will(&switch, &will.topic, payload).await else {
                return sleep(RETRY_PAUSE).await;
            };
            is_left.get_or_init(|| ());
            will.keep(&mqtt, ending(revoked, deadline)).await;
        };
        let task = AbortOnDropHandle::new(automations.node.tracker().spawn(Box::pin(keep)));
        Self { command: command.clone(), safe, left, revoke, task }
    }
}

async fn ending(revoked: oneshot::Receiver<()>, deadline: watch::Receiver<Instant>) -> WillEnd {
    let passed = async {
        loop {
            let due = *deadline.borrow();
            if due <= Instant::now() {
                return;
            }
            sleep_until(due).await;
        }
    };
    tokio::select! {
        biased;
        Ok(()) = revoked => WillEnd::Revoke,
        () = passed => WillEnd::Publish,
    }
}
