//! Adds a device with a token of its own, and signs one out.

use super::{
    People,
    list::{SignedInDevice, signed_in},
    membership::is_same,
};
use althing_context::titles;
use althing_operations::Context;
use althing_protocol::{AccessToken, Error, PublicKey, RealmId, Result, people, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A device to add.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PersonDeviceInput")]
pub struct DeviceInput {
    /// A name for the device: up to 80 characters in any script.
    pub name: String,
    /// The id, name or key of its person. Default: the caller.
    pub person: Option<String>,
}

/// A new device.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct DeviceAdded {
    /// Its public key.
    pub key: String,
    /// Its token. It is shown only once.
    pub token: String,
}

/// A device to sign out.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PersonSignOutInput")]
pub struct SignOutInput {
    /// Its name, or at least the first 8 digits of its key.
    pub device: String,
    /// The id, name or key of its person. Default: the caller.
    pub person: Option<String>,
}

const KEY_DIGITS_MIN: usize = 8;

/// Makes a token, and the instruction that lets it sign for `person`.
pub(super) fn new_device(
    realm: RealmId,
    person: &PublicKey,
    name: &str,
) -> Result<(DeviceAdded, v1::Instruction)> {
    let name = name.trim();
    titles::check(name)?;
    let token = AccessToken::new(&althing_client::generate()?.seed(), realm, Vec::new());
    let key = AccessToken::key_of(token.secret());
    let added = DeviceAdded { key: key.public().to_string(), token: token.secret().into() };
    Ok((added, people::add_device(&v1::DeviceAdd::new(&key, person, name))))
}

impl People {
    pub(super) async fn add_device(
        self: Arc<Self>,
        context: Context,
        input: DeviceInput,
    ) -> Result<DeviceAdded> {
        let person = self.find(&context, input.person.as_deref()).await?;
        self.node.realm.check_upgraded("a new device")?;
        let (added, instruction) = new_device(self.node.realm.id(), &person.key, &input.name)?;
        context.submit_each(vec![instruction]).await?;
        self.catch_up().await.map(|()| added)
    }

    pub(super) async fn sign_out(
        self: Arc<Self>,
        context: Context,
        input: SignOutInput,
    ) -> Result<SignedInDevice> {
        let person = self.find(&context, input.person.as_deref()).await?;
        self.node.realm.check_upgraded("signing out a device")?;
        let named = input.device.as_str();
        let mut devices = signed_in(&self.node.realm.grants()?.0, person.key, &context.caller);
        devices.retain(|device| {
            is_same(&device.name, named)
                || (named.len() >= KEY_DIGITS_MIN && device.key.starts_with(named))
        });
        // The input is not repeated, since it may be a token.
        let device = match devices.as_slice() {
            [device] => device.clone(),
            [] => {
                return Err(Error::not_found(format!(
                    "{} has no such device, or it is signed out already; `althing person list` shows the devices, and \
                     `althing password list` the passwords",
                    person.name
                )));
            }
            _ => {
                return Err(Error::conflict(format!(
                    "{} has several devices of that name; give the key that `althing person list` shows",
                    person.name
                )));
            }
        };
        context.submit_each(vec![people::sign_out(&device.key.parse()?)]).await?;
        self.catch_up().await.map(|()| device)
    }
}
