//! The records of programs: their images, limits and managers.

use crate::{
    Fault, Halt, Machine,
    grants::{GrantTable, Read, decode_stored},
    keyspace,
    versions::{History, Retention},
};
use althing_protocol::{Error, ProgramId, PublicKey, RequiredGrant, Result, SYS, limits, v1};
use althing_sandbox::Image;
use althing_state::{Key, Scope, View};
use data_encoding::HEXLOWER;
use prost::Message;
use std::sync::Arc;
use v1::image_info::Kind;

/// The `sys` methods that manage a program. The path of their required grant is the program's id.
const MANAGING: [&str; 7] =
    ["stage", "activate", "rollback", "disable", "enable", "remove", "program_rules"];

pub(crate) fn key(program: &str) -> Key {
    Key::new(keyspace::PROGRAM, program.as_bytes())
}

pub(crate) fn find(state: &impl Read, program: &str) -> Result<Option<v1::ProgramInfo>, Halt> {
    let bytes = state.read_often(&key(program))?;
    bytes.map(|bytes| decode_stored("program", &bytes)).transpose()
}

pub(crate) fn list(state: &impl Read) -> Result<Vec<v1::ProgramInfo>, Halt> {
    let pairs = state.pairs(keyspace::PROGRAM, b"", limits::PROGRAMS_MAX + 1)?;
    pairs.iter().map(|(_, bytes)| decode_stored("program", bytes)).collect()
}

/// If `need` manages an existing program, checks that `author` is a manager. This check follows the grant check: a
/// grant alone lets a key create programs and manage its own.
///
/// The managers are the owner, the members of the program's role, and the holders of `sys/grant`. So a program can
/// still be managed after its owner has lost the key.
pub(crate) fn check_manager(
    state: &impl Read,
    table: &GrantTable,
    author: &PublicKey,
    need: &RequiredGrant,
    now_us: u64,
) -> Result<Result<()>, Halt> {
    if need.program != SYS || !MANAGING.contains(&need.method.as_str()) {
        return Ok(Ok(()));
    }
    let Some(info) = state.read(&Key::new(keyspace::PROGRAM, &need.path))? else {
        return Ok(Ok(()));
    };
    let info: v1::ProgramInfo = decode_stored("program", &info)?;
    let may = info.owner == author.0
        || table.has_role(author, &info.role)
        || table.allow(author, &RequiredGrant::new(SYS, "grant"), now_us).is_ok();
    Ok(if may { Ok(()) } else { Err(not_manager(author, &info)) })
}

fn not_manager(author: &PublicKey, info: &v1::ProgramInfo) -> Error {
    let program = &info.program;
    let owner = HEXLOWER.encode(&info.owner);
    let (role, remedy) = match info.role.as_str() {
        "" => (String::new(), format!("althing rules {program} --owner {author}")),
        role => (format!(", members of role {role}"), format!("althing role add {role} {author}")),
    };
    Error::denied(format!(
        "program {program}: belongs to key {owner}; that key{role} and who holds sys/grant may \
         manage it, key {author} may not; one of them runs: {remedy}"
    ))
}

/// The fields of [`v1::ProgramInfo`] that a call needs. Decoding skips the rest, so a call does not get
/// slower with each earlier version of the program.
#[derive(Message)]
struct Route {
    #[prost(message, optional, tag = "2")]
    active: Option<v1::ImageInfo>,
    #[prost(message, optional, tag = "7")]
    disabled: Option<v1::Disabled>,
    #[prost(message, optional, tag = "9")]
    upgrade: Option<v1::ContractUpgrade>,
}

fn route(state: &impl Read, program: &str) -> Result<Option<Route>, Halt> {
    state.read_often(&key(program))?.map(|bytes| decode_stored("program", &bytes)).transpose()
}

/// Whether a program takes calls.
#[derive(Clone, Copy)]
pub(crate) enum Standing {
    Running,
    Upgrading,
    /// Disabled, not yet active, or gone.
    Stopped,
}

