//! (W) WebDAV: puts and gets beside our own S3, a listing beside rclone, and memory during a large put.

use crate::{
    Bench,
    aims::{self, Bound, Comparison, Figures, Target},
    capsules::{self, MIB, speed},
    load::Client as _,
    node::{Node, output, text},
    process::{Process, free_addresses, retry_until_ready},
    s3::{
        self, SMALL_BYTES,
        client::{Getter, Login, Putter, Server, Session, basic},
    },
    say,
    table::{mebibytes, thousands},
    writes::people,
};
use anyhow::{Context, Result, bail, ensure};
use futures::future::try_join_all;
use std::{
    fs,
    io::{self, BufReader, Read, Write},
    net::TcpStream,
    process::Command,
    time::{Duration, Instant},
};

const BESIDE_S3: Target = Target::Aim(Bound::AtLeast(0.9));
const NO_MORE: Target = Target::Aim(Bound::AtMost(1.0));
const LARGE_MIB: u64 = 64;
const LISTED_FILES: u64 = 10_000;
const STREAMED_MIB: u64 = 5 << 10;
const GROWTH_BYTES_MAX: u64 = 50 * MIB;
const IN_FLIGHT: usize = 32;
const STALL_MAX: Duration = Duration::from_secs(300);
const RCLONE: &str = "rclone serve webdav";
/// Named, so that both servers report the same properties.
const PROPERTIES: &str = "<propfind xmlns='DAV:'><prop><resourcetype/><getcontentlength/>\
    <getlastmodified/><getetag/></prop></propfind>";

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("W: WebDAV");
    let (node, peer) = s3::servers::althing(bench)?;
    let peer = Server { name: "our S3", ..peer };
    let ours = sign_in(&node)?;
    small_files(bench, &[&ours, &peer])?;
    large_files(bench, &ours, &peer)?;
    listing(bench, &ours)?;
    capsules::stop(node)?;
    growth(bench)
}

fn sign_in(node: &Node) -> Result<Server> {
    let made = output(node.command().args(["password", "new", "bench", "--json"]))?;
    Ok(Server {
        name: "WebDAV",
        process: node.process.id(),
        host: node.endpoint().url.trim_start_matches("http://").to_owned(),
        login: Login::WebDav { user: text(&made, "user")?, password: text(&made, "password")? },
    })
}

fn small_files(bench: &mut Bench, servers: &[&Server]) -> Result<()> {
    let gets = s3::rounds_of_gets(bench, servers, SMALL_BYTES)?;
    let mut puts = s3::sides(servers);
    for _ in aims::rounds(bench) {
        s3::round_of_puts(bench, servers, &mut puts, SMALL_BYTES)?;
    }
    for (verb, sides) in [("puts", puts), ("gets", gets)] {
        let load = format!("{verb} of {} KiB, {}", SMALL_BYTES >> 10, people(s3::clients(bench)));
        bench.table.extend(sides.iter().filter_map(|side| side.row('W', &load)));
        let work = format!("WebDAV {load}");
        bench.table.compare(Comparison::new(work, sides[0].rates(), sides[1].rates(), BESIDE_S3));
    }
    Ok(())
}

/// One server's bytes per second in each round.
#[derive(Default)]
struct Speeds {
    put: Vec<f64>,
    get: Vec<f64>,
}

impl Speeds {
    fn add_round(&mut self, bench: &Bench, server: &Server, bytes: usize) -> Result<()> {
        bench.flush_disk()?;
        bench.runtime.block_on(async {
            let mut putter = Putter::connect(server, bytes).await?;
            self.put.push(bytes as f64 / putter.next().await?.took.as_secs_f64());
            let mut getter = Getter::connect(server, putter.folder, 1, bytes).await?;
            // The first get allocates the client's buffer.
            getter.next().await?;
            self.get.push(bytes as f64 / getter.next().await?.took.as_secs_f64());
            anyhow::Ok(())
        })
    }
}

fn large_files(bench: &mut Bench, ours: &Server, peer: &Server) -> Result<()> {
    let bytes = bench.count(LARGE_MIB, 2) * MIB;
    let mut by_dav = Speeds::default();
    let mut by_s3 = Speeds::default();
    for _ in aims::rounds(bench) {
        by_dav.add_round(bench, ours, bytes as usize)?;
        by_s3.add_round(bench, peer, bytes as usize)?;
    }
    for (verb, by_dav, by_s3) in [("put", by_dav.put, by_s3.put), ("get", by_dav.get, by_s3.get)] {
        bench.table.compare(Comparison::new(
            format!("WebDAV {verb} of {} MiB", bytes / MIB),
            Figures::new(ours.name, by_dav, speed),
            Figures::new(peer.name, by_s3, speed),
            BESIDE_S3,
        ));
    }
    Ok(())
}

