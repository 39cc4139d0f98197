//! Checks the predictions of `althing status --without` by killing that machine in random clusters.
//!
//! `ALTHING_FAULT_SEED=N` overrides the default seeds.

use super::{
    FULL, NO_COPIES, OFTEN_OFF, joining::until_moved, needs, roll_back, until_status_says,
};
use crate::{
    capsules::{HttpClients as _, noise, placement::place},
    jobs::worker::Worker,
    lots::{self, Lots},
};
use althing_harness::{Cluster, Machine, Network, network::address, words};
use althing_node::outputs::house::{Effect, EffectKind, Outlook};
use althing_testing::{until, until_some};
use serde_json::json;
use std::time::{Duration, Instant};

/// How long to wait for a live worker to run a job.
const JOB_WAIT: Duration = Duration::from_secs(5);

/// The random configuration of one machine.
#[derive(Clone, Copy, Debug, Default)]
struct Plan {
    is_learner: bool,
    keeps_none: bool,
    has_no_port: bool,
    has_worker: bool,
    has_schedule: bool,
    mishap: Option<Mishap>,
}

/// A fault injected into a machine after the first files are stored.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Mishap {
    FullDisk,
    NewAddress,
    OldCard,
    Sleep,
}

impl Plan {
    fn draw(lots: &mut Lots, is_first: bool) -> Self {
        let work =
            Self { has_worker: lots.once_in(3), has_schedule: lots.once_in(3), ..Self::default() };
        if is_first {
            return work;
        }
        let mishaps = [Mishap::FullDisk, Mishap::NewAddress, Mishap::OldCard, Mishap::Sleep];
        let mishap = mishaps.get(lots.below(7)).copied();
        let is_learner = mishap == Some(Mishap::Sleep) || lots.once_in(6);
        let has_no_port = !is_learner && mishap != Some(Mishap::NewAddress) && lots.once_in(5);
        let work = if mishap == Some(Mishap::Sleep) { Self::default() } else { work };
        Self { is_learner, keeps_none: lots.once_in(3), has_no_port, mishap, ..work }
    }

    fn apply(self, machine: &mut Machine, place: usize) {
        machine.set(&format!("node.labels.host={}", host(place)));
        let backups = format!("backup.to={}", machine.user.path("backups").display());
        let settings = [
            (self.keeps_none, NO_COPIES),
            (self.has_no_port, "peers.listen="),
            (self.has_schedule, &backups),
            (self.has_schedule, "backup.unencrypted=true"),
            (self.mishap == Some(Mishap::Sleep), OFTEN_OFF),
        ];
        settings.iter().filter(|(is_set, _)| *is_set).for_each(|(_, setting)| machine.set(setting));
    }
}

fn host(place: usize) -> String {
    format!("host{}", place + 1)
}

struct House {
    plans: Vec<Plan>,
    _workers: Vec<Worker>,
    cluster: Cluster,
    network: Network,
    /// Folders to write files to. The second, if present, uses a placement program.
    folders: Vec<&'static str>,
    /// The files that were acknowledged.
    files: Vec<(String, Vec<u8>)>,
}

impl House {
    async fn build(lots: &mut Lots) -> Self {
        let count = [1, 2, 3, 3, 3, 4, 4, 5][lots.below(8)];
        let plans: Vec<_> = (0..count).map(|place| Plan::draw(lots, place == 0)).collect();
        let scheme = ["1", "2", "1+1", "2+1"].get(lots.below(8));
        eprintln!("{plans:#?}, with the scheme {scheme:?}");
        let network = Network::of(count);
        let mut machines = network.plain_machines();
        machines.iter_mut().enumerate().for_each(|(at, machine)| plans[at].apply(machine, at));
        let others = machines.split_off(1);
        let mut cluster = Cluster::on(machines).await;
        for (machine, plan) in others.into_iter().zip(&plans[1..]) {
            cluster.add_as(if plan.is_learner { "learner" } else { "voter" }, machine).await;
        }
        let mut folders = vec!["/photos"];
        if let Some(scheme) = scheme {
            place(&cluster, "/cold", scheme).await;
            folders.push("/cold");
        }
        let worker = |at: usize| {
            let more = format!(
                "[worker.commands.nothing]\nrun = ['/bin/true']\n[worker.labels]\nhost = '{}'",
                host(at)
            );
            Worker::with(&cluster.machines[at], &host(at), &[], &more)
        };
        let _workers: Vec<_> = (0..count).filter(|at| plans[*at].has_worker).map(worker).collect();
        until("each worker offers", async || {
            let overview = cluster.running().http().call("query:jobs.overview.v1", json!({}));
            overview["workers"].as_array().unwrap().len() == _workers.len()
        })
        .await;
        let mut house = Self { plans, _workers, cluster, network, folders, files: Vec::new() };
        house.store_files();
        assert!(!house.files.is_empty());
        house.suffer_mishaps().await;
        house.store_files();
        house
    }

