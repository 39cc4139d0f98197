//! Data versions, for contracts and actors alike.

mod seeded;
mod subject;

use crate::{
    common::{founder, output},
    guests::actor::Guest,
    keeper::{KEEPER, PROGRAM, activate, count, done, program, settle, steps},
};
use althing_protocol::{Batch, Cause, actor, limits, sys, v1};
use althing_sandbox::Deadline;
use subject::{
    ACTOR,
    Build::{Migrating, Plain},
    KINDS, Kind, Subject,
};

#[test]
fn a_migration_written_before_the_version_is_raised_runs_once() {
    for kind in KINDS {
        let mut subject = Subject::new(kind, 3);
        let error = subject.deploy(0, Migrating(1)).unwrap_err();
        assert!(error.message.contains("raise the version"), "{error}");
        assert!(subject.migrations().is_empty());
        subject.deploy(1, Migrating(1)).unwrap();
        subject.deploy(1, Migrating(2)).unwrap();
        assert_eq!(subject.migrations(), [0]);
        // A reproducible build gives the same component for the new version.
        subject.deploy(2, Migrating(2)).unwrap();
        assert_eq!(subject.migrations(), [0, 1]);
    }
}

#[test]
fn old_code_cannot_run_under_the_migrated_version() {
    for kind in KINDS {
        let mut subject = Subject::new(kind, 3);
        subject.deploy(1, Migrating(1)).unwrap();
        let error = subject.deploy(1, Plain(2)).unwrap_err();
        assert!(error.message.contains("may be older code"), "{error}");
        subject.deploy(2, Plain(3)).unwrap();
        assert_eq!(subject.deploy(1, Plain(2)), Err(error));
    }
}

#[test]
fn a_forgotten_migration_runs_after_a_rollback() {
    for kind in KINDS {
        for semantics in [2, 3] {
            let mut subject = Subject::new(kind, semantics);
            subject.deploy(1, Plain(1)).unwrap();
            subject.rollback(0).unwrap();
            subject.deploy(1, Migrating(2)).unwrap();
            assert_eq!(subject.migrations(), [0]);
        }
    }
}

#[test]
fn programs_do_not_change_before_the_switch() {
    let mut subject = Subject::new(Kind::Contract, 2);
    subject.deploy(1, Plain(1)).unwrap();
    let back = sys::rollback(&v1::Rollback { program: PROGRAM.into(), image: None });
    for instruction in subject.deployment(2, Plain(2)).into_iter().chain([back]) {
        let world = &mut subject.world;
        let batch = Batch::decode(&world.first_envelope(&founder(), vec![instruction])).unwrap();
        let refusal = world.machine.prerequisites(&world.view(), &batch).unwrap().unwrap_err();
        assert!(refusal.is(Cause::SemanticsTooOld), "{refusal}");
    }
}

#[test]
fn a_rollback_by_an_older_release_does_not_lead_to_a_second_migration() {
    for kind in KINDS {
        let mut subject = Subject::new(kind, 2);
        subject.deploy(1, Migrating(1)).unwrap();
        done(
            &mut subject.world,
            sys::rollback(&v1::Rollback { program: PROGRAM.into(), image: None }),
        );
        settle(&mut subject.world);
        subject.switch_to_3();
        subject.deploy(1, Migrating(2)).unwrap();
        assert_eq!(subject.migrations(), [0]);
    }
}

#[test]
fn an_old_migration_cannot_return_as_a_new_version() {
    for kind in KINDS {
        for semantics in [2, 3] {
            let mut subject = Subject::new(kind, semantics);
            subject.deploy(1, Migrating(1)).unwrap();
            subject.deploy(2, Migrating(2)).unwrap();
            subject.switch_to_3();
            let error = subject.deploy(3, Migrating(1)).unwrap_err();
            assert!(error.message.contains("build it without `migrate`"), "{error}");
            subject.deploy(3, Plain(0)).unwrap();
            assert_eq!(subject.migrations(), [0, 1]);
        }
    }
}

