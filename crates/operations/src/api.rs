//! The operations whose types this crate defines. The types live in per-subject modules, because several subjects have
//! a `RollbackInput` or a `RemoveOutput`.

use crate::{Descriptors, Nothing, Op, actor, blob, jobs, session, sys, sys::Done};

/// Writes a key.
pub const KV_PUT: Op<sys::PutInput, sys::PutOutput> = Op::new("action:kv.put.v1");
/// Deletes a key.
pub const KV_DELETE: Op<sys::DeleteInput, sys::DeleteOutput> = Op::new("action:kv.delete.v1");
/// Writes a key only if it is in the expected state (compare-and-swap).
pub const KV_CAS: Op<sys::CasInput, sys::PutOutput> = Op::new("action:kv.cas.v1");
/// Runs a transaction.
pub const KV_TXN: Op<sys::TxnInput, sys::TxnOutput> = Op::new("action:kv.txn.v1");
/// Runs a transaction whose keys may be inside mounts.
pub const CAPSULE_WRITE: Op<sys::TxnInput, sys::TxnOutput> = Op::new("action:capsule.write.v1");
/// Acquires a lease.
pub const LEASES_ACQUIRE: Op<sys::AcquireInput, sys::ShownLease> =
    Op::new("action:leases.acquire.v1");
/// Extends a lease.
pub const LEASES_RENEW: Op<sys::HeldInput, sys::ShownLease> = Op::new("action:leases.renew.v1");
/// Releases a lease.
pub const LEASES_RELEASE: Op<sys::HeldInput, Done> = Op::new("action:leases.release.v1");
/// Adds a grant.
pub const GRANT_ADD: Op<sys::AddInput, sys::AddOutput> = Op::new("action:grant.add.v1");
/// Removes a grant.
pub const GRANT_REVOKE: Op<sys::RevokeInput, Done> = Op::new("action:grant.revoke.v1");
/// Gives a key a role.
pub const ROLE_ADD: Op<sys::RoleInput, Done> = Op::new("action:role.add.v1");
/// Removes a role from a key.
pub const ROLE_REMOVE: Op<sys::RoleInput, Done> = Op::new("action:role.remove.v1");
/// Stages an image as a program's next version.
pub const PROGRAM_STAGE: Op<sys::StageInput, Done> = Op::new("action:program.stage.v1");
/// Switches a program to its staged image.
pub const PROGRAM_ACTIVATE: Op<sys::ActivateInput, Done> = Op::new("action:program.activate.v1");
/// Switches a program to an earlier image.
pub const PROGRAM_ROLLBACK: Op<sys::RollbackInput, Done> = Op::new("action:program.rollback.v1");
/// Disables a program.
pub const PROGRAM_DISABLE: Op<sys::ProgramInput, Done> = Op::new("action:program.disable.v1");
/// Enables a program.
pub const PROGRAM_ENABLE: Op<sys::ProgramInput, Done> = Op::new("action:program.enable.v1");
/// Deletes a disabled program incrementally, one part per call.
pub const PROGRAM_REMOVE: Op<sys::ProgramInput, sys::RemoveOutput> =
    Op::new("action:program.remove.v1");
/// Changes the owner, role or publishers of a program.
pub const PROGRAM_RULES: Op<sys::RulesInput, Done> = Op::new("action:program.rules.v1");
/// Adds rows to a contract's table.
pub const PROGRAM_IMPORT: Op<sys::TableImportInput, sys::RowsImported> =
    Op::new("action:program.import.v1");
/// Calls a method of a program.
pub const PROGRAM_CALL: Op<sys::CallInput, sys::CallOutput> = Op::new("action:program.call.v1");
/// Invites a machine.
pub const MEMBER_INVITE: Op<sys::InviteInput, Done> = Op::new("action:member.invite.v1");
/// Withdraws an invitation.
pub const MEMBER_UNINVITE: Op<sys::UninviteInput, Done> = Op::new("action:member.uninvite.v1");
/// Changes a member.
pub const MEMBER_SET: Op<sys::SetInput, Done> = Op::new("action:member.set.v1");
/// Removes a member.
pub const MEMBER_REMOVE: Op<sys::RemoveInput, sys::MemberRemoved> =
    Op::new("action:member.remove.v1");
/// Raises the semantics version.
pub const SEMANTICS_RAISE: Op<sys::SwitchInput, Done> = Op::new("action:semantics.raise.v1");
/// Runs instructions in one entry.
pub const INSTRUCTION_SUBMIT: Op<sys::SubmitInput, sys::SubmitOutput> =
    Op::new("action:instruction.submit.v1");
