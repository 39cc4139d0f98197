//! The methods `sys/people.*`, which add a person's devices and sign them out.
//!
//! They need no grant. A device with all rights manages the devices of its person, which gives nobody a new right.
//! Whoever may grant manages those of anybody, since that key could take the same rights anyway.

use crate::{
    Call, Fault, Halt, Handling, Native,
    family::{check_name, check_size},
    grants::{self, GrantTable},
    keyspace,
    sys::keep_a_grantor,
};
use althing_protocol::{
    Cause, Error, NODE_ROLE, PublicKey, RequiredGrant, Result, SYS, decode, limits,
    people::{ADD_DEVICE, SIGN_OUT},
    v1,
};
use althing_state::Key;
use prost::Message;
use std::sync::Arc;

enum Args {
    AddDevice(v1::DeviceAdd),
    SignOut(PublicKey),
}

impl Args {
    fn decode(method: &str, args: &[u8]) -> Result<Self> {
        let what = "args of sys";
        match method {
            ADD_DEVICE => decode(what, args).map(Self::AddDevice),
            SIGN_OUT => key_in(&decode::<v1::DeviceKey>(what, args)?.key).map(Self::SignOut),
            _ => Err(Error::not_found(format!(
                "method {method} of sys: does not exist; people have add_device, sign_out"
            ))
            .because(Cause::UnknownMethod)),
        }
    }
}

pub(crate) struct People;

impl Native for People {
    fn id(&self) -> &'static str {
        "people"
    }

    fn since(&self) -> u32 {
        4
    }

    fn needs(&self, semantics: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>> {
        if let Args::AddDevice(args) = Args::decode(method, args)? {
            check(&args, semantics)?;
        }
        Ok(Vec::new())
    }

    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        match Args::decode(method, args)? {
            Args::AddDevice(args) => add(call, args).map(|()| Vec::new()),
            Args::SignOut(key) => sign_out(call, &key),
        }
    }

    /// A full disk must not keep a stolen device signed in.
    fn handling(&self, method: &str) -> Handling {
        Handling { frees_space: method == SIGN_OUT, ..Handling::default() }
    }
}

fn check(args: &v1::DeviceAdd, semantics: u32) -> Result<()> {
    key_in(&args.person)?;
    check_name("name of the device", &args.name)?;
    check_size("limits of the device", args.limits.len(), "grants", limits::DEVICE_LIMITS_MAX)?;
    for limit in &args.limits {
        if !limit.subject.is_empty() || limit.exclusive || limit.expires_us != 0 {
            return Err(Error::invalid(
                "limit of the device: has only a program, methods and a prefix",
            ));
        }
        grants::check_grant(&v1::Grant { subject: "any".into(), ..limit.clone() }, semantics)?;
    }
    args.check_proof()
}

fn add(call: &mut Call<'_>, args: v1::DeviceAdd) -> Result<(), Fault> {
    let (key, person) = (key_in(&args.key)?, key_in(&args.person)?);
    let table = table(call)?;
    let signer = call.context.signer;
    let own_code = table.device(&signer).filter(|it| it.is_code() && it.person == person.0);
    if own_code.is_some() && args.code_ends_us != 0 {
        return Err(Error::denied("code: cannot make another code; sign in first").into());
    }
    let manager = own_code.map_or(Ok(signer), |code| key_in(&code.added_by))?;
    check_manages(&table, &manager, &person, call.context.timestamp_us)?;
    check_is_person(&table, &person)?;
    if table.mentions(&key) || table.device(&key).is_some() {
        return Err(
            Error::conflict(format!("key {key}: is in use; a device needs a new one")).into()
        );
    }
    let v1::DeviceAdd { name, limits, code_ends_us, .. } = args;
    // A person has one code, and it works once.
    if own_code.is_some() || code_ends_us != 0 {
        for (_, code) in
            table.devices_of(person).filter(|(_, it)| it.is_code() && !it.is_signed_out)
        {
            store(call, v1::Device { is_signed_out: true, ..code.clone() })?;
        }
    }
    make_room(call, &person)?;
    let device = v1::Device {
        key: key.0.to_vec(),
        person: person.0.to_vec(),
        name,
        limits,
        code_ends_us,
        added: call.context.index,
        added_us: call.context.timestamp_us,
        added_by: signer.0.to_vec(),
        is_signed_out: false,
    };
    store(call, device).map(drop)
}

