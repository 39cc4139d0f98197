//! The operation that takes a backup now.

use crate::{
    Request, Taken, api,
    archive::{Backup, Place, RETRY_TIME, S3},
    schedule::{self, Schedule, Section, Stored},
};
use althing_operations::{Context, Operation, RequiredGrant, with};
use althing_protocol::{Error, Kind, Result, SYS};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{path::Path, sync::Arc};

/// A backup needs the same grant as a snapshot.
pub(crate) const METHOD: &str = "snapshot";

/// A backup to take.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeInput {
    /// The destination: an absolute file or folder path on the node's machine, or `s3://BUCKET/FOLDER`. Default: that
    /// of the schedule. Only for the caller `local`.
    pub to: Option<String>,
    /// How to reach the bucket. Default: as for the schedule. Only for the caller `local`.
    pub s3: Option<S3>,
    /// Leave out file contents.
    #[serde(default)]
    pub no_capsules: bool,
    /// Add the secret keys of the node and of its callers. Only for the caller `local`.
    #[serde(default)]
    pub secrets: bool,
    /// Back up even if the realm has no recovery key. Only for the caller `local`.
    #[serde(default)]
    pub unencrypted: bool,
}

pub(crate) fn take(schedule: &Arc<Schedule>) -> Operation {
    Operation::needing(
        api::BACKUP_TAKE,
        "Writes a backup of the realm to a file or folder on this node's machine, or to a bucket.",
        RequiredGrant::new(SYS, METHOD),
        with(schedule, run),
    )
    .works_alone()
}

/// Returns the settings that a backup by hand falls back on: those of the schedule, or else this machine's.
async fn usual(schedule: &Schedule) -> Result<Section> {
    let stored = schedule.backups.capsules.inspect(Freshness::Local, |capsules, view| {
        let Some(stored) = Stored::read(view)?.0 else { return Ok(None) };
        Ok(Some(Section { keys: stored.keys(capsules, view)?, settings: stored.settings }))
    });
    Ok(stored.await?.unwrap_or_else(|| schedule.section.lock().clone()))
}

async fn run(schedule: Arc<Schedule>, context: Context, input: TakeInput) -> Result<Taken> {
    let usual = usual(&schedule).await?;
    if input.to.is_none() && !schedule.reaches(&usual.settings) {
        return Err(Error::conflict(format!(
            "backup: the schedule's folder {} is on machine {}; run the command there, name a place on this one, or set backup.to here",
            usual.settings.to, usual.settings.member
        )));
    }
    let request = input.request(context.caller.name == schedule.operator, &usual)?;
    let backups = &schedule.backups;
    let taken = backups.take(request.clone()).await;
    // Record a full disk in the realm, since the caller may be an unattended script.
    if let Some(full) = taken.as_ref().err().filter(|error| error.kind == Kind::Exhausted) {
        let mut unwritten = Backup::default();
        let gaps = [full.message.clone()];
        unwritten.header.capsules = request.capsules;
        let site = backups.site(&request.place).await?;
        if let Err(error) = schedule::record(backups, &request.place, site, &unwritten, &gaps).await
        {
            tracing::warn!(%error, "could not record the failed backup in the realm");
        }
    }
    let mut taken = taken?;
    let sent = backups.send_heartbeat(&request.place, &taken.backup).await;
    taken.warnings.extend(sent.err().map(|error| error.message));
    Ok(taken)
}

impl TakeInput {
    /// Builds the request. Only the operator may choose a destination or include secrets, since the node uses its own
    /// privileges, which only the operator shares.
    fn request(self, is_operator: bool, usual: &Section) -> Result<Request> {
        if !is_operator
            && (self.to.is_some() || self.s3.is_some() || self.secrets || self.unencrypted)
        {
            return Err(Error::denied(
                "backup: only the caller local may name a place or ask for secrets or no encryption, and this token \
                 is another caller's; leave out --token-file and ALTHING_TOKEN_FILE on the node's machine, or set backup.to \
                 there and run `althing backup` without a place",
            ));
        }
        let is_relative = |to: &&str| !to.contains("://") && Path::new(to).is_relative();
        if let Some(to) = self.to.as_deref().filter(is_relative) {
            return Err(Error::invalid(format!(
                "to {to:?}: is a relative path; use an absolute path"
            )));
        }
        let Section { settings, keys } = usual;
        let place = match self.to {
            Some(to) => Place::parse(&to, &self.s3.unwrap_or_else(|| settings.s3(keys)))?,
            None if settings.to.is_empty() => {
                return Err(Error::invalid(
                    "backup: has no destination; name a file, a folder or a bucket, or set backup.to",
                ));
            }
            None => settings.place(keys)?,
        };
        Ok(Request {
            place,
            capsules: !self.no_capsules,
            secrets: self.secrets,
            unencrypted: self.unencrypted || settings.unencrypted,
            scheduled: false,
            retry_time: RETRY_TIME,
        })
    }
}
