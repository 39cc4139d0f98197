//! (z) Programs: a durable counter over HTTP on one node, compared with workerd and Restate. Also measures how much the
//! callers of a slow program affect a lone key writer.

pub(crate) mod apps;
mod caller;
mod ours;
mod peers;

use crate::{
    Bench,
    aims::{self, Bound, Comparison, Rounds, Target},
    capsules::{start, stop},
    load::{self, Sample, Window},
    node::Node,
    say,
    tokens::http::{Api, Putter},
    writes::people,
};
use anyhow::Result;
use caller::Side;
use ours::Program;
use peers::Peers;
use std::{ops::Range, time::Duration};

/// Throughput goals for one program, as multiples of the faster baseline's rate.
struct Aims {
    program: Program,
    one_client: f64,
    many_clients: f64,
}

const AIMS: [Aims; 4] = [
    Aims { program: Program::Rust, one_client: 2.0, many_clients: 20.0 },
    Aims { program: Program::Actor, one_client: 1.5, many_clients: 8.0 },
    Aims { program: Program::JavaScript, one_client: 1.5, many_clients: 5.0 },
    Aims { program: Program::Python, one_client: 1.5, many_clients: 4.0 },
];
const ROUNDS: usize = 9;
/// Fraction of its throughput that a single key writer should keep during concurrent program calls.
const LONE_WRITER: Target = Target::Aim(Bound::AtLeast(0.3));
/// Warm-up period for the JavaScript JIT in workerd and Restate.
const WARM_UP: Window = Window { warm_up: Duration::ZERO, measured: Duration::from_secs(5) };

/// A benchmark program deployed on the node.
struct Deployed {
    aims: Aims,
    side: Side,
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("z: programs");
    let many = bench.clients[1];
    let node = start(bench, "programs", &[])?;
    let token = node.token_of_role("callers", "operator")?;
    let mut ours = Vec::new();
    for aims in AIMS {
        // A smoke run skips this compilation, since the section `contracts` runs these guests too.
        if bench.is_glimpse() && aims.program.has_interpreter() {
            continue;
        }
        let side = bench.runtime.block_on(aims.program.deploy(bench, &node, &token, many))?;
        ours.push(Deployed { aims, side });
    }
    let peers = Peers::start(bench)?;
    if !bench.is_glimpse() {
        for side in ours.iter().map(|it| &it.side).chain(&peers.sides) {
            measure(bench, side, many, WARM_UP)?;
        }
    }
    for clients in [1, many] {
        beside_peers(bench, &ours, &peers, clients)?;
    }
    drop(peers);
    let python = ours.iter().find(|it| it.aims.program == Program::Python);
    lone_writer(bench, &node, &python.unwrap_or(&ours[0]).side, many)?;
    stop(node)
}

/// Returns more rounds than usual, because each covers seven systems and a shared machine's speed may drift meanwhile.
fn all_rounds(bench: &Bench) -> Range<usize> {
    0..if bench.is_glimpse() { 1 } else { ROUNDS }
}

fn measure(bench: &Bench, side: &Side, clients: usize, window: Window) -> Result<Sample> {
    bench.flush_disk()?;
    let callers = bench.runtime.block_on(side.callers(clients))?;
    bench.runtime.block_on(load::run(callers, window, &side.processes))
}

/// Compares our programs with the baselines at one client count.
fn beside_peers(bench: &mut Bench, ours: &[Deployed], peers: &Peers, clients: usize) -> Result<()> {
    let sides: Vec<_> = ours.iter().map(|it| &it.side).chain(&peers.sides).collect();
    let mut rounds: Vec<_> = sides.iter().map(|side| Rounds::new(side.name)).collect();
    for _ in all_rounds(bench) {
        for (side, rounds) in sides.iter().zip(&mut rounds) {
            rounds.push(measure(bench, side, clients, aims::window(bench))?);
        }
    }
    let work = format!("a counter, {}", people(clients));
    bench.table.extend(rounds.iter().filter_map(|side| side.row('z', &work)));

    let (our_rounds, their_rounds) = rounds.split_at(ours.len());
    let none = Rounds::new("workerd or Restate");
    let faster = peers::faster(their_rounds).unwrap_or(&none);
    for (Deployed { aims, side }, rounds) in ours.iter().zip(our_rounds) {
        let least = if clients == 1 { aims.one_client } else { aims.many_clients };
        let work = format!("{}, {}", side.name, people(clients));
        let aim = Target::Aim(Bound::AtLeast(least));
        bench.table.compare(Comparison::new(work, rounds.rates(), faster.rates(), aim));
    }
    Ok(())
}

/// Measures a single key writer with its own token, first alone and then while `clients` call `busy`.
fn lone_writer(bench: &mut Bench, node: &Node, busy: &Side, clients: usize) -> Result<()> {
    let token = node.token_of_role("lone-writer", "writer")?;
    let writer = || {
        let api = Api::Althing { token: token.clone() };
        load::connect([Putter::connect(0, &node.endpoint().url, api)])
    };
    let window = aims::window(bench);
    let mut alone = Rounds::new("alone");
    let mut beside = Rounds::new("beside the callers");
    let mut calls = Rounds::new("the callers meanwhile");
    for _ in all_rounds(bench) {
        bench.flush_disk()?;
        bench.runtime.block_on(async {
            alone.push(load::run(writer().await?, window, &busy.processes).await?);
            // Connect the writer and callers first, so that their measurement windows align. Node CPU time is shared
            // between them, so it is not reported.
            let writer = writer().await?;
            let callers = busy.callers(clients).await?;
            let (written, called) =
                tokio::try_join!(load::run(writer, window, &[]), load::run(callers, window, &[]))?;
            beside.push(written);
            calls.push(called);
            anyhow::Ok(())
        })?;
    }
    // Report the callers too, to reveal whether the writer starves them.
    let rows = [&alone, &beside, &calls].map(|side| side.row('z', "a lone writer of keys"));
    bench.table.extend(rows.into_iter().flatten());
    let work = format!("a lone writer of keys beside {clients} callers of {}", busy.name);
    bench.table.compare(Comparison::new(work, beside.rates(), alone.rates(), LONE_WRITER));
    Ok(())
}
