//! Staging, activating and rolling back images.
//!
//! A rollback is an activation of a kept image. [`versions`] decides whether either migrates the data.

use crate::{
    Fault, Halt, Images,
    bounds::check_room,
    contract,
    grants::Read,
    keyspace,
    native::Call,
    programs, upgrade,
    versions::{self, Change, History, version_of},
};
use althing_protocol::{ACTOR, Error, Hash, ImageClaim, ProgramId, Result, SYS, limits, v1};
use althing_sandbox as sandbox;
use data_encoding::HEXLOWER;
use prost::Message;
use std::sync::Arc;
use v1::image_info::Kind;

/// The last semantics version that added worlds or imports.
const WORLDS_SINCE: u32 = 4;

/// Validates a stage request. Any signature must be valid, even if the program does not require one.
pub(super) fn check(stage: &v1::Stage) -> Result<()> {
    ProgramId::new(stage.program.as_str())?;
    if [SYS, ACTOR].contains(&stage.program.as_str()) {
        let program = &stage.program;
        return Err(Error::invalid(format!(
            "program {program}: is part of the binary; choose another id"
        )));
    }
    let image = Hash::try_from(stage.image.as_slice())?;
    let Some(manifest) = &stage.manifest else {
        return Err(Error::invalid(format!("manifest of program {}: missing", stage.program)));
    };
    programs::check_manifest(manifest)?;
    if let Some(signature) = &stage.signature {
        let claim =
            ImageClaim { program: &stage.program, image: &image, version: &manifest.version };
        claim.verify(signature)?;
    }
    Ok(())
}

pub(super) fn check_rollback(args: &v1::Rollback) -> Result<()> {
    ProgramId::new(args.program.as_str())?;
    args.image.as_deref().map(Hash::try_from).transpose().map(drop)
}

/// Stages an image if the sandbox accepts it. Rejection messages are deterministic, because the check depends only on
/// the image's bytes.
pub(super) fn stage(
    call: &mut Call<'_>,
    images: &dyn Images,
    stage: v1::Stage,
) -> Result<v1::ProgramInfo, Fault> {
    let mut info = match programs::find(call.scope, &stage.program)? {
        Some(info) => standing(info)?,
        None => {
            let count = call.scope.pairs(keyspace::PROGRAM, b"", limits::PROGRAMS_MAX)?.len();
            check_room("programs", count, limits::PROGRAMS_MAX, "`althing remove` makes room")?;
            let owner = call.context.author.0.to_vec();
            v1::ProgramInfo { program: stage.program.clone(), owner, ..Default::default() }
        }
    };
    check_publisher(&info, stage.signature.as_ref())?;
    let hash = Hash::try_from(stage.image.as_slice())?;
    let compiled = accepted(images, &hash, call.context.semantics)?.map_err(|e| Error {
        message: format!("image {hash} of program {}: {}", stage.program, e.message),
        ..e
    })?;
    let kind = match compiled.kind() {
        sandbox::Kind::Contract => Kind::Contract,
        sandbox::Kind::Actor => Kind::Actor,
        sandbox::Kind::Placement => Kind::Placement,
    };
    check_kind(&info, kind)?;
    info.staged = Some(v1::ImageInfo {
        image: stage.image,
        manifest: stage.manifest,
        staged: call.context.index,
        activated: 0,
        signature: stage.signature,
        kind: kind.into(),
    });
    save(call, &info)?;
    call.emit("program.staged", stage.program.as_bytes())?;
    Ok(info)
}

/// The compiled image, or the reason why it is rejected under the version `semantics`.
///
/// A node compiles an image once, under the newest semantics version. An older version has fewer worlds and imports,
/// and its errors list them. So if the two versions can disagree, the component is read again.
fn accepted(
    images: &dyn Images,
    hash: &Hash,
    semantics: u32,
) -> Result<Result<Arc<sandbox::Image>>, Halt> {
    let newest = images.image(hash)?;
    let runs_here = newest.as_ref().is_ok_and(|image| image.semantics_min() <= semantics);
    if runs_here || semantics >= WORLDS_SINCE {
        return Ok(newest);
    }
    Ok(sandbox::inspect_under(semantics, &images.component(hash)?).and(newest))
}

/// Rejects a change of program kind, because one kind cannot use another's state.
fn check_kind(info: &v1::ProgramInfo, kind: Kind) -> Result<()> {
    match info.active.as_ref().map(v1::ImageInfo::kind) {
        Some(active) if active != kind => Err(Error::invalid(format!(
            "program {}: is {}, and the image is {}; choose another program id",
            info.program,
            programs::one_of(active),
            programs::one_of(kind)
        ))),
        _ => Ok(()),
    }
}

pub(super) fn activate(call: &mut Call<'_>, args: &v1::Activate) -> Result<v1::ProgramInfo, Fault> {
    let unknown = || Error::not_found(format!("program {}: stage an image first", args.program));
    let info = standing(programs::find(call.scope, &args.program)?.ok_or_else(unknown)?)?;
    let is_staged = |image: &v1::ImageInfo| image.image == args.image;
    let Some(image) = info.staged.clone().filter(is_staged) else {
        return Err(Error::conflict(format!(
            "program {}: that image is not the staged one; another one may have been staged since",
            args.program
        ))
        .into());
    };
    // The publishers may have changed since the image was staged.
    check_publisher(&info, image.signature.as_ref())?;
    switch(call, info, image, "program.activated")
}

