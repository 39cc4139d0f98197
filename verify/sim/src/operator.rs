//! The realm's operator, who invites machines, changes roles and removes members with signed instructions.

use crate::client::{Client, written};
use crate::keys;
use crate::replica::INITIAL_STATE;
use crate::runtime::Runtime;
use crate::world::World;
use althing_protocol::v1::MemberRole;
use althing_protocol::{JoinToken, SEMANTICS, sys, v1};
use openraft_rt::AsyncRuntime;
use prost::Message;
use std::collections::VecDeque;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How often the operator polls.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A task for the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Job {
    /// A machine joins.
    Join { machine: usize, role: MemberRole },
    /// A member's role changes.
    Role { node: u64, role: MemberRole },
    /// Removes a member. Its machine may rejoin under a new id.
    Remove { node: u64 },
    /// The realm switches to the newest semantics.
    Switch,
}

#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<Job>,
    is_busy: bool,
}

/// The operator's task queue, processed sequentially.
#[derive(Debug, Default)]
pub(crate) struct Jobs(Mutex<Queue>);

impl Jobs {
    pub(crate) fn add(&self, job: Job) {
        self.lock().waiting.push_back(job);
    }

    /// Whether all jobs are done and reflected in the log's membership.
    pub(crate) fn is_idle(&self) -> bool {
        let queue = self.lock();
        queue.waiting.is_empty() && !queue.is_busy
    }

    fn next(&self) -> Option<Job> {
        let mut queue = self.lock();
        let job = queue.waiting.pop_front();
        queue.is_busy = job.is_some();
        job
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs until the driver signals the end and the queue is empty.
pub(crate) async fn run(world: Arc<World>, mut client: Client) {
    let mut invited = 0;
    while !(world.is_ending.load(SeqCst) && world.jobs.is_idle()) {
        if let Some(job) = world.jobs.next() {
            world.trace.note("operator", format_args!("{job:?}"));
            perform(&world, &mut client, &mut invited, job).await;
            settle(&world, job).await;
        }
        Runtime::sleep(POLL_INTERVAL).await;
    }
}

async fn perform(world: &World, client: &mut Client, invited: &mut u64, job: Job) {
    match job {
        Job::Join { machine, role } => {
            *invited += 1;
            let token = JoinToken {
                realm: INITIAL_STATE.realm,
                secret: keys::invite(*invited),
                contacts: Vec::new(),
            };
            let invite = v1::MemberInvite {
                invite: token.invite().0.to_vec(),
                role: role.into(),
                expires_us: u64::MAX,
            };
            client.submit(vec![sys::member_invite(&invite)]).await;
            let node = keys::node(1 + *invited).public();
            let join = token.join(&node, "", Vec::new());
            let outcomes = client.submit(vec![sys::member_join(&join)]).await;
            match joined(&outcomes) {
                Some(id) => start(world, machine, id),
                None => world.ledger.fail(format!("{job:?} failed: {outcomes:?}")),
            }
        }
        Job::Role { node, role } => {
            let role = Some(role.into());
            let set = v1::MemberSet { id: node, role, ..v1::MemberSet::default() };
            client.submit(vec![sys::member_set(&set)]).await;
        }
        Job::Remove { node } => {
            client.submit(vec![sys::member_remove(node)]).await;
        }
        Job::Switch => switch(world, client).await,
    }
}

async fn switch(world: &World, client: &mut Client) {
    world.is_switching.store(true, SeqCst);
    let outcomes = client.submit(vec![sys::semantics(SEMANTICS, false)]).await;
    world.is_switching.store(false, SeqCst);
    if outcomes.iter().all(written) {
        world.ledger.switched();
    } else {
        world.ledger.fail(format!("the switch failed: {outcomes:?}"));
    }
}

fn joined(outcomes: &[v1::Outcome]) -> Option<u64> {
    match outcomes.first()?.result.as_ref()? {
        v1::outcome::Result::Output(output) => Some(v1::Member::decode(output.as_slice()).ok()?.id),
        v1::outcome::Result::Failure(_) => None,
    }
}

fn start(world: &World, machine: usize, node: u64) {
    world.book.set(node, machine);
    world.machines[machine].set_member(Some(node));
    world.to_start.lock().unwrap_or_else(PoisonError::into_inner).insert(machine);
}

/// Waits until the log's membership reflects the job.
async fn settle(world: &World, job: Job) {
    loop {
        if let Some((_, leader)) = world.leader() {
            let members = leader.log.membership();
            let has = |node: u64, role: MemberRole| match role {
                MemberRole::Voter => members.voters.contains(&node),
                _ => members.learners.contains(&node),
            };
            let done = match job {
                Job::Join { machine, role } => {
                    world.machines[machine].member().is_some_and(|node| has(node, role))
                }
                Job::Switch => true,
                Job::Role { node, role } => has(node, role),
                Job::Remove { node } => {
                    !members.voters.contains(&node) && !members.learners.contains(&node)
                }
            };
            if done && members.is_decided && !members.is_joint {
                break;
            }
        }
        Runtime::sleep(POLL_INTERVAL).await;
    }
    if let Job::Remove { node } = job
        && let Some(machine) = world.book.machine(node)
        && world.machines[machine].member() == Some(node)
    {
        world.to_retire.lock().unwrap_or_else(PoisonError::into_inner).insert(machine);
    }
}
