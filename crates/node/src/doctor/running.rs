//! The checks of a running node, as operations.

use super::{
    Diagnosis, backup,
    clocks::{self, Clocks},
    contents,
    diagnosis::Notes,
    disk::{self, Probe},
    members::{self, Members},
    ports::{self, Maker},
};
use crate::{
    api,
    config::Settings,
    features::NodeFeatures,
    house::{self, House, Reader},
    reach::{Reach, Tls},
    tokens::PROGRAM,
};
use althing_backup::schedule::Status;
use althing_operations::{Context, Nothing, Operation, RequiredGrant, with};
use althing_protocol::{PublicKey, Result, SYS};
use althing_realm::{Examined, Freshness, Realm, blocking, now_us};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Mutex;

const ACCEPT: &str = "clock_accept";
/// A probe of the disk serves all callers for so long. A caller that may only read must not wear the disk out.
const PROBE_SHARED: Duration = Duration::from_secs(10);

/// A clock that a person has accepted.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ClockAccepted {
    /// How far the log's clock is ahead of this machine's clock, in microseconds.
    pub lead_us: u64,
}

struct Doctor {
    realm: Arc<Realm>,
    features: NodeFeatures,
    house: Arc<Reader>,
    settings: Settings,
    node: PublicKey,
    port: u16,
    tls: Option<Arc<Tls>>,
    /// The last probe. Its lock lets one examination read the disk at a time.
    probed: Arc<Mutex<Option<(Instant, Probe)>>>,
}

pub(crate) fn operations(
    realm: &Arc<Realm>,
    features: &NodeFeatures,
    house: &Arc<Reader>,
    settings: &Settings,
    (node, reach): (PublicKey, &Reach),
) -> Vec<Operation> {
    let doctor = Arc::new(Doctor {
        realm: Arc::clone(realm),
        features: features.clone(),
        house: Arc::clone(house),
        settings: settings.clone(),
        node,
        port: reach.port,
        tls: reach.tls.clone(),
        probed: Arc::default(),
    });
    vec![
        Operation::needing(
            api::DOCTOR_CHECK,
            "Checks quorum, clocks, disk, versions, ports, certificates, images, capsules and backup.",
            house::required_grant(),
            with(&doctor, Doctor::diagnose),
        ),
        Operation::needing(
            api::NODE_ACCEPT_CLOCK,
            "Records that this machine's clock is right, though the log's clock is ahead of it.",
            RequiredGrant::new(PROGRAM, ACCEPT),
            with(realm, |realm: Arc<Realm>, _, _: Nothing| {
                blocking(move || Ok(ClockAccepted { lead_us: realm.accept_clock()? }))
            }),
        ),
    ]
}

impl Doctor {
    async fn diagnose(self: Arc<Self>, context: Context, _: Nothing) -> Result<Diagnosis> {
        let house = self.house.now().await?;
        let mut node = Notes::new("The node is running.");
        let mut tasks = self.features.all.tasks();
        for task in tasks.iter().filter(|task| task.has_crashed) {
            let finding =
                format!("The task \"{}\" of the {} has crashed.", task.name, task.feature);
            let remedy = "Start the node again. Its diagnostics have the cause; please report it.";
            node.find("task-crashed", finding, remedy, None);
        }
        if context.allow(&RequiredGrant::new(SYS, "log_read")).await.is_err() {
            let errors = tasks.iter_mut().filter_map(|task| task.last_error.as_mut());
            errors.for_each(|error| error.message = None);
        }
        let mut checks = vec![("node", node)];
        // All else that a stopped realm could say is a consequence, or old.
        if self.realm.stopped().is_none() {
            checks.extend(self.checks(&house).await?);
        }
        Ok(Diagnosis { tasks, ..with_problems(checks, &house) })
    }