/// Activates the previous image, or the named earlier one. Skips the check of publishers, because the image has run
/// before and a rollback is urgent. During a contract's upgrade, it undoes that instead.
pub(super) fn rollback(call: &mut Call<'_>, args: &v1::Rollback) -> Result<v1::ProgramInfo, Fault> {
    let info = existing(call, &args.program)?;
    if args.image.is_none() && info.upgrade.as_ref().is_some_and(|upgrade| !upgrade.is_active) {
        let reason = Error::conflict(format!("it was rolled back in entry {}", call.context.index));
        return upgrade::fail(&mut call.editor(), &args.program, &reason);
    }
    let image = programs::rollback_target(&info, args).cloned();
    let image = image.ok_or_else(|| not_kept(&info, args.image.as_deref()))?;
    switch(call, info, image, "program.rolled_back")
}

fn not_kept(info: &v1::ProgramInfo, image: Option<&[u8]>) -> Error {
    let program = &info.program;
    let active = info.active.as_ref().map(|active| active.image.as_slice());
    match image {
        None => Error::conflict(format!(
            "program {program}: no other image was active before, so there is nothing to go back to"
        )),
        Some(image) if active == Some(image) => Error::conflict(format!(
            "image {} of program {program}: is the active one",
            HEXLOWER.encode(image)
        )),
        Some(image) => Error::not_found(format!(
            "image {} of program {program}: is not one of the {} kept; `althing programs \
             {program}` lists them",
            HEXLOWER.encode(image),
            info.versions.len()
        )),
    }
}

/// Activates `image`. If actors must migrate, only starts the upgrade, which activates the image at its end.
fn switch(
    call: &mut Call<'_>,
    mut info: v1::ProgramInfo,
    image: v1::ImageInfo,
    topic: &str,
) -> Result<v1::ProgramInfo, Fault> {
    check_kind(&info, image.kind())?;
    if let Some(upgrade) = &info.upgrade {
        return Err(programs::upgrading(&info.program, upgrade).into());
    }
    let mut history = None;
    if call.context.semantics >= versions::SINCE {
        let history = history.insert(History::of(call.scope, &info)?);
        history.check_image(&info.program, &image)?;
        // The ticks of an actor upgrade follow the stored history.
        history.save(call.scope, &info.program)?;
    }
    let is_due = info.active.as_ref().is_some_and(|active| match &history {
        Some(history) => history.change(active, &image) == Change::Advance,
        None => active.image != image.image,
    });
    // Older logs must replay without loading a component that they never needed.
    let migrates = is_due
        && (history.is_some() || image.kind() == Kind::Contract)
        && call.guests.contracts.compiled(&image)?.has_migration();
    if call.actors().begin_upgrade(&info, &image, topic, migrates)? {
        call.emit("program.upgrading", info.program.as_bytes())?;
        return Ok(info);
    }
    if call.context.semantics >= upgrade::SINCE
        && image.kind() == Kind::Contract
        && call.guests.contracts.compiled(&image)?.semantics_min() >= upgrade::SINCE
    {
        let (image, index, topic) = (Some(image), call.context.index, topic.to_owned());
        let upgrade = v1::ContractUpgrade { image, index, topic, migrates, ..Default::default() };
        return upgrade::begin(call, info, upgrade);
    }
    let before =
        programs::activate(call.scope, &mut info, image.clone(), call.context.index, migrates)?;
    call.emit(topic, info.program.as_bytes())?;
    if migrates
        && image.kind() == Kind::Contract
        && let Some(before) = before
    {
        contract::migrate(call, &info.program, &image, version_of(&before), "")?;
    }
    Ok(info)
}

fn check_publisher(info: &v1::ProgramInfo, signature: Option<&v1::ImageSignature>) -> Result<()> {
    let publishers = info.publishers.as_ref().map_or(&[][..], |publishers| &publishers.keys);
    let program = &info.program;
    match signature {
        _ if publishers.is_empty() => Ok(()),
        Some(signature) if publishers.contains(&signature.publisher) => Ok(()),
        Some(signature) => Err(Error::denied(format!(
            "image of program {program}: signed by {}, which is none of its publishers; `althing \
             programs {program}` lists them",
            HEXLOWER.encode(&signature.publisher)
        ))),
        None => Err(Error::denied(format!(
            "image of program {program}: has no signature, and its publishers must sign; one of \
             them runs `althing sign FILE --key NAME`"
        ))),
    }
}

/// Returns a program's record. Fails if it is unknown or being removed.
pub(super) fn existing(call: &Call<'_>, program: &str) -> Result<v1::ProgramInfo, Fault> {
    let found = programs::find(call.scope, program)?;
    Ok(standing(found.ok_or_else(|| programs::unknown(program))?)?)
}

fn standing(info: v1::ProgramInfo) -> Result<v1::ProgramInfo> {
    match &info.disabled {
        Some(disabled) if disabled.removing => Err(programs::not_running(&info.program, disabled)),
        _ => Ok(info),
    }
}

pub(super) fn save(call: &mut Call<'_>, info: &v1::ProgramInfo) -> Result<(), Fault> {
    Ok(call.scope.put(programs::key(&info.program), info.encode_to_vec())?)
}
