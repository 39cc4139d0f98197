//! Waits for a program's data to migrate to another version, showing its progress.

use super::programs::{find, upgrades};
use crate::prelude::*;
use althing_node::outputs::programs::Program;
use althing_operations::actor::ShownUpgrade;
use serde::Serialize;
use std::time::Duration;

/// How often to poll the node.
const POLL: Duration = Duration::from_millis(100);

/// The progress of a version's activation.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub(super) enum Activation {
    /// The contract is active as of entry `index`.
    Contract { index: u64 },
    /// The contract's upgrade began in entry `index`, and is still running.
    Stepping { index: u64, steps: u64 },
    /// The actor upgrade began in entry `index`, and is still running.
    Migrating { index: u64, migrated: u64, actors: u64 },
    /// The actor upgrade started in entry `begun` and finished in entry `index`.
    Migrated { begun: u64, index: u64, migrated: u64 },
}

impl Activation {
    pub(super) fn goes_on(self) -> bool {
        matches!(self, Self::Stepping { .. } | Self::Migrating { .. })
    }

    /// Formats the state as one line. `change` describes the change once the version is active.
    pub(super) fn line(self, program: &str, change: &str) -> String {
        let (index, migrated) = match self {
            Self::Migrating { migrated, actors, .. } => {
                let migrated = number(migrated);
                let actors = number(actors);
                return format!(
                    "{program}: migrated {migrated} of {actors} actors; `althing programs \
                     {program}` shows the progress"
                );
            }
            Self::Stepping { .. } => {
                return format!(
                    "{program}: is being upgraded; `althing programs {program}` shows the progress"
                );
            }
            Self::Contract { index } => (index, 0),
            Self::Migrated { index, migrated, .. } => (index, migrated),
        };
        let with = match migrated {
            0 => String::new(),
            1 => ", with its actor migrated".into(),
            _ => format!(", with its {} actors migrated", number(migrated)),
        };
        format!("{program}: {change} from entry {index}{with}")
    }
}

/// Follows the upgrade to `image` that began in entry `begun`. With `wait`, waits for its end.
pub(super) async fn follow(
    remote: &Remote,
    (program, image, begun): (&str, &str, u64),
    wait: bool,
) -> Result<Activation> {
    let bar = remote.out.bar("{msg} {bar:30} migrated {human_pos} of {human_len}");
    let bar = bar.with_message(format!("upgrading the actors of {program}"));
    loop {
        let status = upgrades(remote, program).await?;
        match activation_of(&status.upgrade, program, image, begun)? {
            Activation::Migrating { migrated, actors, .. } if wait => {
                bar.set_length(actors);
                bar.set_position(migrated);
                tokio::time::sleep(POLL).await;
            }
            activation => return Ok(activation),
        }
    }
}

/// Follows a contract's upgrade that began in entry `begun`. With `wait`, waits for its end.
pub(super) async fn follow_contract(
    remote: &Remote,
    program: &str,
    begun: u64,
    wait: bool,
) -> Result<Activation> {
    let Program { upgrade, undone, active, .. } = wait_for_contract(remote, program, wait).await?;
    if let Some(upgrade) = upgrade {
        return Ok(Activation::Stepping { index: begun, steps: upgrade.steps });
    }
    if let Some(failure) = undone.filter(|undone| undone.index == begun).and_then(|it| it.failure) {
        return Err(Error::new(
            kind_named(&failure.kind),
            format!(
                "upgrade of {program}: undone, so the previous version keeps running: {}",
                failure.message
            ),
        ));
    }
    Ok(Activation::Contract { index: active.and_then(|it| it.activated_index).unwrap_or(begun) })
}

/// Returns the contract once it has no upgrade under way, or without `wait` at once.
pub(super) async fn wait_for_contract(
    remote: &Remote,
    program: &str,
    wait: bool,
) -> Result<Program> {
    let mut bar = None;
    loop {
        let found = find(remote, program).await?;
        let Some(upgrade) = found.upgrade.as_ref().filter(|_| wait) else { return Ok(found) };
        let bar = bar.get_or_insert_with(|| remote.out.bar("{msg}, step {human_pos}"));
        bar.set_message(format!("upgrading {program}: {}", upgrade.phase));
        bar.set_position(upgrade.steps);
        tokio::time::sleep(POLL).await;
    }
}

fn kind_named(name: &str) -> Kind {
    Kind::ALL.into_iter().find(|kind| kind.name() == name).unwrap_or(Kind::Internal)
}

/// Derives the activation progress from `status`. Fails if the version was discarded.
fn activation_of(
    status: &ShownUpgrade,
    program: &str,
    image: &str,
    begun: u64,
) -> Result<Activation> {
    if let Some(upgrade) = status.upgrade.as_ref().filter(|upgrade| upgrade.image == image) {
        let migrated = upgrade.migrated;
        let actors = status.actors;
        return Ok(Activation::Migrating { index: begun, migrated, actors });
    }
    // The last recorded upgrade may be an older one, because a program without actors switches immediately.
    let last = status.last.as_ref().filter(|last| last.image == image && last.index >= begun);
    let Some(last) = last else {
        return Ok(Activation::Migrated { begun, index: begun, migrated: 0 });
    };
    let Some(failure) = &last.failure else {
        return Ok(Activation::Migrated { begun, index: last.index, migrated: last.migrated });
    };
    let whose = or_blank(last.actor.as_ref().map(|actor| format!(" because of actor {actor}")));
    let message = format!(
        "upgrade of {program}: discarded in entry {}{whose}, so the previous version keeps running: {}",
        last.index, failure.message
    );
    Err(Error::new(kind_named(&failure.kind), message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn an_upgrade_is_in_progress_finished_or_discarded() {
        let of = |mut status: Value| {
            (status["program"], status["actors"], status["generation"]) =
                ("ledger".into(), 5.into(), 1.into());
            activation_of(&serde_json::from_value(status).unwrap(), "ledger", "ab", 10)
        };
        let at_once = Ok(Activation::Migrated { begun: 10, index: 10, migrated: 0 });
        let goes = json!({"upgrade": {"version": "2", "image": "ab", "index": 10, "migrated": 3}});
        assert_eq!(of(goes), Ok(Activation::Migrating { index: 10, migrated: 3, actors: 5 }));
        let others =
            json!({"upgrade": {"version": "2", "image": "cd", "index": 12, "migrated": 3}});
        assert_eq!(of(others), at_once);
        assert_eq!(of(json!({})), at_once);
        assert_eq!(
            of(json!({"last": {"image": "ab", "index": 12, "migrated": 5}})),
            Ok(Activation::Migrated { begun: 10, index: 12, migrated: 5 })
        );
        let failure = json!({"kind": "contract-violation", "message": "negative balance"});
        let last = |index: u64| {
            json!({"last": {
                "image": "ab", "index": index, "migrated": 2, "failure": failure, "actor": "bank/bob",
            }})
        };
        let error = of(last(12)).unwrap_err();
        assert_eq!(error.kind, Kind::ContractViolation);
        for words in [
            "ledger",
            "entry 12",
            "actor bank/bob",
            "the previous version keeps running",
            "negative",
        ] {
            assert!(error.message.contains(words), "{words}: {error}");
        }
        assert_eq!(of(last(9)), at_once, "that was an earlier try");
    }
}