    async fn checks(&self, house: &House) -> Result<Vec<(&'static str, Notes)>> {
        let members = Members::new(self.realm.me(), self.realm.members_now().await?.members);
        let (found, mut ports) = tokio::join!(self.examine(), ports::running(self.port, &members));
        let ((examined, probe), now_us) = (found?, now_us());
        let clocks =
            Clocks { now_us, last_run_us: None, lead: examined.lead, members: Some(&members) };
        let low_water_bytes = self.settings.data.disk_low_water_bytes;
        let validity = self.tls.as_deref().map(Tls::validity).transpose();
        let maker = Maker::of(&self.settings, Maker::RunningNode);
        let mut versions = members::versions(examined.semantics, &members);
        let mut of_member = Vec::new();
        if !self.realm.observes() {
            let missing = althing_capsules::missing_grants(&self.realm, &self.node);
            members::grants(&mut versions, &missing);
            let status = self.features.capsules.inspect(Freshness::Local, |capsules, view| {
                Status::of(view, &capsules.realm().grant_list(view)?)
            });
            let (status, to) =
                (status.await, self.features.live.config.lock().settings.backup.to.clone());
            let is_orphaned = house.needs.iter().any(|problem| problem.id == "backup-orphaned");
            let status =
                status.map(|it| Status { schedule: it.schedule.filter(|_| !is_orphaned), ..it });
            let backup = blocking(move || Ok(backup::check(status, &to, true, now_us)));
            of_member = vec![
                ("images", contents::images(&examined)),
                ("capsules", contents::capsules(&self.features.capsules.report().await?)),
                ("backup", backup.await?),
            ];
        }
        ports::name(&mut ports, &self.features.address);
        let of_each_node = [
            ("quorum", members::quorum(house)),
            ("clocks", clocks::check(&clocks)),
            ("disk", disk::check(examined.free_bytes, low_water_bytes, &probe)),
            ("versions", versions),
            ("ports", ports),
            ("certificates", ports::certificate(validity, maker, now_us)),
        ];
        Ok(of_each_node.into_iter().chain(of_member).collect())
    }

    async fn examine(&self) -> Result<(Examined, Probe)> {
        // The thread holds the lock, so a caller that goes away starts no second thread beside it.
        let mut probed = Arc::clone(&self.probed).lock_owned().await;
        let realm = Arc::clone(&self.realm);
        blocking(move || {
            let examined = realm.examine()?;
            probed.take_if(|(at, _)| at.elapsed() >= PROBE_SHARED);
            let (_, probe) = probed.get_or_insert_with(|| {
                let probe = disk::probe(&examined.dir);
                (Instant::now(), probe)
            });
            Ok((examined, probe.clone()))
        })
        .await
    }
}

/// Adds each problem of the house to its check, unless that check has said the same.
pub(super) fn with_problems(mut checks: Vec<(&'static str, Notes)>, house: &House) -> Diagnosis {
    let mut rest = Notes::new(format!("{} {}", house.sentence, house.rest));
    let own_disk = format!("member-{}-disk", house.member);
    for problem in &house.needs {
        let check = checks.iter_mut().find(|(name, _)| *name == check_of(&problem.id));
        let notes = check.map_or(&mut rest, |(_, notes)| notes);
        if !notes.has(if problem.id == own_disk { "disk-full" } else { &problem.id }) {
            notes.add_problem(problem);
        }
    }
    let mut diagnosis = Diagnosis { is_running: true, ..Diagnosis::default() };
    for (name, notes) in checks.into_iter().chain([("house", rest)]) {
        diagnosis.add(name, notes);
    }
    diagnosis
}

/// The check to which a problem belongs.
fn check_of(id: &str) -> &'static str {
    match Vec::from_iter(id.split('-'))[..] {
        ["stopped" | "refused"] => "node",
        ["member", _, "disk"] => "disk",
        ["member", _, "clock"] | ["clocks", ..] => "clocks",
        ["member" | "members" | "elections", ..] | ["no", "leader"] => "quorum",
        ["capsules" | "keys" | "trash", ..] => "capsules",
        ["backup", ..] => "backup",
        ["address", ..] => "ports",
        _ => "house",
    }
}
