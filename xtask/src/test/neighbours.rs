//! Sets up third-party software for integration tests: Debian's Avahi and Home Assistant.

use super::s3::lint;
use crate::{
    Result,
    checkout::{debug_althing, root},
    command::{output, run, works},
    tools::{self, debian},
};
use std::{fs, path::PathBuf, process::Command};

/// The last version for Python 3.11.
const HOME_ASSISTANT: &str = "homeassistant==2024.3.3";
/// Dependencies of Home Assistant's MQTT integration, which it would otherwise install at run time.
const INTEGRATION: [&str; 2] = ["paho-mqtt==1.6.1", "janus==1.0.0"];
/// The Avahi daemon, its libraries and its NSS module.
const AVAHI: [&str; 5] =
    ["avahi-daemon", "libavahi-common3", "libavahi-core7", "libdaemon0", "libnss-mdns"];
/// Tools for the simulated phone in the web UI tests, plus Avahi dependencies that start no service.
const PHONE_PACKAGES: [&str; 6] =
    ["libcap2", "libdbus-1-3", "libexpat1", "libnss3-tools", "openssl", "rclone"];

/// Sets up tools for the simulated phone in the web UI tests. Avahi is only unpacked, because installing it would start
/// it on the real network and change the host's name resolution.
pub(crate) fn provide_phone() -> Result<()> {
    let otherwise = format!("the page's tests need `apt-get install {}`", PHONE_PACKAGES.join(" "));
    debian::provide(&PHONE_PACKAGES, &otherwise)?;
    let dir = root().join("target/tools/avahi");
    let done = dir.join(AVAHI.join("+"));
    if done.exists() {
        return Ok(());
    }
    eprintln!("    unpacking {}", AVAHI.join(", "));
    let failed = |error| format!("{}: {error}", dir.display());
    fs::create_dir_all(&dir).map_err(failed)?;
    let mut download = Command::new("apt-get");
    download.args(["--quiet=2", "download"]).args(AVAHI).current_dir(&dir);
    // The apt package index may be missing or stale.
    if !works(&mut download) {
        run(Command::new("apt-get").args(["--quiet=2", "update"]))?;
        run(&mut download)?;
    }
    for entry in fs::read_dir(&dir).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        if path.extension().is_some_and(|ending| ending == "deb") {
            run(Command::new("dpkg-deb").arg("--extract").arg(&path).arg(&dir))?;
        }
    }
    fs::write(&done, "").map_err(failed)
}

/// Runs `cargo xtask test-assistant`, which is separate from `test` because installing Home Assistant is slow.
pub(crate) fn home_assistant() -> Result<()> {
    (tools::MOSQUITTO.provide)()?;
    let tests = root().join("crates/features/mqtt/tests/home_assistant");
    lint(&tests)?;
    let mut unittest = Command::new(install()?);
    unittest.args(["-B", "-m", "unittest"]).env("ALTHING_BINARY", debug_althing()?);
    run(unittest.current_dir(tests))
}

/// Installs Home Assistant, and returns its Python interpreter.
fn install() -> Result<PathBuf> {
    let dir = root().join("target/tools").join(HOME_ASSISTANT);
    let python = dir.join("bin/python");
    let done = dir.join(INTEGRATION.join("+"));
    if done.exists() {
        return Ok(python);
    }
    eprintln!("installing {HOME_ASSISTANT} with pip");
    run(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&dir))?;
    let pip = ["-m", "pip", "install", "--quiet", "--no-compile", HOME_ASSISTANT];
    // Without the package's constraints file, pip backtracks for minutes.
    run(Command::new(&python).args(pip).arg("--no-deps"))?;
    let folder = output(
        Command::new(&python).args(["-c", "import homeassistant as h; print(*h.__path__)"]),
    )?;
    let constraints = format!("--constraint={}/package_constraints.txt", folder.trim_end());
    run(Command::new(&python).args(pip).arg(constraints).args(INTEGRATION))?;
    fs::write(&done, "").map_err(|error| format!("{}: {error}", done.display()))?;
    Ok(python)
}
