//! The soak test's three-machine cluster, including disks, clocks and binaries.

use super::{Plan, figures::Figures};
use crate::{
    capsules::placement::place,
    disks::{MIB, SmallDisk},
    jobs::clocks::Clock,
};
use althing_client::{Client, Endpoint, Options, Token};
use althing_harness::{Cluster, Machine, SHORT_LOG};
use althing_testing::until;
use std::{fs, path::PathBuf};
use tempfile::TempDir;

pub(super) const NODES: usize = 3;
const TARGET: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target");
/// The base size of a disk. More is added for each minute of the run.
const DISK_BYTES: u64 = 96 * MIB;
const DISK_BYTES_A_MINUTE: u64 = 4 * MIB;
/// How far the log's clock may run ahead. Smaller than any injected clock offset.
const AHEAD_US_MAX: u64 = 60_000_000;
/// The message of a node that exits because its disk is full.
const NO_SPACE: &str = "No space left";

const SETTINGS: &[&str] = &[
    SHORT_LOG[0],
    "data.disk_low_water_bytes=8388608",
    "board.kind=simulated",
    "capsules.reserve_bytes=1048576",
    "worker.slots=2",
    "worker.lease_seconds=5",
    "worker.reserve_bytes=8388608",
];

pub(super) struct House {
    /// Must be dropped before the home directories in which they are mounted.
    pub(super) disks: Vec<SmallDisk>,
    pub(super) cluster: Cluster,
    clocks: Vec<Clock>,
    /// Offset applied to all clocks, in seconds.
    leapt: i64,
    extension_version: u32,
    /// Copies of the binary and the extension, so that a concurrent build cannot affect the run.
    copies: TempDir,
    logs: Option<PathBuf>,
}

impl House {
    /// Creates a three-voter cluster, with a board and a worker on each machine.
    pub(super) async fn found(plan: &Plan) -> Self {
        let copies = tempfile::tempdir().unwrap();
        let copy = |from: &PathBuf, name: &str| {
            let to = copies.path().join(name);
            fs::copy(from, &to).unwrap_or_else(|error| panic!("{}: {error}", from.display()));
            to
        };
        for name in ["vault.wasm", "vault.toml"] {
            copy(&format!("{TARGET}/extensions/{name}").into(), name);
        }
        let binary = copy(&plan.binary, "althing");

        let mut machines: Vec<_> = (0..NODES).map(|_| Machine::new(SETTINGS)).collect();
        let bytes = DISK_BYTES + DISK_BYTES_A_MINUTE * (plan.length.as_secs() / 60);
        let disks = machines.iter().map(|it| SmallDisk::of(it, bytes)).collect();
        let clocks = machines.iter_mut().map(Clock::of).collect();
        for (place, machine) in machines.iter_mut().enumerate() {
            machine.user.binary.clone_from(&binary);
            machine.set(&format!("node.labels={{name=\"board-{}\"}}", place + 1));
            machine.set(&format!("polling.interval_seconds={}", plan.think().as_secs().max(1)));
        }
        let cluster = Cluster::on(machines).await;
        cluster.machines.iter().for_each(|machine| machine.user.give_sensor());
        Self {
            disks,
            cluster,
            clocks,
            leapt: 0,
            extension_version: 0,
            copies,
            logs: plan.logs.clone(),
        }
    }

    /// Returns the machine whose `local` caller owns the realm.
    fn founder(&self) -> &Machine {
        &self.cluster.machines[0]
    }

    /// Retries a command as the owner until it succeeds, since an election can interrupt it at any time.
    async fn insist(&self, args: &[&str]) {
        until(&args.join(" "), async || {
            let ran = self.founder().user.run(args);
            eprint!("{}", if ran.code == 0 { "" } else { &ran.err });
            ran.code == 0
        })
        .await;
    }

    /// Installs the task, the placement program and the extension.
    pub(super) async fn furnish(&mut self) {
        for member in 1..=NODES {
            self.insist(&["role", "add", "worker", &format!("worker@board-{member}")]).await;
        }
        // The final check reads the first day's readings.
        self.insist(&["readings", "keep", "--raw", "14"]).await;
        let task = format!("{TARGET}/tasks/task-probe.wasm");
        self.insist(&["job", "install", &task, "--name", "probe"]).await;
        place(&self.cluster, "/archive", "2+1").await;
        self.install_extension().await;
    }

    /// Installs `vault` with the next version number.
    pub(super) async fn install_extension(&mut self) {
        self.extension_version += 1;
        let manifest = self.copies.path().join("vault.toml");
        let mut table: toml::Table = fs::read_to_string(&manifest).unwrap().parse().unwrap();
        table.insert("version".into(), format!("1.0.{}", self.extension_version).into());
        fs::write(&manifest, table.to_string()).unwrap();
        let package = manifest.with_extension("wasm");
        let install = ["extension", "install", package.to_str().unwrap(), "--grant", "all"];
        self.insist(&install).await;
    }

    /// Creates a `household` token and a private `folder` for `person`.
    pub(super) async fn admit(&self, person: &str, folder: &str) -> Token {
        let mut tries = 0;
        let mut made = serde_json::Value::Null;
        until("the person has a token", async || {
            // Use a new name for each attempt, since a failed one may have taken it.
            tries += 1;
            let name = format!("{person}-{tries}");
            let ran =
                self.founder().user.run(&["token", "new", &name, "--role", "household", "--json"]);
            made = serde_json::from_str(&ran.out).unwrap_or_default();
            ran.code == 0
        })
        .await;
        self.insist(&["private", "add", folder, made["name"].as_str().unwrap()]).await;
        Token::new(made["token"].as_str().unwrap())
    }

