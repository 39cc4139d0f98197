//! Benchmarks SeaweedFS with three replicas on six volume servers, if `weed` and `curl` are installed.
//!
//! SeaweedFS erasure-codes only whole, read-only volumes, so it has no put that creates shards.

use crate::{
    Bench,
    capsules::{data::Data, speed},
    node::output,
    process::{free_addresses, retry_until_ready},
    say,
    seaweed::{self, Seaweed},
    table::Row,
};
use althing_client::{Endpoint, Token};
use anyhow::Result;
use std::process::Command;

pub(super) const FILE: &str = "/file";
const VOLUME_SERVERS: usize = 6;
/// SeaweedFS replication code for two extra copies on other servers in the same rack.
const THREE_COPIES: &str = "002";

/// A master, the volume servers and a filer.
pub(super) struct Filer {
    /// The filer's address as an `Endpoint`, so that both systems are read with the same client.
    pub(super) endpoint: Endpoint,
    _servers: Seaweed,
}

impl Filer {
    /// Starts the servers, uploads `data` to [`FILE`], and adds a results row for the upload.
    pub(super) fn with(bench: &mut Bench, data: &Data) -> Result<Option<Self>> {
        if !bench.has_peer("weed", seaweed::INSTALL) || !bench.has_peer("curl", "apt install curl")
        {
            return Ok(None);
        }
        say("w: SeaweedFS");
        let filer = Self::start(bench)?;
        // Like Althing, the servers flush before they acknowledge.
        let address = format!("{}{FILE}?fsync=true", filer.endpoint.url);
        // Warm up, because the first put also creates the volumes.
        retry_until_ready("SeaweedFS", || {
            curl(&["--request", "PUT", "--data-raw", "first", &address])
        })?;
        let put =
            data.speed_of(|| curl(&["--upload-file", &data.file.to_string_lossy(), &address]))?;
        bench.table.add(Row::new('r', "SeaweedFS, 3 copies: put", speed(put)));
        bench.table.note(
            "A large get passes through SeaweedFS's filer, as ours passes through a node. SeaweedFS does not encrypt.",
        );
        Ok(Some(filer))
    }

    fn start(bench: &Bench) -> Result<Self> {
        let addresses = free_addresses::<{ 2 * (VOLUME_SERVERS + 2) }>()?;
        let master = format!("-master={}.{}", addresses[0], addresses[1].port());
        let copies = format!("-defaultReplication={THREE_COPIES}");
        let mut roles = vec![vec!["master", "-mdir=.", "-peers=none", "-telemetry=false", &copies]];
        roles.extend(vec![vec!["volume", "-dir=.", &master]; VOLUME_SERVERS]);
        roles.push(vec!["filer", "-defaultStoreDir=.", "-localSocket=filer.sock", &master]);
        let mut servers = Seaweed::new(bench)?;
        for (role, ports) in roles.iter().zip(addresses.chunks(2)) {
            let http = ports[0].port();
            let grpc = ports[1].port();
            servers.start(
                Command::new("weed")
                    .args(role)
                    .args([format!("-port={http}"), format!("-port.grpc={grpc}")]),
            )?;
        }
        Seaweed::warm_up();
        let url = format!("http://{}", addresses[addresses.len() - 2]);
        Ok(Self { endpoint: Endpoint::new(&url, Token::new("")), _servers: servers })
    }
}

fn curl(args: &[&str]) -> Result<()> {
    let quietly = ["--silent", "--show-error", "--fail", "--noproxy", "*", "--output", "/dev/null"];
    output(Command::new("curl").args(quietly).args(args)).map(drop)
}
