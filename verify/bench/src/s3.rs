//! (v) Small objects over S3: one node compared with SeaweedFS and Garage, using the same client.

pub(crate) mod client;
pub(crate) mod servers;

use crate::{
    Bench,
    aims::{self, Bound, Comparison, Rounds, Target},
    capsules::stop,
    load::{self, Client as _, Sample},
    node::Node,
    say,
    table::time,
    tokens::{self, Protocol},
    writes::people,
};
use anyhow::Result;
use client::{Getter, Putter, Server};
use futures::future::try_join_all;
use servers::Peers;

const CLIENTS: usize = 16;
pub(crate) const SMALL_BYTES: usize = 4 << 10;
const LARGE_BYTES: usize = 256 << 10;
/// Number of objects that each client cycles through.
const OBJECTS: u64 = 16;
/// Target for small gets, as a multiple of the faster baseline's rate.
const SMALL_GETS: Target = Target::Aim(Bound::AtLeast(2.0));
const LARGE_GETS: Target = Target::Guard(Bound::AtLeast(1.0));
/// Target for small puts, as a fraction of our key put rate.
const SMALL_PUTS: Target = Target::Aim(Bound::AtLeast(0.5));

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("v: S3");
    let (node, ours) = servers::althing(bench)?;
    let peers = Peers::start(bench)?;
    let servers: Vec<_> = [&ours].into_iter().chain(&peers.servers).collect();
    // Measure gets first, because puts leave the servers with background work.
    gets(bench, &servers, SMALL_BYTES, SMALL_GETS)?;
    gets(bench, &servers, LARGE_BYTES, LARGE_GETS)?;
    small_puts(bench, &servers, &node)?;
    let mut sides = sides(&servers);
    for _ in aims::rounds(bench) {
        round_of_puts(bench, &servers, &mut sides, LARGE_BYTES)?;
    }
    add_rows(bench, "puts", LARGE_BYTES, &sides);
    stop(node)
}

pub(crate) fn clients(bench: &Bench) -> usize {
    if bench.is_glimpse() { 2 } else { CLIENTS }
}

/// Creates an empty result set per server, with ours first.
pub(crate) fn sides(servers: &[&Server]) -> Vec<Rounds> {
    servers.iter().map(|server| Rounds::new(server.name)).collect()
}

/// Adds a results row per server, and returns the workload's name.
fn add_rows(bench: &mut Bench, verb: &str, bytes: usize, sides: &[Rounds]) -> String {
    let work = format!("S3 {verb} of {} KiB, {}", bytes >> 10, people(clients(bench)));
    bench.table.extend(sides.iter().filter_map(|side| side.row('v', &work)));
    work
}

pub(crate) fn rounds_of_gets(
    bench: &Bench,
    servers: &[&Server],
    bytes: usize,
) -> Result<Vec<Rounds>> {
    let objects = if bench.is_glimpse() { 1 } else { OBJECTS };
    let mut folders = Vec::new();
    for server in servers {
        let fill = async |_| {
            let mut putter = Putter::connect(server, bytes).await?;
            for _ in 0..objects {
                putter.next().await?;
            }
            anyhow::Ok(putter.folder)
        };
        folders.push(bench.runtime.block_on(try_join_all((0..clients(bench)).map(fill)))?);
    }
    bench.flush_disk()?;
    let mut sides = sides(servers);
    for _ in aims::rounds(bench) {
        for ((server, folders), side) in servers.iter().zip(&folders).zip(&mut sides) {
            let getters =
                folders.iter().map(|folder| Getter::connect(server, *folder, objects, bytes));
            side.push(measure(bench, server, getters)?);
        }
    }
    Ok(sides)
}

fn gets(bench: &mut Bench, servers: &[&Server], bytes: usize, target: Target) -> Result<()> {
    let sides = rounds_of_gets(bench, servers, bytes)?;
    let work = add_rows(bench, "gets", bytes, &sides);
    let mut peers = Vec::new();
    for peer in &sides[1..] {
        match peer.middle().filter(|sample| sample.is_stall()) {
            None => peers.push(peer),
            Some(stall) => bench.table.note(format!(
                "{work}: the figure of {} is a stall, and does not count. A tenth of its answers or more took {} beside idle processors, as under Nagle's algorithm.",
                peer.name,
                time(stall.quantile(0.9))
            )),
        }
    }
    let none = Rounds::new("SeaweedFS or Garage");
    let theirs = Rounds::fastest(peers).unwrap_or(&none).rates();
    bench.table.compare(Comparison::new(work, sides[0].rates(), theirs, target));
    Ok(())
}

/// Compares small S3 puts with key puts. Key puts use HTTP and one shared token, to match S3's single access key.
fn small_puts(bench: &mut Bench, servers: &[&Server], node: &Node) -> Result<()> {
    let mut sides = sides(servers);
    let mut keys = Rounds::new("our puts of keys");
    let token = [node.token_of_role("keys", "writer")?];
    let window = aims::window(bench);
    for _ in aims::rounds(bench) {
        let load = tokens::load_node(node, Protocol::Http, clients(bench), &token, window);
        keys.push(bench.runtime.block_on(load)?);
        round_of_puts(bench, servers, &mut sides, SMALL_BYTES)?;
    }
    let work = add_rows(bench, "puts", SMALL_BYTES, &sides);
    bench.table.extend(keys.row('v', "beside them, over HTTP with one token"));
    bench.table.compare(Comparison::new(work, sides[0].rates(), keys.rates(), SMALL_PUTS));
    Ok(())
}

pub(crate) fn round_of_puts(
    bench: &Bench,
    servers: &[&Server],
    sides: &mut [Rounds],
    bytes: usize,
) -> Result<()> {
    for (server, side) in servers.iter().zip(sides) {
        let putters = (0..clients(bench)).map(|_| Putter::connect(server, bytes));
        side.push(measure(bench, server, putters)?);
        bench.flush_disk()?;
    }
    Ok(())
}

fn measure<C: load::Client>(
    bench: &Bench,
    server: &Server,
    connecting: impl Iterator<Item = impl Future<Output = Result<C>>>,
) -> Result<Sample> {
    bench.runtime.block_on(async {
        load::run(try_join_all(connecting).await?, aims::window(bench), &[server.process]).await
    })
}
