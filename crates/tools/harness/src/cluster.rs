//! Several machines that form one realm.

use crate::Machine;
use althing_client::{Client, Keystore, Options};
use althing_protocol::{SecretKey, sys};
use althing_testing::until;
use futures::future::join_all;
use serde_json::Value;

/// The settings that [`Cluster::cut_logs`] requires.
pub const SHORT_LOG: &[&str] = &["log.keep_bytes=1048576"];

pub struct Cluster {
    pub machines: Vec<Machine>,
    /// The founder's key, which signs for all clients.
    pub key: SecretKey,
}

impl Cluster {
    /// Starts a cluster of `count` voters.
    pub async fn of(count: usize) -> Self {
        Self::with(count, &[]).await
    }

    /// Starts a cluster of `count` voters, each with `settings`.
    pub async fn with(count: usize, settings: &[&str]) -> Self {
        Self::on((0..count).map(|_| Machine::new(settings)).collect()).await
    }

    /// Starts a cluster on `machines`. The first one creates the realm.
    pub async fn on(machines: Vec<Machine>) -> Self {
        let mut machines = machines.into_iter();
        let mut founder = machines.next().unwrap();
        founder.start().await;
        // Each node's local user has its own key, which has no grants yet.
        founder.user.says(&["grant", "any", "*/*"]);
        let keys = Keystore::open(founder.user.path("config/althing/keys")).unwrap();
        let key = keys.load("founder").unwrap();
        let mut cluster = Self { machines: vec![founder], key };
        for machine in machines {
            cluster.add(machine).await;
        }
        cluster
    }

    /// Adds a machine as a voter and waits until it votes. Returns its index.
    pub async fn add(&mut self, machine: Machine) -> usize {
        self.add_as("voter", machine).await
    }

    /// Adds a machine and waits until it has the `role`. Returns its index.
    pub async fn add_as(&mut self, role: &str, machine: Machine) -> usize {
        self.invite(role, &[], machine).await
    }

    /// Like [`add`](Self::add), but the machine becomes an owner and may change reserved keys.
    pub async fn add_owner(&mut self, machine: Machine) -> usize {
        self.invite("voter", &["--owner"], machine).await
    }

    async fn invite(&mut self, role: &str, flags: &[&str], mut machine: Machine) -> usize {
        let invitation = self.running().user.json(&[&["invite", "--role", role], flags].concat());
        machine.join(invitation["token"].as_str().unwrap()).await;
        self.machines.push(machine);
        let place = self.machines.len() - 1;
        let machine = &mut self.machines[place];
        until("it has its role", async || {
            machine.status().await.is_some_and(|status| status["role"] == role)
        })
        .await;
        place
    }

    /// Any running machine.
    pub fn running(&self) -> &Machine {
        self.machines.iter().find(|machine| machine.runs()).unwrap()
    }

    /// Each machine's status, or `None` if it does not respond.
    pub async fn statuses(&mut self) -> Vec<Option<Value>> {
        join_all(self.machines.iter_mut().map(Machine::status)).await
    }

    /// Waits for a leader that no other machine considers superseded, and returns its index.
    pub async fn leader(&mut self) -> usize {
        let mut found = None;
        until("a node leads", async || {
            let statuses = self.statuses().await;
            let known = || statuses.iter().enumerate().filter_map(|(n, s)| Some((n, s.as_ref()?)));
            let term = known().filter_map(|(_, status)| status["term"].as_u64()).max();
            let leads = |status: &Value| status["leads"] == true && status["term"].as_u64() == term;
            found = known().find(|(_, status)| leads(status)).map(|(place, _)| place);
            found.is_some()
        })
        .await;
        found.unwrap()
    }

    /// Transfers leadership to the machine at index `place`.
    pub async fn hand_over(&mut self, place: usize) {
        let id = self.machines[place].number("member").await.to_string();
        until("the leadership moves", async || {
            // If the machine has not caught up yet, the leader refuses.
            self.machines[place].user.run(&["transfer-leader", &id]);
            self.leader().await == place
        })
        .await;
    }

    /// Writes until every running machine has purged all current entries. A node that lacks one of them then needs a
    /// snapshot. Requires [`SHORT_LOG`].
    pub async fn cut_logs(&mut self) {
        let leader = self.leader().await;
        let last = self.machines[leader].number("index").await;
        let client = self.machines[leader].client(&self.key, Options::default()).await;
        for machine in self.machines.iter_mut().filter(|machine| machine.runs()) {
            until("the log is cut", async || {
                write_ballast(&client, 8).await;
                machine.number("first_kept").await > last + 1
            })
            .await;
        }
    }

    /// Writes twice as much as [`SHORT_LOG`] keeps, without waiting for a purge.
    pub async fn overfill_logs(&mut self) {
        let leader = self.leader().await;
        let client = self.machines[leader].client(&self.key, Options::default()).await;
        write_ballast(&client, 32).await;
    }

    /// Waits until all running machines follow the same leader in the same term.
    pub async fn agree_on_leader(&mut self) {
        until("all nodes know the same leader", async || {
            let statuses = self.statuses().await.into_iter().zip(&self.machines);
            let running = statuses.filter(|(_, machine)| machine.runs());
            let known = running.map(|(status, _)| {
                let status = status?;
                status["leader"]
                    .is_number()
                    .then(|| (status["leader"].clone(), status["term"].clone()))
            });
            let known: Vec<_> = known.collect();
            known.iter().all(|one| one.is_some() && *one == known[0])
        })
        .await;
    }

    /// The index of a running follower.
    pub async fn follower(&mut self) -> usize {
        let leader = self.leader().await;
        let mut places = (0..self.machines.len()).rev();
        places.find(|place| *place != leader && self.machines[*place].runs()).unwrap()
    }

    /// Waits until all running machines have applied the same entries with the same results.
    pub async fn agree(&mut self) {
        until("all nodes agree", async || {
            let statuses = self.statuses().await.into_iter().zip(&self.machines);
            let running = statuses.filter(|(_, machine)| machine.runs());
            let values = running.map(|(status, _)| {
                let status = status?;
                Some(["index", "entry_chain", "result_chain"].map(|name| status[name].clone()))
            });
            let values: Vec<_> = values.collect();
            values.iter().all(|value| value.is_some() && *value == values[0])
        })
        .await;
    }

    /// Verifies the chains, signatures and state on every running machine.
    pub fn verify(&self) {
        for machine in self.machines.iter().filter(|machine| machine.runs()) {
            assert_eq!(machine.user.json(&["log", "verify"])["agrees"], true);
        }
    }

    /// Connects a client to each running machine.
    pub async fn clients(&self, options: Options) -> Vec<Client> {
        let running = self.machines.iter().filter(|machine| machine.runs());
        join_all(running.map(|machine| machine.client(&self.key, options.clone()))).await
    }
}

async fn write_ballast(client: &Client, entries: usize) {
    for _ in 0..entries {
        client.submit(vec![sys::put("/ballast", vec![b'x'; 64 << 10])]).await.unwrap();
    }
}
