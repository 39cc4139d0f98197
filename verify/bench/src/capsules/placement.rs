//! (r) Placement: copies and shards on six nodes, a repair, and the programs that deal with capsules.

mod programs;
mod repair;
mod seaweed;
mod six;

use super::{
    MIB,
    data::{Data, Kind},
    get, put, speed,
};
use crate::{
    Bench, say,
    table::{Limit, Row, thousands},
};
use anyhow::Result;
use six::Six;

/// The argument `scheme` of the shipped placement program, its name in the table, and the nodes that it may lose.
const SCHEMES: [(&str, &str, usize); 3] =
    [("3", "3 copies", 2), ("2+1", "2+1", 1), ("4+2", "4+2", 2)];
/// The part of a whole read's speed that a read without some nodes is to reach.
const DEGRADED_MIN: f64 = 0.5;

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    let data = Data::write(bench, Kind::Random, bench.count(1_024, 2))?;
    let mut six = Six::start(bench)?;
    let mut of_copies = None;
    for (scheme, name, spare) in SCHEMES {
        say(format_args!("r: {name}"));
        let path = six.prepare(bench, scheme)?;
        let own = whole(bench, &six, &data, (name, &path), of_copies)?;
        degraded(bench, &mut six, &data, (name, &path), spare, own.get)?;
        of_copies.get_or_insert(own);
    }
    repair::run(bench, &mut six)?;
    six.stop()?;
    if let Some(own) = of_copies {
        seaweed::run(bench, &data, own)?;
    }
    programs::run(bench, &data)
}

/// Bytes per second.
#[derive(Clone, Copy)]
struct Speeds {
    put: f64,
    get: f64,
}

fn whole(
    bench: &mut Bench,
    six: &Six,
    data: &Data,
    (name, path): (&str, &str),
    of_copies: Option<Speeds>,
) -> Result<Speeds> {
    let times = |bytes: u64| format!("{:.2} x", bytes as f64 / data.bytes as f64);
    let (disk, sent) = (six.disk_bytes()?, six.sent_bytes(bench)?);
    let put = put(six.founder(), data, path)?;
    six.settle(bench)?;
    let (disk, sent_by_put) = (six.disk_bytes()? - disk, six.sent_bytes(bench)? - sent);
    let limit = of_copies
        .filter(|_| name == "2+1")
        .map(|copies| Limit::at_least(format!("3 copies, {}", speed(copies.put)), put, copies.put));
    let row = Row::new('r', format!("{name}: put {} MiB", thousands(data.bytes / MIB)), speed(put));
    let goes = format!("on disks {}, between nodes {}", times(disk), times(sent_by_put));
    bench.table.add(row.goes(goes).limit(limit));

    let get = get(bench, six.founder(), path, data.bytes)?.speed;
    let goes = format!("between nodes {}", times(six.sent_bytes(bench)? - sent - sent_by_put));
    bench.table.add(Row::new('r', format!("{name}: get"), speed(get)).goes(goes));
    Ok(Speeds { put, get })
}

/// Reads while `spare` holders are dead. The first holders die, because they have the shards of data.
fn degraded(
    bench: &mut Bench,
    six: &mut Six,
    data: &Data,
    (name, path): (&str, &str),
    spare: usize,
    whole: f64,
) -> Result<()> {
    let dead = six.kill_holders(bench, path, spare)?;
    let sent = six.sent_bytes(bench)?;
    let got = get(bench, six.founder(), path, data.bytes)?.speed;
    let sent = (six.sent_bytes(bench)? - sent) as f64 / data.bytes as f64;
    let aim = DEGRADED_MIN * whole;
    let limit = Limit::at_least(format!("{DEGRADED_MIN} x whole, {}", speed(aim)), got, aim);
    let row = Row::new('r', format!("{name}: get without {spare} of its nodes"), speed(got));
    bench.table.add(row.goes(format!("between nodes {sent:.2} x")).limit(limit));
    dead.iter().try_for_each(|launch| six.revive(bench, launch))?;
    six.settle(bench)
}
