//! Tests `sys` method families and native program hooks.

use crate::common::{World, failure, founder, grant, key, output};
use althing_machine::{Call, Due, Fault, Halt, Machine, Native, Tick, Upkeep};
use althing_protocol::{Error, Kind, RequiredGrant, Result, limits, sys, v1};
use althing_state::{Key, View};
use std::sync::Arc;

/// A test family that fires once at a set time and records its hook calls. The one named `broken` fails instead.
struct Alarm(&'static str);

impl Alarm {
    fn key(&self, name: &str) -> Key {
        Key::new(&format!("{}.alarm", self.0), name.as_bytes())
    }
}

impl Native for Alarm {
    fn id(&self) -> &'static str {
        self.0
    }

    fn since(&self) -> u32 {
        2
    }

    fn needs(&self, _: u32, method: &str, _: &[u8]) -> Result<Vec<RequiredGrant>> {
        Ok(vec![RequiredGrant::new("sys", method)])
    }

    fn apply(&self, call: &mut Call<'_>, _: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        call.scope.put(self.key("at"), args)?;
        Ok(call.context.semantics.to_string().into())
    }

    fn due(&self, view: &View, now_us: u64) -> Result<Due, Halt> {
        let Some(at) = view.get(&self.key("at"))? else { return Ok(Due::Never) };
        let at_us = u64::from_be_bytes(at[..].try_into().unwrap());
        Ok(if at_us <= now_us { Due::Now } else { Due::At(at_us) })
    }

    fn tick(&self, tick: &mut Tick<'_>) -> Result<(), Fault> {
        tick.upkeep.scope.delete(self.key("at"))?;
        if self.0 == "broken" {
            return Err(Error::exhausted("no bell").into());
        }
        Ok(tick.emit(&format!("{}.rang", self.0), tick.budget.steps.to_string().as_bytes())?)
    }

    fn after_instruction(
        &self,
        upkeep: &mut Upkeep<'_>,
        _: &str,
        events: &[v1::Event],
    ) -> Result<(), Halt> {
        if let Some(event) = events.last() {
            upkeep.scope.put(self.key("heard"), event.topic.as_bytes()).unwrap();
        }
        Ok(())
    }

    fn after_entry(&self, upkeep: &mut Upkeep<'_>) -> Result<(), Halt> {
        upkeep.scope.put(self.key("entry"), upkeep.index.to_string().as_bytes()).unwrap();
        Ok(())
    }
}

fn world(semantics: u32, ids: &[&'static str]) -> World {
    let mut world = World::founded_at(semantics);
    let families = ids.iter().map(|id| Box::new(Alarm(id)) as _).collect();
    world.machine = Machine::new(world.realm, Arc::clone(&world.images) as _, families);
    world
}

fn set(id: &str, at_us: u64) -> v1::Instruction {
    v1::Instruction::new("sys", format!("{id}.set"), at_us.to_be_bytes().to_vec())
}

fn noted(world: &World, name: &str) -> Option<String> {
    let value = world.view().get(&Alarm("clock").key(name)).unwrap()?;
    Some(String::from_utf8(value.to_vec()).unwrap())
}

/// Runs a tick and returns its events.
fn rings(world: &mut World) -> Vec<String> {
    let events = world.tick().result.outcomes.into_iter().flat_map(|outcome| outcome.events);
    events.map(|e| format!("{}/{} {}", e.program, e.topic, e.data.escape_ascii())).collect()
}

#[test]
fn method_family_is_available_only_after_the_semantics_switch() {
    let mut worlds = [world(1, &["clock"]), world(1, &[])];
    let [with, without] = worlds.each_mut().map(|world| {
        let refused = failure(&world.run(&founder(), set("clock", 0)));
        let switch = world.first_envelope(&founder(), vec![sys::semantics(2, false)]);
        output(&world.apply_with_field(&switch, 2));
        (refused, world.view().state_hash().unwrap())
    });
    assert_eq!(with, without);

    let [mut world, _] = worlds;
    assert_eq!(output(&world.run(&founder(), set("clock", 0))), b"2");
    assert_eq!(noted(&world, "entry"), Some(world.index.to_string()));
    let unknown = failure(&world.run(&founder(), set("job", 0)));
    assert!(
        unknown.message.ends_with("member_leave, semantics, capsules.*, clock.*, jobs.*, leases.*"),
        "{unknown}"
    );
    let own =
        failure(&world.run(&founder(), v1::Instruction::new("clock", "clock.set", Vec::new())));
    assert!(
        own.message.starts_with("program clock: not in this realm"),
        "the id stays free: {own}"
    );
}

#[test]
fn family_method_requires_its_grant() {
    let mut world = world(2, &["clock", "timer"]);
    world.grant(grant(&key(2), "sys", "clock.set", ""));
    output(&world.run(&key(2), set("clock", 0)));
    assert_eq!(failure(&world.run(&key(2), set("timer", 0))).kind, Kind::Denied);
}

#[test]
fn the_families_with_due_work_share_a_tick() {
    let mut world = world(2, &["timer", "clock", "later"]);
    let soon = world.now_us + 1_000;
    let steps = limits::TICK_DELIVERIES_MAX;
    let due = |world: &World| world.machine.due(&world.view(), world.now_us).unwrap();
    for (id, at_us) in [("later", soon + 1), ("timer", soon), ("clock", soon)] {
        output(&world.run(&founder(), set(id, at_us)));
    }
    assert_eq!(due(&world), Due::At(soon));
    assert!(world.tick().writes.is_empty());

    world.now_us = soon;
    assert_eq!(due(&world), Due::Now);
    assert_eq!(
        rings(&mut world),
        ["clock", "timer"].map(|id| format!("sys/{id}.rang {}", steps / 2))
    );
    assert_eq!(noted(&world, "heard").unwrap(), "timer.rang");
    world.now_us += 1;
    assert_eq!(rings(&mut world), [format!("sys/later.rang {steps}")]);
    assert_eq!(due(&world), Due::Never);
}

#[test]
fn a_failing_part_of_a_tick_does_not_affect_the_others() {
    let mut world = world(2, &["broken", "clock"]);
    for id in ["broken", "clock"] {
        output(&world.run(&founder(), set(id, 0)));
    }
    let tick = world.tick();
    assert_eq!(failure(&tick.result.outcomes[0]).message, "no bell");
    assert_eq!(tick.writes.get(&Alarm("broken").key("at")), None);
    assert_eq!(tick.writes.get(&Alarm("clock").key("at")), Some(None));
}

#[test]
#[should_panic(expected = "family actor: the name is taken")]
fn a_family_cannot_take_the_keyspaces_of_a_native_program() {
    world(2, &["actor"]);
}
