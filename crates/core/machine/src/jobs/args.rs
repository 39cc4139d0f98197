//! Decodes job calls and derives the required grants from their arguments.

use super::check;
use crate::{
    family::{check_name, check_size},
    sys::txn,
};
use althing_protocol::{Cause, Error, RequiredGrant, Result, SYS, decode, jobs, limits, v1};

pub(super) enum Args {
    Request(v1::JobRequest),
    Cancel(v1::JobId),
    Retry(v1::JobId),
    Offer(v1::JobOffer),
    Claim(v1::JobClaim),
    Progress(v1::JobProgress),
    Complete(v1::JobComplete),
    Fail(v1::JobFail),
    Configure(v1::JobRulesChange),
    Schedule(v1::JobSchedule),
    Reschedule(v1::JobScheduleChange),
    Unschedule(v1::JobScheduleName),
}

impl Args {
    pub(super) fn decode(semantics: u32, method: &str, args: &[u8]) -> Result<Self> {
        let what = "args of sys";
        Ok(match method {
            "jobs.request" => Self::Request(decode(what, args)?),
            "jobs.cancel" => Self::Cancel(decode(what, args)?),
            "jobs.retry" => Self::Retry(decode(what, args)?),
            "jobs.offer" => Self::Offer(decode(what, args)?),
            "jobs.claim" => Self::Claim(decode(what, args)?),
            // A renewal is an empty progress report.
            "jobs.renew" => {
                let held = Some(decode(what, args)?);
                Self::Progress(v1::JobProgress { held, ..Default::default() })
            }
            "jobs.progress" => Self::Progress(decode(what, args)?),
            "jobs.complete" => Self::Complete(decode(what, args)?),
            "jobs.fail" => Self::Fail(decode(what, args)?),
            "jobs.configure" => Self::Configure(decode(what, args)?),
            "jobs.schedule" => Self::Schedule(decode(what, args)?),
            "jobs.reschedule" if semantics >= 4 => Self::Reschedule(decode(what, args)?),
            "jobs.unschedule" => Self::Unschedule(decode(what, args)?),
            _ => {
                return Err(Error::not_found(format!(
                    "method {method} of sys: does not exist; jobs have request, cancel, retry, offer, \
                     claim, renew, progress, complete, fail, configure, schedule, unschedule"
                )).because(Cause::UnknownMethod));
            }
        })
    }

    pub(super) fn check(&self) -> Result<()> {
        match self {
            Self::Request(args) => check::request(args),
            Self::Cancel(_) | Self::Retry(_) => Ok(()),
            Self::Offer(args) => check::offer(args),
            Self::Claim(args) => check::claim(args),
            Self::Progress(args) => {
                let max = limits::JOB_CHECKPOINT_BYTES_MAX;
                check_size("checkpoint of the job", args.checkpoint().len(), "bytes", max)
            }
            Self::Complete(args) => check_size(
                "answer of the job",
                args.value.len(),
                "bytes",
                limits::JOB_VALUE_BYTES_MAX,
            ),
            Self::Fail(args) => check::choice::<v1::job_fail::Cause>("cause", args.cause),
            Self::Configure(args) => check::rules(args),
            Self::Schedule(args) => check::schedule(args),
            // The other fields can be checked only together with the stored ones.
            Self::Reschedule(args) => check_name("name of the schedule", name_in(args)),
            Self::Unschedule(args) => check_name("name of the schedule", &args.name),
        }
    }

    pub(super) fn needs(self) -> Result<Vec<RequiredGrant>> {
        let need = |method| RequiredGrant::new(SYS, method);
        Ok(match self {
            Self::Request(args) => args.spec.unwrap_or_default().needs(),
            Self::Cancel(_) => vec![need(jobs::CANCEL)],
            Self::Retry(_) => vec![need(jobs::RETRY)],
            Self::Offer(_) | Self::Claim(_) | Self::Progress(_) | Self::Fail(_) => {
                vec![need(jobs::CLAIM)]
            }
            Self::Complete(args) => {
                let txn = args.txn.filter(|txn| *txn != v1::Txn::default());
                let of_keys = txn.as_ref().map(txn::needs).transpose()?;
                [vec![need(jobs::CLAIM)], of_keys.unwrap_or_default()].concat()
            }
            Self::Configure(_) => vec![need(jobs::MANAGE)],
            Self::Schedule(args) => schedule_needs(&args),
            Self::Reschedule(args) => vec![need(jobs::SCHEDULE).at(name_in(&args))],
            Self::Unschedule(args) => vec![need(jobs::SCHEDULE).at(args.name)],
        })
    }
}

fn name_in(change: &v1::JobScheduleChange) -> &str {
    change.schedule.as_ref().map_or("", |schedule| &schedule.name)
}

/// Returns the grants that a schedule's author needs, both when setting it and at each firing.
pub(super) fn schedule_needs(schedule: &v1::JobSchedule) -> Vec<RequiredGrant> {
    let own = RequiredGrant::new(SYS, jobs::SCHEDULE).at(schedule.name.as_str());
    [own].into_iter().chain(schedule.spec.iter().flat_map(v1::JobSpec::needs)).collect()
}
