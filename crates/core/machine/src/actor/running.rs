//! The active version of an actor's program, and its limits.

use super::{Actors, records};
use crate::{Fault, Halt, Images, LogLine, grants::Read, natives, programs};
use althing_protocol::{ACTOR, ActorId, Error, Hash, Result, v1};
use althing_sandbox::{ActorLimits, Image, Turn};
use prost::Message;
use std::sync::Arc;
use v1::{actor_info::Status, image_info::Kind};

/// The version of a program that runs its actors.
pub(crate) struct Running {
    pub(crate) image: v1::ImageInfo,
    pub(crate) compiled: Arc<Image>,
    pub(crate) limits: ActorLimits,
}

/// The fuel and memory that `image` may use for one message.
pub(crate) fn limits_of(image: &v1::ImageInfo) -> ActorLimits {
    let (fuel, memory_bytes_max) = programs::call_limits(image);
    ActorLimits { fuel, memory_bytes_max, deadline: None }
}

/// Whether `instruction` is a request that cannot cause any mail, because the actor's program cannot send. Returns
/// false if unsure.
pub(crate) fn is_quiet_request(
    images: &dyn Images,
    state: &impl Read,
    instruction: &v1::Instruction,
) -> Result<bool, Halt> {
    if instruction.program_id != ACTOR || instruction.method != "request" {
        return Ok(false);
    }
    let Ok(request) = v1::ActorSend::decode(instruction.args.as_slice()) else { return Ok(false) };
    let Ok(actor) = ActorId::new(request.actor) else { return Ok(false) };
    let Some(info) = records::info(state, actor.as_str())? else { return Ok(false) };
    let Ok(active) = programs::active(state, &info.program)? else { return Ok(false) };
    let image = Hash::try_from(active.image.as_slice()).ok().and_then(|hash| images.ready(&hash));
    Ok(image.is_some_and(|image| !image.can_send()))
}

impl Actors<'_> {
    /// The version that runs the actors of `program`.
    ///
    /// # Errors
    /// `conflict` while the program is disabled or being upgraded.
    pub(crate) fn running(&self, program: &str) -> Result<Running, Fault> {
        if natives::PROGRAMS.contains(&program) {
            let text = format!("program {program}: is part of the binary, and has no actors");
            return Err(Error::invalid(text).into());
        }
        let image = programs::active(self.scope, program)??;
        check_actor(program, &image)?;
        check_upgrade(self.scope, program)?;
        Ok(self.version(image)?)
    }

    /// Loads `image`, which need not be the active version.
    pub(super) fn version(&self, image: v1::ImageInfo) -> Result<Running, Halt> {
        let compiled = self.contracts.compiled(&image)?;
        let limits = limits_of(&image);
        Ok(Running { image, compiled, limits })
    }

    /// The record of a running actor, and the active version of its program.
    pub(crate) fn standing(&self, actor: &str) -> Result<(v1::ActorInfo, Running), Fault> {
        let info = self.receiver(actor)?;
        let running = self.running(&info.program)?;
        Ok((info, running))
    }

    /// The record of an actor that exists and is not stopped.
    pub(super) fn receiver(&self, actor: &str) -> Result<v1::ActorInfo, Fault> {
        let info = self.info(actor)?.ok_or_else(|| unknown(actor))?;
        check_running(&info)?;
        Ok(info)
    }

    /// Records the log lines and the fuel of a turn. Returns that fuel.
    pub(crate) fn used(&mut self, info: &v1::ActorInfo, turn: &Turn) -> u64 {
        self.logs.renew();
        let line = |level, text| LogLine {
            index: self.at.index,
            program: info.program.clone(),
            actor: Some(info.actor.clone()),
            level,
            text,
        };
        for text in &turn.logs {
            let (level, text) = level_of(text);
            self.logs.add(line(level, text.to_owned()));
        }
        if turn.logs_dropped > 0 {
            let text = format!("{} lines dropped: the call logged too much", turn.logs_dropped);
            self.logs.note(line("warn", text));
        }
        self.fuel = self.fuel.saturating_add(turn.fuel_used);
        turn.fuel_used
    }
}

/// Splits a log line into level and text. The actor WIT world has no log levels, so the SDKs write them as a prefix.
fn level_of(text: &str) -> (&'static str, &str) {
    let levels = [("debug: ", "debug"), ("warn: ", "warn"), ("error: ", "error")];
    let found = levels.iter().find_map(|(mark, level)| Some((*level, text.strip_prefix(mark)?)));
    found.unwrap_or(("info", text))
}

pub(crate) fn check_actor(program: &str, image: &v1::ImageInfo) -> Result<()> {
    if image.kind() == Kind::Actor {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "program {program}: is {}; actors are made of programs that are actors",
        programs::one_of(image.kind())
    )))
}

pub(crate) fn unknown(actor: &str) -> Error {
    Error::not_found(format!("actor {actor}: does not exist; `althing actor spawn` makes one"))
}

pub(crate) fn check_whole(info: &v1::ActorInfo) -> Result<()> {
    if info.status() != Status::Removing {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "actor {0}: is being removed; `althing actor remove {0}` goes on with it",
        info.actor
    )))
}

pub(crate) fn check_running(info: &v1::ActorInfo) -> Result<()> {
    match info.status() {
        Status::Running => Ok(()),
        Status::Removing => check_whole(info),
        Status::Stopped => Err(Error::conflict(format!(
            "actor {0}: is stopped and takes no messages; `althing actor remove {0}` makes room for \
             another one of this id",
            info.actor
        ))),
    }
}

pub(super) fn check_upgrade(state: &impl Read, program: &str) -> Result<(), Fault> {
    if records::program(state, program)?.upgrade.is_none() {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "actors of program {program}: are being upgraded and wait for its end; try again later"
    ))
    .into())
}