fn sign_out(call: &mut Call<'_>, key: &PublicKey) -> Result<Vec<u8>, Fault> {
    let table = table(call)?;
    check_manages(&table, &call.context.signer, &table.person_of(key), call.context.timestamp_us)?;
    let device = match table.device(key) {
        Some(device) if device.is_signed_out => return Ok(Vec::new()),
        Some(device) => device.clone(),
        None => {
            check_is_person(&table, key)?;
            v1::Device { key: key.0.to_vec(), person: key.0.to_vec(), ..Default::default() }
        }
    };
    keep_a_grantor(&*store(call, v1::Device { is_signed_out: true, ..device })?)
}

fn check_manages(
    table: &GrantTable,
    signer: &PublicKey,
    person: &PublicKey,
    now_us: u64,
) -> Result<()> {
    if table.device(signer).is_some_and(|device| !device.is_full() || device.is_signed_out) {
        return Err(Error::denied(
            "devices: only a device with all its person's rights manages them; use such a one",
        ));
    }
    let author = table.person_of(signer);
    if author == *person || table.allows(&author, &RequiredGrant::new(SYS, "grant"), now_us) {
        return Ok(());
    }
    Err(Error::denied("devices of somebody else: only who may grant manages them; ask an owner"))
}

/// A key without rights of its own must not add to the state, and a machine has no devices.
fn check_is_person(table: &GrantTable, key: &PublicKey) -> Result<()> {
    if table.mentions(key) && !table.has_role(key, NODE_ROLE) && table.person_of(key) == *key {
        return Ok(());
    }
    Err(Error::not_found(format!("key {key}: is no person; `althing person list` shows them")))
}

/// Ended devices are kept, so that old entries have a name, until their place is needed.
fn make_room(call: &mut Call<'_>, person: &PublicKey) -> Result<(), Fault> {
    let table = table(call)?;
    let now_us = call.context.timestamp_us;
    let live = table.devices_of(*person).filter(|(_, it)| it.is_live(now_us));
    if live.count() >= limits::DEVICES_PER_PERSON_MAX {
        return Err(Error::exhausted(format!(
            "devices: a person may have {}; sign one out",
            limits::DEVICES_PER_PERSON_MAX
        ))
        .into());
    }
    if table.devices().count() < limits::DEVICES_MAX {
        return Ok(());
    }
    // Without its row, a first device would sign for its person again.
    let ended = table.devices().filter(|(key, it)| {
        !table.mentions(&table.person_of(key)) || (!it.is_live(now_us) && it.key != it.person)
    });
    let Some((oldest, _)) = ended.min_by_key(|(_, it)| it.added) else {
        let max = limits::DEVICES_MAX;
        return Err(
            Error::exhausted(format!("devices: a realm may have {max}; sign one out")).into()
        );
    };
    call.guests.contracts.grants.change(call.scope, oldest.as_bytes(), |table| {
        table.forget_device(oldest);
        Ok(())
    })?;
    call.scope.delete(Key::new(keyspace::DEVICE, oldest.as_bytes()))?;
    Ok(())
}

fn store(call: &mut Call<'_>, device: v1::Device) -> Result<Arc<GrantTable>, Fault> {
    let (key, bytes) = (Key::new(keyspace::DEVICE, &device.key), device.encode_to_vec());
    let grants = &call.guests.contracts.grants;
    let table = grants.change(call.scope, &bytes, |table| table.set_device(device))?;
    call.scope.put(key, bytes)?;
    Ok(table)
}

fn table(call: &Call<'_>) -> Result<Arc<GrantTable>, Halt> {
    call.guests.contracts.grants.get(&*call.scope)
}

fn key_in(bytes: &[u8]) -> Result<PublicKey> {
    PublicKey::try_from(bytes)
}
