//! Sets up, admits and revokes phones.
//!
//! An app that syncs both ways deletes the photos that vanish from its listing. So a phone keeps its folder and its
//! listing under every password, and is refused when that listing may be incomplete.

use super::{
    SyncClient,
    clients::Identity,
    folders::{Camera, Memory},
    manage::no_camera_folder,
};
use crate::{Capsules, Change, FolderPath, sealed};
use althing_context::{LastRecovery, records::Record};
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::{Freshness, kv};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Kept apart from the check-in, so that a request in flight cannot undo a revocation.
#[derive(Serialize, Deserialize)]
struct Enrolment {
    /// The person's public key.
    holder: String,
    device: String,
    is_revoked: bool,
}

impl Record for Enrolment {
    const NOUN: &str = "phone of a camera folder";
    const VERSION: u32 = 1;
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PhoneState {
    Active,
    /// The realm has been restored or recovered since the setup, and may have lost receipts.
    Halted,
    Revoked,
}

impl Camera {
    fn phones_prefix(&self) -> String {
        format!("{}phones/", self.base())
    }
}

impl Memory<'_> {
    fn phone_key(&self, camera: &Camera, phone: &Identity) -> String {
        camera.phones_prefix() + &self.client_id(camera, phone)
    }

    /// Returns `None` if the client `id` is not a phone of `camera`.
    pub(super) fn phone_state(&self, camera: &Camera, id: &str) -> Result<Option<PhoneState>> {
        let key = camera.phones_prefix() + id;
        let Some(phone) = sealed::get::<Enrolment>(self.view, &self.keys, &key)? else {
            return Ok(None);
        };
        if phone.is_revoked {
            return Ok(Some(PhoneState::Revoked));
        }
        let set_up = kv::revision(self.view, &key)?;
        let is_halted = LastRecovery::read(self.view)?.follows(set_up);
        Ok(Some(if is_halted { PhoneState::Halted } else { PhoneState::Active }))
    }

    pub(super) fn check_has_no_phones(&self, camera: &Camera) -> Result<()> {
        for (id, client) in self.clients(camera)? {
            if self.phone_state(camera, &id)?.is_some() {
                return Err(Error::conflict(format!(
                    "{} stays a camera folder, because the phone {} sends to it; first end that with \
                     `althing password revoke`",
                    camera.folder, client.device
                )));
            }
        }
        Ok(())
    }
}

impl Capsules {
    /// Notes that the caller has set up the phone `device`, so that it is a problem if that never connects.
    pub async fn expect_phone(
        self: &Arc<Self>,
        context: &Context,
        device: &str,
        folder: FolderPath,
    ) -> Result<()> {
        let client = SyncClient::new(context, Some(device));
        let holder = context.caller.key.to_string();
        let phone = Enrolment { holder, device: device.into(), is_revoked: false };
        let change = self.recall(Freshness::Linearizable, move |memory| {
            let camera = memory.cameras.of(&folder).ok_or_else(|| no_camera_folder(&folder))?;
            let expected = memory.check_in_with(camera, &client, |it| {
                it.has_connected = false;
                it.failing_since_us = None;
            })?;
            let key = memory.phone_key(camera, &client.identity());
            Ok(expected.and(sealed::put(&memory.keys, &key, &phone)?))
        });
        self.commit_as_node(change.await?).await
    }

    /// Maps the names of a person's phones, also the revoked ones, to their folders.
    pub async fn known_phones(
        self: &Arc<Self>,
        person: PublicKey,
    ) -> Result<BTreeMap<String, FolderPath>> {
        if !self.has_cameras(Freshness::Local).await? {
            return Ok(BTreeMap::new());
        }
        let holder = person.to_string();
        let phones = self.recall(Freshness::Local, move |memory| {
            let mut phones = BTreeMap::new();
            for camera in &memory.cameras.folders {
                let prefix = camera.phones_prefix();
                for (id, stored) in kv::below(memory.view, &prefix)? {
                    let key = format!("{prefix}{id}");
                    let phone =
                        sealed::open::<Enrolment>(&memory.keys, key.as_bytes(), &stored.value)?;
                    if let Some(phone) = phone.filter(|phone| phone.holder == holder) {
                        phones.insert(phone.device, FolderPath::new(&camera.folder));
                    }
                }
            }
            Ok(phones)
        });
        phones.await
    }

    /// Admits a request of a phone, and notes that it has connected.
    ///
    /// # Errors
    /// `denied` if its listing may lack photos that it has sent.
    pub async fn check_in_phone(self: &Arc<Self>, client: &SyncClient, folder: &str) -> Result<()> {
        let phone = client.identity();
        let path = folder.to_owned();
        let state = self.recall(Freshness::Local, move |memory| match memory.cameras.of(&path) {
            Some(camera) => memory.phone_state(camera, &memory.client_id(camera, &phone)),
            None => Ok(None),
        });
        let reason = match state.await? {
            Some(PhoneState::Active) => {
                self.renew_check_in(client, folder).await;
                return Ok(());
            }
            Some(PhoneState::Halted) => {
                // This ends a dismissal, or nobody would learn that the phone is back and refused.
                self.renew_check_in(client, folder).await;
                "the house was restored, and may lack its latest photos"
            }
            Some(PhoneState::Revoked) | None => "its camera folder has no record of it",
        };
        Err(Error::denied(format!(
            "this phone's backup is paused, because {reason}; set the app to upload only, so that it deletes \
             nothing, and then set the phone up again under its name"
        )))
    }

    /// Notes that a phone's password has ended. If it has a listing, that waits for its next password.
    pub async fn revoke_phone(self: &Arc<Self>, person: PublicKey, device: &str) -> Result<()> {
        if !self.has_cameras(Freshness::Linearizable).await? {
            return Ok(());
        }
        let phone = Identity::of(person, Some(device));
        let revoked =
            Enrolment { holder: person.to_string(), device: device.into(), is_revoked: true };
        let change = self.recall(Freshness::Local, move |memory| {
            for camera in &memory.cameras.folders {
                let names = memory.names_prefix(camera, &phone);
                if kv::first(memory.view, &names, names.as_bytes())?.is_some() {
                    return sealed::put(&memory.keys, &memory.phone_key(camera, &phone), &revoked);
                }
            }
            Ok(Change::default())
        });
        let change = change.await?;
        if change.is_empty() {
            return self.forget_phone(person, device).await;
        }
        self.commit_as_node(change).await
    }

    /// Forgets a phone and its listing. The folders still remember the contents that it sent.
    pub async fn forget_phone(self: &Arc<Self>, person: PublicKey, device: &str) -> Result<()> {
        if !self.has_cameras(Freshness::Linearizable).await? {
            return Ok(());
        }
        let phone = Identity::of(person, Some(device));
        let prefixes = self.recall(Freshness::Local, move |memory| {
            let of = |it| {
                [
                    memory.client_key(it, &phone),
                    memory.names_prefix(it, &phone),
                    memory.phone_key(it, &phone),
                ]
            };
            Ok(memory.cameras.folders.iter().flat_map(of).collect::<Vec<_>>())
        });
        for prefix in prefixes.await? {
            self.delete_records(&prefix).await?;
        }
        Ok(())
    }
}
