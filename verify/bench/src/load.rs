//! Closed-loop clients: each sends its next request when the previous one completes.

use crate::{
    process::{Cpu, Switches, Threads, cpu_of},
    table::cores,
};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use hdrhistogram::Histogram;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// Linux's ACK delay. A server that uses Nagle's algorithm holds back the end of its response for this long.
const DELAYED_ACK: Duration = Duration::from_millis(40);

/// A client that sends requests repeatedly.
pub(crate) trait Client: Send + 'static {
    /// Sends the next request and waits for its response.
    fn next(&mut self) -> impl Future<Output = Result<Done>> + Send;
}

/// A completed request.
pub(crate) struct Done {
    /// The number of writes in the request.
    pub(crate) count: u64,
    /// The request's latency.
    pub(crate) took: Duration,
}

/// The period in which responses are counted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    pub(crate) warm_up: Duration,
    pub(crate) measured: Duration,
}

/// The results of one workload run.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    /// Number of acknowledged writes.
    pub(crate) count: u64,
    pub(crate) wall: Duration,
    /// Request latencies, in nanoseconds.
    latency: Histogram<u64>,
    /// The number of server processes.
    pub(crate) servers: usize,
    /// CPU time, summed over all servers.
    pub(crate) cpu_server: Duration,
    pub(crate) cpu_clients: Duration,
    /// Context switches, summed over all servers.
    pub(crate) switches: Switches,
}

impl Sample {
    pub(crate) fn per_second(&self) -> f64 {
        self.count as f64 / self.wall.as_secs_f64()
    }

    pub(crate) fn quantile(&self, quantile: f64) -> Duration {
        Duration::from_nanos(self.latency.value_at_quantile(quantile))
    }

    /// CPU time per write, in the servers and in the clients.
    pub(crate) fn cpu(&self) -> String {
        let each = |cpu: Duration| cpu.as_secs_f64() * 1e6 / self.count.max(1) as f64;
        let server = each(self.cpu_server);
        let clients = each(self.cpu_clients);
        let servers = if self.servers == 1 { "server" } else { "servers" };
        format!("cpu {server:.0} us {servers}, {clients:.0} us clients")
    }

    /// Whether a tenth of the requests took as long as a delayed ACK while the CPUs were idle. This indicates a stall
    /// only if the load does not wait for the disk.
    pub(crate) fn is_stall(&self) -> bool {
        let busy = (self.cpu_server + self.cpu_clients).div_duration_f64(self.wall);
        self.quantile(0.9) >= DELAYED_ACK && busy < 0.5 * cores() as f64
    }

    /// Writes per second of server CPU time.
    pub(crate) fn per_core(&self) -> f64 {
        // The kernel counts in hundredths of a second, so a short load may appear to cost nothing.
        self.count as f64 / self.cpu_server.as_secs_f64().max(0.01)
    }
}

/// A histogram in nanoseconds, with three significant digits, up to ten minutes.
pub(crate) fn histogram() -> Result<Histogram<u64>> {
    Histogram::new_with_max(600_000_000_000, 3).context("making a histogram")
}

/// Times each of `rounds`, after an extra 10% for warm-up.
pub(crate) fn timed(rounds: u64, mut round: impl FnMut() -> Result<()>) -> Result<Histogram<u64>> {
    let mut times = histogram()?;
    for at in 0..rounds + rounds / 10 {
        let begun = Instant::now();
        round()?;
        if at >= rounds / 10 {
            times.saturating_record(begun.elapsed().as_nanos() as u64);
        }
    }
    Ok(times)
}

/// Connects the clients and sends one request each. A token's first request opens a session, so it must precede the
/// window.
pub(crate) async fn connect<C: Client>(
    connecting: impl IntoIterator<Item = impl Future<Output = Result<C>>>,
) -> Result<Vec<C>> {
    let mut clients = Vec::new();
    for client in connecting {
        clients.push(client.await?);
    }
    try_join_all(clients.iter_mut().map(C::next)).await?;
    Ok(clients)
}

