//! The transfers as a stored procedure of PostgreSQL, which pgbench calls in pipelines.

use super::{FUNDS, IN_FLIGHT, PAYEES};
use crate::{
    Bench,
    node::output,
    process::{Process, free_addresses, retry_until_ready},
    table::cores,
};
use anyhow::{Context, Result};
use std::{
    fs,
    os::unix::{fs::chown, process::CommandExt},
    path::Path,
    process::Command,
    time::Duration,
};
use tempfile::TempDir;

const SCHEMA: &str = include_str!("../../peers/transfers.sql");
const INSTALL: &str = "micromamba install -c conda-forge postgresql";
/// The first version with `\syncpipeline`.
const PGBENCH_VERSION_MIN: u32 = 17;
/// PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;

pub(super) struct Postgres {
    process: Process,
    url: String,
    dir: TempDir,
}

impl Postgres {
    /// Starts a server with an account for each of `clients`, if PostgreSQL is installed.
    pub(super) fn start(bench: &mut Bench, clients: usize) -> Result<Option<Self>> {
        // Debian's pgbench is in the PATH, but its server is not.
        if !bench.has_peer("postgres", INSTALL) {
            return Ok(None);
        }
        if pgbench_version().is_none_or(|version| version < PGBENCH_VERSION_MIN) {
            bench.note_missing(&format!("`pgbench` {PGBENCH_VERSION_MIN} or newer"), INSTALL);
            return Ok(None);
        }
        bench.table.note("PostgreSQL flushes each commit before it answers. It checks no token, and signs nothing.");
        // Other users cannot enter the bench's own folder.
        let beside = bench.dir.path().parent().context("the bench's folder has no parent")?;
        let dir = TempDir::with_prefix_in("postgres-", beside)?;
        let data = dir.path().join("data");
        if rustix::process::geteuid().is_root() {
            chown(dir.path(), Some(NOBODY), Some(NOBODY))?;
        }
        output(server("initdb", &data).args(["--auth=trust", "--username=postgres", "--no-sync"]))?;

        let [address] = free_addresses()?;
        let mut command = server("postgres", &data);
        command.args(["-h", "127.0.0.1", "-k", "", "-p", &address.port().to_string()]);
        let process = Process::start(&mut command, &dir.path().join("output"))?;
        let url = format!("postgres://postgres@{address}/postgres");
        let funding =
            format!("INSERT INTO accounts SELECT generate_series(-{clients}, -1), {FUNDS};");
        let mut setup = Command::new("psql");
        setup.args([&url, "--no-psqlrc", "--command", &format!("{SCHEMA}{funding}")]);
        retry_until_ready("PostgreSQL", || output(&mut setup))?;
        Ok(Some(Self { process, url, dir }))
    }

    /// The transfers a second of `clients`.
    pub(super) fn rate(&self, clients: usize, measured: Duration) -> Result<f64> {
        // Each sync ends a transaction, without waiting for its answer.
        let transfer =
            format!("\\set payee random(0, {})\nCALL transfer(:payer, :payee, 1);\n", PAYEES - 1);
        let transfers = vec![transfer; IN_FLIGHT].join("\\syncpipeline\n");
        let script = self.dir.path().join("transfers.pgbench");
        let text =
            format!("\\set payer -1 - :client_id\n\\startpipeline\n{transfers}\\endpipeline\n");
        fs::write(&script, text)?;

        let mut pgbench = Command::new("pgbench");
        pgbench.args([&self.url, "--no-vacuum", "--protocol=prepared", "--file"]).arg(script);
        pgbench.args([format!("--client={clients}"), format!("--jobs={}", cores())]);
        pgbench.arg(format!("--time={}", measured.as_secs().max(1)));
        let report = String::from_utf8(output(&mut pgbench)?)?;
        let pipelines = report
            .lines()
            .find_map(|line| line.strip_prefix("tps = ")?.split(' ').next()?.parse::<f64>().ok());
        Ok(pipelines.with_context(|| format!("no rate in: {report}"))? * IN_FLIGHT as f64)
    }

    pub(super) fn stop(self) -> Result<()> {
        self.process.stop()
    }
}

/// The major version in a line such as `pgbench (PostgreSQL) 18.6`.
fn pgbench_version() -> Option<u32> {
    let line = String::from_utf8(output(Command::new("pgbench").arg("--version")).ok()?).ok()?;
    line.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse().ok())
}

fn server(program: &str, data: &Path) -> Command {
    let mut command = Command::new(program);
    command.arg("-D").arg(data);
    if rustix::process::geteuid().is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
    command
}
