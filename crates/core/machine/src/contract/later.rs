//! A contract's access to its later work.

use super::{Work, host::ContractHost};
use crate::{
    Context, Fault,
    family::{Editor, atomically},
    later::Scheduler,
};
use althing_sandbox::{HostResult, Later, LaterCall};

impl ContractHost {
    /// A refused step changes nothing, so the contract may go on after it.
    fn with_scheduler<T>(
        &mut self,
        work: impl FnOnce(&mut Scheduler<'_>) -> Result<T, Fault>,
    ) -> HostResult<T> {
        let Work { scope, events, .. } = &mut self.work;
        let Context { index, timestamp_us, seed, .. } = self.context;
        let mark = events.mark();
        let done = atomically(scope, |scope| {
            let editor =
                Editor::new(scope, (index, timestamp_us, seed), events, &self.contracts.grants);
            work(&mut Scheduler { editor, program: &self.call.program, hops: self.hops })
        });
        Ok(done.inspect_err(|_| events.rewind(mark))?)
    }
}

impl Later for ContractHost {
    fn call(&mut self, call: LaterCall, at_us: u64) -> HostResult<()> {
        self.with_scheduler(|scheduler| scheduler.call(call, at_us))
    }

    fn job(&mut self, job: &str, then: LaterCall) -> HostResult<()> {
        self.with_scheduler(|scheduler| scheduler.job(job, then))
    }

    fn cancel(&mut self, name: &str) -> HostResult<bool> {
        self.with_scheduler(|scheduler| scheduler.cancel(name))
    }
}
