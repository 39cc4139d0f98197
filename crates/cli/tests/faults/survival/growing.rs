//! Checks failure predictions by killing machines in random clusters whose unequal disks fill up, join and leave.
//!
//! `ALTHING_FAULT_SEED=N` overrides the default seeds.

use crate::{
    capsules::{HttpClients as _, noise},
    disks::{MIB, SmallDisk},
    lots::{self, Lots},
};
use althing_harness::{Cluster, Machine};
use althing_node::outputs::house::{Effect, EffectKind, Outlook};
use althing_testing::{until, until_some};
use serde_json::json;

const VOTERS: usize = 3;
const FILE_BYTES: usize = 400_000;

struct House {
    cluster: Cluster,
    disks: Vec<SmallDisk>,
    lots: Lots,
    /// The seeds of the files that were acknowledged.
    files: Vec<u64>,
    puts: u64,
}

fn machine(lots: &mut Lots) -> (Machine, SmallDisk) {
    let mut machine = Machine::new(&[]);
    let disk = SmallDisk::for_files(&mut machine, [4, 8, 30, 100][lots.below(4)] * MIB);
    (machine, disk)
}

impl House {
    /// Uploads a batch of files. Some may be rejected because disks are full.
    fn store_files(&mut self) {
        let http = self.cluster.machines[self.lots.below(self.disks.len())].http();
        for seed in self.puts..self.puts + 8 {
            let reply = http.put(&format!("/photos/{seed}"), &noise(seed, FILE_BYTES));
            self.files.extend(reply.success().map(|_| seed));
        }
        self.puts += 8;
    }

    async fn join(&mut self) {
        let (machine, disk) = machine(&mut self.lots);
        self.cluster.add_as("learner", machine).await;
        self.disks.push(disk);
    }

    /// Removes a member and wipes it immediately, unless the realm refuses for lack of space.
    async fn retire(&mut self, place: usize) {
        let id = self.cluster.machines[place].number("member").await.to_string();
        let ran = self.cluster.machines[0].user.run(&["member", "remove", &id, "--yes"]);
        assert!(ran.code == 0 || ran.err.contains("stays, because"), "{ran:?}");
        if ran.code == 0 {
            self.cluster.machines.remove(place);
            self.disks.remove(place);
        }
    }

    async fn change(&mut self) {
        let change = self.lots.below(4);
        let place = self.lots.below(self.disks.len());
        eprintln!("change {change} at place {place}");
        match change {
            0 => self.disks[place].leave_room(0),
            1 | 2 if place >= VOTERS => self.retire(place).await,
            _ => self.join().await,
        }
    }

    async fn until_nothing_moves(&self) {
        until("nothing moves", async || {
            let health = self.cluster.machines[0].http().call("query:capsule.health.v1", json!({}));
            ["moving", "to_check", "to_decide"].iter().all(|work| health[work] == 0)
                && health["being_repaired"]["count"] == 0
        })
        .await;
    }

    /// Returns the predicted upper bound on unreadable files if the members `ids` are lost.
    async fn predict(&self, ids: &[String]) -> u64 {
        let ask = async || {
            let outlook = self.cluster.machines[0]
                .http()
                .call("query:house.without.v1", json!({"machines": ids}));
            let Outlook { effects, .. } = serde_json::from_value(outlook).unwrap();
            eprintln!("without {ids:?}: {effects:?}");
            let files =
                effects.iter().filter(|it| it.part == Effect::FILES).filter_map(|it| it.files);
            effects.iter().all(|effect| effect.kind != EffectKind::Unknown).then(|| files.sum())
        };
        until_some("a prediction", ask).await
    }

    fn unreadable(&self) -> u64 {
        let http = self.cluster.machines[0].http();
        let read = |seed| http.get(&format!("/photos/{seed}?read=local")).success();
        self.files.iter().filter(|seed| read(**seed) != Some(noise(**seed, FILE_BYTES))).count()
            as u64
    }
}

async fn hold_against_reality(usual_seed: u64) {
    let mut lots = Lots::of(lots::seed().unwrap_or(usual_seed));
    let (machines, disks) = (0..VOTERS).map(|_| machine(&mut lots)).unzip();
    let mut house =
        House { cluster: Cluster::on(machines).await, disks, lots, files: Vec::new(), puts: 0 };
    for _ in 0..7 {
        house.store_files();
        house.change().await;
    }
    house.until_nothing_moves().await;
    assert!(!house.files.is_empty() && house.unreadable() == 0);

    let mut victims = Vec::from_iter(1..house.disks.len());
    house.lots.shuffle(&mut victims);
    victims.truncate(2);
    let mut ids = Vec::new();
    for place in &victims {
        ids.push(house.cluster.machines[*place].number("member").await.to_string());
    }
    let predicted = house.predict(&ids).await;
    victims.iter().for_each(|place| house.cluster.machines[*place].kill());
    until("no more files are unreadable than predicted", async || house.unreadable() <= predicted)
        .await;
    for place in victims {
        house.cluster.machines[place].start().await;
    }
    until("all files are back", async || house.unreadable() == 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failure_prediction_is_accurate_in_growing_cluster_1() {
    hold_against_reality(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failure_prediction_is_accurate_in_growing_cluster_2() {
    hold_against_reality(2).await;
}
