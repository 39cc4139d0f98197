//! When each sync client was last heard from, and the problem of one that is silent or fails.

use super::{
    folders::{Camera, Memory},
    naming,
    phones::PhoneState,
};
use crate::{Capsules, Change, access::may, path::RESERVED, sealed};
use althing_context::{Problem, records::Record};
use althing_operations::{Context, text::shell_word};
use althing_protocol::{PublicKey, Result, TOKEN_ROLE};
use althing_realm::{Freshness, kv, now_us};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{ops::Deref, sync::Arc};

pub(crate) const PROBLEMS: &str = "phone-silent-*";
const HOUR_US: u64 = 3_600_000_000;
/// A check-in is a log entry, so requests that change nothing renew it only this often.
const RENEWAL_US: u64 = HOUR_US;
const SILENT_DAYS_MAX: u64 = 7;
/// The time for a first connection, or for an upload to succeed after one has failed.
const GRACE_US: u64 = 24 * HOUR_US;

/// A request's caller as a sync client.
#[derive(Clone)]
pub struct SyncClient {
    context: Context,
    device: Option<String>,
}

impl SyncClient {
    /// `device` tells a person's phones apart, since they all act with that person's key.
    pub fn new(context: &Context, device: Option<&str>) -> Self {
        Self { context: context.clone(), device: device.map(str::to_owned) }
    }

    pub(super) fn identity(&self) -> Identity {
        Identity::of(self.caller.key, self.device.as_deref())
    }

    /// An S3 key does not tell whose it is: a new one may stand for the same phone.
    pub(super) fn person(&self) -> Option<PublicKey> {
        self.is_phone().then_some(self.caller.key)
    }

    pub(super) fn is_phone(&self) -> bool {
        self.device.is_some()
    }

    fn name(&self) -> String {
        let caller = self.caller.name.strip_prefix(TOKEN_ROLE).unwrap_or(&self.caller.name);
        self.device.as_ref().map_or_else(|| caller.into(), |device| format!("{caller}/{device}"))
    }
}

impl Deref for SyncClient {
    type Target = Context;

    fn deref(&self) -> &Context {
        &self.context
    }
}

/// An S3 key, or a person's key and the name of their phone.
pub(super) struct Identity(String);

impl Identity {
    pub(super) fn of(key: PublicKey, device: Option<&str>) -> Self {
        Self(format!("{key} {}", device.unwrap_or_default()))
    }
}

/// A phone or another sync client of a camera folder.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CameraClient {
    /// `PERSON/DEVICE` for a phone, or the name of an S3 token.
    pub device: String,
    /// When it last connected or else was set up, to within an hour, in microseconds since the Unix epoch.
    pub seen_us: u64,
    /// Whether its silence is no problem. This ends when it connects again.
    pub dismissed: bool,
    /// False for a phone that has only been set up.
    pub has_connected: bool,
    /// When an upload first failed, if none has succeeded since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing_since_us: Option<u64>,
    /// The public key of the token with which the client ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

impl Record for CameraClient {
    const NOUN: &str = "client of a camera folder";
    const VERSION: u32 = 1;
}

impl CameraClient {
    /// Everybody sees the same problems, so this names neither a file nor the folder.
    fn problem(&self, id: &str, state: Option<PhoneState>, now_us: u64) -> Option<Problem> {
        if self.dismissed {
            return None;
        }
        let silent_us = now_us.saturating_sub(self.seen_us);
        let days = silent_us / (24 * HOUR_US);
        let id = PROBLEMS.replace('*', id);
        let open_app = "Open its backup app while it is at home. If the phone is away or no longer used, dismiss this.";
        let problem = if state == Some(PhoneState::Halted) {
            Problem::new(
                id,
                format!("The backup of the phone {} is paused", self.device),
                "The house was restored, and may lack its latest photos. An app that syncs both ways would delete them.",
                "Set the app to upload only. Then set the phone up again under its name, as the same phone.",
            )
        } else if !self.has_connected && silent_us >= GRACE_US {
            let title = format!("The phone {} has never connected", self.device);
            Problem::new(id, title, "It was set up, but its photos have no backup here.", open_app)
                .since(self.seen_us)
        } else if days >= SILENT_DAYS_MAX {
            let title = format!("The phone {} has stopped sending photos", self.device);
            let detail = format!(
                "It has not connected for {days} days, so newer photos have no backup here."
            );
            Problem::new(id, title, detail, open_app).since(self.seen_us)
        } else {
            let since_us =
                self.failing_since_us.filter(|it| now_us.saturating_sub(*it) >= GRACE_US)?;
            Problem::new(
                id,
                format!("The uploads of the phone {} fail", self.device),
                "It connects, but newer photos have no backup here.",
                "Check that the house has free space, and read the error in the backup app.",
            )
            .since(since_us)
        };
        let command = format!("althing camera dismiss {}", shell_word(&self.device));
        Some(problem.command(command))
    }
}

