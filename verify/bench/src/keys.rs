//! Individually signed puts, compared with etcd: (u) to the leader of three nodes, and (h) to one node.

use crate::{
    Bench,
    aims::{self, Bound::AtLeast, Comparison, Rounds, Target},
    capsules::{start, stop},
    cluster::members::{Cluster, MEMBERS},
    etcd::{self, Etcd},
    say,
    writes::{Load, Pool, people, put},
};
use anyhow::{Result, ensure};

/// Parameters for the one-node or three-node benchmark.
struct Section {
    letter: char,
    nodes: &'static str,
    /// Keys under which our results and etcd's are saved for later sections.
    loads: [Load; 2],
}

/// The aim for each client count, as a multiple of etcd's rate.
const TIMES_ETCD: Target = Target::Aim(AtLeast(1.0));

const THREE: Section =
    Section { letter: 'u', nodes: "three nodes", loads: [Load::ClusterPuts, Load::ClusterEtcd] };

const ONE: Section = Section { letter: 'h', nodes: "one node", loads: [Load::Puts, Load::Etcd] };

/// (u) Benchmarks signed puts to three nodes.
pub(crate) fn three(bench: &mut Bench) -> Result<()> {
    say("u: signed puts to three nodes");
    let cluster = bench.runtime.block_on(Cluster::start(bench, "keys-3", &[]))?;
    let leader = bench.runtime.block_on(cluster.leader())?;
    let pool = bench.runtime.block_on(Pool::connect(bench, leader, put, cluster.processes()))?;
    let etcd = Etcd::start::<MEMBERS>(bench, "etcd-3")?;
    compare(bench, THREE, pool, etcd)?;
    let leads_still = bench.runtime.block_on(cluster.leader())?.process.id() == leader.process.id();
    ensure!(leads_still, "the leadership moved while it was measured");
    cluster.stop()
}

/// (h) Benchmarks signed puts to one node.
pub(crate) fn one(bench: &mut Bench) -> Result<()> {
    say("h: signed puts to one node");
    let node = start(bench, "keys-1", &[])?;
    let pool = bench.runtime.block_on(Pool::connect(bench, &node, put, vec![node.process.id()]))?;
    let etcd = Etcd::start::<1>(bench, "etcd-1")?;
    compare(bench, ONE, pool, etcd)?;
    stop(node)
}

fn compare(bench: &mut Bench, section: Section, pool: Pool, etcd: Option<Etcd>) -> Result<()> {
    let Section { letter, nodes, loads } = section;
    let window = aims::window(bench);
    for clients in bench.clients {
        let mut ours = Rounds::new("Althing");
        let mut theirs = Rounds::new(etcd.as_ref().map_or("etcd", |etcd| etcd.name.as_str()));
        for _ in aims::rounds(bench) {
            ours.push(bench.runtime.block_on(pool.single(clients, window))?);
            if let Some(etcd) = &etcd {
                let leader = bench.runtime.block_on(etcd.leader())?;
                theirs.push(bench.runtime.block_on(etcd.load(leader, clients, window))?);
            }
        }
        let work = format!("{nodes}, puts with a signature each, {}", people(clients));
        for (load, rounds) in loads.into_iter().zip([&ours, &theirs]) {
            bench.table.extend(rounds.row(letter, &work));
            bench.loads.extend(rounds.middle().map(|sample| ((load, clients), sample.clone())));
        }
        let lone = ours.middle().filter(|_| clients == 1);
        bench.table.extend(lone.map(|ours| etcd::switches(letter, ours, theirs.middle())));
        bench.table.compare(Comparison::new(work, ours.rates(), theirs.rates(), TIMES_ETCD));
    }
    Ok(())
}