fn listing(bench: &mut Bench, ours: &Server) -> Result<()> {
    let files = bench.count(LISTED_FILES, 20);
    say(format_args!("W: a folder of {} files", thousands(files)));
    exchange(ours, "MKCOL /dav/many", 0, io::empty())?;
    let share = |first| add_files(ours, (first as u64..files).step_by(IN_FLIGHT));
    bench.runtime.block_on(try_join_all((0..IN_FLIGHT).map(share)))?;
    let has_rclone = bench.has_peer("rclone", "apt-get install rclone");
    let rclone = has_rclone.then(|| start_rclone(bench, files)).transpose()?;
    bench.flush_disk()?;
    // Warms our caches, as waiting for rclone has warmed its own.
    list(ours, files)?;
    let mut our_times = Vec::new();
    let mut peer_times = Vec::new();
    for _ in aims::rounds(bench) {
        our_times.push(list(ours, files)?.as_secs_f64());
        if let Some((_, peer)) = &rclone {
            peer_times.push(list(peer, files)?.as_secs_f64());
        }
    }
    bench.table.compare(Comparison::new(
        format!("WebDAV listing of {} files", thousands(files)),
        Figures::new(ours.name, our_times, aims::seconds),
        Figures::new(RCLONE, peer_times, aims::seconds),
        NO_MORE,
    ));
    Ok(())
}

async fn add_files(server: &Server, numbers: impl Iterator<Item = u64>) -> Result<()> {
    let mut session = Session::open(server).await?;
    for number in numbers {
        session.ask("PUT", &format!("/many/{number}.bin"), &number.to_le_bytes()).await?;
    }
    Ok(())
}

fn start_rclone(bench: &Bench, files: u64) -> Result<(Process, Server)> {
    let root = bench.place("rclone-webdav");
    fs::create_dir_all(root.join("many"))?;
    for number in 0..files {
        fs::write(root.join(format!("many/{number}.bin")), number.to_le_bytes())?;
    }
    let [address] = free_addresses()?;
    let host = address.to_string();
    let password = rand::random::<u128>().to_string();
    let mut rclone = Command::new("rclone");
    rclone.args(["serve", "webdav", "--config=", "--baseurl=/dav", "--addr", &host]).arg(&root);
    rclone.env("RCLONE_USER", "bench").env("RCLONE_PASS", &password);
    let process = Process::start(&mut rclone, &root.join("output"))?;
    let login = Login::WebDav { user: "bench".to_owned(), password };
    let server = Server { name: RCLONE, process: process.id(), host, login };
    retry_until_ready(RCLONE, || list(&server, files))?;
    Ok((process, server))
}

fn list(server: &Server, files: u64) -> Result<Duration> {
    let begun = Instant::now();
    let answer =
        exchange(server, "PROPFIND /dav/many/", PROPERTIES.len() as u64, PROPERTIES.as_bytes())?;
    let took = begun.elapsed();
    let listed = answer.matches(".bin<").count() as u64;
    ensure!(listed == files, "{} lists {listed} of {files} files", server.name);
    Ok(took)
}

/// Uses a fresh node, because memory that earlier work has freed would hide the growth.
fn growth(bench: &mut Bench) -> Result<()> {
    let bytes = bench.count(STREAMED_MIB, 2) * MIB;
    let work = format!("growth during a WebDAV put of {} MiB", thousands(bytes / MIB));
    say(format_args!("W: {work}"));
    let node = capsules::start(bench, "webdav-memory", &[])?;
    let server = sign_in(&node)?;
    bench.runtime.block_on(server.put("/first", &[0; SMALL_BYTES]))?;
    fs::write(format!("/proc/{}/clear_refs", server.process), "5")
        .context("resetting the node's peak memory")?;
    let before = node.process.resident_bytes()?;
    exchange(&server, "PUT /dav/large", bytes, blake3::Hasher::new().finalize_xof())?;
    let grown = node.process.memory_bytes("VmHWM:")?.saturating_sub(before);
    let figure =
        |name: &str, bytes: u64| Figures::new(name, vec![bytes as f64], |it| mebibytes(it as u64));
    let allowed = figure("allowed", GROWTH_BYTES_MAX);
    bench.table.compare(Comparison::new(work, figure(server.name, grown), allowed, NO_MORE));
    capsules::stop(node)
}

/// Streams `length` bytes of `body`, and returns the whole response. HTTP/1.0 keeps that free of chunks.
fn exchange(server: &Server, line: &str, length: u64, body: impl Read) -> Result<String> {
    let Server { name, host, login, .. } = server;
    let Login::WebDav { user, password } = login else { bail!("{name} does not speak WebDAV") };
    let head = format!(
        "{line} HTTP/1.0\r\nhost: {host}\r\n{}depth: 1\r\ncontent-length: {length}\r\n\r\n",
        basic(user, password)
    );
    let mut stream = TcpStream::connect(host)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(STALL_MAX))?;
    stream.set_write_timeout(Some(STALL_MAX))?;
    stream.write_all(head.as_bytes())?;
    io::copy(&mut BufReader::with_capacity(256 << 10, body.take(length)), &mut stream)
        .with_context(|| format!("sending {line}"))?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let is_success = answer.split(' ').nth(1).is_some_and(|status| status.starts_with('2'));
    ensure!(is_success, "{name} refuses {line}: {answer:.999}");
    Ok(answer)
}
