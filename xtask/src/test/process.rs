//! Runs a step in a subprocess, logging to a file so that output from concurrent steps does not interleave.

use super::{
    not_run::MissingGuests,
    report,
    steps::{Step, Work},
};
use crate::{
    Result,
    checkout::{ALTHING_IS_BUILT, at, target_dir},
    command::{self, works},
    counts::{Runner, Tested},
    tools,
};
use std::{
    env,
    fs::{self, File},
    io,
    path::PathBuf,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

/// Flag that makes `xtask test` run only the named step.
pub(super) const FLAG: &str = "--step";
/// Tests that are silent for this long count as hung. nextest keeps printing, and kills such a test itself.
const SILENCE_MAX: Duration = Duration::from_secs(15 * 60);

pub(super) struct Running {
    pub(super) step: &'static Step,
    child: Child,
    log: PathBuf,
    begun: Instant,
    processor_time: Duration,
    log_bytes: u64,
    silent_since: Instant,
    silence_max: Duration,
}

impl Running {
    pub(super) fn start(
        step: &'static Step,
        is_althing_built: bool,
        missing: &MissingGuests,
    ) -> Result<Self> {
        let own = env::current_exe().map_err(|error| format!("xtask: {error}"))?;
        let mut xtask = Command::new(own);
        xtask.args(["test", FLAG, step.name]).env("PATH", tools::path());
        xtask.env(MissingGuests::VARIABLE, &missing.0);
        xtask.envs(is_althing_built.then_some((ALTHING_IS_BUILT, "1")));
        // Make Python print a stack trace when aborted, to identify the hung test.
        xtask.env("PYTHONFAULTHANDLER", "1");
        let logs = target_dir().join("test-logs");
        fs::create_dir_all(&logs).map_err(at(&logs))?;
        Self::spawn(step, &mut xtask, logs.join(step.slug() + ".log"))
    }

    fn spawn(step: &'static Step, command: &mut Command, log: PathBuf) -> Result<Self> {
        let file = File::create(&log).map_err(at(&log))?;
        command.stdin(Stdio::null()).stdout(file.try_clone().map_err(at(&log))?).stderr(file);
        let child = command.spawn().map_err(|error| command::unstarted(command, &error))?;
        let begun = Instant::now();
        Ok(Self {
            step,
            child,
            log,
            begun,
            processor_time: Duration::ZERO,
            log_bytes: 0,
            silent_since: begun,
            silence_max: SILENCE_MAX,
        })
    }

    pub(super) fn transcript(&self) -> Result<Transcript> {
        Ok(Transcript { step: self.step, log: File::open(&self.log).map_err(at(&self.log))? })
    }

    /// Returns the test counts if the step has finished. Kills it if it hangs or exceeds `deadline`.
    pub(super) fn poll(&mut self, deadline: Option<Instant>) -> Result<Option<Tested>> {
        let name = self.step.name;
        // Read the CPU time first, because it is unavailable once the process is reaped.
        self.processor_time = processor_time_of_children(self.child.id()).unwrap_or_default();
        let Some(status) = self.child.try_wait().map_err(|error| format!("{name}: {error}"))?
        else {
            return self.end_if_hung(deadline);
        };
        let output = fs::read(&self.log).map_err(at(&self.log))?;
        let output = String::from_utf8_lossy(&output);
        let counts = output.lines().last().and_then(|line| Runner::Xtask.counts(line));
        let counts = counts.unwrap_or_default();
        let failed = counts.failed.max((!status.success()).into());
        Ok(Some(Tested { failed, ..counts }))
    }

    fn end_if_hung(&mut self, deadline: Option<Instant>) -> Result<Option<Tested>> {
        let length = fs::metadata(&self.log).map_err(at(&self.log))?.len();
        if length != self.log_bytes || matches!(self.step.work, Work::Build(_)) {
            self.log_bytes = length;
            self.silent_since = Instant::now();
        }
        let reason = if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            "has run far beyond the time budget".to_owned()
        } else if self.silent_since.elapsed() >= self.silence_max {
            format!("has printed nothing for {}", report::shown(self.silence_max))
        } else {
            return Ok(None);
        };
        eprintln!("\n== {} {reason}, and is ended. These processes ran:", self.step.name);
        for pid in family_of(self.child.id()) {
            let line = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            eprintln!("  {}", line.replace('\0', " "));
            works(Command::new("sh").args(["-c", &format!("kill -s ABRT {pid}")]));
        }
        self.child.wait().map_err(|error| format!("{}: {error}", self.step.name))?;
        Ok(Some(Tested { passed: 0, failed: 1 }))
    }

    /// Adds the step to the report. A failure is printed immediately, because the step's output may be delayed.
    pub(super) fn report(&self, tested: Tested) {
        if tested.failed > 0 {
            eprintln!("\n== {}: FAILED; its output is in {}", self.step.name, self.log.display());
            let output = fs::read(&self.log).unwrap_or_default();
            report::failure(self.step.name, &String::from_utf8_lossy(&output));
        }
        report::step(self.step.name, tested, self.begun.elapsed(), self.processor_time);
    }
}

