//! (A) Apps: axum components, called by a signed-in visitor. A greeting is compared with `wasmtime serve`, and a durable
//! counter with workerd.

use super::{
    WARM_UP, all_rounds,
    caller::{Request, Side},
    measure,
    peers::{Peers, WORKERD},
};
use crate::{
    Bench,
    aims::{self, Bound, Comparison, Rounds, Target},
    capsules::{start, stop},
    http::Connection,
    load::{self, Done, Sample, Window},
    node::{Node, output, text},
    process::{Process, free_addresses, retry_until_ready},
    say,
    writes::people,
};
use anyhow::{Context, Result, ensure};
use std::{
    io::{Write as _, read_to_string},
    net::TcpStream,
    path::PathBuf,
    process::Command,
    time::Instant,
};

const OURS: &str = "Althing";
const WASMTIME: &str = "wasmtime serve";
const INSTALL_WASMTIME: &str = "cargo install --locked wasmtime-cli --version ^48";
const GREETING: &[u8] = b"<h1>Hello from axum</h1>";

/// A workload, with its aims as multiples of the peer's rate.
struct Work {
    name: &'static str,
    peer: &'static str,
    one_client: f64,
    many_clients: f64,
}

const GREET: Work =
    Work { name: "an app's fresh instance", peer: WASMTIME, one_client: 1.0, many_clients: 1.0 };
const COUNT: Work =
    Work { name: "an app's durable counter", peer: WORKERD, one_client: 1.0, many_clients: 3.0 };

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("A: apps");
    let node = start(bench, "apps", &[])?;
    greet(bench, &node)?;
    count(bench, &node)?;
    stop(node)
}

fn greet(bench: &mut Bench, node: &Node) -> Result<()> {
    let mut sites = vec![install(bench, node, "hello")?];
    let peer = bench.has_peer("wasmtime", INSTALL_WASMTIME).then(|| start_wasmtime(bench));
    let (_server, site) = peer.transpose()?.unzip();
    sites.extend(site);
    compare(bench, &GREET, &sites, |bench, site, clients, window| {
        let greeted = bench.runtime.block_on(site.clients(clients))?;
        bench.runtime.block_on(load::run(greeted, window, &[site.process]))
    })
}

fn count(bench: &mut Bench, node: &Node) -> Result<()> {
    let Site { address, headers, process } = install(bench, node, "axum")?;
    let mut sides = vec![Side {
        name: OURS,
        host: address,
        processes: vec![process],
        increment: Box::new(move |counter| Request::empty(&format!("/count/{counter}"), &headers)),
        value_at: "",
    }];
    let mut peers = Peers::workerd_alone(bench)?;
    sides.append(&mut peers.sides);
    compare(bench, &COUNT, &sides, measure)
}

/// Measures `sides` in turns: ours, and then the peer if it is installed.
fn compare<S>(
    bench: &mut Bench,
    work: &Work,
    sides: &[S],
    measure: fn(&Bench, &S, usize, Window) -> Result<Sample>,
) -> Result<()> {
    let many = bench.clients[1];
    if !bench.is_glimpse() {
        for side in sides {
            measure(bench, side, many, WARM_UP)?;
        }
    }
    for (clients, least) in [(1, work.one_client), (many, work.many_clients)] {
        let mut rounds = [OURS, work.peer].map(Rounds::new);
        for _ in all_rounds(bench) {
            for (side, rounds) in sides.iter().zip(&mut rounds) {
                rounds.push(measure(bench, side, clients, aims::window(bench))?);
            }
        }
        let line = format!("{}, {}", work.name, people(clients));
        bench.table.extend(rounds.iter().filter_map(|side| side.row('A', &line)));
        let [ours, theirs] = rounds.map(|side| side.rates());
        bench.table.compare(Comparison::new(
            line,
            ours,
            theirs,
            Target::Aim(Bound::AtLeast(least)),
        ));
    }
    Ok(())
}

