//! Job workload, run after the semantics switch. Clients submit and run jobs, and each must take effect exactly once.

use crate::chance::Chance;
use crate::client::{Client, written};
use crate::node::Running;
use crate::runtime::Runtime;
use crate::world::World;
use althing_machine::sys::decode_pair;
use althing_protocol::{jobs, limits, v1};
use openraft_rt::AsyncRuntime;
use prost::Message;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The name of the job type and of each worker.
const NAME: &str = "simulated";
const PLACE: &str = "/results";
/// Chance, in percent, that a worker stalls until its lease expires.
const LATE_PERCENT: u64 = 20;

/// Maps each accepted job to the log index of its acknowledged result, if any.
#[derive(Debug, Default)]
pub(crate) struct Results(Mutex<BTreeMap<u64, Option<u64>>>);

impl Results {
    /// Checks that each job's result was written only by the acknowledged entry.
    pub(crate) fn compare(&self, node: &Running) -> Result<(), String> {
        let view = node.replica.store.view();
        for (id, told) in self.lock().iter() {
            let stored = node.replica.machine.kv_get(&view, &key(*id));
            let stored = stored.map_err(|halt| halt.to_string())?.unwrap_or_default();
            let found = decode_pair(&stored).ok().map(|pair| (pair.create, pair.modify));
            if found != told.map(|entry| (entry, entry)) {
                return Err(format!(
                    "exactly once: node {} has the result of job {id} from the entries {found:?}, \
                     its worker was told {told:?}",
                    node.id
                ));
            }
        }
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Option<u64>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn key(id: u64) -> Vec<u8> {
    format!("{PLACE}/{id}").into()
}

/// A client that submits jobs and runs jobs from any client.
pub(crate) struct Worker {
    pub(crate) world: Arc<World>,
    pub(crate) client: Client,
    pub(crate) chance: Chance,
}

impl Worker {
    /// Works until the faults have ended and each job has a result. A lost job breaks liveness.
    pub(crate) async fn run(mut self) {
        loop {
            let is_ending = self.world.is_ending.load(SeqCst);
            if is_ending && self.world.results.lock().values().all(Option::is_some) {
                return;
            }
            if self.world.ledger.counts().switches > 0 {
                if !is_ending {
                    self.request().await;
                }
                let claimed = self.claim().await;
                if !is_ending && self.chance.percent(LATE_PERCENT) {
                    Runtime::sleep(Duration::from_micros(limits::LEASE_US_MIN)).await;
                }
                for job in claimed {
                    self.complete(job).await;
                }
            }
            Runtime::sleep(Duration::from_millis(self.chance.within(20, 200))).await;
        }
    }

    async fn request(&mut self) {
        let places = vec![PLACE.into()];
        let attempts = limits::JOB_ATTEMPTS_MAX;
        let spec = Some(v1::JobSpec { places, attempts, backoff_us: 0, ..v1::JobSpec::of(NAME) });
        let request = jobs::request(&v1::JobRequest { spec, ..Default::default() });
        let status: v1::JobStatus = self.last_output(vec![request]).await;
        // Another worker may have finished the job already.
        self.world.results.lock().entry(status.id).or_default();
    }

    /// Claims jobs. Re-registers the worker each time, because the clock may have jumped since the last claim.
    async fn claim(&mut self) -> Vec<v1::Job> {
        let types =
            vec![v1::JobType { name: NAME.into(), schema: "{}".into(), ..Default::default() }];
        let offer = v1::JobOffer { name: NAME.into(), types, slots: 2, ..Default::default() };
        let worker = NAME.into();
        let ttl_us = limits::LEASE_US_MIN;
        let claim = v1::JobClaim { worker, jobs_max: 2, ttl_us, ..Default::default() };
        let both = vec![jobs::offer(&offer), jobs::claim(&claim)];
        self.last_output::<v1::JobsClaimed>(both).await.jobs
    }

    async fn complete(&mut self, job: v1::Job) {
        let held = job.lease.map(|lease| v1::JobHeld { id: job.id, fence: lease.fence });
        let put = v1::op::Op::Put(v1::Put { key: key(job.id), value: Vec::new() });
        let txn = Some(v1::Txn { success: vec![v1::Op { op: Some(put) }], ..Default::default() });
        let complete = jobs::complete(&v1::JobComplete { held, txn, ..Default::default() });
        for outcome in self.client.submit(vec![complete]).await {
            self.world.ledger.completed(written(&outcome));
            if written(&outcome) {
                self.world.results.lock().insert(job.id, Some(outcome.index));
            }
        }
    }

    async fn last_output<T: Message + Default>(&mut self, batch: Vec<v1::Instruction>) -> T {
        let outcomes = self.client.submit(batch).await;
        if let Some(v1::outcome::Result::Output(output)) =
            outcomes.last().and_then(|outcome| outcome.result.as_ref())
            && let Ok(output) = T::decode(output.as_slice())
        {
            return output;
        }
        self.world.ledger.fail(format!("an instruction of a worker failed: {outcomes:?}"));
        T::default()
    }
}