/// Closes a session.
pub const SESSION_CLOSE: Op<sys::CloseInput, Done> = Op::new("action:session.close.v1");
/// Lists the sessions of an author.
pub const SESSION_LIST: Op<session::ListInput, session::ListOutput> =
    Op::new("query:session.list.v1");
/// Uploads one chunk of a blob.
pub const BLOB_PUT: Op<blob::PutInput, blob::Progress> = Op::new("action:blob.put.v1");
/// Reports how much of a blob the node has.
pub const BLOB_STAT: Op<blob::StatInput, blob::Progress> = Op::new("query:blob.stat.v1");
/// Describes all operations.
pub const OPERATION_LIST: Op<Nothing, Descriptors> = Op::new("query:operation.list.v1");

/// Creates an actor.
pub const ACTOR_SPAWN: Op<actor::SpawnInput, actor::InfoOutput> = Op::new("action:actor.spawn.v1");
/// Stops an actor.
pub const ACTOR_STOP: Op<actor::ActorInput, actor::InfoOutput> = Op::new("action:actor.stop.v1");
/// Deletes a stopped actor incrementally, one part per call.
pub const ACTOR_REMOVE: Op<actor::ActorInput, actor::RemoveOutput> =
    Op::new("action:actor.remove.v1");
/// Restores an earlier state of an actor.
pub const ACTOR_ROLLBACK: Op<actor::RollbackInput, actor::InfoOutput> =
    Op::new("action:actor.rollback.v1");
/// Puts a message into a mailbox.
pub const ACTOR_SEND: Op<actor::MessageInput, actor::WaitingOutput> =
    Op::new("action:actor.send.v1");
/// Delivers a message and returns the actor's step.
pub const ACTOR_REQUEST: Op<actor::MessageInput, actor::ReplyOutput> =
    Op::new("action:actor.request.v1");
/// Sends a dead letter again.
pub const ACTOR_RETRY: Op<actor::RetryInput, actor::WaitingOutput> =
    Op::new("action:actor.retry.v1");
/// Sends a message at a given time.
pub const ACTOR_SEND_AT: Op<actor::SendAtInput, Done> = Op::new("action:actor.send_at.v1");
/// Sends a message at a fixed interval.
pub const ACTOR_SEND_EVERY: Op<actor::SendEveryInput, Done> = Op::new("action:actor.send_every.v1");
/// Cancels a timer.
pub const ACTOR_CANCEL: Op<actor::CancelInput, Done> = Op::new("action:actor.cancel.v1");
/// Subscribes an actor to a topic.
pub const ACTOR_SUBSCRIBE: Op<actor::TopicInput, Done> = Op::new("action:actor.subscribe.v1");
/// Unsubscribes an actor from a topic.
pub const ACTOR_UNSUBSCRIBE: Op<actor::TopicInput, Done> = Op::new("action:actor.unsubscribe.v1");

/// Submits a job.
pub const JOBS_DISPATCH: Op<jobs::DispatchInput, jobs::JobStatus> =
    Op::new("action:jobs.dispatch.v1");
/// Submits several jobs.
pub const JOBS_DISPATCH_MANY: Op<jobs::DispatchManyInput, jobs::JobsChanged> =
    Op::new("action:jobs.dispatch_many.v1");
/// Cancels a job.
pub const JOBS_CANCEL: Op<jobs::IdInput, jobs::JobStatus> = Op::new("action:jobs.cancel.v1");
/// Cancels several jobs.
pub const JOBS_CANCEL_MANY: Op<jobs::IdsInput, jobs::JobsChanged> =
    Op::new("action:jobs.cancel_many.v1");
/// Runs a job again.
pub const JOBS_RETRY: Op<jobs::IdInput, jobs::JobStatus> = Op::new("action:jobs.retry.v1");
/// Runs several jobs again.
pub const JOBS_RETRY_MANY: Op<jobs::IdsInput, jobs::JobsChanged> =
    Op::new("action:jobs.retry_many.v1");
/// Configures the job queue.
pub const JOBS_CONFIGURE: Op<jobs::ConfigureInput, jobs::JobRules> =
    Op::new("action:jobs.configure.v1");
/// Sets a schedule.
pub const JOBS_SCHEDULE: Op<jobs::ScheduleInput, jobs::ShownSchedule> =
    Op::new("action:jobs.schedule.v1");
/// Removes a schedule.
pub const JOBS_UNSCHEDULE: Op<jobs::NameInput, Done> = Op::new("action:jobs.unschedule.v1");
/// Returns a job's checkpoint.
pub const JOBS_CHECKPOINT: Op<jobs::IdInput, jobs::JobCheckpoint> =
    Op::new("query:jobs.checkpoint.v1");
/// Long-polls for jobs to run.
pub const JOBS_POLL: Op<jobs::PollInput, jobs::Polled> = Op::new("query:jobs.poll.v1");
