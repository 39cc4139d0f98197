//! The operations that make, list and revoke passwords. They need no grant, because a password adds no rights.

use super::Passwords;
use super::people::{Person, is_owner, may};
use super::phone::Setup;
use super::store::{Device, StoredPassword};
use crate::api::{
    self, PasswordCreateInput, PasswordCreated, PasswordList, PasswordListed, PasswordRevokeInput,
    PasswordRevoked,
};
use althing_capsules::FolderPath;
use althing_context::records::check_name;
use althing_operations::{
    Context, Freshness, GrantTemplate, Nothing, Operation, RequiredGrant, with,
};
use althing_protocol::{Error, Result, people};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::json;
use std::sync::Arc;

/// The limit for one person.
const DEVICES_MAX: usize = 32;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.');

pub(super) fn all(passwords: &Arc<Passwords>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::PASSWORD_CREATE,
            "Makes a WebDAV password for one of the caller's devices, and for a phone its camera folder.",
            GrantTemplate::none(),
            |input: &PasswordCreateInput| check_input(input).map(|()| None::<RequiredGrant>),
            with(passwords, create),
        )
        .example(json!({"device": "laptop"})),
        Operation::query(
            api::PASSWORD_LIST,
            "Lists the caller's device passwords, or everybody's for an owner, without their secrets.",
            GrantTemplate::none(),
            |_: &Nothing| Ok(None::<RequiredGrant>),
            with(passwords, list),
        ),
        Operation::local_action(
            api::PASSWORD_REVOKE,
            "Revokes a device's password at every member. Only an owner may revoke another person's.",
            GrantTemplate::none(),
            |input: &PasswordRevokeInput| check_name("device", &input.device).map(|()| None::<RequiredGrant>),
            with(passwords, revoke),
        )
        .example(json!({"device": "laptop"})),
    ]
}

fn check_input(input: &PasswordCreateInput) -> Result<()> {
    if !input.camera && (input.shared || input.folder.is_some()) {
        return Err(Error::invalid(
            "folder and shared are for a phone; set camera, or leave them out",
        ));
    }
    check_name("device", &input.device)
}

async fn create(
    passwords: Arc<Passwords>,
    context: Context,
    input: PasswordCreateInput,
) -> Result<PasswordCreated> {
    let person = Person::of(&passwords, &context.caller).await?;
    let realm = passwords.capsules.realm();
    realm.check_upgraded("a new password")?;
    let origin = origin(&passwords).await?;
    let _changing = passwords.changing.lock().await;
    let snapshot = passwords.store.snapshot(Freshness::Linearizable).await?;
    let own: Vec<_> =
        snapshot.passwords.iter().filter(|it| it.holder == context.caller.key).collect();
    let replaced = own.iter().copied().find(|it| it.device.name == input.device);
    if replaced.is_none() && own.iter().filter(|it| !it.is_ended).count() >= DEVICES_MAX {
        return Err(Error::exhausted(format!(
            "{} has {DEVICES_MAX} device passwords, which is the limit; revoke one",
            person.name
        )));
    }

    let phones = passwords.capsules.known_phones(context.caller.key).await?;
    let known = phones.get(&input.device).map(|folder| folder.trim_end_matches('/'));
    let present = replaced.and_then(|it| it.device.folder.as_deref()).or(known);
    check_same_phone(&input, present.is_some())?;
    let folder = if input.camera || present.is_some() {
        let setup =
            Setup { passwords: &passwords, context: &context, person: &person, phones: &phones };
        Some(setup.run(&input, present).await?)
    } else {
        None
    };

    let privacy = realm.privacy()?;
    let change = snapshot.removing(replaced.as_slice());
    let device = Device {
        name: input.device.clone(),
        person: person.name.clone(),
        folder: folder.clone(),
        created_us: realm.log_time_us(),
    };
    sign_out(&context, replaced.as_slice()).await?;
    let password = passwords.store.add(&context, change, device).await?;
    if let Some(folder) = &folder {
        // Only now, or the old password could resume a paused backup.
        let started =
            passwords.capsules.expect_phone(&context, &input.device, FolderPath::new(folder)).await;
        started
            .map_err(|error| error.at("the phone has no usable password, so set it up again"))?;
    }
    let path = utf8_percent_encode(folder.as_deref().unwrap_or_default(), ESCAPED).to_string();
    Ok(PasswordCreated {
        user: person.name,
        password: password.in_groups(),
        url: format!("{origin}/dav{path}/"),
        is_private: folder.as_ref().is_some_and(|it| privacy.is_private(it.as_bytes())),
        is_replacement: replaced.is_some(),
        advice: passwords.address.directory().failover_advice(&origin),
        folder,
    })
}

