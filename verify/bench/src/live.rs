//! (V) Live queries: how soon a thousand tabs of an application are updated, and what they cost while they wait.

use crate::{
    Bench,
    http::Connection,
    load::histogram,
    node::{Node, output, text},
    programs::apps::sign_in,
    say,
    table::{Limit, Row, rate, thousands, time},
};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use std::{
    fs, path,
    process::Command,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    time::sleep,
};

const TABS: u64 = 1_000;
const UPDATES: u64 = 50;
/// Longer than a query rests between its runs.
const UPDATE_PAUSE: Duration = Duration::from_millis(100);
const CALL_ROUNDS: u32 = 3;
const MANY_TO_ONE_MAX: f64 = 10.0;
const CALLS_SHARE_MIN: f64 = 0.9;
const TAB_KIBIBYTES_MAX: f64 = 32.0;

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("V: live queries");
    let rows = bench.runtime.block_on(measure(bench))?;
    bench.table.extend(rows);
    Ok(())
}

async fn measure(bench: &Bench) -> Result<Vec<Row>> {
    // One app gets a quarter of the connections.
    let settings = [format!("http.connections_max={}", 5 * TABS)];
    let node = Node::start(&bench.althing, &bench.place("live"), &settings).await?;
    let mut screen = Screen::deploy(bench, &node).await?;
    let (count, updates) = (bench.count(TABS, 10), bench.count(UPDATES, 3));
    let one = screen.update_time(&mut screen.tabs(1).await?, updates).await?;

    let before = node.process.memory_bytes("RssAnon:")?;
    let mut tabs = screen.tabs(count).await?;
    let many = screen.update_time(&mut tabs, updates).await?;
    let grown = node.process.memory_bytes("RssAnon:")?.saturating_sub(before);
    let kibibytes = grown as f64 / 1024.0 / count as f64;
    drop(tabs);

    let (mut alone, mut beside) = (0.0, 0.0);
    let window = bench.time(Duration::from_secs(5));
    for _ in 0..CALL_ROUNDS {
        alone += screen.call_rate(window).await? / f64::from(CALL_ROUNDS);
        let _idle = screen.tabs(count).await?;
        beside += screen.call_rate(window).await? / f64::from(CALL_ROUNDS);
    }
    node.process.stop()?;

    let (tabs, many_to_one) = (thousands(count), many.as_secs_f64() / one.as_secs_f64());
    Ok(vec![
        Row::new('V', format!("from a call's answer to the update of {tabs} tabs"), time(many))
            .goes(format!("one tab {}", time(one)))
            .limit(Limit::at_most("10 times one", many_to_one, MANY_TO_ONE_MAX)),
        Row::new('V', format!("calls beside {tabs} idle tabs"), rate(beside))
            .goes(format!("alone {}", rate(alone)))
            .limit(Limit::at_least("0.9 of alone", beside / alone, CALLS_SHARE_MIN)),
        Row::new('V', "memory for each waiting tab", format!("{kibibytes:.1} KiB"))
            .limit(Limit::at_most("32 KiB", kibibytes, TAB_KIBIBYTES_MAX)),
    ])
}

/// A browser that is signed in to the application.
struct Screen {
    address: String,
    /// The header lines that each request needs.
    headers: String,
    calls: Connection,
}

struct Tab(BufReader<TcpStream>);

impl Screen {
    async fn deploy(bench: &Bench, node: &Node) -> Result<Self> {
        let dir = bench.place("live-project");
        let tools = path::absolute(bench.guests.with_file_name("tools"))?;
        output(
            Command::new(&bench.althing)
                .args(["new", "app", "live", "--lang", "js", "--dir"])
                .arg(&dir),
        )?;
        fs::write(dir.join("contract/app.js"), include_str!("../contracts/live.js"))?;
        fs::remove_file(dir.join("screen/screen.js"))?;
        let deploy = ["deploy", "--grant", "all", "--yes"];
        output(node.command().env("ALTHING_TOOLS", tools).args(deploy).arg(dir))?;
        let opened = output(node.command().args(["app", "open", "live", "--json"]))?;
        let address = node.endpoint().url.trim_start_matches("http://").to_owned();
        let headers = sign_in(&address, &text(&opened, "url")?)?;
        Ok(Self { calls: Connection::open(&address).await?, address, headers })
    }

    fn head(&self, route: &str, body: &str) -> String {
        let (headers, length) = (&self.headers, body.len());
        format!("POST /.althing/{route} HTTP/1.1\r\n{headers}content-length: {length}\r\n\r\n")
    }

    async fn increment(&mut self, name: &str) -> Result<()> {
        let body = format!(r#"{{"method": "increment", "args": {{"name": "{name}"}}}}"#);
        self.calls.ask(&self.head("call", &body), body.as_bytes()).await.map(drop)
    }

    async fn tabs(&self, count: u64) -> Result<Vec<Tab>> {
        let body = r#"[{"method": "count", "args": {}}]"#;
        let mut tabs = Vec::new();
        for _ in 0..count {
            let mut stream = TcpStream::connect(&self.address).await?;
            stream.write_all((self.head("live", body) + body).as_bytes()).await?;
            let mut tab = Tab(BufReader::new(stream));
            tab.next_answer().await?;
            tabs.push(tab);
        }
        Ok(tabs)
    }

    /// The median time from a call's answer until the last of `tabs` has its own.
    async fn update_time(&mut self, tabs: &mut [Tab], updates: u64) -> Result<Duration> {
        let mut times = histogram()?;
        for _ in 0..updates {
            sleep(UPDATE_PAUSE).await;
            self.increment("followed").await?;
            let answered = Instant::now();
            try_join_all(tabs.iter_mut().map(Tab::next_answer)).await?;
            times.saturating_record(answered.elapsed().as_nanos() as u64);
        }
        Ok(Duration::from_nanos(times.value_at_quantile(0.5)))
    }

    /// One client's calls a second. They make the followed query run again, but do not change its answer.
    async fn call_rate(&mut self, window: Duration) -> Result<f64> {
        let (begun, mut calls) = (Instant::now(), 0_u32);
        while begun.elapsed() < window {
            self.increment("other").await?;
            calls += 1;
        }
        Ok(f64::from(calls) / begun.elapsed().as_secs_f64())
    }
}

impl Tab {
    async fn next_answer(&mut self) -> Result<()> {
        let mut line = String::new();
        while !line.contains("\"output\"") {
            line.clear();
            ensure!(self.0.read_line(&mut line).await? > 0, "a tab's stream has ended");
            ensure!(!line.contains("\"error\""), "a tab is refused: {line}");
        }
        Ok(())
    }
}
