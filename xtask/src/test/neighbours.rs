//! The tools of the tests of MQTT: Debian's mosquitto, and Home Assistant's own code.

use super::s3::lint;
use crate::{
    Result,
    checkout::{debug_althing, root},
    command::{output, run},
    debian,
};
use std::{fs, path::PathBuf, process::Command};

/// The last version for Python 3.11.
const HOME_ASSISTANT: &str = "homeassistant==2024.3.3";
/// Home Assistant would install these itself, when it loads its MQTT integration.
const INTEGRATION: [&str; 2] = ["paho-mqtt==1.6.1", "janus==1.0.0"];

pub(super) fn provide_broker() -> Result<()> {
    let has = |program: &str| Command::new(program).arg("--help").output().is_ok();
    if has("mosquitto_sub") && (has("mosquitto") || has("/usr/sbin/mosquitto")) {
        return Ok(());
    }
    let otherwise = "the tests of MQTT need mosquitto and its clients; install them";
    debian::provide(&["mosquitto", "mosquitto-clients"], otherwise)
}

/// `cargo xtask test-assistant`. The installation takes too long for each run of `test`.
pub(crate) fn home_assistant() -> Result<()> {
    provide_broker()?;
    let tests = root().join("crates/features/mqtt/tests/home_assistant");
    lint(&tests)?;
    let mut unittest = Command::new(install()?);
    unittest.args(["-B", "-m", "unittest"]).env("ALTHING_BINARY", debug_althing()?);
    run(unittest.current_dir(tests))
}

/// Installs Home Assistant, and gives its Python.
fn install() -> Result<PathBuf> {
    let dir = root().join("target/tools").join(HOME_ASSISTANT);
    let (python, done) = (dir.join("bin/python"), dir.join(INTEGRATION.join("+")));
    if done.exists() {
        return Ok(python);
    }
    eprintln!("installing {HOME_ASSISTANT} with pip");
    run(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&dir))?;
    let pip = ["-m", "pip", "install", "--quiet", "--no-compile", HOME_ASSISTANT];
    // Without the constraints that lie in the package, pip tries versions for minutes.
    run(Command::new(&python).args(pip).arg("--no-deps"))?;
    let folder = output(
        Command::new(&python).args(["-c", "import homeassistant as h; print(*h.__path__)"]),
    )?;
    let constraints = format!("--constraint={}/package_constraints.txt", folder.trim_end());
    run(Command::new(&python).args(pip).arg(constraints).args(INTEGRATION))?;
    fs::write(&done, "").map_err(|error| format!("{}: {error}", done.display()))?;
    Ok(python)
}