/// A component that a server runs.
struct Site {
    address: String,
    /// The header lines that each request needs.
    headers: String,
    process: u32,
}

fn component(bench: &Bench, app: &str) -> Result<PathBuf> {
    let file = bench.guests.with_file_name("foreign").join(app).with_extension("wasm");
    ensure!(file.exists(), "{} is missing; run `cargo xtask guests foreign/{app}`", file.display());
    Ok(file)
}

/// Installs `app`, and signs a new member of the household in to it.
fn install(bench: &Bench, node: &Node, app: &str) -> Result<Site> {
    let token = bench.place(&format!("{app}.token"));
    let new_token = ["token", "new", app, "--role", "household", "--out"];
    output(node.command().args(new_token).arg(&token))?;
    let install = ["extension", "install", "--visitors", "role:household"];
    output(node.command().args(install).arg(component(bench, app)?))?;
    let opened =
        output(node.command().args(["app", "open", app, "--json", "--token-file"]).arg(token))?;
    let address = node.endpoint().url.trim_start_matches("http://").to_owned();
    let headers = sign_in(&address, &text(&opened, "url")?)?;
    Ok(Site { address, headers, process: node.process.id() })
}

/// Opens the sign-in `url`, and returns the header lines with which a browser would continue.
pub(crate) fn sign_in(address: &str, url: &str) -> Result<String> {
    let parts = url.trim_start_matches("http://").split_once('/');
    let (host, target) = parts.context("a sign-in address without a path")?;
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(format!("GET /{target} HTTP/1.0\r\nhost: {host}\r\n\r\n").as_bytes())?;
    let answer = read_to_string(stream)?;
    let cookie =
        answer.lines().find_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    let cookie = cookie.with_context(|| format!("signing in set no cookie: {answer}"))?;
    Ok(format!("host: {host}\r\norigin: http://{host}\r\ncookie: {cookie}\r\n"))
}

fn start_wasmtime(bench: &mut Bench) -> Result<(Process, Site)> {
    let version = output(Command::new("wasmtime").arg("--version"))?;
    bench.table.note(format!(
        "{} serves the same component, with instance reuse off. It checks no visitor, and limits no processor time.",
        String::from_utf8_lossy(&version).trim()
    ));
    let [address] = free_addresses()?.map(|address| address.to_string());
    let mut serve = Command::new("wasmtime");
    serve.args(["serve", "-Scli", "--max-instance-reuse-count", "1", "--addr", &address]);
    serve.arg(component(bench, "hello")?).env("XDG_CACHE_HOME", bench.place("wasmtime"));
    let mut server = Process::start(&mut serve, &bench.place("wasmtime.output"))?;
    let site = Site { headers: format!("host: {address}\r\n"), address, process: server.id() };
    retry_until_ready(WASMTIME, || match server.check() {
        Ok(()) => bench.runtime.block_on(site.clients(1)).map(|_| Ok(())),
        ended => Ok(ended),
    })??;
    Ok((server, site))
}

impl Site {
    async fn clients(&self, count: usize) -> Result<Vec<GreetingClient>> {
        load::connect((0..count).map(|_| GreetingClient::connect(self))).await
    }
}

struct GreetingClient {
    connection: Connection,
    head: String,
}

impl GreetingClient {
    async fn connect(site: &Site) -> Result<Self> {
        let connection = Connection::open(&site.address).await?;
        Ok(Self { connection, head: format!("GET / HTTP/1.1\r\n{}\r\n", site.headers) })
    }
}

impl load::Client for GreetingClient {
    async fn next(&mut self) -> Result<Done> {
        let begun = Instant::now();
        let answer = self.connection.ask(&self.head, &[]).await?;
        ensure!(answer == GREETING, "not the greeting: {}", String::from_utf8_lossy(answer));
        Ok(Done { count: 1, took: begun.elapsed() })
    }
}