    /// Uploads a batch of files. Some may be rejected because a disk is full.
    fn store_files(&mut self) {
        for folder in self.folders.repeat(2) {
            let number = self.files.len();
            let path = format!("{folder}/{number}");
            let bytes = noise(number as u64, 50_000);
            if self.cluster.machines[0].http().put(&path, &bytes).success().is_some() {
                self.files.push((path, bytes));
            }
        }
    }

    async fn suffer_mishaps(&mut self) {
        for (at, plan) in self.plans.iter().enumerate() {
            let machine = &mut self.cluster.machines[at];
            match plan.mishap {
                None => continue,
                Some(Mishap::FullDisk) => {
                    machine.terminate();
                    machine.set(FULL);
                    machine.start().await;
                    if self.folders.contains(&"/cold") && !plan.keeps_none {
                        until("placement knows of the full disk", async || {
                            let members = machine.user.json(&["members"]);
                            members["members"][at]["labels"]["capsules_free"] == "0"
                        })
                        .await;
                    }
                }
                Some(Mishap::NewAddress) => {
                    self.network.readdress(at, address(10 + at));
                    until_moved(&self.cluster.machines[0], at, 10 + at).await;
                }
                Some(Mishap::OldCard) => {
                    roll_back(machine, |machine| {
                        drop(machine.user.says(&["kv", "put", "/card", "1"]))
                    })
                    .await;
                }
                Some(Mishap::Sleep) => {
                    machine.terminate();
                    until("the house knows that the machine is off", async || {
                        let status = self.cluster.machines[0].user.json(&["status"]);
                        status["house"]["machines"][at]["says"] == "off"
                    })
                    .await;
                }
            }
            self.cluster.machines[0].user.says(&["kv", "put", "/mishap", &at.to_string()]);
            self.cluster.agree().await;
        }
    }

    /// Waits for a prediction that includes every member. Queries the first machine, which all members can reach.
    async fn predict(&self, victim: usize) -> Prediction {
        let ask = async || {
            let ran = self.cluster.machines[0].user.run(&[
                "--json",
                "status",
                "--without",
                &host(victim),
            ]);
            let prediction = Prediction(serde_json::from_str::<Outlook>(&ran.out).ok()?.effects);
            let mut unknown = prediction.0.iter().filter(|it| it.kind == EffectKind::Unknown);
            unknown.all(|it| it.text.contains("each other's files")).then_some(prediction)
        };
        until_some("a prediction", ask).await
    }

    fn has(&self, test: impl Fn(&Plan) -> bool) -> bool {
        self.plans.iter().any(test)
    }

    fn unreadable(&self, at: usize) -> u64 {
        let http = self.cluster.machines[at].http();
        let read = |path| http.get(&format!("{path}?read=local")).success();
        self.files.iter().filter(|(path, bytes)| read(path).as_ref() != Some(bytes)).count() as u64
    }
}

#[derive(Debug)]
struct Prediction(Vec<Effect>);

impl Prediction {
    fn stops(&self, part: &str) -> bool {
        self.0.iter().any(|it| it.part == part && it.kind == EffectKind::Stops)
    }

    fn says(&self, words: &str) -> bool {
        self.0.iter().any(|effect| effect.text.contains(words))
    }

    fn files(&self, kinds: &[EffectKind]) -> u64 {
        self.0.iter().filter(|it| kinds.contains(&it.kind)).filter_map(|it| it.files).sum()
    }
}

/// Asserts that `succeeds` matches the prediction. An expected success is retried, while an expected failure is tried
/// once, until the node gives up.
async fn check(work: &str, is_predicted: bool, succeeds: impl Fn() -> bool) {
    match is_predicted {
        true => until(&format!("{work}, as predicted"), async || succeeds()).await,
        false => assert!(!succeeds(), "{work}, against the prediction"),
    }
}

fn runs_a_job(machine: &Machine) -> bool {
    let id = machine.user.json(&["job", "submit", "nothing"])["id"].to_string();
    let began = Instant::now();
    while began.elapsed() < JOB_WAIT {
        if machine.user.json(&["job", "show", &id])["state"] == "done" {
            return true;
        }
        std::thread::sleep(JOB_WAIT / 20);
    }
    false
}

