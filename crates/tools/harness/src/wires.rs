//! Slow links between the machines of a [`Network`]. The kernel's own delays need a module that few test machines have,
//! so each machine advertises a relay. Like a bad router, a relay queues without limit.

use crate::{Machine, Network, machine::PEERS_PORT, network::address};
use std::{
    net::IpAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::mpsc,
    time::{Instant, sleep_until},
};

const RELAY_PORT: u16 = 3002;
const PACKET_BYTES: usize = 8 << 10;

/// The link of one machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct Link {
    /// The round trip to any other machine. Between two slow machines, the longer one counts.
    pub round_trip: Duration,
    /// The rate in each direction. `None` is unlimited.
    pub bits_per_second: Option<u32>,
}

/// The links of all machines.
#[derive(Clone)]
pub struct Wires(Arc<Mutex<Vec<Wire>>>);

#[derive(Clone)]
struct Wire {
    link: Link,
    /// When the queues from and to the machine will be empty.
    sent_at: Instant,
    received_at: Instant,
    received_bytes: usize,
}

impl Network {
    /// Like [`Network::machines`], but the nodes reach each other over `Wires`.
    pub fn wired_machines(&self) -> (Vec<Machine>, Wires) {
        let mut machines = self.machines();
        let now = Instant::now();
        let wire =
            Wire { link: Link::default(), sent_at: now, received_at: now, received_bytes: 0 };
        let wires = Wires(Arc::new(Mutex::new(vec![wire; machines.len()])));
        for (place, machine) in machines.iter_mut().enumerate() {
            machine.set(&format!("peers.advertise={}:{RELAY_PORT}", address(place)));
            let wires = wires.clone();
            self.serve_in(place, async move || wires.relay(place).await);
        }
        (machines, wires)
    }
}

impl Wires {
    pub fn set(&self, place: usize, link: Link) {
        self.0.lock().unwrap()[place].link = link;
    }

    /// All bytes that have been sent to a machine.
    pub fn received_bytes(&self, place: usize) -> usize {
        self.0.lock().unwrap()[place].received_bytes
    }

    async fn relay(self, place: usize) {
        let listener = TcpListener::bind((address(place), RELAY_PORT)).await.unwrap();
        loop {
            let (caller, from) = listener.accept().await.unwrap();
            let Ok(node) = TcpStream::connect((address(place), PEERS_PORT)).await else { continue };
            let count = self.0.lock().unwrap().len();
            let from = (0..count).find(|it| IpAddr::from(address(*it)) == from.ip()).unwrap();
            let [(from_caller, to_caller), (from_node, to_node)] = [caller, node].map(|stream| {
                stream.set_nodelay(true).unwrap();
                stream.into_split()
            });
            tokio::spawn(self.clone().carry((from, from_caller), (place, to_node)));
            tokio::spawn(self.clone().carry((place, from_node), (from, to_caller)));
        }
    }

    async fn carry(
        self,
        (from, mut source): (usize, OwnedReadHalf),
        (to, mut target): (usize, OwnedWriteHalf),
    ) {
        let (queue, mut queued) = mpsc::unbounded_channel();
        let read = async move {
            let mut packet = [0; PACKET_BYTES];
            while let Ok(bytes @ 1..) = source.read(&mut packet).await {
                if queue.send((self.arrival(from, to, bytes), packet[..bytes].to_vec())).is_err() {
                    break;
                }
            }
        };
        let write = async move {
            while let Some((arrival, packet)) = queued.recv().await {
                if arrival > Instant::now() {
                    sleep_until(arrival).await;
                }
                if target.write_all(&packet).await.is_err() {
                    break;
                }
            }
        };
        tokio::join!(read, write);
    }

    /// Queues a packet on the sender's link and then on the receiver's, and returns when it arrives.
    fn arrival(&self, from: usize, to: usize, bytes: usize) -> Instant {
        let mut wires = self.0.lock().unwrap();
        let [out, into] = [from, to].map(|place| wires[place].link);
        let takes = |link: Link| {
            let seconds = link.bits_per_second.map(|rate| 8.0 * bytes as f64 / f64::from(rate));
            Duration::from_secs_f64(seconds.unwrap_or(0.0))
        };
        let sent_at = wires[from].sent_at.max(Instant::now()) + takes(out);
        wires[from].sent_at = sent_at;
        let mut received_at = sent_at;
        if into.bits_per_second.is_some() {
            received_at = wires[to].received_at.max(sent_at) + takes(into);
            wires[to].received_at = received_at;
        }
        wires[to].received_bytes += bytes;
        received_at + out.round_trip.max(into.round_trip) / 2
    }
}