#[test]
fn a_version_rolled_back_before_the_switch_cannot_skip_its_migration() {
    for kind in KINDS {
        let mut subject = Subject::new(kind, 2);
        subject.deploy(1, Plain(1)).unwrap();
        subject.rollback(0).unwrap();
        subject.switch_to_3();
        let error = subject.deploy(1, Migrating(2)).unwrap_err();
        assert!(error.message.contains("give it a new version"), "{error}");
        subject.deploy(2, Migrating(2)).unwrap();
        assert_eq!(subject.migrations(), [0]);
    }
}

#[test]
fn builds_evict_no_other_version() {
    let mut subject = Subject::new(Kind::Contract, 3);
    for version in 1..=9 {
        for build in 0..10 {
            subject.deploy(version, Plain(build)).unwrap();
        }
        let kept = subject.kept();
        assert_eq!(kept.len(), limits::PROGRAM_VERSIONS_MAX);
        assert!(
            (0..version).rev().take(kept.len()).all(|earlier| kept.contains(&earlier)),
            "{kept:?}"
        );
    }
}

#[test]
fn an_actor_replays_after_many_builds() {
    let mut subject = Subject::new(Kind::Actor, 3);
    for build in 0..12 {
        subject.deploy(1, Migrating(build)).unwrap();
    }
    let world = &subject.world;
    let deadline = Deadline::after_ms(60_000);
    let replay = world.machine.actor_replay(&world.view(), ACTOR, 1, None, None, deadline).unwrap();
    assert_eq!((replay.steps, replay.difference), (2, None));
}

#[test]
fn a_failed_actor_upgrade_changes_nothing() {
    let rejecting = Guest { state_contract: "(i32.const 0)", ..KEEPER };
    let trapping = Guest { migrate: Some("unreachable"), ..KEEPER };
    for (version, guest) in [("0", rejecting), ("1", trapping)] {
        let mut subject = Subject::new(Kind::Actor, 3);
        let before = subject.info().active;
        output(&activate(&mut subject.world, PROGRAM, version, &guest.component()));
        settle(&mut subject.world);
        assert!(program(&subject.world).last.unwrap().failure.is_some());
        assert_eq!(subject.info().active, before);
        subject.deploy(0, Plain(1)).unwrap();
        subject.deploy(1, Migrating(1)).unwrap();
        assert_eq!(subject.migrations(), [0]);
    }
}

#[test]
fn an_actor_cannot_restore_a_state_from_before_a_migration() {
    let back =
        |to| vec![actor::rollback(&v1::ActorRollback { actor: ACTOR.into(), to, state: None })];
    for semantics in [2, 3] {
        let mut subject = Subject::new(Kind::Actor, semantics);
        assert!(subject.world.machine.handling(&back(1)[0]).is_prepared);
        subject.deploy(1, Migrating(1)).unwrap();
        subject.deploy(2, Plain(2)).unwrap();
        subject.switch_to_3();
        let error = subject.submit(back(1)).unwrap_err();
        assert!(error.message.contains("predates the migration to version 1"), "{error}");
        subject.submit(back(2)).unwrap();
    }
}

#[test]
fn an_upgrade_that_spans_the_switch_keeps_its_rules() {
    let mut subject = Subject::new(Kind::Actor, 2);
    for instruction in subject.deployment(0, Plain(1)) {
        output(&subject.world.run(&founder(), instruction));
    }
    subject.switch_to_3();
    settle(&mut subject.world);
    assert_eq!(steps(&subject.world, ACTOR).len(), 2, "semantics 2 records a step for a rebuild");
}

#[test]
fn the_history_is_bounded_and_removed_with_the_program() {
    let mut subject = Subject::new(Kind::Contract, 3);
    for version in 1..=limits::DATA_VERSIONS_MAX {
        subject.deploy(version, Migrating(1)).unwrap();
    }
    subject.deploy(1, Plain(0)).unwrap_err();
    subject.deploy(0, Plain(0)).unwrap();
    assert_eq!(count(&subject.world, "sys.versions"), 1);
    subject.submit(vec![sys::disable(PROGRAM), sys::remove(PROGRAM)]).unwrap();
    assert_eq!(count(&subject.world, "sys.versions"), 0);
}