/// The part of a step's output that has not been shown yet.
pub(super) struct Transcript {
    pub(super) step: &'static Step,
    log: File,
}

impl Transcript {
    pub(super) fn show_more(&mut self) -> Result<()> {
        let shown = io::copy(&mut self.log, &mut io::stderr());
        shown.map(drop).map_err(|error| format!("the output of {}: {error}", self.step.name))
    }
}

/// Lists a process and its descendants. A separate process group would be simpler, but would not receive Ctrl-C.
fn family_of(pid: u32) -> Vec<u32> {
    let all = fs::read_dir("/proc").into_iter().flatten().flatten();
    let all = all.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let children = all.filter(|other| parent_of(*other) == Some(pid));
    children.flat_map(family_of).chain([pid]).collect()
}

/// Returns the CPU time of `pid`'s exited descendants: `cutime` plus `cstime` in proc_pid_stat(5).
fn processor_time_of_children(pid: u32) -> Option<Duration> {
    const TICK: Duration = Duration::from_millis(10);
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, after_name) = stat.rsplit_once(") ")?;
    after_name.split(' ').skip(13).take(2).map(|ticks| Some(TICK * ticks.parse().ok()?)).sum()
}

fn parent_of(pid: u32) -> Option<u32> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix("PPid:"))?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::thread;

    const STEP: Step = Step::new("a script", Work::Tests(|| Ok(Tested::default())));

    fn run(
        script: &str,
        log: &str,
        silence_max: Duration,
        deadline: Option<Instant>,
    ) -> Result<Tested> {
        let log = env::temp_dir().join(format!("{log}-{}.log", std::process::id()));
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).current_dir(env::temp_dir());
        let mut running =
            Running { silence_max, ..Running::spawn(&STEP, &mut shell, log.clone())? };
        loop {
            if let Some(tested) = running.poll(deadline)? {
                return fs::remove_file(&log).map(|()| tested).map_err(at(&log));
            }
            thread::sleep(Duration::from_millis(10));
        }
    }

    #[test]
    fn step_that_exits_without_a_summary_fails() -> Result<()> {
        for (script, passed, failed) in [
            ("echo '7 passed, 0 failed'", 7, 0),
            ("echo '5 passed, 2 failed'; exit 1", 5, 2),
            ("kill -9 $$", 0, 1),
        ] {
            assert_eq!(
                run(script, "dies", SILENCE_MAX, None)?,
                Tested { passed, failed },
                "{script}"
            );
        }
        Ok(())
    }

    #[test]
    fn step_is_killed_and_fails_after_the_deadline() -> Result<()> {
        let tested = run("exec sleep 3600", "late", Duration::MAX, Some(Instant::now()))?;
        assert_eq!(tested, Tested { passed: 0, failed: 1 });
        Ok(())
    }

    #[test]
    fn hung_step_is_killed_and_fails() -> Result<()> {
        let tested =
            run("sleep 3600; echo '7 passed, 0 failed'", "hangs", Duration::from_secs(1), None)?;
        assert_eq!(tested, Tested { passed: 0, failed: 1 });
        Ok(())
    }
}
