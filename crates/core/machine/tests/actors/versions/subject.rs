//! A contract or an actor whose migrations can be observed.

use crate::{
    common::{TestImages, World, founder, output},
    guests::actor::Guest,
    keeper::{KEEPER, PROGRAM, done, settle, spawn, state},
    relay,
};
use althing_machine::{Images, Machine, Prerequisite};
use althing_protocol::{Batch, Hash, Result, sys, v1};
use std::sync::{Arc, LazyLock};

pub const ACTOR: &str = "a";
pub const KINDS: [Kind; 2] = [Kind::Contract, Kind::Actor];

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Contract,
    Actor,
}

/// A component, identified by its build number.
#[derive(Clone, Copy, Debug)]
pub enum Build {
    Plain(u8),
    Migrating(u8),
}

/// Shared by all worlds, because compiling takes most of the time.
static IMAGES: LazyLock<Arc<TestImages>> = LazyLock::new(|| World::new().images);
static CONTRACT: LazyLock<Vec<u8>> = LazyLock::new(relay::relay);
static MIGRATING_CONTRACT: LazyLock<Vec<u8>> = LazyLock::new(relay::migrating);
static PLAIN_ACTOR: LazyLock<Vec<u8>> = LazyLock::new(|| KEEPER.component());
/// An actor whose migration appends the previous version to its state.
static MIGRATING_ACTOR: LazyLock<Vec<u8>> = LazyLock::new(|| {
    Guest { migrate: Some(&KEEPER.handle.replace("$msg", "$from")), ..KEEPER }.component()
});

pub struct Subject {
    pub world: World,
    kind: Kind,
    /// The events of the contract's migrations.
    emitted: Vec<usize>,
}

impl Subject {
    /// Deploys version 0, and gives it some data.
    pub fn new(kind: Kind, semantics: u32) -> Self {
        let mut world = World::founded_at(semantics);
        world.images = Arc::clone(&IMAGES);
        world.machine = Machine::new(world.realm, Arc::clone(&IMAGES) as _, Vec::new());
        let mut subject = Self { world, kind, emitted: Vec::new() };
        subject.deploy(0, Build::Plain(0)).unwrap();
        match kind {
            Kind::Contract => drop(done(
                &mut subject.world,
                v1::Instruction::new(PROGRAM, "run", b"pkv".to_vec()),
            )),
            Kind::Actor => spawn(&mut subject.world, ACTOR),
        }
        subject
    }

    pub fn deployment(&self, version: usize, build: Build) -> Vec<v1::Instruction> {
        let mut component = match (self.kind, build) {
            (Kind::Contract, Build::Plain(_)) => CONTRACT.clone(),
            (Kind::Contract, Build::Migrating(_)) => MIGRATING_CONTRACT.clone(),
            (Kind::Actor, Build::Plain(_)) => PLAIN_ACTOR.clone(),
            (Kind::Actor, Build::Migrating(_)) => MIGRATING_ACTOR.clone(),
        };
        let (Build::Plain(mark) | Build::Migrating(mark)) = build;
        component.extend([0, 3, 1, b'v', mark]);
        let version = match self.kind {
            // The relay's migration runs the previous version as a command, and `e` emits an event.
            Kind::Contract => format!("e{version}"),
            Kind::Actor => version.to_string(),
        };
        let stage = v1::Stage {
            program: PROGRAM.into(),
            image: self.world.upload(&component).0.to_vec(),
            manifest: Some(v1::Manifest { version, ..Default::default() }),
            signature: None,
        };
        vec![
            sys::stage(&stage),
            sys::activate(&v1::Activate { program: stage.program, image: stage.image }),
        ]
    }

    pub fn deploy(&mut self, version: usize, build: Build) -> Result<()> {
        self.submit(self.deployment(version, build))
    }

    /// Rolls back to the kept image at position `at`.
    pub fn rollback(&mut self, at: usize) -> Result<()> {
        let image = Some(self.info().versions.remove(at).image);
        self.submit(vec![sys::rollback(&v1::Rollback { program: PROGRAM.into(), image })])
    }

    pub fn is_tracked(&self) -> bool {
        self.world.view().semantics().unwrap() >= 3
    }

    /// Does what a leader does: checks the prerequisites, applies the entry, and ticks. Before the switch, it plays a
    /// release that checked nothing.
    pub fn submit(&mut self, instructions: Vec<v1::Instruction>) -> Result<()> {
        let is_tracked = self.is_tracked();
        let world = &mut self.world;
        let envelope = world.first_envelope(&founder(), instructions);
        let batch = Batch::decode(&envelope)?;
        let prerequisites = world.machine.prerequisites(&world.view(), &batch).unwrap();
        for prerequisite in if is_tracked { prerequisites? } else { Vec::new() } {
            let migrates = |hash: &Hash| world.images.image(hash).unwrap().unwrap().has_migration();
            if let Prerequisite::SafeMigration { migrating, plain, refusal } = prerequisite
                && migrating.iter().all(migrates)
                && !plain.iter().any(migrates)
            {
                return Err(refusal);
            }
        }
        for outcome in world.apply(&envelope) {
            if let Some(v1::outcome::Result::Failure(failure)) = &outcome.result {
                return Err(failure.into());
            }
            let own = outcome.events.iter().filter(|event| event.program == PROGRAM);
            self.emitted.extend(own.map(|event| event.topic.parse::<usize>().unwrap()));
        }
        settle(world);
        Ok(())
    }

    /// Does nothing if the realm runs semantics 3 already.
    pub fn switch_to_3(&mut self) {
        if self.is_tracked() {
            return;
        }
        let envelope = self.world.first_envelope(&founder(), vec![sys::semantics(3, false)]);
        output(&self.world.apply_with_field(&envelope, 3));
    }

    /// The version that each migration so far started from.
    pub fn migrations(&self) -> Vec<usize> {
        match self.kind {
            Kind::Contract => self.emitted.clone(),
            Kind::Actor => serde_json::from_str(&state(&self.world, ACTOR)).unwrap(),
        }
    }

    pub fn info(&self) -> v1::ProgramInfo {
        self.world.machine.program(&self.world.view(), PROGRAM).unwrap().unwrap()
    }

    pub fn active(&self) -> usize {
        version(&self.info().active.unwrap())
    }

    pub fn kept(&self) -> Vec<usize> {
        self.info().versions.iter().map(version).collect()
    }
}

pub fn version(image: &v1::ImageInfo) -> usize {
    image.manifest.as_ref().unwrap().version.trim_start_matches('e').parse().unwrap()
}
