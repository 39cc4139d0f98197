//! Random upgrades, rebuilds and rollbacks.
//!
//! Each version is written for the data that a certain list of migrations produces. The data must have gone through
//! exactly that list whenever the version is active, which also covers the values that it writes.

use super::subject::{Build, KINDS, Subject, version};
use althing_protocol::{Hash, Kind};

const SEEDS: u8 = 18;
const STEPS: u8 = 30;

#[derive(Clone, Default)]
struct Version {
    expected_migrations: Vec<usize>,
    has_migration: bool,
}

impl Version {
    fn build(&self, number: u8) -> Build {
        if self.has_migration { Build::Migrating(number) } else { Build::Plain(number) }
    }
}

#[test]
fn data_is_converted_exactly_once() {
    for kind in KINDS {
        for seed in 0..SEEDS {
            eprintln!("{kind:?}, seed {seed}");
            run(Subject::new(kind, u32::from(seed % 3) + 1), seed);
        }
    }
}

fn run(mut subject: Subject, seed: u8) {
    let mut versions = vec![Version::default()];
    for step in 1..=STEPS {
        let is_tracked = subject.is_tracked();
        if step == STEPS / 2 && !is_tracked {
            subject.switch_to_3();
            continue;
        }
        let [action, choice, ..] = Hash::of(&[seed, step]).0.map(usize::from);
        let active = subject.active();
        let before = subject.migrations();
        let kept = subject.info().versions;
        let at = choice % kept.len().max(1);
        let target = match action % 4 {
            0 => {
                let has_migration = choice % 3 == 0;
                let mut expected_migrations = before.clone();
                expected_migrations.extend(has_migration.then_some(active));
                versions.push(Version { expected_migrations, has_migration });
                versions.len() - 1
            }
            1 => active,
            _ => kept.get(at).map_or(active, version),
        };
        let is_outdated = versions[target].expected_migrations.len() < before.len();
        let would_repeat = versions[target].has_migration && action % 4 != 0;
        if !is_tracked && (is_outdated || would_repeat) {
            // Before the switch, such a step harms the data, and nothing can mend that later.
            continue;
        }
        let result = match action % 4 {
            2 if !kept.is_empty() => subject.rollback(at),
            _ => subject.deploy(target, versions[target].build(step)),
        };
        if let Err(error) = &result {
            assert!(error.kind == Kind::Conflict && is_outdated, "step {step}: {error}");
        }
        let expected = if result.is_ok() { target } else { active };
        assert_eq!(subject.active(), expected, "step {step}");
        assert_eq!(subject.migrations(), versions[expected].expected_migrations, "step {step}");
    }
}
