//! Kills leaders among retried calls, schedules, jobs and a migration.

use super::{bank, install_desk, project};
use althing_harness::{Cluster, HTTP_PORT, User, lots::Lots};
use althing_testing::until;
use serde_json::{Value, json};
use std::{
    collections::BTreeSet,
    net::Ipv4Addr,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

/// Enough rows for the migration to outlast a leader.
const OLD_ROWS: u64 = 2_000;
const ROUNDS: usize = 4;
const ORDERS_PER_ROUND: u64 = 4;

/// A client that knows nothing but HTTP.
struct Kiosk {
    token: String,
    members: Vec<Ipv4Addr>,
    /// The id of the last order that has been answered.
    last: AtomicU64,
    /// The id of the order with which it stops.
    end: AtomicU64,
}

impl Kiosk {
    /// Asks members at random until one answers.
    fn call(&self, lots: &mut Lots, key: u64, id: u64) -> Value {
        let input = json!({"program": "tally", "method": "order", "args": {"id": id}}).to_string();
        althing_harness::until("a member answers", || {
            let member = self.members[lots.below(self.members.len())];
            let mut curl = Command::new("curl");
            curl.args(["-s", "--noproxy", "*", "--max-time", "10", "--json", &input])
                .args(["--oauth2-bearer", &self.token, "-H", &format!("Idempotency-Key: {key}")])
                .arg(format!("http://{member}:{HTTP_PORT}/v1/call/action:program.call.v1"));
            let answer: Value =
                serde_json::from_slice(&curl.output().unwrap().stdout).unwrap_or_default();
            let error = &answer["error"];
            let is_final = error["kind"] != "unavailable" && error["retry_after_ms"].is_null();
            (is_final && !answer.is_null()).then_some(answer)
        })
    }

    fn keep_ordering(&self, mut lots: Lots) {
        while self.last.load(Ordering::SeqCst) < self.end.load(Ordering::SeqCst) {
            let id = self.last.load(Ordering::SeqCst) + 1;
            let first = self.call(&mut lots, id, id);
            assert!(first["output"].is_number(), "{first}");
            assert_eq!(self.call(&mut lots, id, id), first);
            assert_eq!(self.call(&mut lots, id, 0)["error"]["kind"], "conflict");
            self.last.store(id, Ordering::SeqCst);
        }
    }

    async fn more_orders(&self) {
        let goal = self.last.load(Ordering::SeqCst) + ORDERS_PER_ROUND;
        until("orders are answered", async || self.last.load(Ordering::SeqCst) >= goal).await;
    }
}

/// Builds a version of the contract, and returns its package.
fn build(user: &User, version: u8) -> String {
    let name = format!("tally-{version}");
    let is_second = format!("IS_SECOND = {}", version == 2);
    let files = [
        ("app.js", include_str!("tally.js").replace("IS_SECOND = false", &is_second)),
        ("althing.toml", format!("name = 'tally'\nversion = '{version}'")),
    ];
    let folder = project(user, ["contract", &name, "js"], &files);
    user.says(&["build", &folder]);
    format!("{folder}/build/tally.wasm")
}

fn import_old_rows(user: &User) {
    user.write(
        "old.csv",
        &format!("calls,reminded,settled,migrated{}", "\n1,1,1,0".repeat(OLD_ROWS as usize)),
    );
    let file = user.path("old.csv").display().to_string();
    user.says(&["program", "import", "tally", "items", &file, "--number-from", "1"]);
}

async fn kill_leader(cluster: &mut Cluster, kiosk: &Kiosk) {
    let leader = cluster.leader().await;
    cluster.machines[leader].kill();
    kiosk.more_orders().await;
    cluster.machines[leader].start().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn everything_takes_effect_once() {
    let (mut lots, bank) = (Lots::draw(), bank());
    let mut cluster = Cluster::of(3).await;
    let owner = &cluster.machines[0].user;
    let [first, second] = [1, 2].map(|version| build(owner, version));
    owner.says(&["deploy", &first]);
    owner.says(&["grant", "program:tally", "sys/jobs.request", "--prefix", "charge"]);
    install_desk(owner, &bank);
    import_old_rows(owner);
    let token = owner.json(&["token", "new", "kiosk", "--grant", "tally/order"]);
    cluster.agree().await;
    let kiosk = Arc::new(Kiosk {
        token: token["token"].as_str().unwrap().to_owned(),
        members: cluster.machines.iter().map(|machine| machine.address).collect(),
        last: OLD_ROWS.into(),
        end: u64::MAX.into(),
    });
    let ordering = thread::spawn({
        let (kiosk, lots) = (kiosk.clone(), lots.part());
        move || kiosk.keep_ordering(lots)
    });

    let upgrade_round = lots.below(ROUNDS);
    for round in 0..ROUNDS {
        kiosk.more_orders().await;
        if round == upgrade_round {
            let said = cluster.machines[0].user.says(&["upgrade", &second, "--no-wait"]);
            assert!(said.contains("is being upgraded"), "{said}");
        }
        kill_leader(&mut cluster, &kiosk).await;
    }
    kiosk.end.store(0, Ordering::SeqCst);
    ordering.join().unwrap();

    let owner = &cluster.machines[0].user;
    let orders = kiosk.last.load(Ordering::SeqCst) - OLD_ROWS;
    until("no later work is left", async || owner.json(&["programs", "tally"])["later"].is_null())
        .await;
    let export = owner.says(&["program", "export", "tally", "items"]);
    let counts =
        Vec::from_iter(export.lines().skip(1).map(|it| it.trim().split_once(',').unwrap().1));
    let migrated = counts.iter().take_while(|counts| **counts == "1,1,1,1").count();
    assert_eq!(counts.len() as u64, OLD_ROWS + orders);
    assert!(migrated as u64 > OLD_ROWS, "{export}");
    assert!(counts[migrated..].iter().all(|counts| *counts == "1,1,1,0"), "{export}");
    let charge = |it: &Value| (it["id"].to_string(), it["headers"]["idempotency-key"].to_string());
    let charges = BTreeSet::from_iter(bank.requests().iter().map(charge));
    let keys = BTreeSet::from_iter(charges.iter().map(|(_, key)| key));
    assert_eq!([charges.len() as u64, keys.len() as u64], [orders; 2], "{charges:?}");

    assert_eq!(cluster.machines[1].user.fails(&["query", "tally", "crash"]).1, "guest-failed");
    let log = owner.says(&["program", "logs", "tally"]);
    assert!(log.contains("member 2: TypeError"), "{log}");
    cluster.agree().await;
}
