//! Starts, measures and stops server processes.

use anyhow::{Context, Result, anyhow, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    net::{Ipv4Addr, SocketAddr, TcpListener},
    ops::Range,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

/// The kernel's tick rate (`USER_HZ`), the same for every program on Linux.
const TICKS_PER_SECOND: f64 = 100.0;
/// Port range for servers. Avoids Linux's ephemeral range, where a port could be taken before the server binds it.
const PORTS: Range<u16> = 20_000..32_000;
/// How many ports to try when looking for free ones.
const PORT_TRIES_MAX: usize = 1_000;
/// Startup timeout for third-party servers.
const READY_TIMEOUT: Duration = Duration::from_secs(120);
/// How long a process may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(60);

/// A running server. Killed when it is dropped.
pub(crate) struct Process {
    child: Child,
    name: String,
    output: PathBuf,
}

impl Process {
    /// Starts `command`, redirecting its output to the file `output`.
    pub(crate) fn start(command: &mut Command, output: &Path) -> Result<Self> {
        let name = command.get_program().to_string_lossy().into_owned();
        let file = File::create(output).with_context(|| format!("making {}", output.display()))?;
        let child = command
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file)
            .spawn()
            .with_context(|| format!("starting {name}"))?;
        Ok(Self { child, name, output: output.to_owned() })
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Fails with the tail of the process's output if it has exited.
    pub(crate) fn check(&mut self) -> Result<()> {
        let Some(status) = self.child.try_wait()? else { return Ok(()) };
        let said = fs::read_to_string(&self.output).unwrap_or_default();
        let lines: Vec<&str> = said.lines().rev().take(10).collect();
        let last: Vec<&str> = lines.into_iter().rev().collect();
        bail!("{} ended: {status}\n{}", self.name, last.join("\n"))
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(crate) fn stop(mut self) -> Result<()> {
        let pid = i32::try_from(self.id()).ok().and_then(Pid::from_raw).context("process id")?;
        kill_process(pid, Signal::TERM).context("sending SIGTERM")?;
        let begun = Instant::now();
        while self.child.try_wait()?.is_none() {
            ensure!(begun.elapsed() < STOP_TIMEOUT, "{} does not stop", self.name);
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Waits for a successful exit. Returns peak memory as of the last poll.
    pub(crate) fn peak_bytes(mut self) -> Result<u64> {
        let mut peak = 0;
        while self.child.try_wait()?.is_none() {
            peak = self.memory_bytes("VmHWM:").unwrap_or(peak);
            std::thread::sleep(Duration::from_millis(5));
        }
        if !self.child.wait()?.success() {
            self.check()?;
        }
        Ok(peak)
    }

    /// Kills the process immediately.
    pub(crate) fn kill(mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Resident memory, in bytes.
    pub(crate) fn resident_bytes(&self) -> Result<u64> {
        self.memory_bytes("VmRSS:")
    }

    /// Reads the memory field `name` from `/proc/PID/status`.
    pub(crate) fn memory_bytes(&self, name: &str) -> Result<u64> {
        let path = format!("/proc/{}/status", self.id());
        let status = fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        let number = line.and_then(|line| line.trim().strip_suffix(" kB"));
        let number = number.with_context(|| format!("{name} in {path}"))?;
        Ok(number.trim().parse::<u64>()? * 1024)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may already have exited, and `drop` cannot report errors.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Retries `request` until the newly started `server` accepts it.
pub(crate) fn retry_until_ready<T>(
    server: &str,
    mut request: impl FnMut() -> Result<T>,
) -> Result<T> {
    let begun = Instant::now();
    loop {
        match request() {
            Err(_) if begun.elapsed() < READY_TIMEOUT => {
                std::thread::sleep(Duration::from_millis(100))
            }
            answer => return answer.with_context(|| format!("{server} does not get ready")),
        }
    }
}

/// Loopback addresses with currently free ports, for servers that need an explicit port.
pub(crate) fn free_addresses<const N: usize>() -> Result<[SocketAddr; N]> {
    // Keep the listeners open until the end, so that the ports are distinct.
    let mut listeners = Vec::with_capacity(N);
    for _ in 0..PORT_TRIES_MAX {
        if listeners.len() == N {
            break;
        }
        listeners.extend(TcpListener::bind((Ipv4Addr::LOCALHOST, rand::random_range(PORTS))));
    }
    let addresses: Vec<SocketAddr> =
        listeners.iter().map(TcpListener::local_addr).collect::<Result<_, _>>()?;
    addresses.try_into().map_err(|_| anyhow!("no {N} ports are free in {PORTS:?}"))
}

/// The CPU time of a process.
pub(crate) struct Cpu;

impl Cpu {
    pub(crate) fn own() -> Result<Duration> {
        one_cpu_of(std::process::id())
    }
}

/// The total user and system CPU time of the processes `ids`.
pub(crate) fn cpu_of(ids: &[u32]) -> Result<Duration> {
    ids.iter().map(|id| one_cpu_of(*id)).sum()
}

fn one_cpu_of(id: u32) -> Result<Duration> {
    let path = format!("/proc/{id}/stat");
    let stat = fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    // Skip the parenthesised command name, which may contain any character.
    let (_, fields) = stat.rsplit_once(')').context("fields of a process")?;
    let ticks = fields.split_whitespace().skip(11).take(2).map(str::parse::<u64>);
    let ticks: u64 = ticks.sum::<Result<_, _>>().context("ticks of a process")?;
    Ok(Duration::from_secs_f64(ticks as f64 / TICKS_PER_SECOND))
}

/// Context switch counts.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Switches {
    pub(crate) slept: u64,
    pub(crate) preempted: u64,
}

/// Per-thread context switch counts. The kernel does not report a total for a running process.
pub(crate) struct Threads(BTreeMap<PathBuf, Switches>);

impl Threads {
    pub(crate) fn of(ids: &[u32]) -> Result<Self> {
        let mut threads = BTreeMap::new();
        for id in ids {
            for thread in fs::read_dir(format!("/proc/{id}/task")).context("listing threads")? {
                let path = thread?.path().join("status");
                // The thread may have ended since it was listed.
                let Ok(status) = fs::read_to_string(&path) else { continue };
                let number = |name: &str| {
                    let line = status.lines().find_map(|line| line.strip_prefix(name));
                    let number = line.and_then(|number| number.trim().parse().ok());
                    number.with_context(|| format!("{name} in {}", path.display()))
                };
                let slept = number("voluntary_ctxt_switches:")?;
                let preempted = number("nonvoluntary_ctxt_switches:")?;
                threads.insert(path, Switches { slept, preempted });
            }
        }
        Ok(Self(threads))
    }

    /// Returns the context switches since `earlier`, excluding threads that have exited.
    pub(crate) fn since(&self, earlier: &Self) -> Switches {
        let mut sum = Switches::default();
        for (thread, now) in &self.0 {
            let before = earlier.0.get(thread).copied().unwrap_or_default();
            sum.slept += now.slept.saturating_sub(before.slept);
            sum.preempted += now.preempted.saturating_sub(before.preempted);
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exited_process_is_reported_with_its_name_and_output() {
        let dir = tempfile::tempdir().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", "echo first; echo last words; exit 3"]);
        let mut process = Process::start(&mut shell, &dir.path().join("output")).unwrap();
        process.child.wait().unwrap();
        let error = process.check().unwrap_err().to_string();
        assert!(error.contains("last words") && error.contains('3'), "{error}");
    }

    #[test]
    fn each_sleep_counts_as_a_context_switch() {
        let own = || Threads::of(&[std::process::id()]).unwrap();
        let before = own();
        (0..20).for_each(|_| std::thread::sleep(Duration::from_millis(1)));
        let Switches { slept, preempted } = own().since(&before);
        assert!(slept > 0 && slept + preempted >= 10, "{slept}, {preempted}");
        assert_eq!(before.since(&before).slept, 0);
    }

    #[test]
    fn reads_stats_of_the_current_process() {
        let mut sleep = Command::new("sleep");
        let dir = tempfile::tempdir().unwrap();
        let process = Process::start(sleep.arg("60"), &dir.path().join("output")).unwrap();
        assert!(process.resident_bytes().unwrap() > 0);
        assert!(Cpu::own().unwrap() < Duration::from_secs(3_600));
        process.stop().unwrap();
    }
}