impl Camera {
    fn clients_prefix(&self) -> String {
        format!("{}clients/", self.base())
    }
}

impl Memory<'_> {
    pub(super) fn client_id(&self, camera: &Camera, client: &Identity) -> String {
        naming::segment(&self.keys, &format!("{} {}", camera.id, client.0))
    }

    pub(super) fn client_key(&self, camera: &Camera, client: &Identity) -> String {
        camera.clients_prefix() + &self.client_id(camera, client)
    }

    pub(super) fn client(
        &self,
        camera: &Camera,
        client: &Identity,
    ) -> Result<Option<CameraClient>> {
        sealed::get(self.view, &self.keys, &self.client_key(camera, client))
    }

    /// The camera folder that has the client's receipt for `path`. One that is added inside it later does not take
    /// over, or the client's listing would shrink.
    pub(super) fn home(&self, client: &SyncClient, path: &str) -> Result<Option<&Camera>> {
        let around: Vec<_> =
            self.cameras.folders.iter().rev().filter(|it| it.contains(path)).collect();
        if around.len() > 1 {
            for &camera in &around {
                if kv::revision(self.view, &self.client_key(camera, &client.identity()))? > 0 {
                    return Ok(Some(camera));
                }
            }
        }
        Ok(around.first().copied())
    }

    /// The clients of `camera`, each with its id, except those whose token or password has ended.
    pub(super) fn clients(&self, camera: &Camera) -> Result<Vec<(String, CameraClient)>> {
        let prefix = camera.clients_prefix();
        let (grants, now_us) = self.capsules.realm.grants()?;
        let lasts = |client: &CameraClient| {
            let key = client.key.as_ref().and_then(|key| key.parse::<PublicKey>().ok());
            key.is_none_or(|key| grants.names(&key, now_us))
        };
        let mut clients = Vec::new();
        for (id, stored) in kv::below(self.view, &prefix)? {
            if self.phone_state(camera, &id)? == Some(PhoneState::Revoked) {
                continue;
            }
            let key = format!("{prefix}{id}");
            let client = sealed::open::<CameraClient>(&self.keys, key.as_bytes(), &stored.value)?;
            clients.extend(client.filter(lasts).map(|client| (id, client)));
        }
        Ok(clients)
    }

    pub(super) fn check_in(&self, camera: &Camera, client: &SyncClient) -> Result<Change> {
        self.check_in_with(camera, client, |_| ())
    }

    pub(super) fn check_in_with(
        &self,
        camera: &Camera,
        client: &SyncClient,
        edit: impl FnOnce(&mut CameraClient),
    ) -> Result<Change> {
        let (grants, granted_us) = self.capsules.realm.grants()?;
        let key = client.caller.key;
        let known = self.client(camera, &client.identity())?;
        let mut record = CameraClient {
            device: client.name(),
            seen_us: now_us(),
            dismissed: false,
            has_connected: true,
            failing_since_us: known.and_then(|known| known.failing_since_us),
            key: grants.names(&key, granted_us).then(|| key.to_string()),
        };
        edit(&mut record);
        sealed::put(&self.keys, &self.client_key(camera, &client.identity()), &record)
    }

    fn is_failing(&self, camera: &Camera, client: &SyncClient) -> Result<bool> {
        Ok(self.client(camera, &client.identity())?.is_some_and(|it| it.failing_since_us.is_some()))
    }

    /// Builds the change that notes a successful upload to `path`.
    pub(super) fn end_failure(&self, client: &SyncClient, path: &str) -> Result<Change> {
        match self.home(client, path)? {
            Some(camera) if self.is_failing(camera, client)? => {
                self.check_in_with(camera, client, |it| it.failing_since_us = None)
            }
            _ => Ok(Change::default()),
        }
    }
}

