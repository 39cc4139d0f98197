//! Connections that watch a prefix. They have their own thread, so that reading does not delay the writers.

use super::writers::age;
use crate::{load::histogram, node::Node};
use anyhow::{Context, Result, bail, ensure};
use hdrhistogram::Histogram;
use std::time::Duration;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    runtime::{Builder, Runtime},
    sync::watch,
    task::JoinSet,
};

/// All writes go under this prefix.
pub(super) const PREFIX: &str = "/bench/watch/";
/// Nothing is written under this prefix.
pub(super) const QUIET: &str = "/bench/quiet/";
/// The read buffer size.
const READ_BYTES: usize = 64 << 10;
/// How long to wait for all watchers to receive the last write.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A set of connected watchers.
pub(super) struct Watchers {
    runtime: Runtime,
    tasks: JoinSet<Result<Histogram<u64>>>,
    /// The total number of writes, set once the writers finish.
    written: watch::Sender<Option<u64>>,
}

/// The watchers' notification latencies.
pub(super) struct WatchLatencies(Histogram<u64>);

impl WatchLatencies {
    /// The time from sending a write until a watcher receives it.
    pub(super) fn lag(&self, quantile: f64) -> Duration {
        Duration::from_nanos(self.0.value_at_quantile(quantile))
    }
}

impl Watchers {
    /// Connects `count` watchers, which receive every later write under `prefix`.
    pub(super) fn start(node: &Node, count: u64, prefix: &str) -> Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.context("starting a thread")?;
        let (written, known) = watch::channel(None);
        let mut tasks = JoinSet::new();
        for _ in 0..count {
            let stream = runtime.block_on(connect(node, prefix)).context("connecting a watcher")?;
            tasks.spawn_on(listen(stream, known.clone()), runtime.handle());
        }
        Ok(Self { runtime, tasks, written })
    }

    /// Waits until each watcher has received all `written` writes.
    pub(super) fn stop(mut self, written: u64) -> Result<WatchLatencies> {
        self.written.send_replace(Some(written));
        let all = async {
            let mut lags = histogram()?;
            while let Some(ended) = self.tasks.join_next().await {
                lags.add(ended.context("a watcher")??).context("adding lags")?;
            }
            Ok(WatchLatencies(lags))
        };
        let heard = self.runtime.block_on(async { tokio::time::timeout(TIMEOUT, all).await });
        heard.context("watchers do not hear of all writes")?
    }
}

/// Opens a watch and waits for the response, so that no later write is missed.
async fn connect(node: &Node, prefix: &str) -> Result<TcpStream> {
    let endpoint = node.endpoint();
    let address = endpoint.url.strip_prefix("http://").context("a node without http://")?;
    let mut stream = TcpStream::connect(address).await?;
    let token = endpoint.token.expose();
    let request = format!(
        "GET /v1/watch?prefix={prefix} HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer {token}\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).await?;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await?);
    }
    ensure!(head.starts_with(b"HTTP/1.1 200"), "{}", String::from_utf8_lossy(&head));
    Ok(stream)
}

/// Reads until all writes have arrived. Records the latency of the oldest write in each read.
async fn listen(
    mut stream: impl AsyncRead + Unpin,
    mut written: watch::Receiver<Option<u64>>,
) -> Result<Histogram<u64>> {
    let mut lags = histogram()?;
    let mut heard = 0;
    let mut buffer = vec![0; READ_BYTES];
    loop {
        let read = tokio::select! {
            read = stream.read(&mut buffer) => read?,
            _ = written.wait_for(|written| written.is_some_and(|all| heard >= all)) => break,
        };
        let text = &buffer[..read];
        // Count events by their opening braces, since each is one JSON object.
        heard += text.iter().filter(|byte| **byte == b'{').count() as u64;
        match first_value(text) {
            Some(sent) => lags.saturating_record(age(sent).as_nanos() as u64),
            None if read == 0 => bail!("a watcher was cut off after {heard} writes"),
            None => {}
        }
    }
    ensure!(Some(heard) == *written.borrow(), "a watcher heard of {heard} writes, too many");
    Ok(lags)
}

/// Extracts the first complete value from a chunk of the event stream.
fn first_value(text: &[u8]) -> Option<u64> {
    const BEFORE: &[u8] = b"\"value\":\"";
    let begin = text.windows(BEFORE.len()).position(|part| part == BEFORE)? + BEFORE.len();
    let end = begin + text[begin..].iter().position(|byte| *byte == b'"')?;
    std::str::from_utf8(&text[begin..end]).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_first_complete_value_in_a_read() {
        let event = |value| format!("id: 1.0\ndata: {{\"key\":\"/a\",\"value\":\"{value}\"}}\n\n");
        let both = event(12) + &event(34);
        assert_eq!(first_value(both.as_bytes()), Some(12));
        assert_eq!(first_value(&both.as_bytes()[33..]), Some(34), "the first is cut");
        assert_eq!(first_value(b"\"value\":\"12"), None);
    }

    #[tokio::test]
    async fn a_disconnected_watcher_is_an_error() {
        let (_sender, written) = watch::channel(None);
        let error = listen(&b"data: {}"[..], written).await.unwrap_err();
        assert!(error.to_string().contains("after 1 writes"), "{error}");
    }
}