pub(crate) fn standing(state: &impl Read, program: &str) -> Result<Standing, Halt> {
    Ok(match route(state, program)? {
        Some(Route { upgrade: Some(_), .. }) => Standing::Upgrading,
        Some(Route { active: Some(_), disabled: None, .. }) => Standing::Running,
        _ => Standing::Stopped,
    })
}

/// Checks that the data of `program` is whole in one version. A disabled program's data is.
pub(crate) fn check_is_whole(state: &impl Read, program: &str) -> Result<(), Fault> {
    match route(state, program)?.ok_or_else(|| unknown(program))? {
        Route { upgrade: Some(upgrade), .. } => Err(upgrading(program, &upgrade).into()),
        Route { disabled: Some(disabled), .. } if disabled.removing => {
            Err(not_running(program, &disabled).into())
        }
        _ => Ok(()),
    }
}

pub(crate) fn upgrading(program: &str, upgrade: &v1::ContractUpgrade) -> Error {
    const RETRY_MS: u64 = 500;
    Error::conflict(format!(
        "program {program}: is being upgraded since entry {}, so nothing was done; try again shortly, \
         `althing programs {program}` shows the progress",
        upgrade.index
    ))
    .retry_after_ms(RETRY_MS)
}

/// Returns the active image of `program`.
pub(crate) fn active(state: &impl Read, program: &str) -> Result<Result<v1::ImageInfo>, Halt> {
    let Some(info) = route(state, program)? else { return Ok(Err(unknown(program))) };
    if let Some(disabled) = &info.disabled {
        return Ok(Err(not_running(program, disabled)));
    }
    if let Some(upgrade) = &info.upgrade {
        return Ok(Err(upgrading(program, upgrade)));
    }
    Ok(info.active.ok_or_else(|| not_active(program)))
}

/// Returns the active image of the contract `program`.
///
/// # Errors
/// Same as [`active`], plus `invalid` if the program is not a contract.
pub(crate) fn contract(state: &impl Read, program: &str) -> Result<Result<v1::ImageInfo>, Halt> {
    let image = active(state, program)?;
    Ok(image.and_then(|image| match image.kind() {
        Kind::Contract => Ok(image),
        Kind::Actor => Err(Error::invalid(format!(
            "program {program}: is an actor; send to one of its actors: althing actor send"
        ))),
        Kind::Placement => Err(Error::invalid(format!(
            "program {program}: is a placement program, and has no methods; name it in a policy: \
             `placement: {program}`"
        ))),
    }))
}

impl Machine {
    /// The active image of the placement program `program`. The first use on a node may wait until the
    /// image is fetched and compiled. The inner error says why the program cannot decide: it is unknown,
    /// only staged, disabled, or of another kind.
    ///
    /// # Errors
    /// When this node's disk fails, or the node cannot get the image.
    pub fn placement(&self, view: &View, program: &str) -> Result<Result<Arc<Image>>, Halt> {
        let image = match active(view, program)? {
            Ok(image) => image,
            Err(error) => return Ok(Err(error)),
        };
        if image.kind() != Kind::Placement {
            return Ok(Err(Error::invalid(format!(
                "program {program}: is {}; a policy's `placement` must name a placement program",
                one_of(image.kind())
            ))));
        }
        self.contracts.compiled(&image).map(Ok)
    }
}

/// Describes a program of `kind`, for use in a message.
pub(crate) fn one_of(kind: Kind) -> &'static str {
    match kind {
        Kind::Contract => "a contract",
        Kind::Actor => "an actor",
        Kind::Placement => "a placement program",
    }
}

pub(crate) fn not_active(program: &str) -> Error {
    Error::not_found(format!("program {program}: staged but not active; activate it"))
}

pub(crate) fn unknown(program: &str) -> Error {
    Error::not_found(format!("program {program}: not in this realm; `althing deploy` adds one"))
}