/// Runs `clients` concurrently, measuring the processes in `servers`. Stops at the first error.
pub(crate) async fn run<C: Client>(
    clients: Vec<C>,
    window: Window,
    servers: &[u32],
) -> Result<Sample> {
    let begin = Instant::now() + window.warm_up;
    let end = begin + window.measured;
    let mut tasks = JoinSet::new();
    for client in clients {
        tasks.spawn(one(client, begin, end));
    }
    let usage = async {
        tokio::time::sleep_until(begin.into()).await;
        let before = (cpu_of(servers)?, Cpu::own()?, Threads::of(servers)?);
        tokio::time::sleep_until(end.into()).await;
        let after = (cpu_of(servers)?, Cpu::own()?, Threads::of(servers)?);
        anyhow::Ok((after.0 - before.0, after.1 - before.1, after.2.since(&before.2)))
    };
    let answers = async {
        let mut count = 0;
        let mut latency = histogram()?;
        while let Some(ended) = tasks.join_next().await {
            let (done, took) = ended.context("a client")??;
            count += done;
            latency.add(took).context("adding latencies")?;
        }
        anyhow::Ok((count, latency))
    };
    let ((cpu_server, cpu_clients, switches), (count, latency)) = tokio::try_join!(usage, answers)?;
    ensure!(count > 0, "no request was answered in {:?}", window.measured);
    let servers = servers.len();
    Ok(Sample { count, wall: window.measured, latency, servers, cpu_server, cpu_clients, switches })
}

/// Runs one client. Counts the responses that arrive within the window, whenever they were requested. The first counts
/// even if it is late, or a smoke run on a slow machine would have none.
async fn one<C: Client>(
    mut client: C,
    begin: Instant,
    end: Instant,
) -> Result<(u64, Histogram<u64>)> {
    let mut count = 0;
    let mut latency = histogram()?;
    loop {
        let done = client.next().await?;
        let now = Instant::now();
        let is_over = now >= end;
        if now >= begin && (!is_over || count == 0) {
            count += done.count;
            latency.saturating_record(u64::try_from(done.took.as_nanos()).unwrap_or(u64::MAX));
        }
        if is_over {
            return Ok((count, latency));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Fake(Duration);

    impl Client for Fake {
        async fn next(&mut self) -> Result<Done> {
            tokio::time::sleep(self.0).await;
            Ok(Done { count: 2, took: self.0 })
        }
    }

    struct Broken;

    impl Client for Broken {
        async fn next(&mut self) -> Result<Done> {
            anyhow::bail!("no")
        }
    }

    const WINDOW: Window =
        Window { warm_up: Duration::from_millis(20), measured: Duration::from_millis(100) };

    #[tokio::test]
    async fn counts_responses_within_the_window() {
        let clients = vec![Fake(Duration::from_millis(5)), Fake(Duration::from_millis(5))];
        let sample = run(clients, WINDOW, &[std::process::id()]).await.unwrap();
        // Two clients, two writes each, at most every 5 ms.
        assert!(sample.count >= 4 && sample.count <= 80, "{}", sample.count);
        assert_eq!(sample.quantile(0.5).as_millis(), 5);
    }

    #[tokio::test]
    async fn first_response_counts_even_after_the_window() {
        let slow = vec![Fake(WINDOW.warm_up + WINDOW.measured + Duration::from_millis(30))];
        assert_eq!(run(slow, WINDOW, &[std::process::id()]).await.unwrap().count, 2);
    }

    #[tokio::test]
    async fn slow_responses_are_a_stall_only_if_cpus_are_idle() {
        let slow = run(vec![Fake(Duration::from_millis(44))], WINDOW, &[]).await.unwrap();
        let idle = Sample { cpu_clients: Duration::ZERO, ..slow };
        assert!(idle.is_stall());
        assert!(!Sample { cpu_server: idle.wall * cores() as u32, ..idle }.is_stall());
        let quick = run(vec![Fake(Duration::from_millis(5))], WINDOW, &[]).await.unwrap();
        assert!(!Sample { cpu_clients: Duration::ZERO, ..quick }.is_stall());
    }

    #[tokio::test]
    async fn client_error_aborts_the_run() {
        assert!(run(vec![Broken], WINDOW, &[std::process::id()]).await.is_err());
    }
}
