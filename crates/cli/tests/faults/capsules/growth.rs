//! Tests a cluster with small disks as it fills up, grows and shrinks.

use super::{Http, HttpClients as _, noise};
use crate::{
    disks::{MIB, SmallDisk},
    survival::{cut_power, says, until_status_says},
};
use althing_harness::{Cluster, Machine};
use althing_testing::{until, until_some};
use serde_json::{Value, json};
use std::fs;

const FILE_BYTES: u64 = MIB / 2;
/// A disk with less free space than this counts as full.
const BATCH_MIB: u64 = 4;

struct House {
    cluster: Cluster,
    disks: Vec<SmallDisk>,
    /// Number of files written so far, named `/photos/0` and up.
    files: u64,
}

impl House {
    /// Starts a cluster with the given free space per machine. The first three are voters.
    async fn with_rooms(rooms_mib: &[u64]) -> Self {
        let mut founder = Machine::new(&[]);
        let disk = SmallDisk::for_files(&mut founder, rooms_mib[0] * MIB);
        let cluster = Cluster::on(vec![founder]).await;
        disk.leave_room((rooms_mib[0] + BATCH_MIB) * MIB);
        let mut house = Self { cluster, disks: vec![disk], files: 0 };
        for room_mib in &rooms_mib[1..] {
            house.add(*room_mib, &[]).await;
        }
        house
    }

    async fn add(&mut self, room_mib: u64, settings: &[&str]) {
        let mut machine = Machine::new(settings);
        let disk = SmallDisk::for_files(&mut machine, room_mib * MIB);
        self.cluster.add_as(if self.disks.len() < 3 { "voter" } else { "learner" }, machine).await;
        disk.leave_room((room_mib + BATCH_MIB) * MIB);
        self.disks.push(disk);
    }

    fn first(&self) -> &Machine {
        &self.cluster.machines[0]
    }

    fn put(&mut self, count: u64) {
        for number in self.files..self.files + count {
            self.first().http().put(&format!("/photos/{number}"), &file(number)).ok();
        }
        self.files += count;
    }

    async fn room_bytes(&self) -> u64 {
        let ask = async || {
            self.first().http().call("query:house.show.v1", json!({}))["room"]["free_bytes"]
                .as_u64()
        };
        until_some("the room is known", ask).await
    }

    fn health(&self) -> Value {
        self.first().http().call("query:capsule.health.v1", json!({}))
    }

    /// Waits until the disks have exactly three copies of each file, and reads all files.
    async fn check(&self) {
        let http = self.first().http();
        http.until_whole().await;
        let running = || self.cluster.machines.iter().filter(|machine| machine.runs());
        until("each file has three copies", async || {
            http.try_call("action:capsule.gc.v1", json!({}));
            running().map(|it| it.chunks().len() as u64).sum::<u64>() == 3 * self.files
        })
        .await;
        read_all(&http, self.files);
    }

    fn fetched_bytes(&self) -> u64 {
        self.cluster.machines.iter().map(|it| it.http().metric("repaired_bytes_total") as u64).sum()
    }
}

fn file(number: u64) -> Vec<u8> {
    noise(number, FILE_BYTES as usize)
}

