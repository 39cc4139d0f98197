//! The optional export `migrate`, which runs when an image replaces another.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::disallowed_methods)]

use crate::common::{World, failure, founder, output};
use crate::relay::{all, migrating, relay, to};
use althing_protocol::{Kind, limits, sys, v1};
use althing_state::Key;

/// Stages and activates `component` as `version`. The next image's migration runs that string as a relay command.
fn upgrade(world: &mut World, version: &[u8], component: &[u8]) -> v1::Outcome {
    let image = world.upload(component).0.to_vec();
    let version = String::from_utf8(version.to_vec()).unwrap();
    let manifest = Some(v1::Manifest { version, ..v1::Manifest::default() });
    let program = "p".to_owned();
    let stage =
        v1::Stage { program: program.clone(), image: image.clone(), manifest, signature: None };
    output(&world.run(&founder(), sys::stage(&stage)));
    world.run(&founder(), sys::activate(&v1::Activate { program, image }))
}

fn value(world: &World, key: &str) -> Option<Vec<u8>> {
    world.view().get(&Key::new("p", key.as_bytes())).unwrap().map(|value| value.to_vec())
}

/// The same code with a different image hash.
fn another(mut component: Vec<u8>, mark: u8) -> Vec<u8> {
    component.extend([0, 3, 1, b'v', mark]);
    component
}

#[test]
fn semantics_2_migrates_whenever_an_image_replaces_another() {
    let mut world = World::founded_at(2);
    // The second image's migration runs the first image's version string as a relay command.
    assert_eq!(upgrade(&mut world, b"pkfirst", &migrating()).fuel, 0);
    assert_eq!(value(&world, "k"), None, "there was nothing to migrate from");
    let outcome = upgrade(&mut world, b"pksecond", &another(migrating(), 2));
    output(&outcome);
    assert!(outcome.fuel > 0, "it is paid for");
    assert_eq!(value(&world, "k").unwrap(), b"first");
    // A new manifest for the same image causes no migration.
    output(&upgrade(&mut world, b"pkthird", &another(migrating(), 2)));
    assert_eq!(value(&world, "k").unwrap(), b"first");
    // An image without the export migrates nothing.
    output(&upgrade(&mut world, b"l", &relay()));
    assert_eq!(value(&world, "k").unwrap(), b"first");
}

#[test]
fn semantics_2_runs_the_restored_images_migration() {
    let mut world = World::founded_at(2);
    output(&upgrade(&mut world, b"pkold", &migrating()));
    output(&upgrade(&mut world, b"pkbad", &another(migrating(), 2)));
    let back = v1::Rollback { program: "p".into(), image: None };
    output(&world.run(&founder(), sys::rollback(&back)));
    assert_eq!(value(&world, "k").unwrap(), b"bad");
}

#[test]
fn failed_migration_is_rolled_back() {
    for (version, kind, words) in [
        (b"l".to_vec(), Kind::Exhausted, "p: migrate used all its fuel"),
        (b"x".to_vec(), Kind::GuestFailed, "p: migrate trapped"),
        (b"m".to_vec(), Kind::Exhausted, "p: migrate used all its fuel"),
        (all(&[b"pkv", b"et", b"fnot from there"]), Kind::GuestFailed, "p: not from there"),
        (all(&[b"pkv", &to('c', "q", b"w")]), Kind::GuestFailed, "call of q in a migration"),
        (all(&[b"pkv", &to('q', "q", b"w")]), Kind::GuestFailed, "lacks a grant for q/run"),
    ] {
        let mut world = World::new();
        output(&upgrade(&mut world, &version, &migrating()));
        let outcome = upgrade(&mut world, b"2", &another(migrating(), 2));
        let error = failure(&outcome);
        assert_eq!(error.kind, kind, "{error}");
        assert!(error.message.contains(words), "{error}");
        let all_of_it = !words.contains("trapped") && kind == Kind::GuestFailed;
        assert_eq!(outcome.fuel < limits::FUEL_DEFAULT, all_of_it, "{}", outcome.fuel);
        assert!(outcome.events.is_empty());
        assert_eq!(value(&world, "k"), None);
        let info = world.machine.program(&world.view(), "p").unwrap().unwrap();
        let data = world.machine.data_version(&world.view(), &info).unwrap().unwrap();
        assert_eq!(data.version.as_bytes(), version);
        assert_eq!(info.active.unwrap().manifest.unwrap().version.as_bytes(), version);
        assert!(info.staged.is_some(), "it can be tried again");
    }
}