    pub(super) async fn start(&mut self, place: usize) {
        self.cluster.machines[place].start().await;
    }

    /// Performs a rolling restart as documented, letting each node catch up before stopping the next.
    pub(super) async fn restart_in_turn(&mut self) {
        for place in 0..NODES {
            self.cluster.machines[place].terminate();
            self.bring_back(place).await;
        }
    }

    /// Starts a node and waits until it has caught up.
    pub(super) async fn bring_back(&mut self, place: usize) {
        self.start(place).await;
        let leader = self.cluster.leader().await;
        let index = self.cluster.machines[leader].number("index").await;
        let machine = &mut self.cluster.machines[place];
        until("the node catches up", async || machine.number("index").await >= index).await;
    }

    /// Whether any node is offering a snapshot, which pins its log from that point for ten minutes or until it
    /// restarts.
    pub(super) fn offers_snapshot(&self) -> bool {
        self.cluster.machines.iter().filter(|machine| machine.runs()).any(|machine| {
            fs::read_dir(machine.data().join("realm/transfer/out")).unwrap().next().is_some()
        })
    }

    /// Sets one clock `seconds` ahead of the others.
    pub(super) fn set_clock(&self, place: usize, seconds: i64) {
        self.clocks[place].shift(self.leapt + seconds);
    }

    /// Asserts that no skewed clock has advanced the log's time, which cannot go backwards.
    pub(super) async fn check_time_of_log(&mut self) {
        for machine in &mut self.cluster.machines {
            let ahead_us = machine.status().await.and_then(|it| it["clock_ahead_us"].as_u64());
            assert!(ahead_us < Some(AHEAD_US_MAX), "the log's clock is {ahead_us:?} us ahead");
        }
    }

    /// Sets all clocks `seconds` ahead of the real time.
    pub(super) fn leap_to(&mut self, seconds: i64) {
        self.leapt = seconds;
        self.clocks.iter().for_each(|clock| clock.shift(seconds));
    }

    /// Connects one client to each node. If `signs` is set, they sign with the founder's key.
    pub(super) async fn clients(&self, signs: bool, options: &Options) -> Vec<Client> {
        let mut clients = Vec::new();
        for machine in &self.cluster.machines {
            let endpoint = Endpoint::discover(&machine.data()).unwrap();
            let key = signs.then(|| self.cluster.key.clone());
            clients.push(Client::connect_with(&endpoint, key, options.clone()).await.unwrap());
        }
        clients
    }

    /// Connects one client to each node, using `token`.
    pub(super) async fn clients_with(&self, token: &Token, options: &Options) -> Vec<Client> {
        let mut clients = Vec::new();
        for machine in &self.cluster.machines {
            let mut endpoint = Endpoint::discover(&machine.data()).unwrap();
            endpoint.token = token.clone();
            clients.push(Client::connect_with(&endpoint, None, options.clone()).await.unwrap());
        }
        clients
    }

    /// Waits until every node has applied a new entry. Like a supervisor, restarts nodes that exited because of a full
    /// disk. Any other exit fails the test.
    pub(super) async fn until_all_take_entries(&mut self, figures: &mut Figures) {
        let mut newest = 0;
        for status in self.cluster.statuses().await.into_iter().flatten() {
            newest = newest.max(status["index"].as_u64().unwrap());
        }
        for machine in &mut self.cluster.machines {
            until("each node takes entries again", async || {
                if let Some(ended) = machine.has_ended() {
                    assert!(machine.log().contains(NO_SPACE), "a node ended by itself: {ended}");
                    figures.add_stop_for_room();
                    machine.start().await;
                }
                machine.status().await.is_some_and(|status| {
                    status["index"].as_u64() > Some(newest)
                        && status["stopped"].is_null()
                        && status["is_disk_low"] == false
                })
            })
            .await;
            figures.look_at(machine);
        }
    }

    pub(super) fn until_capsules_are_whole(&self) {
        self.founder().user.says(&["file", "health", "--wait", "--within", "2m"]);
    }

    /// Verifies every node's chains, state and chunks, and asserts that none has panicked.
    pub(super) async fn verify(&mut self, figures: &mut Figures) {
        self.cluster.verify();
        self.founder().user.says(&["file", "verify"]);
        for machine in &mut self.cluster.machines {
            let log = fs::read_to_string(machine.log_path()).unwrap();
            let panic = log.lines().find(|line| line.contains("panicked at"));
            assert_eq!(panic, None, "in the node of {}", machine.address);
            figures.look_at(machine);
            figures.entries = machine.number("index").await;
        }
    }
}

impl Drop for House {
    fn drop(&mut self) {
        let Some(folder) = &self.logs else { return };
        for (place, machine) in self.cluster.machines.iter().enumerate() {
            let to = folder.join(format!("member-{}.log", place + 1));
            let kept = fs::create_dir_all(folder).and_then(|()| fs::copy(machine.log_path(), &to));
            if let Err(error) = kept {
                eprintln!("{}: {error}", to.display());
            }
        }
    }
}
