//! Upgrades realms from released binaries, which `cargo xtask test-upgrade` builds.

mod contents;
mod rolling;
mod stopped;

use crate::load::{Load, Writer, brisk};
use althing_client::{Client, Endpoint};
use althing_harness::{Cluster, Machine, User};
use contents::Contents;
use std::{
    env,
    path::{Path, PathBuf},
    time::Duration,
};

/// Minimum number of acknowledged writes between upgrade steps.
const WRITES: u64 = 60;
/// Clients per node that share a token. The node batches their calls together.
const TOKEN_WRITERS: usize = 4;
/// Delay between a client's writes.
const THINK: Duration = Duration::from_millis(50);

fn released(variable: &str) -> PathBuf {
    env::var_os(variable).expect("`cargo xtask test-upgrade` runs this test").into()
}

fn machine_with(binary: PathBuf, settings: &[&str]) -> Machine {
    let mut machine = Machine::new(settings);
    machine.user.binary = binary;
    machine
}

async fn old_realm(old: &Path, settings: &[&str]) -> (Cluster, Contents) {
    let cluster =
        Cluster::on([(); 3].map(|()| machine_with(old.to_owned(), settings)).into()).await;
    let contents = Contents::put_into(&cluster).await;
    (cluster, contents)
}

/// Creates writers for each node: a signing client, token clients and the CLI of `binary`.
async fn writers(cluster: &Cluster, binary: &Path) -> Vec<Writer> {
    let mut writers = Vec::new();
    for machine in &cluster.machines {
        writers.push(Writer::Signing(machine.client(&cluster.key, brisk()).await));
        let endpoint = Endpoint::discover(&machine.data()).unwrap();
        for _ in 0..TOKEN_WRITERS {
            let client = Client::connect_with(&endpoint, None, brisk()).await.unwrap();
            writers.push(Writer::Token(client));
        }
        let mut user = User::new();
        user.binary = binary.to_owned();
        writers.push(Writer::Command(user, machine.data()));
    }
    writers
}

/// Makes the machine at `place` the leader, and waits until each client has written again.
async fn write_under(place: usize, cluster: &mut Cluster, load: &mut Load) {
    cluster.hand_over(place).await;
    load.more(WRITES).await;
    load.more_of_each().await;
}
