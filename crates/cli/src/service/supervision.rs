//! Detects the node's supervisor, and notifies systemd units with `Type=notify` and `WatchdogSec=`.

use althing_context::container::is_in_container;
use althing_node::Node;
use althing_operations::task::spawn_blocking;
use sd_notify::NotifyState;
use std::{convert::Infallible, env, future, io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{sleep, timeout},
};

/// Health checks per watchdog period. systemd kills the node only if all of them fail.
const CHECKS_PER_PERIOD: u32 = 10;
const SERVING: &str = "serving";

/// Whether the node's stdout is kept in a log, which must not receive tokens. A container logs even a terminal.
pub(crate) fn prints_to_log() -> bool {
    is_in_container() || prints_to_journal()
}

fn prints_to_journal() -> bool {
    let Ok(journal) = env::var("JOURNAL_STREAM") else { return false };
    rustix::fs::fstat(io::stdout())
        .is_ok_and(|out| journal == format!("{}:{}", out.st_dev, out.st_ino))
}

/// Notifies systemd that the node is starting. The watchdog is not active until [`supervise`].
pub(crate) fn starting() {
    notify_systemd(&[NotifyState::Status("opening the realm; a long log takes a while")]);
}

/// Notifies systemd that the node is shutting down.
pub(crate) fn stopping() {
    notify_systemd(&[NotifyState::Stopping, NotifyState::Status("stopping")]);
}

/// Signals readiness to systemd, then pings the watchdog after each successful health check.
pub(crate) async fn supervise(node: &Node) -> Infallible {
    notify_systemd(&[NotifyState::Ready, NotifyState::Status(SERVING)]);
    let Some(period) = sd_notify::watchdog_enabled() else { future::pending::<Infallible>().await };
    let pause = period / CHECKS_PER_PERIOD;
    let mut backlog = None;
    loop {
        sleep(pause).await;
        match check(node, &mut backlog, pause).await {
            Ok(status) => notify_systemd(&[NotifyState::Watchdog, NotifyState::Status(&status)]),
            Err(fault) => {
                tracing::warn!(
                    fault,
                    "the node failed its health check; if it keeps failing, systemd will restart it"
                );
                notify_systemd(&[NotifyState::Status(&format!("unhealthy: {fault}"))]);
            }
        }
    }
}

/// Returns the node's status text, or a fault that a restart may fix. `backlog` is the backlog at the last check.
async fn check(node: &Node, backlog: &mut Option<u64>, wait: Duration) -> Result<String, String> {
    match timeout(wait, probe_server(node.address())).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => return Err(format!("the port for clients is closed: {error}")),
        Err(_) => return Err("the port for clients is not responding".into()),
    }
    let realm = Arc::clone(node.realm());
    let read = spawn_blocking(move || -> althing_protocol::Result<_> {
        // `althing up` exits when the realm stops. Only a diverged node keeps running, awaiting repair.
        if let Some(reason) = realm.stopped() {
            return Ok((format!("stopped: {reason}"), None));
        }
        let waits = realm.status()?.waits_for.map(|thing| format!("waiting for {thing}"));
        Ok((waits.unwrap_or_else(|| SERVING.into()), realm.backlog_behind()?))
    });
    let (status, now) = match timeout(wait, read).await {
        Ok(Ok(read)) => read.map_err(|error| format!("the state is unreadable: {error}"))?,
        _ => return Err("reading the state timed out".into()),
    };
    match (std::mem::replace(backlog, now), now) {
        (Some(before), Some(now)) if before == now => {
            Err(format!("the entries after {now} are waiting, and none is being applied"))
        }
        _ => Ok(status.replace('\n', " ")),
    }
}

/// Succeeds if the server responds at all. A server at capacity refuses the request, but is healthy.
async fn probe_server(address: SocketAddr) -> io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    let request = b"GET /healthz HTTP/1.0\r\nHost: localhost\r\n\r\n";
    if stream.write_all(request).await.is_ok() {
        let _ = stream.read_to_end(&mut Vec::new()).await;
    }
    Ok(())
}

fn notify_systemd(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::warn!(%error, "cannot reach systemd at NOTIFY_SOCKET");
    }
}