async fn sign_out(context: &Context, passwords: &[&StoredPassword]) -> Result<()> {
    let keys = passwords.iter().filter_map(|password| password.key);
    context.submit_each(keys.map(|key| people::sign_out(&key)).collect()).await
}

/// A name keeps its listing, in which another phone would take the old one's `IMG_0001.JPG` for its own.
fn check_same_phone(input: &PasswordCreateInput, is_known: bool) -> Result<()> {
    let device = &input.device;
    match (is_known, input.same_phone) {
        (true, false) => Err(Error::conflict(format!(
            "you have set up a phone as {device} before, and another one would skip photos under that name; add \
             --same-phone if it is the same phone and has not been reset, or else use --camera and another name"
        ))),
        (false, true) => Err(Error::not_found(format!(
            "the house has no record of your phone {device}; check the name, or leave out --same-phone and make a \
             new connection in the app"
        ))),
        _ => Ok(()),
    }
}

/// Prefers the realm's address, which outlives this machine.
async fn origin(passwords: &Passwords) -> Result<String> {
    passwords.address.settled().await?;
    Ok(passwords.address.url().unwrap_or_else(|| format!("http://{}", passwords.local)))
}

async fn list(passwords: Arc<Passwords>, context: Context, _: Nothing) -> Result<PasswordList> {
    let snapshot = passwords.store.snapshot(context.read).await?;
    let (grants, now_us) = passwords.capsules.realm().grants()?;
    let sees_all = is_owner(&context);
    let mut listed = Vec::new();
    for password in snapshot.passwords {
        let is_live = !password.is_ended && password.can_sign(&grants, now_us);
        let StoredPassword { holder, device, .. } = password;
        let is_own = holder == context.caller.key;
        if is_live && (is_own || sees_all) {
            listed.push(PasswordListed {
                person: device.person,
                device: device.name,
                is_own,
                camera: device.folder.is_some(),
                folder: device.folder.filter(|folder| may(&context, "list", folder)),
                created_us: device.created_us,
            });
        }
    }
    listed.sort_by(|a, b| (&a.person, &a.device).cmp(&(&b.person, &b.device)));
    let phones = passwords.capsules.known_phones(context.caller.key).await?;
    Ok(PasswordList { passwords: listed, known_phones: phones.into_keys().collect() })
}

async fn revoke(
    passwords: Arc<Passwords>,
    context: Context,
    input: PasswordRevokeInput,
) -> Result<PasswordRevoked> {
    let _changing = passwords.changing.lock().await;
    let snapshot = passwords.store.snapshot(Freshness::Linearizable).await?;
    let manages_all = is_owner(&context);
    let is_meant = |password: &&StoredPassword| {
        let is_own = password.holder == context.caller.key;
        let is_of_person = match &input.person {
            Some(person) => password.device.person == *person && (is_own || manages_all),
            None => is_own,
        };
        is_of_person && password.device.name == input.device
    };
    // Several can match, because every machine has a caller `local`.
    let revoked: Vec<_> = snapshot.passwords.iter().filter(is_meant).collect();
    let Some(first) = revoked.first() else {
        // The input is not repeated, since it may be the password.
        return Err(Error::not_found(if manages_all && input.person.is_none() {
            "you have no password for that device; if it is another person's, add --person NAME. \
             `althing password list` shows them"
        } else {
            "you manage no password of that device and person; `althing password list` shows them"
        }));
    };
    sign_out(&context, &revoked).await?;
    passwords.store.commit(snapshot.removing(&revoked)).await?;
    for password in &revoked {
        let ended = passwords.capsules.revoke_phone(password.holder, &input.device).await;
        ended
            .map_err(|error| error.at("the password is revoked, but its phone is still listed"))?;
    }
    Ok(PasswordRevoked { person: first.device.person.clone(), device: first.device.name.clone() })
}
