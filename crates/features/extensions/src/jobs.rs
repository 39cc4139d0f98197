//! Checks an extension's job instructions, and cancels its jobs when it is removed.

use crate::{Extensions, acting::Acting, fence, signer::Signer};
use althing_operations::{Context, Freshness};
use althing_protocol::{
    Error, Kind, RequiredGrant, Result, SYS, decode, jobs, limits::BATCH_PAYLOADS_MAX, v1,
};

/// Retry delay suggested to a guest that has reached its job limit.
const RETRY_AFTER_MS: u64 = 500;

impl Acting {
    /// Rejects `instructions` that modify another key's job or exceed the open job limit.
    pub(crate) async fn check_jobs(&self, instructions: &[v1::Instruction]) -> Result<()> {
        let mut new = 0;
        for v1::Instruction { program_id, method, args, .. } in instructions {
            let called = (program_id.as_str(), method.as_str());
            if let (SYS, jobs::CANCEL | jobs::RETRY) = called {
                let v1::JobId { id } = decode(fence::ARGS, args)?;
                // Look up the job's owner, since a grant for `any` must not expose other keys' jobs.
                if !self.realm.is_job_of(self.key.public(), id).await? {
                    fence::check(&RequiredGrant::new(SYS, jobs::MANAGE))?;
                }
            }
            new += u64::from(matches!(called, (SYS, jobs::REQUEST | jobs::RETRY)));
        }
        if new == 0 {
            return Ok(());
        }
        let manifest = &self.version.manifest;
        let name = &manifest.name;
        let most = u64::from(manifest.limits.jobs_max);
        if new > most {
            return Err(Error::invalid(format!(
                "extension {name}: asks for {new} jobs at once, and limits.jobs_max is {most}; ask for fewer, or raise the limit"
            )));
        }
        let open =
            self.realm.open_job_counts().await?.get(&self.key.public()).copied().unwrap_or(0);
        if open + new <= most {
            return Ok(());
        }
        let full = Error::exhausted(format!(
            "extension {name}: has {open} open jobs and asks for {new} more, and limits.jobs_max is {most}; `althing job list` shows why jobs are waiting"
        ));
        Err(full.retry_after_ms(RETRY_AFTER_MS))
    }
}

impl Extensions {
    /// Cancels the extension's open jobs, including those created before a key rotation.
    pub(crate) async fn cancel_jobs(&self, context: &Context, name: &str) -> Result<()> {
        let mut authors = self.realm().open_job_counts().await?;
        if authors.is_empty() {
            return Ok(());
        }
        let signer = self.inspect(Freshness::Linearizable, name, Signer::of).await?;
        authors.retain(|author, _| signer.is_own(author));
        for author in authors.into_keys() {
            for ids in self.realm().open_jobs_of(author).await?.chunks(BATCH_PAYLOADS_MAX) {
                let cancels = ids.iter().copied().map(jobs::cancel).collect();
                let outcomes = context.authority.submit(&context.caller, cancels).await?;
                let mut errors = outcomes.into_iter().filter_map(|it| it.into_output().err());
                // A worker may have finished the job meanwhile.
                let failure = errors.find(|it| !matches!(it.kind, Kind::Conflict | Kind::NotFound));
                failure.map_or(Ok(()), Err)?;
            }
        }
        Ok(())
    }
}
