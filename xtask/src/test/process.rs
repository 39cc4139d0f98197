//! One step in a process of its own. It writes into a file, so that the lines of two steps do not mix.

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

/// With this flag and a name, `xtask test` runs exactly that step.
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
        // Then a Python that is aborted prints its stack, which names the test.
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

    /// The counts, once the step has ended. Ends a step that hangs, or that runs past `deadline`.
    pub(super) fn poll(&mut self, deadline: Option<Instant>) -> Result<Option<Tested>> {
        let name = self.step.name;
        // A process that has ended keeps its times until it is waited for.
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

/// A process and all its descendants. A group of its own would be simpler, but Ctrl-C would not reach it.
fn family_of(pid: u32) -> Vec<u32> {
    let all = fs::read_dir("/proc").into_iter().flatten().flatten();
    let all = all.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let children = all.filter(|other| parent_of(*other) == Some(pid));
    children.flat_map(family_of).chain([pid]).collect()
}

/// The processor time of the descendants of `pid` that have ended: `cutime` and `cstime` of proc_pid_stat(5).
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
    fn a_process_that_dies_without_counts_is_a_failure() -> Result<()> {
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
    fn a_step_that_runs_past_the_deadline_is_ended_and_fails() -> Result<()> {
        let tested = run("exec sleep 3600", "late", Duration::MAX, Some(Instant::now()))?;
        assert_eq!(tested, Tested { passed: 0, failed: 1 });
        Ok(())
    }

    #[test]
    fn a_step_that_hangs_is_ended_and_fails() -> Result<()> {
        let tested =
            run("sleep 3600; echo '7 passed, 0 failed'", "hangs", Duration::from_secs(1), None)?;
        assert_eq!(tested, Tested { passed: 0, failed: 1 });
        Ok(())
    }
}
