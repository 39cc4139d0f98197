//! Soak test that simulates a week in an hour. Faults are injected one at a time into three nodes with boards,
//! capsules, jobs, an extension, an automation and private folders. Afterwards, every node must have all acknowledged
//! data. See `docs/internals/testing.md#soak`.
//!
//! `cargo xtask soak` configures [`Plan`] through environment variables. Without them, a short run injects a few faults
//! once.

mod fault;
mod figures;
mod house;
mod work;

use crate::{
    load::{Load, Writer, brisk},
    lots::{self, Lots},
};
use althing_client::Options;
use fault::Fault;
use figures::Figures;
use house::House;
use std::{
    env,
    path::PathBuf,
    time::{Duration, Instant},
};
use tokio::time::sleep;
use work::Workloads;

/// Fixed seed, so that the short run always injects faults in the same order.
const SHORT_SEED: u64 = 1;

struct Plan {
    seed: u64,
    /// How long to keep injecting faults. Zero for the short run.
    length: Duration,
    binary: PathBuf,
    /// Directory in which to save the nodes' logs.
    logs: Option<PathBuf>,
}

impl Plan {
    fn from_environment() -> Self {
        let minutes = lots::number("ALTHING_SOAK_MINUTES").unwrap_or(0);
        let path = |name| env::var_os(name).map(PathBuf::from);
        let usual_seed = || if minutes == 0 { SHORT_SEED } else { rand::random::<u32>().into() };
        Self {
            seed: lots::seed().unwrap_or_else(usual_seed),
            length: Duration::from_secs(minutes * 60),
            binary: path("ALTHING_SOAK_BINARY").unwrap_or(althing_harness::present_binary()),
            logs: path("ALTHING_SOAK_LOGS"),
        }
    }

    fn is_short(&self) -> bool {
        self.length.is_zero()
    }

    /// Returns the delay between a client's requests.
    fn think(&self) -> Duration {
        Duration::from_millis(if self.is_short() { 400 } else { 3_000 })
    }

    /// Returns the maximum extra duration of a fault or rest period, on top of the time that clients need to make
    /// progress.
    fn linger_ms_max(&self) -> usize {
        if self.is_short() { 0 } else { 12_000 }
    }
}

/// State of a running soak test.
struct Soak {
    plan: Plan,
    begun: Instant,
    keys: Load,
    crew: Workloads,
    house: House,
    figures: Figures,
}

impl Soak {
    async fn begin(plan: Plan) -> Self {
        let begun = Instant::now();
        let house = House::found(&plan).await;
        let signing = house.clients(true, &brisk()).await.into_iter().map(Writer::Signing);
        let with_token = house.clients(false, &brisk()).await.into_iter().map(Writer::Token);
        let keys = Load::of(signing.chain(with_token).collect(), plan.think() * 3);
        Self { plan, begun, keys, crew: Workloads::default(), house, figures: Figures::default() }
    }

    fn say(&self, what: &str) {
        eprintln!("{:7.1} s  {what}", self.begun.elapsed().as_secs_f64());
    }

    /// Injects each fault of `deck` in random order, and repeats until `end`. An `end` of zero means one round.
    async fn suffer_until(&mut self, end: Duration, deck: &[Fault], lots: &mut Lots) {
        let mut deck = deck.to_vec();
        loop {
            lots.shuffle(&mut deck);
            for fault in &deck {
                if !end.is_zero() && self.begun.elapsed() >= end {
                    return;
                }
                self.suffer(*fault, &mut lots.part()).await;
            }
            if end.is_zero() {
                return;
            }
        }
    }

    /// Lets the workload run for a random time, during or after a fault.
    async fn linger(&mut self, lots: &mut Lots) {
        sleep(Duration::from_millis(lots.below(self.plan.linger_ms_max() + 1) as u64)).await;
        self.keys.more(1).await;
    }

    /// Stops the clients, and compares their records with each node.
    async fn count(mut self) -> Figures {
        self.say("the count");
        let (ledger, books) = tokio::join!(self.keys.stop(), self.crew.stop());
        let clients = self.house.clients(false, &Options::default()).await;
        books.until_nothing_is_open(&clients[0]).await;
        self.house.until_capsules_are_whole();
        self.house.cluster.agree().await;
        for client in &clients {
            ledger.check_at(client).await;
        }
        self.figures.add_keys(&ledger);
        books.count(&self.house, &mut self.figures).await;
        self.house.verify(&mut self.figures).await;
        self.figures.end(&self.plan, self.begun.elapsed());
        self.figures
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_data_survives_a_week_of_faults() {
    let plan = Plan::from_environment();
    // Each part has its own generator, so that a seed produces the same faults at any speed.
    let mut lots = Lots::of(plan.seed);
    let length = plan.length;
    let [mut of_faults, mut of_clients] = [(); 2].map(|()| lots.part());
    let mut soak = Soak::begin(plan).await;
    soak.say("boards, capsules, jobs and the extension");
    soak.house.furnish().await;
    soak.crew = Workloads::start(&soak.house, soak.plan.think(), &mut of_clients).await;
    soak.crew.until_each_gets_on().await;
    let deck = if soak.plan.is_short() { Fault::OF_THE_SHORT_RUN } else { Fault::ALL };
    soak.suffer_until(length, deck, &mut of_faults).await;
    soak.end_the_week().await;

    let figures = soak.count().await;
    println!("{figures}");
    assert!(figures.agrees(), "the nodes differ from the books of the clients");
}