fn read_all(http: &Http, files: u64) {
    for number in 0..files {
        assert!(http.get(&format!("/photos/{number}")).ok() == file(number));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn six_unequal_disks_fill_up_and_adding_a_seventh_moves_minimal_data() {
    let mut house = House::with_rooms(&[16, 16, 32, 64, 128, 128]).await;
    let best_bytes = 128 * MIB;
    // Write in batches: members report free space only once a second, which is slow for disks this small.
    while (house.files + 8) * FILE_BYTES < best_bytes * 95 / 100 {
        house.put(8);
        house.first().http().settle().await;
    }
    house.check().await;
    let stored_bytes = house.files * FILE_BYTES;
    let before = house.fetched_bytes();
    eprintln!(
        "stored with three copies: {:.2} of the best",
        stored_bytes as f64 / best_bytes as f64
    );

    house.add(128, &[]).await;
    house.check().await;
    // The new member gets one copy of each future file, so existing files must move to fill its remaining space.
    let room_bytes = (512 + 7 * BATCH_MIB) * MIB / 3 - stored_bytes;
    let least_bytes = (128 + BATCH_MIB) * MIB - room_bytes;
    let moved = (house.fetched_bytes() - before) as f64 / least_bytes as f64;
    eprintln!("moved: {moved:.2} of the least");
    assert!(moved <= 1.3);
    until("the room is there", async || house.room_bytes().await >= room_bytes * 3 / 4).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_cluster_warns_early_and_a_join_adds_space_despite_a_power_cut() {
    let mut house = House::with_rooms(&[36, 36, 200]).await;
    house.put(68);
    let said = until_status_says(house.first(), "The room for files is running out").await;
    assert!(said.contains("Add a machine") && said.contains("would make room for"), "{said}");
    house.check().await;
    house.disks[..2].iter().for_each(|disk| disk.leave_room(0));
    house.first().http().put("/more", &file(999)).refused(429, "add a machine");

    house.add(200, &["capsules.background_bytes_per_second=4000000"]).await;
    until("files move", async || house.cluster.machines[3].chunks().len() > 4).await;
    cut_power(&mut house.cluster.machines);
    for machine in &mut house.cluster.machines {
        machine.start().await;
    }
    house.check().await;
    until("the room is there", async || house.room_bytes().await > 24 * MIB).await;
    house.put(20);
    house.check().await;
    assert!(!says(house.first(), "file status").contains("keeps none"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_leaves_only_after_its_copies_are_moved() {
    let mut house = House::with_rooms(&[100, 100, 2, 100]).await;
    house.put(40);
    house.check().await;
    let refusal = house.first().user.fails(&["member", "remove", "4", "--yes"]).2;
    assert!(refusal.contains("no room for its copies"), "{refusal}");
    house.add(100, &[]).await;
    says(house.first(), "member remove 4 --yes");
    let health = house.health();
    assert_eq!(health["state"], "whole", "{health}");
    house.cluster.machines.remove(3);
    house.check().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_data_is_lost_if_a_disk_fills_or_vanishes_during_a_move() {
    let mut house = House::with_rooms(&[24, 24, 24]).await;
    house.put(40);
    house.check().await;
    house.add(100, &["capsules.background_bytes_per_second=2000000"]).await;
    let newcomer = &house.cluster.machines[3];
    until("files move", async || newcomer.chunks().len() > 4).await;
    let chunks = newcomer.data().join("capsules/chunks");
    fs::rename(chunks, newcomer.user.path("vanished")).unwrap();
    house.disks[3].leave_room(0);
    house.check().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_member_drops_its_trash_copies_without_losing_versions() {
    let mut house = House::with_rooms(&[100, 100, 6]).await;
    house.put(40);
    until_status_says(house.first(), "Only two machines have room, so new files get two copies")
        .await;
    let refusal = house.first().user.fails(&["member", "remove", "2", "--yes"]).2;
    assert!(refusal.contains("no room for its copies"), "{refusal}");
    says(house.first(), "file rm -r /photos --yes");
    let http = house.first().http();
    http.until_whole().await;
    until("the third machine has room again", async || house.room_bytes().await > 0).await;
    assert!(!http.needs("trash-cut"));
    says(house.first(), "file undelete /photos");
    read_all(&http, house.files);
    until("the third copies are missed", async || house.health()["state"] == "degraded").await;
    house.add(100, &[]).await;
    house.check().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn empty_house_without_room_is_not_called_well() {
    let house = House::with_rooms(&[1]).await;
    house.disks[0].leave_room(BATCH_MIB * MIB / 2);
    let said = until_status_says(house.first(), "There is no room for more files").await;
    assert!(!said.contains("All is well"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_room_is_offered_while_nothing_can_be_written() {
    let mut house = House::with_rooms(&[64, 64, 64]).await;
    until_status_says(house.first(), "There is room for").await;
    cut_power(&mut house.cluster.machines[1..]);
    let said = until_status_says(house.first(), "1 of 3 machines is responding").await;
    assert!(!said.contains("There is room"), "{said}");
}
