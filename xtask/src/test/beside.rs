//! Steps that run in a second process, beside other steps.

use crate::{
    Result,
    checkout::{ALTHING_IS_BUILT, target_dir},
    command,
    counts::{Runner, Tested},
};
use std::{
    env,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    process::{Child, Command},
};

/// With this flag, `xtask test` runs exactly the named steps, and adds to the report of the first process.
pub(super) const FLAG: &str = "--beside";

/// The share of the processor that the second process gets.
#[derive(Clone, Copy)]
pub(super) enum Priority {
    Equal,
    /// Only for steps without a deadline.
    Lowest,
}

/// The process writes into a file, so that the lines of two steps do not mix.
pub(super) struct Beside {
    process: Child,
    log: PathBuf,
}

impl Beside {
    pub(super) fn start(steps: &[&str], priority: Priority) -> Result<Self> {
        let log = target_dir().join("beside.log");
        eprintln!("\n== in a second process, into {}: {}", log.display(), steps.join("; "));
        let own = env::current_exe().map_err(|error| format!("xtask: {error}"))?;
        let niceness = match priority {
            Priority::Equal => "0",
            Priority::Lowest => "19",
        };
        let mut xtask = Command::new("nice");
        xtask.args(["-n", niceness]).arg(own).args(["test", FLAG]).args(steps);
        Self::spawn(xtask.env(ALTHING_IS_BUILT, "1"), log)
    }

    fn spawn(command: &mut Command, log: PathBuf) -> Result<Self> {
        let file = File::create(&log).map_err(failed(&log))?;
        command.stdout(file.try_clone().map_err(failed(&log))?).stderr(file);
        let process = command.spawn().map_err(|error| command::unstarted(command, &error))?;
        Ok(Self { process, log })
    }

    /// Waits for the process, shows its output, and gives its counts.
    pub(super) fn finish(mut self) -> Result<Tested> {
        eprintln!("\n== the second process");
        let status = self.process.wait().map_err(|error| format!("the second process: {error}"))?;
        let output = fs::read(&self.log).map_err(failed(&self.log))?;
        let output = String::from_utf8_lossy(&output);
        eprint!("{output}");
        let counts = output.lines().rev().find_map(|line| Runner::Xtask.counts(line));
        let counts = counts.unwrap_or_default();
        Ok(Tested { failed: counts.failed.max((!status.success()).into()), ..counts })
    }
}

fn failed(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_that_dies_without_counts_is_a_failure() -> Result<()> {
        let log = env::temp_dir().join(format!("beside-{}.log", std::process::id()));
        for (script, passed, failed) in [
            ("echo '7 passed, 0 failed'", 7, 0),
            ("echo '5 passed, 2 failed'; exit 1", 5, 2),
            ("kill -9 $$", 0, 1),
        ] {
            let beside = Beside::spawn(Command::new("sh").args(["-c", script]), log.clone())?;
            assert_eq!(beside.finish()?, Tested { passed, failed }, "{script}");
        }
        fs::remove_file(&log).map_err(failed(&log))
    }
}
