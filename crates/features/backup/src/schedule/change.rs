//! The operations that change the schedule.

use super::{
    BucketKeys, SCHEDULE, Schedule, ScheduleSettings, Status,
    settings::{SETTINGS, Stored},
};
use crate::{api, operation::METHOD};
use althing_context::{
    Transaction,
    access::{RESERVED, need},
    records,
};
use althing_operations::{Context, Nothing, Operation, RequiredGrant, edit::Edit, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Freshness, now_us};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{path::Path, sync::Arc};

const SUBJECT: &str = "backup schedule";

/// A new schedule, or a change of the stored one.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct ScheduleInput {
    /// Its settings.
    #[serde(flatten)]
    pub edit: Edit<ScheduleSettings>,
    /// The access key id of the bucket. Default: the stored one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_key: Option<String>,
    /// The secret access key of the bucket, which is sealed with the realm keys. Default: the stored one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_key: Option<String>,
}

pub(super) fn operations(schedule: &Arc<Schedule>) -> Vec<Operation> {
    let of_owner = || need("put", RESERVED);
    vec![
        Operation::needing(
            api::BACKUP_SCHEDULE,
            "Sets or changes the backup schedule of the house.",
            of_owner(),
            with(schedule, |schedule, _, input| async move {
                schedule.set(input).await?;
                schedule.status(Freshness::Linearizable).await
            }),
        ),
        Operation::needing(
            api::BACKUP_UNSCHEDULE,
            "Ends the backup schedule. The backups stay.",
            of_owner(),
            with(schedule, |schedule, _, _: Nothing| async move {
                schedule.end().await.map(|()| Nothing {})
            }),
        ),
        Operation::needing(
            api::BACKUP_REQUEST,
            "Asks the machine that runs the schedule for a backup now, and does not wait for it.",
            RequiredGrant::new(SYS, METHOD),
            with(schedule, request),
        ),
    ]
}

async fn request(schedule: Arc<Schedule>, _: Context, _: Nothing) -> Result<Status> {
    let (stored, revision) =
        schedule.backups.node.read(Freshness::Linearizable, Stored::read).await?;
    let mut stored =
        stored.ok_or_else(|| Error::not_found("backup schedule: there is none; set backup.to"))?;
    stored.requested_us = now_us();
    schedule.store(&stored, revision).await?;
    schedule.status(Freshness::Linearizable).await
}

impl Schedule {
    /// Applies `input` as a whole, or not at all.
    pub(super) async fn set(&self, input: ScheduleInput) -> Result<()> {
        let ScheduleInput { edit, access_key, secret_key } = input;
        let backups = &self.backups;
        let read = backups.capsules.inspect(Freshness::Linearizable, |capsules, view| {
            let (stored, revision) = Stored::read(view)?;
            Ok((stored.as_ref().map(|it| it.keys(capsules, view)).transpose()?, stored, revision))
        });
        let (keys, stored, revision) = read.await?;
        let mut settings = edit.apply(SUBJECT, stored.as_ref().map(|it| &it.settings))?;
        let keys = keys.filter(|_| !edit.replace).unwrap_or_default();
        let keys = BucketKeys {
            access_key: access_key.unwrap_or(keys.access_key),
            secret_key: secret_key.unwrap_or(keys.secret_key),
        };
        if settings.member == 0 {
            settings.member = backups.node.realm.me();
        }
        settings.check(&keys)?;
        self.check_place(&settings)?;
        let mut stored = stored.unwrap_or_default();
        stored.settings = settings;
        self.store(&stored.with_keys(&backups.capsules, &keys).await?, revision).await
    }

    fn check_place(&self, settings: &ScheduleSettings) -> Result<()> {
        let ScheduleSettings { to, member, .. } = settings;
        let realm = &self.backups.node.realm;
        if to.is_empty() {
            return Err(Error::invalid("backup.to: is missing; name a folder or a bucket"));
        }
        if !settings.is_for_bucket()
            && !realm.members()?.iter().any(|it| it.id == *member && it.is_current())
        {
            return Err(Error::not_found(format!(
                "{SUBJECT}: member {member} is not in the realm; name the machine that has the folder"
            )));
        }
        if *member == realm.me() { check_is_outside(to, &self.backups.dir) } else { Ok(()) }
    }

    async fn store(&self, stored: &Stored, revision: u64) -> Result<()> {
        let change = Transaction::default().expect(SETTINGS, Some(revision));
        self.backups.node.commit(change.put(SETTINGS, records::encode(stored)?)).await
    }

    pub(super) async fn end(&self) -> Result<()> {
        self.backups.node.commit(Transaction::default().delete(SETTINGS).delete(SCHEDULE)).await
    }
}

/// Checks that the folder `to`, which need not exist, is outside the data directory `data`. Follows symlinks.
///
/// # Errors
/// `invalid` if it is inside.
pub fn check_is_outside(to: &str, data: &Path) -> Result<()> {
    let existing = Path::new(to).ancestors().find_map(|folder| folder.canonicalize().ok());
    if existing.zip(data.canonicalize().ok()).is_some_and(|(to, data)| to.starts_with(data)) {
        return Err(Error::invalid(
            "backup.to: is inside the data directory, and would be lost with it; name a folder on another disk",
        ));
    }
    Ok(())
}
