//! Injects operator mistakes into random clusters. Every acknowledged write must reach all members, and none of these
//! mistakes may split the realm.
//!
//! `ALTHING_FAULT_SEED=N` overrides the default seeds.

use super::{SPLIT, copy, cut_power, put_image_back, says, take_cold_image, take_image};
use crate::{
    capsules::HttpClients as _,
    lots::{self, Lots},
};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;
use std::{collections::BTreeSet, fs};

#[derive(Clone, Copy, Debug)]
enum Mishap {
    OldImage,
    Clone,
    Restore,
    MissingDisk,
    PowerCut,
}

struct House {
    /// The machines, with voters first.
    cluster: Cluster,
    voters: usize,
    lots: Lots,
    attempts: usize,
    acknowledged: BTreeSet<String>,
}

impl House {
    async fn build(voters: usize, seed: u64) -> Self {
        let mut cluster = Cluster::of(voters).await;
        let mut lots = Lots::of(seed);
        // A single voter needs a learner, since data on just one overwritten disk is unrecoverable.
        if voters == 1 || (voters < 5 && lots.once_in(3)) {
            cluster.add_as("learner", Machine::new(&[])).await;
        }
        Self { cluster, voters, lots, attempts: 0, acknowledged: BTreeSet::new() }
    }

    /// Attempts some writes if a majority is running. The realm may reject them for safety.
    fn write(&mut self) {
        let running = self.cluster.machines[..self.voters].iter().filter(|it| it.runs());
        if running.count() * 2 > self.voters {
            let http = self.cluster.running().http();
            self.write_with(|input| http.try_call("action:kv.put.v1", input).success().is_some());
        }
    }

    fn write_with(&mut self, put: impl Fn(serde_json::Value) -> bool) {
        for _ in 0..=self.lots.below(4) {
            self.attempts += 1;
            let key = format!("/writes/{}", self.attempts);
            if !put(json!({"key": key, "value": "1"})) {
                return;
            }
            self.acknowledged.insert(key);
        }
    }

    /// Starts the stopped machines one by one, and writes in between.
    async fn start_all(&mut self) {
        let mut stopped = Vec::from_iter(0..self.cluster.machines.len());
        self.lots.shuffle(&mut stopped);
        stopped.retain(|place| !self.cluster.machines[*place].runs());
        eprintln!("  starting {stopped:?}");
        for place in stopped {
            self.cluster.machines[place].start().await;
            self.write();
        }
    }

    /// Stops the largest possible minority of voters, excluding `victim`.
    fn switch_off_minority(&mut self, victim: usize) {
        let mut others: Vec<_> = (0..self.voters).filter(|place| *place != victim).collect();
        self.lots.shuffle(&mut others);
        others.truncate((self.voters - 1) / 2);
        eprintln!("  switching off {others:?}");
        others.into_iter().for_each(|place| self.cluster.machines[place].terminate());
    }

    async fn suffer(&mut self, mishap: Mishap) {
        let victim = self.lots.below(self.voters);
        eprintln!("{mishap:?} at {victim}");
        match mishap {
            Mishap::OldImage => self.old_image(victim).await,
            Mishap::Clone => self.clone(victim).await,
            Mishap::Restore => self.restore(victim),
            Mishap::MissingDisk => self.missing_disk(victim).await,
            Mishap::PowerCut => {
                self.write();
                cut_power(&mut self.cluster.machines);
            }
        }
        self.start_all().await;
    }

    async fn old_image(&mut self, victim: usize) {
        let others_miss_the_image = self.lots.once_in(3);
        if others_miss_the_image {
            self.switch_off_minority(victim);
        }
        let machine = &mut self.cluster.machines[victim];
        if self.lots.once_in(3) {
            eprintln!("  an image of the running machine");
            machine.pause();
            take_image(machine);
            machine.resume();
        } else {
            take_cold_image(machine).await;
        }
        self.write();
        if !others_miss_the_image {
            self.switch_off_minority(victim);
        }
        self.write();
        // Wait for replication, since a sole voter acknowledges writes before its learner has them.
        self.cluster.agree().await;
        if self.lots.once_in(3) {
            self.cluster.machines[victim].kill();
        } else {
            cut_power(&mut self.cluster.machines);
        }
        put_image_back(&self.cluster.machines[victim]);
    }

    async fn clone(&mut self, victim: usize) {
        let original = &mut self.cluster.machines[victim];
        let mut clone = Machine::new(&[]);
        original.terminate();
        copy(&original.data(), &clone.data());
        self.start_all().await;
        self.cluster.agree().await;
        if clone.tries_to_start().await {
            self.write_with(|input| {
                clone.http().try_call("action:kv.put.v1", input).success().is_some()
            });
        }
        self.write();
    }

    fn restore(&mut self, victim: usize) {
        let place = format!("{}/", self.cluster.machines[victim].user.path("usb").display());
        says(&self.cluster.machines[victim], &format!("backup {place} --unencrypted"));
        self.write();
        self.cluster.machines[victim].terminate();
        self.cluster.machines[victim].user.run(&["restore", &place, "--yes"]);
    }

    async fn missing_disk(&mut self, victim: usize) {
        let machine = &mut self.cluster.machines[victim];
        let data = machine.data();
        let unmounted = machine.user.path("unmounted");
        machine.kill();
        fs::rename(&data, &unmounted).unwrap();
        fs::create_dir(&data).unwrap();
        machine.set_variable("ALTHING_EXISTING", "1".as_ref());
        if machine.tries_to_start().await {
            let http = machine.http();
            self.write_with(|input| http.try_call("action:kv.put.v1", input).success().is_some());
            self.cluster.machines[victim].kill();
        }
        fs::remove_dir_all(&data).unwrap();
        fs::rename(unmounted, data).unwrap();
    }

    fn has_all_writes(&self, machine: &Machine) -> bool {
        let listed =
            machine.user.run(&["--json", "kv", "list", "/writes/", "--all", "--read", "local"]).out;
        self.acknowledged.iter().all(|key| listed.contains(&format!("{key:?}")))
    }

    async fn until_all_have_every_write(&self) {
        until("each write is on all members", async || {
            self.cluster.machines.iter().all(|machine| {
                let status = machine.user.run(&["status"]).out;
                assert!(!status.contains(SPLIT), "{status}");
                !status.contains("WAITS FOR") && self.has_all_writes(machine)
            })
        })
        .await;
    }
}

async fn live_through_mishaps(voters: usize, usual_seed: u64) {
    use Mishap::{Clone, MissingDisk, OldImage, PowerCut, Restore};
    let mut house = House::build(voters, lots::seed().unwrap_or(usual_seed)).await;
    let mut mishaps = [OldImage, OldImage, Clone, Restore, MissingDisk, PowerCut];
    house.lots.shuffle(&mut mishaps);
    for mishap in mishaps {
        house.suffer(mishap).await;
        house.until_all_have_every_write().await;
        // Also check liveness, since a stalled cluster would pass trivially.
        says(house.cluster.running(), "kv put /alive 1");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_silent_data_loss_with_one_voter() {
    live_through_mishaps(1, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_silent_data_loss_with_two_voters() {
    live_through_mishaps(2, 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_silent_data_loss_with_three_voters() {
    live_through_mishaps(3, 10).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_silent_data_loss_with_five_voters() {
    live_through_mishaps(5, 5).await;
}