impl Capsules {
    /// Notes that a sync client's upload to `path` has failed. Does nothing outside camera folders.
    pub async fn note_failed_upload(self: &Arc<Self>, client: &SyncClient, path: &str) {
        if !self.is_in_camera_folder(path).unwrap_or(false) {
            return;
        }
        let client = client.clone();
        let path = path.to_owned();
        let change = self.recall(Freshness::Local, move |memory| {
            let Some(camera) = memory.home(&client, &path)? else { return Ok(Change::default()) };
            let is_news = match memory.client(camera, &client.identity())? {
                Some(known) => known.failing_since_us.is_none(),
                None => may(&client, "put", &path),
            };
            if !is_news {
                return Ok(Change::default());
            }
            memory.check_in_with(camera, &client, |it| it.failing_since_us = Some(it.seen_us))
        });
        let written = async { self.commit_as_node(change.await?).await };
        // Check-ins then fail too, so the phone is reported as silent.
        if let Err(error) = written.await {
            tracing::debug!(%error, "a phone's failed upload was not recorded");
        }
    }

    /// Renews the caller's check-ins in the camera folders that `prefix` reaches.
    pub(super) async fn renew_check_in(self: &Arc<Self>, client: &SyncClient, prefix: &str) {
        let client = client.clone();
        let prefix = prefix.to_owned();
        let change = self.recall(Freshness::Local, move |memory| {
            let mut change = Change::default();
            for camera in memory.cameras.folders.iter().filter(|it| it.overlaps(&prefix)) {
                let is_due = memory.client(camera, &client.identity())?.is_some_and(|it| {
                    it.dismissed || !it.has_connected || now_us().abs_diff(it.seen_us) > RENEWAL_US
                });
                if is_due {
                    change = change.and(memory.check_in(camera, &client)?);
                }
            }
            Ok(change)
        });
        let written = async { self.commit_as_node(change.await?).await };
        // Reading must work on a full disk too.
        if let Err(error) = written.await {
            tracing::debug!(%error, "a phone's check-in was not recorded");
        }
    }

    /// Dismisses `device` in the folders that the caller may write, or in all for an owner. Returns whether it exists.
    pub(crate) async fn dismiss_camera_client(
        self: &Arc<Self>,
        context: &Context,
        device: String,
    ) -> Result<bool> {
        if !self.has_cameras(Freshness::Linearizable).await? {
            return Ok(false);
        }
        let context = context.clone();
        let change = self.recall(Freshness::Local, move |memory| {
            let mut change = Change::default();
            for camera in &memory.cameras.folders {
                if !may(&context, "put", &camera.folder) && !may(&context, "put", RESERVED) {
                    continue;
                }
                for (id, client) in memory.clients(camera)? {
                    if client.device == device {
                        let key = camera.clients_prefix() + &id;
                        let client =
                            CameraClient { dismissed: true, failing_since_us: None, ..client };
                        change = change.and(sealed::put(&memory.keys, &key, &client)?);
                    }
                }
            }
            Ok(change)
        });
        let change = change.await?;
        let exists = !change.is_empty();
        self.commit_as_node(change).await.map(|()| exists)
    }

    /// Reads only a few small keys, so it needs no blocking thread.
    pub(crate) fn silent_phones(&self, now_us: u64) -> Result<Vec<Problem>> {
        let view = &self.realm.local_view();
        let mut problems = Vec::new();
        // A node that lacks the realm keys reports that instead.
        let Ok(Some(keys)) = self.keyring.get(view) else { return Ok(problems) };
        let memory = Memory { capsules: self, view, keys, cameras: self.cameras(view)? };
        for camera in &memory.cameras.folders {
            for (id, client) in memory.clients(camera)? {
                problems.extend(client.problem(&id, memory.phone_state(camera, &id)?, now_us));
            }
        }
        Ok(problems)
    }
}
