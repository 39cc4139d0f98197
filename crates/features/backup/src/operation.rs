//! The operation that takes a backup now.

use crate::{
    Backups, Request, Taken, api,
    archive::{Backup, Place, RETRY_TIME, S3},
    schedule,
};
use althing_operations::{Context, Operation, RequiredGrant, with};
use althing_protocol::{Error, Kind, Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{path::Path, sync::Arc};

/// A backup needs the same grant as a snapshot.
const METHOD: &str = "snapshot";

/// A backup to take.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeInput {
    /// The destination: an absolute file or folder path on the node's machine, or `s3://BUCKET/FOLDER`. Default: the
    /// node's `backup.to` setting. Only for the caller `local`.
    pub to: Option<String>,
    /// How to reach the bucket. Default: `[backup]` in the node's settings. Only for the caller `local`.
    pub s3: Option<S3>,
    /// Leave out file contents.
    #[serde(default)]
    pub no_capsules: bool,
    /// Add the secret keys of the node and of its callers. Only for the caller `local`.
    #[serde(default)]
    pub secrets: bool,
}

/// Builds the backup operation. `operator` is the local caller's name, and `usual` returns the configured destination.
pub fn operation(
    backups: &Arc<Backups>,
    operator: &'static str,
    usual: impl Fn() -> (String, S3) + Send + Sync + 'static,
) -> Operation {
    Operation::needing(
        api::BACKUP_TAKE,
        "Writes a backup of the realm to a file or folder on this node's machine, or to a bucket.",
        RequiredGrant::new(SYS, METHOD),
        with(backups, move |backups, context: Context, input: TakeInput| {
            let (to, s3) = usual();
            take(backups, input.request(context.caller.name == operator, &to, &s3))
        }),
    )
}

async fn take(backups: Arc<Backups>, request: Result<Request>) -> Result<Taken> {
    let request = request?;
    let taken = backups.take(request.clone()).await;
    // Record a full disk in the realm, since the caller may be an unattended script.
    if let Some(full) = taken.as_ref().err().filter(|error| error.kind == Kind::Exhausted) {
        let mut unwritten = Backup::default();
        let gaps = [full.message.clone()];
        unwritten.header.capsules = request.capsules;
        let site = backups.site(&request.place).await?;
        if let Err(error) =
            schedule::record(&backups, &request.place, site, &unwritten, &gaps).await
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
    fn request(self, is_operator: bool, usual: &str, s3: &S3) -> Result<Request> {
        if !is_operator && (self.to.is_some() || self.s3.is_some() || self.secrets) {
            return Err(Error::denied(
                "backup: only the caller local may name a place or ask for secrets, and this token is another \
                 caller's; leave out --token-file and ALTHING_TOKEN_FILE on the node's machine, or set backup.to \
                 there and run `althing backup` without a place",
            ));
        }
        let is_relative = |to: &&str| !to.contains("://") && Path::new(to).is_relative();
        if let Some(to) = self.to.as_deref().filter(is_relative) {
            return Err(Error::invalid(format!(
                "to {to:?}: is a relative path; use an absolute path"
            )));
        }
        let to = self.to.as_deref().unwrap_or(usual);
        if to.is_empty() {
            return Err(Error::invalid(
                "backup: has no destination; name a file, a folder or a bucket, or set backup.to",
            ));
        }
        let place = Place::parse(to, self.s3.as_ref().unwrap_or(s3))?;
        let capsules = !self.no_capsules;
        let secrets = self.secrets;
        Ok(Request { place, capsules, secrets, scheduled: false, retry_time: RETRY_TIME })
    }
}
