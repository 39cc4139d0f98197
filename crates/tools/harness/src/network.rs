//! An isolated network for a test's machines: one namespace each, connected by a bridge. It supports real partitions,
//! and requires root.
//!
//! Clients stay outside. A thread in each machine's namespace forwards their connections.
//!
//! The bridge has a namespace too. Whenever an interface of the host gains or loses an address, Chromium fails its waiting
//! requests, and the page's tests run beside these.

use crate::{HTTP_PORT, Machine, launched};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use std::{
    fs::File,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    os::fd::AsFd as _,
    process::{Command, id},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};
use tokio::{io::copy_bidirectional, net::TcpStream};

/// An unused MAC address, so packets sent to it are lost.
const NOWHERE: &str = "02:00:00:00:00:ff";
/// The interface inside each namespace.
const CABLE: &str = "eth0";
const BRIDGE: &str = "lan";

pub struct Network {
    /// The namespace of the bridge.
    switch: String,
    count: usize,
}

impl Network {
    pub fn of(count: usize) -> Self {
        static MADE: AtomicUsize = AtomicUsize::new(0);
        let made = MADE.fetch_add(1, Ordering::Relaxed);
        let network = Self { switch: format!("althing-{}-{made}", id()), count };
        network.build().expect("a network to cut needs root and `ip netns`");
        network
    }

    fn build(&self) -> Result<(), String> {
        let switch = &self.switch;
        ip(&format!("netns add {switch}"))?;
        ip(&format!("-n {switch} link add {BRIDGE} type bridge"))?;
        ip(&format!("-n {switch} link set {BRIDGE} up"))?;
        for place in 0..self.count {
            let space = self.space(place);
            let port = port(place);
            ip(&format!("netns add {space}"))?;
            ip(&format!("-n {switch} link add {port} type veth peer name {CABLE} netns {space}"))?;
            ip(&format!("-n {switch} link set {port} master {BRIDGE} up"))?;
            ip(&format!("-n {space} address add {}/24 dev {CABLE}", address(place)))?;
            ip(&format!("-n {space} link set {CABLE} up"))?;
            ip(&format!("-n {space} link set lo up"))?;
        }
        Ok(())
    }

    /// The namespace of a machine.
    fn space(&self, place: usize) -> String {
        format!("{}-{place}", self.switch)
    }

    /// Creates one machine per namespace.
    pub fn machines(&self) -> Vec<Machine> {
        let machines = (0..self.count).map(|place| {
            let space = self.space(place);
            let launcher = ["ip", "netns", "exec", &space].map(str::to_owned);
            let machine = Machine::new(&[]).elsewhere(launcher.into(), address(place));
            self.forward_into(place, (machine.address, HTTP_PORT).into());
            machine
        });
        machines.collect()
    }

    /// Creates the machines without `--peers`, like a user who only types the printed commands.
    pub fn plain_machines(&self) -> Vec<Machine> {
        self.machines().into_iter().map(Machine::without_peers_flag).collect()
    }

    /// Gives a machine another address, as DHCP does.
    pub fn readdress(&self, place: usize, address: Ipv4Addr) {
        let space = self.space(place);
        ip(&format!("-n {space} -4 address flush dev {CABLE}")).unwrap();
        ip(&format!("-n {space} address add {address}/24 dev {CABLE}")).unwrap();
    }

    /// Wraps `command` to run in a machine's network namespace.
    pub fn inside(&self, place: usize, command: Command) -> Command {
        launched(&["ip", "netns", "exec", &self.space(place)].map(str::to_owned), command)
    }

    /// Runs `work` on a thread in the namespace of a machine.
    pub fn within(&self, place: usize, work: impl FnOnce() + Send) {
        let space = File::open(format!("/run/netns/{}", self.space(place))).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| {
                move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
                work();
            });
        });
    }

    /// Runs `serve` on a thread in the namespace of a machine, for the life of this process.
    pub(crate) fn serve_in(&self, place: usize, serve: impl AsyncFnOnce() + Send + 'static) {
        let space = File::open(format!("/run/netns/{}", self.space(place))).unwrap();
        thread::spawn(move || {
            move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
            // Single-threaded, so that outgoing connections use this thread's namespace.
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on(serve());
        });
    }

    /// Forwards connections to `at` into the namespace of a machine.
    fn forward_into(&self, place: usize, at: SocketAddr) {
        // A listener stays in the namespace where it was made.
        let listener = TcpListener::bind(at).unwrap();
        listener.set_nonblocking(true).unwrap();
        self.serve_in(place, async move || {
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            loop {
                let (mut client, _) = listener.accept().await.unwrap();
                tokio::spawn(async move {
                    // If the node is down, connecting fails and the client's connection is closed.
                    let mut node = TcpStream::connect(at).await?;
                    copy_bidirectional(&mut client, &mut node).await
                });
            }
        });
    }

    /// Disconnects a machine from the network.
    pub fn cut(&self, place: usize) {
        ip(&format!("-n {} link set {} down", self.switch, port(place))).unwrap();
    }

    /// Reconnects a machine to the network.
    pub fn plug_in(&self, place: usize) {
        ip(&format!("-n {} link set {} up", self.switch, port(place))).unwrap();
    }

    /// Drops traffic in one direction only.
    pub fn silence(&self, from: usize, to: usize) {
        let space = self.space(from);
        let to = address(to);
        ip(&format!("-n {space} neigh replace {to} lladdr {NOWHERE} dev {CABLE} nud permanent"))
            .unwrap();
    }

    /// Restores all connectivity.
    pub fn mend(&self) {
        for place in 0..self.count {
            self.plug_in(place);
            ip(&format!("-n {} neigh flush dev {CABLE} nud permanent", self.space(place))).unwrap();
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for place in 0..self.count {
            let _ = ip(&format!("netns delete {}", self.space(place)));
        }
        let _ = ip(&format!("netns delete {}", self.switch));
    }
}

/// Returns the peer IP address of the machine at index `place`.
pub fn address(place: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 61, 0, 1 + place as u8)
}

/// The bridge-side interface of a machine.
fn port(place: usize) -> String {
    format!("port{place}")
}

fn ip(args: &str) -> Result<(), String> {
    let ran = Command::new("ip").args(args.split(' ')).output();
    let ran = ran.map_err(|error| format!("ip: {error}"))?;
    match ran.status.success() {
        true => Ok(()),
        false => Err(format!("ip {args}: {}", String::from_utf8_lossy(&ran.stderr).trim())),
    }
}