/// Builds the error for a disabled program. Uses `conflict`, because clients would retry `unavailable` and every node
/// returns the same result.
pub(crate) fn not_running(program: &str, disabled: &v1::Disabled) -> Error {
    let remedy = match disabled.removing {
        true => format!("it is being removed; `althing remove {program}` goes on with it"),
        false => format!("`althing enable {program}` lets it run"),
    };
    Error::conflict(format!(
        "program {program}: disabled by key {} at entry {}; {remedy}",
        HEXLOWER.encode(&disabled.author),
        disabled.index
    ))
}

/// The fuel and memory limits of one call: the manifest's values or the defaults, capped at the realm's limits.
pub(crate) fn call_limits(image: &v1::ImageInfo) -> (u64, u64) {
    let manifest = image.manifest.as_ref();
    let (fuel, memory_bytes) =
        manifest.map_or((0, 0), |asks| (asks.fuel_max, asks.memory_bytes_max));
    let or = |wanted, default, max| if wanted == 0 { default } else { u64::min(wanted, max) };
    (
        or(fuel, limits::FUEL_DEFAULT, limits::FUEL_MAX),
        or(memory_bytes, limits::GUEST_MEMORY_BYTES_DEFAULT, limits::GUEST_MEMORY_BYTES_MAX),
    )
}

/// Checks the fields of a manifest against their limits.
pub(crate) fn check_manifest(manifest: &v1::Manifest) -> Result<()> {
    let at_most = |what: &str, value: u64, max: u64| match value <= max {
        true => Ok(()),
        false => Err(Error::invalid(format!("{what} of the manifest: {value}, at most {max}"))),
    };
    at_most("fuel_max", manifest.fuel_max, limits::FUEL_MAX)?;
    at_most("memory_bytes_max", manifest.memory_bytes_max, limits::GUEST_MEMORY_BYTES_MAX)?;
    let text = limits::MANIFEST_TEXT_BYTES_MAX as u64;
    at_most("length of version", manifest.version.len() as u64, text)?;
    at_most("length of description", manifest.description.len() as u64, text)
}

/// Finds the kept image that a rollback names.
pub(crate) fn rollback_target<'a>(
    info: &'a v1::ProgramInfo,
    args: &v1::Rollback,
) -> Option<&'a v1::ImageInfo> {
    info.versions.iter().find(|kept| args.image.as_ref().is_none_or(|image| *image == kept.image))
}

/// Activates `image` as of entry `index`, and stores the program with its data's version. Returns the previous image.
pub(crate) fn activate(
    scope: &mut Scope,
    info: &mut v1::ProgramInfo,
    image: v1::ImageInfo,
    index: u64,
    has_migration: bool,
) -> Result<Option<v1::ImageInfo>, Fault> {
    let mut retention = Retention::Images;
    if let Some(mut history) = History::find(scope, &info.program)? {
        history.record(info.active.as_ref(), &image, index, has_migration);
        history.save(scope, &info.program)?;
        retention = Retention::Versions;
    }
    info.undone = None;
    let before = take_over(info, image, index, retention);
    scope.put(key(&info.program), info.encode_to_vec())?;
    Ok(before)
}

/// Makes `image` the active one in `info`. Keeps the previous image for rollbacks, and returns it.
pub(crate) fn take_over(
    info: &mut v1::ProgramInfo,
    image: v1::ImageInfo,
    index: u64,
    retention: Retention,
) -> Option<v1::ImageInfo> {
    let image = v1::ImageInfo { activated: index, ..image };
    info.staged.take_if(|staged| is_same(staged, &image));
    info.versions.retain(|version| !is_same(version, &image));
    let before = info.active.replace(image.clone());
    if let Some(before) = &before
        && !is_same(before, &image)
    {
        info.versions.insert(0, before.clone());
        retention.trim(&mut info.versions, &image);
    }
    before
}

/// The same component with a different manifest counts as a different version.
fn is_same(one: &v1::ImageInfo, other: &v1::ImageInfo) -> bool {
    (&one.image, &one.manifest) == (&other.image, &other.manifest)
}

/// The grant needed to call a WASM program. It has no path.
pub(crate) fn call_need(program: &str, method: &str) -> Result<Vec<RequiredGrant>> {
    ProgramId::new(program)?;
    Ok(vec![RequiredGrant::new(program, method)])
}
