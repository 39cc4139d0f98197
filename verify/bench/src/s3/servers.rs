//! The three S3 servers, each with one copy, on loopback, and configured to flush before acknowledging.

use super::client::{BUCKET, Login, REGION, Server};
use crate::{
    Bench, capsules,
    http::Connection,
    node::{Node, output, text},
    process::{Process, free_addresses, retry_until_ready},
    seaweed::{self, Seaweed},
    table::cores,
};
use anyhow::{Context, Result};
use data_encoding::HEXLOWER;
use std::{fs, net::SocketAddr, process::Command};
use tempfile::{TempDir, TempPath};

/// An access key in the format that Garage requires.
const ACCESS_KEY: &str = "GK000000000000000000000001";

pub(crate) fn althing(bench: &Bench) -> Result<(Node, Server)> {
    let [address] = free_addresses()?;
    let node = capsules::start(bench, "s3", &[format!("s3.listen={address}")])?;
    let made =
        output(node.command().args(["token", "new", "s3", "--s3", "--role", "writer", "--json"]))?;
    let keys = (text(&made, "access_key")?, text(&made, "secret_key")?);
    let server = ready(bench, "Althing", node.process.id(), address, keys)?;
    Ok((node, server))
}

/// The running baseline servers, killed on drop.
#[derive(Default)]
pub(super) struct Peers {
    pub(super) servers: Vec<Server>,
    seaweed: Option<Seaweed>,
    /// Sockets to clean up. SeaweedFS always creates them in `/tmp`.
    sockets: Vec<TempPath>,
    garage: Option<(Process, TempDir)>,
}

impl Peers {
    pub(super) fn start(bench: &mut Bench) -> Result<Self> {
        let mut peers = Self::default();
        if bench.has_peer("weed", seaweed::INSTALL) {
            peers.start_seaweed(bench)?;
            bench.table.note(
                "SeaweedFS gives less over S3. Its buckets have the rule `fsync`, but release 4.18 flushes neither the bytes nor the name of an object. It does not encrypt.",
            );
        }
        if bench.has_peer("garage", "micromamba install -c conda-forge garage") {
            peers.start_garage(bench)?;
            bench.table.note(
                "Garage runs on LMDB, with `data_fsync` and `metadata_fsync`, and without compression. It gives less: it does not flush the last page of a commit, and does not encrypt.",
            );
        }
        Ok(peers)
    }

    fn start_seaweed(&mut self, bench: &Bench) -> Result<()> {
        let addresses = free_addresses::<8>()?;
        let secret = secret();
        let mut weed = Command::new("weed");
        weed.args([
            "server",
            "-dir=.",
            "-master.peers=none",
            "-master.telemetry=false",
            "-volume.max=64",
        ])
        .args([
            "-s3",
            "-s3.port.iceberg=0",
            "-s3.localSocket=s3.sock",
            "-filer.localSocket=filer.sock",
        ])
        .env("AWS_ACCESS_KEY_ID", ACCESS_KEY)
        .env("AWS_SECRET_ACCESS_KEY", &secret)
        // Create several volumes, because each one serialises its writes.
        .env("WEED_MASTER_VOLUME_GROWTH_COPY_1", cores().min(16).to_string());
        for (role, ports) in ["s3", "filer", "master", "volume"].iter().zip(addresses.chunks(2)) {
            weed.arg(format!("-{role}.port={}", ports[0].port()));
            weed.arg(format!("-{role}.port.grpc={}", ports[1].port()));
            let socket = format!("/tmp/seaweedfs-{role}-grpc-{}.sock", ports[1].port());
            self.sockets.push(TempPath::try_from_path(socket)?);
        }
        let process = self.seaweed.insert(Seaweed::new(bench)?).start(&mut weed)?;
        Seaweed::warm_up();
        let filer = addresses[2].to_string();
        let rules = r#"{"locations":[{"locationPrefix":"/buckets/","fsync":true}]}"#;
        let head = format!(
            "PUT /etc/seaweedfs/filer.conf HTTP/1.1\r\nhost: {filer}\r\ncontent-length: {}\r\n\r\n",
            rules.len()
        );
        retry_until_ready("SeaweedFS", || {
            bench.runtime.block_on(async {
                Connection::open(&filer).await?.ask(&head, rules.as_bytes()).await.map(drop)
            })
        })?;
        self.servers.push(ready(
            bench,
            "SeaweedFS",
            process,
            addresses[0],
            (ACCESS_KEY.to_owned(), secret),
        )?);
        Ok(())
    }

    fn start_garage(&mut self, bench: &Bench) -> Result<()> {
        let ([s3, rpc], dir) = (free_addresses()?, tempfile::tempdir_in(bench.dir.path())?);
        let (secret, rpc_secret) = (secret(), secret());
        let settings = format!(
            r#"
            metadata_dir = "metadata"
            data_dir = "data"
            db_engine = "lmdb"
            replication_factor = 1
            metadata_fsync = true
            data_fsync = true
            compression_level = "none"
            rpc_bind_addr = "{rpc}"
            rpc_public_addr = "{rpc}"
            rpc_secret = "{rpc_secret}"
            s3_api = {{ s3_region = "{REGION}", api_bind_addr = "{s3}" }}
            "#
        );
        fs::write(dir.path().join("garage.toml"), settings)?;
        let garage = |args: &[&str]| {
            let mut garage = Command::new("garage");
            garage
                .current_dir(dir.path())
                .env("RUST_LOG", "error")
                .args(["-c", "garage.toml"])
                .args(args);
            garage
        };
        let process = Process::start(&mut garage(&["server"]), &dir.path().join("output"))?;
        retry_until_ready("Garage", || output(&mut garage(&["status"])))?;
        let node = String::from_utf8(output(&mut garage(&["node", "id", "--quiet"]))?)?;
        let (node, _) = node.split_once('@').context("the id of Garage's node")?;
        output(&mut garage(&["layout", "assign", "--zone", "here", "--capacity", "100G", node]))?;
        output(&mut garage(&["layout", "apply", "--version", "1"]))?;
        output(&mut garage(&["key", "import", "--yes", ACCESS_KEY, &secret]))?;
        output(&mut garage(&["key", "allow", "--create-bucket", ACCESS_KEY]))?;
        self.servers.push(ready(
            bench,
            "Garage",
            process.id(),
            s3,
            (ACCESS_KEY.to_owned(), secret),
        )?);
        self.garage = Some((process, dir));
        Ok(())
    }
}

fn secret() -> String {
    HEXLOWER.encode(&rand::random::<[u8; 32]>())
}

/// Waits until the server has created the bucket and accepted a first object.
fn ready(
    bench: &Bench,
    name: &'static str,
    process: u32,
    address: SocketAddr,
    (access_key, secret_key): (String, String),
) -> Result<Server> {
    let login = Login::S3 { access_key, secret_key };
    let server = Server { name, process, host: address.to_string(), login };
    retry_until_ready(name, || bench.runtime.block_on(server.put(BUCKET, &[])))?;
    let first = format!("{BUCKET}/first");
    retry_until_ready(name, || bench.runtime.block_on(server.put(&first, &[0; 4 << 10])))?;
    Ok(server)
}
