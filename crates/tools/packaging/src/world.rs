//! The world of a component. The SDK's build tool derives the world from the sources.

use althing_protocol::{Result, file_error};
use std::{fs, path::Path};

/// File in which the SDK build tools write the world's name, inside their output directory.
const FILE: &str = "world";

/// Reads the world name that a build tool wrote to `made`.
pub(crate) fn read(made: &Path) -> Result<String> {
    let file = made.join(FILE);
    fs::read_to_string(&file).map_err(|e| file_error(&file, &e))
}

/// The folder in `wit` that defines `world`.
pub(crate) fn folder(world: &str) -> &'static str {
    if world.ends_with("actor") {
        "actor"
    } else if world.ends_with("plugin") {
        "driver"
    } else if world.ends_with("extension") {
        "extension"
    } else if world == "task" {
        "task"
    } else {
        "contract"
    }
}

#[cfg(test)]
mod tests {
    use super::folder;

    #[test]
    fn each_world_has_a_folder() {
        for (world, of) in [
            ("contract", "contract"),
            ("migrating-contract", "contract"),
            ("described-actor", "actor"),
            ("python-plugin", "driver"),
            ("driver-plugin", "driver"),
            ("extension", "extension"),
            ("task", "task"),
        ] {
            assert_eq!(folder(world), of, "{world}");
        }
    }
}
