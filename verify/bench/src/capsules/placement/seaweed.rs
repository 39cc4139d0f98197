//! The same file in SeaweedFS with three copies on six volume servers, if `weed` and `curl` are installed.
//!
//! SeaweedFS codes only whole volumes that take no more writes, so it has no put that makes shards.

use super::Speeds;
use crate::{
    Bench,
    capsules::{data::Data, speed},
    node::output,
    process::{Process, free_addresses},
    say,
    table::{Limit, Row},
};
use anyhow::{Result, ensure};
use std::{
    fs,
    net::SocketAddr,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

const VOLUME_SERVERS: usize = 6;
/// Two further copies on other servers of the same rack.
const THREE_COPIES: &str = "002";
const START_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) fn run(bench: &mut Bench, data: &Data, own: Speeds) -> Result<()> {
    if ["weed", "curl"].iter().any(|program| Command::new(program).arg("-h").output().is_err()) {
        say("r: weed or curl is not installed, so the lines of SeaweedFS are left out");
        return Ok(());
    }
    say("r: SeaweedFS");
    let dir = tempfile::tempdir_in(bench.dir.path())?;
    let (_servers, filer) = start(dir.path())?;
    // Like Althing, the servers flush before they acknowledge.
    let address = format!("http://{filer}/file?fsync=true");
    let upload = || curl(&["--upload-file", &data.file.to_string_lossy(), &address]);
    // The first put also makes the volumes, so it does not count.
    let begun = Instant::now();
    while let Err(error) = upload() {
        ensure!(begun.elapsed() < START_TIMEOUT, "SeaweedFS takes no file: {error}");
        thread::sleep(Duration::from_millis(200));
    }
    let put = data.speed_of(upload)?;
    let get = data.speed_of(|| curl(&[&address]))?;
    for (verb, theirs, ours) in [("put", put, own.put), ("get", get, own.get)] {
        let row = Row::new('r', format!("SeaweedFS, 3 copies: {verb}"), speed(theirs));
        bench.table.add(row.limit(Limit::beside(
            format!("Althing's {}", speed(ours)),
            theirs,
            ours,
        )));
    }
    Ok(())
}

/// A master, the volume servers and a filer. Gives the address of the filer too.
fn start(dir: &Path) -> Result<(Vec<Process>, SocketAddr)> {
    let addresses = free_addresses::<{ 2 * (VOLUME_SERVERS + 2) }>()?;
    let master = format!("-master={}.{}", addresses[0], addresses[1].port());
    let copies = format!("-defaultReplication={THREE_COPIES}");
    let mut roles = vec![vec!["master", "-mdir=.", "-peers=none", "-telemetry=false", &copies]];
    roles.extend(vec![vec!["volume", "-dir=.", &master]; VOLUME_SERVERS]);
    roles.push(vec!["filer", "-defaultStoreDir=.", &master]);
    let mut servers = Vec::new();
    for (role, ports) in roles.iter().zip(addresses.chunks(2)) {
        let own = dir.join(ports[0].port().to_string());
        fs::create_dir(&own)?;
        let mut weed = Command::new("weed");
        weed.current_dir(&own).args(role).arg(format!("-ip={}", ports[0].ip()));
        weed.args([
            format!("-port={}", ports[0].port()),
            format!("-port.grpc={}", ports[1].port()),
        ]);
        servers.push(Process::start(&mut weed, &own.with_extension("output"))?);
    }
    Ok((servers, addresses[addresses.len() - 2]))
}

fn curl(args: &[&str]) -> Result<()> {
    let quietly = ["--silent", "--show-error", "--fail", "--noproxy", "*", "--output", "/dev/null"];
    output(Command::new("curl").args(quietly).args(args)).map(drop)
}