async fn compare(house: &House, at: usize, prediction: &Prediction) {
    let survivor = &house.cluster.machines[at];
    let writes = !prediction.stops(Effect::WRITES);
    let http = survivor.http();
    let write = || http.try_call("action:kv.put.v1", json!({"key": "/after", "value": "1"}));
    check("a write succeeds", writes, || write().success().is_some()).await;
    // Nothing to check if the prediction was reported as unknown.
    if prediction.says("each other's files") {
        return;
    }
    let surely = prediction.files(&[EffectKind::Lost, EffectKind::Stops]);
    let perhaps = surely + prediction.files(&[EffectKind::AtRisk]);
    until("no more files are unreadable than predicted", async || house.unreadable(at) <= perhaps)
        .await;
    assert!(
        surely == 0 || house.unreadable(at) >= surely,
        "more files are readable than predicted"
    );
    if !writes {
        return;
    }
    if house.has(|plan| plan.has_worker) {
        check("a job runs", !prediction.stops("jobs/nothing"), || runs_a_job(survivor)).await;
    }
    if house.has(|plan| plan.has_schedule) && surely == perhaps {
        let running = || house.cluster.machines.iter().filter(|machine| machine.runs());
        let backs_up = || running().any(|machine| machine.user.run(&["backup"]).code == 0);
        check("a backup succeeds", !prediction.stops("backup") && surely == 0, backs_up).await;
    }
    let put = |path| http.put(path, &noise(99, 50_000)).success().is_some();
    check("a put succeeds", !prediction.says("no file can be stored"), || put("/photos/after"))
        .await;
    if house.folders.contains(&"/cold") && !prediction.says("no file can be stored") {
        check("a placed put succeeds", !prediction.stops(Effect::PUTS), || put("/cold/after"))
            .await;
    }
}

/// Runs every command that `status` suggests, and any that those suggest. Returns whether `victim` was removed.
fn follow_advice(survivor: &Machine, victim: usize) -> bool {
    let offered =
        needs(survivor).into_iter().filter_map(|need| need["command"].as_str().map(str::to_owned));
    let mut is_removed = false;
    for command in offered {
        let Some(line) = command.strip_prefix("althing ") else { continue };
        let said = survivor.user.run(&words(line)).out;
        if let Some((_, id)) = said.trim().rsplit_once("althing member remove ") {
            assert_eq!(id, (victim + 1).to_string(), "{said}");
            is_removed |= survivor.user.run(&["member", "remove", id, "--yes"]).code == 0;
        }
    }
    is_removed
}

async fn hold_against_reality(usual_seed: u64) {
    let mut lots = Lots::of(lots::seed().unwrap_or(usual_seed));
    let mut house = House::build(&mut lots).await;
    let mut awake: Vec<_> =
        (0..house.plans.len()).filter(|at| house.cluster.machines[*at].runs()).collect();
    lots.shuffle(&mut awake);
    let victim = awake[0];
    let survivor = awake.get(1).copied();
    let prediction = house.predict(victim).await;
    eprintln!("without {}, tried at {survivor:?}: {prediction:#?}", host(victim));
    let voters = house.plans.iter().filter(|plan| !plan.is_learner).count();
    if voters >= 3 && !house.has(|plan| plan.has_no_port) {
        assert!(!prediction.stops(Effect::WRITES), "the printed commands have built no safe house");
    }

    house.cluster.machines[victim].kill();
    let mut is_removed = false;
    match survivor {
        Some(at) => {
            until_status_says(&house.cluster.machines[at], &format!("{} is offline", host(victim)))
                .await;
            compare(&house, at, &prediction).await;
            is_removed = follow_advice(&house.cluster.machines[at], victim);
        }
        None => assert!(prediction.0.iter().any(|effect| effect.kind <= EffectKind::AtRisk)),
    }
    for (at, machine) in house.cluster.machines.iter_mut().enumerate() {
        if !(machine.runs() || (is_removed && at == victim)) {
            machine.start().await;
        }
    }
    // Read from a machine with a peer port, which is connected to all others.
    let mut readers = (0..house.plans.len()).filter(|at| house.cluster.machines[*at].runs());
    let reader =
        readers.clone().find(|at| !house.plans[*at].has_no_port).or(readers.next()).unwrap();
    until("the advice has lost no file", async || house.unreadable(reader) == 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failure_prediction_is_accurate_in_random_cluster_1() {
    hold_against_reality(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failure_prediction_is_accurate_in_random_cluster_2() {
    hold_against_reality(2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failure_prediction_is_accurate_in_random_cluster_3() {
    hold_against_reality(3).await;
}
