//! Operations that run health checks on a running node.

use super::{
    Diagnosis, Finding, as_sentence, backup,
    clocks::{self, Clocks},
    contents,
    diagnosis::Notes,
    disk::{self, Probe},
    members::{self, Members},
    models,
    ports::{self, Maker},
    roles,
};
use crate::{
    api,
    config::Settings,
    features::NodeFeatures,
    house::{self, House, Problem, Reader},
    reach::{Reach, Tls},
    tokens::PROGRAM,
};
use althing_address::PeerPort;
use althing_backup::schedule::Status;
use althing_capsules::Report;
use althing_operations::{Context, Nothing, Operation, RequiredGrant, task::spawn, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Examined, Freshness, MemberShown, Realm, blocking, blocking_with, now_us};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Mutex;

const RUNNING: &str = "The node is running.";
const ACCEPT: &str = "clock_accept";
/// A disk probe is cached this long for all callers, so that a read-only caller cannot wear out the disk.
const PROBE_CACHE_TTL: Duration = Duration::from_secs(10);
/// How often the thorough checks are repeated while their findings appear in the cluster status.
const RECHECK: Duration = Duration::from_secs(60);

/// The result of confirming this machine's clock.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ClockAccepted {
    /// How far the log's clock is ahead of this machine's clock, in microseconds.
    pub lead_us: u64,
}

/// How thoroughly to run the checks.
#[derive(Clone, Copy, PartialEq)]
enum Depth {
    /// Cheap checks, run on every cluster status request.
    Quick,
    /// Also writes to the disk, hashes images, dials ports, reads all grants and checks the backup destination.
    Thorough,
}

/// Cached findings from the last thorough run that quick checks cannot detect.
struct Hidden {
    findings: Vec<Finding>,
    since: Instant,
}

type Checks = Vec<(&'static str, Notes)>;

pub(crate) struct Doctor {
    realm: Arc<Realm>,
    features: NodeFeatures,
    settings: Settings,
    port: u16,
    tls: Option<Arc<Tls>>,
    /// The cached disk probe. The mutex also serialises disk examinations.
    probed: Arc<Mutex<Option<(Instant, Probe)>>>,
    hidden: parking_lot::Mutex<Hidden>,
}

pub(crate) fn operations(doctor: &Arc<Doctor>, house: &Arc<Reader>) -> Vec<Operation> {
    let house = Arc::clone(house);
    vec![
        Operation::needing(
            api::DOCTOR_CHECK,
            "Checks quorum, clocks, disk, versions, ports, certificates, images, capsules and backup.",
            house::required_grant(),
            with(doctor, move |doctor, context, _: Nothing| {
                doctor.diagnose(Arc::clone(&house), context)
            }),
        ),
        Operation::needing(
            api::NODE_ACCEPT_CLOCK,
            "Records that this machine's clock is right, though the log's clock is ahead of it.",
            RequiredGrant::new(PROGRAM, ACCEPT),
            with(&doctor.realm, |realm: Arc<Realm>, _, _: Nothing| {
                blocking(move || Ok(ClockAccepted { lead_us: realm.accept_clock()? }))
            }),
        )
        .works_alone(),
    ]
}

impl Doctor {
    pub(crate) fn new(
        realm: &Arc<Realm>,
        features: &NodeFeatures,
        settings: &Settings,
        reach: &Reach,
    ) -> Arc<Self> {
        Arc::new(Self {
            realm: Arc::clone(realm),
            features: features.clone(),
            settings: settings.clone(),
            port: reach.port,
            tls: reach.tls.clone(),
            probed: Arc::default(),
            hidden: Hidden { findings: Vec::new(), since: Instant::now() }.into(),
        })
    }

    /// Returns the findings that `house` does not already list as problems.
    pub(crate) async fn warnings(
        self: &Arc<Self>,
        house: &House,
        members: Vec<MemberShown>,
        capsules: &Report,
    ) -> Vec<Finding> {
        let members = Members::new(self.realm.me(), members);
        let checks = self.checks(house, &members, capsules, Depth::Quick).await;
        let mut found = findings(checks.unwrap_or_else(|error| unchecked(&error)));
        let mut hidden = self.hidden.lock();
        found.extend(hidden.findings.iter().cloned());
        if !hidden.findings.is_empty() && hidden.since.elapsed() >= RECHECK {
            hidden.since = Instant::now();
            let this = Arc::clone(self);
            let house = house.clone();
            spawn(async move { this.check_thoroughly(&house).await });
        }
        found.retain(|it| house.needs.iter().all(|problem| finding_id(house, problem) != it.id));
        found
    }

    async fn diagnose(self: Arc<Self>, house: Arc<Reader>, context: Context) -> Result<Diagnosis> {
        // On a stopped realm, any other finding would be a consequence of the stop, or stale.
        let checks = match self.realm.stopped() {
            None => self.check_thoroughly(&house.now().await?).await?,
            Some(_) => vec![("node", Notes::new(RUNNING))],
        };
        let mut tasks = self.features.all.tasks();
        if context.allow(&RequiredGrant::new(SYS, "log_read")).await.is_err() {
            let errors = tasks.iter_mut().filter_map(|task| task.last_error.as_mut());
            errors.for_each(|error| error.message = None);
        }
        // Reload the status, because its verdict now reflects these checks.
        Ok(Diagnosis { tasks, ..with_problems(checks, &house.now().await?) })
    }

    async fn check_thoroughly(&self, house: &House) -> Result<Checks> {
        let members = Members::new(self.realm.me(), self.realm.members_now().await?.members);
        let capsules = match self.realm.observes() {
            true => Report::default(),
            false => self.features.capsules.report().await?,
        };
        let checks = self.checks(house, &members, &capsules, Depth::Thorough).await?;
        let quick = findings(self.checks(house, &members, &capsules, Depth::Quick).await?);
        let mut findings = findings(checks.clone());
        findings.retain(|finding| quick.iter().all(|it| it.id != finding.id));
        *self.hidden.lock() = Hidden { findings, since: Instant::now() };
        Ok(checks)
    }

    async fn checks(
        &self,
        house: &House,
        members: &Members,
        capsules: &Report,
        depth: Depth,
    ) -> Result<Checks> {
        let (found, mut ports) = match depth {
            Depth::Thorough => tokio::join!(
                self.examine(),
                ports::running(&self.realm, &self.settings, self.port, members)
            ),
            Depth::Quick => {
                let examined = blocking_with(&self.realm, Realm::examine_briefly).await;
                (examined.map(|it| (it, Ok(Vec::new()))), Notes::default())
            }
        };
        let ((examined, probe), now_us) = (found?, now_us());
        let clocks =
            Clocks { now_us, last_run_us: None, lead: examined.lead, members: Some(members) };
        let low_water_bytes = self.settings.data.disk_low_water_bytes;
        let validity = self.tls.as_deref().map(Tls::validity).transpose();
        let maker = Maker::of(&self.settings, Maker::RunningNode);
        let mut of_member = Vec::new();
        if !self.realm.observes() {
            of_member = vec![
                ("images", contents::images(&examined)),
                ("capsules", contents::capsules(capsules)),
                ("backup", self.backup(house, capsules.paths, depth).await?),
            ];
            if depth == Depth::Thorough {
                of_member.push(("roles", roles::check(&self.realm).await?));
                let runner = self.features.ai.runner();
                if runner.runs_models {
                    of_member.push(("models", models::check(runner.program.confinement().await)));
                }
            }
        }
        ports::name(&mut ports, &self.features.address);
        let of_each_node = [
            ("node", Notes::new(RUNNING)),
            ("quorum", members::quorum(house, members)),
            ("clocks", clocks::check(&clocks)),
            ("disk", disk::check(examined.free_bytes, low_water_bytes, &probe)),
            ("versions", members::versions(examined.semantics, members)),
            ("ports", ports),
            ("certificates", ports::certificate(validity, maker, now_us)),
        ];
        Ok(of_each_node.into_iter().chain(of_member).collect())
    }

    async fn backup(&self, house: &House, files: u64, depth: Depth) -> Result<Notes> {
        let is_orphaned = house.needs.iter().any(|problem| problem.id == "backup-orphaned");
        let status = self.features.live.schedule.status(Freshness::Local).await;
        let status =
            status.map(|it| Status { schedule: it.schedule.filter(|_| !is_orphaned), ..it });
        // Checking the backup location may wake its disk.
        let to = match depth {
            Depth::Thorough => status.as_ref().ok().and_then(|it| it.settings.as_ref()),
            Depth::Quick => None,
        };
        let to =
            to.filter(|it| it.is_reached_here).map(|it| it.settings.to.clone()).unwrap_or_default();
        blocking(move || Ok(backup::check(status, files, &to, true, now_us()))).await
    }

    async fn examine(&self) -> Result<(Examined, Probe)> {
        // The thread owns the lock, so cancelling a request cannot lead to two concurrent examinations.
        let mut probed = Arc::clone(&self.probed).lock_owned().await;
        let realm = Arc::clone(&self.realm);
        blocking(move || {
            let examined = realm.examine()?;
            probed.take_if(|(at, _)| at.elapsed() >= PROBE_CACHE_TTL);
            let (_, probe) = probed.get_or_insert_with(|| {
                let probe = disk::probe(&examined.dir);
                (Instant::now(), probe)
            });
            Ok((examined, probe.clone()))
        })
        .await
    }
}

fn findings(checks: Checks) -> Vec<Finding> {
    let mut diagnosis = Diagnosis::default();
    checks.into_iter().for_each(|(name, notes)| diagnosis.add(name, notes));
    diagnosis.findings
}

fn unchecked(error: &Error) -> Checks {
    let mut notes = Notes::default();
    let finding = format!("The checks failed: {}", as_sentence(error));
    notes.find("unchecked", finding, "Fix the cause.", Some("althing doctor"));
    vec![("node", notes)]
}

/// Maps a problem to the id of the equivalent finding.
fn finding_id(house: &House, problem: &Problem) -> String {
    match problem.id.split_once('@') {
        Some((PeerPort::PROBLEM, member)) => format!("member-{member}-port"),
        None if problem.id == PeerPort::PROBLEM => format!("member-{}-port", house.member),
        None if problem.id == format!("member-{}-disk", house.member) => "disk-full".to_owned(),
        _ => problem.id.clone(),
    }
}

/// Adds each problem in `house` to the matching check, skipping duplicates.
pub(super) fn with_problems(mut checks: Checks, house: &House) -> Diagnosis {
    let mut rest = Notes::new(format!("{} {}", house.sentence, house.rest));
    for problem in &house.needs {
        let check = checks.iter_mut().find(|(name, _)| *name == check_of(&problem.id));
        let notes = check.map_or(&mut rest, |(_, notes)| notes);
        if !notes.has(&finding_id(house, problem)) {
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
    match id.split('-').collect::<Vec<_>>()[..] {
        ["stopped" | "refused"] => "node",
        ["member", _, "disk"] => "disk",
        ["member", _, "clock"] | ["clocks", ..] => "clocks",
        ["member" | "members" | "elections", ..] | ["no", "leader"] => "quorum",
        ["capsules" | "keys" | "trash", ..] => "capsules",
        ["backup", ..] => "backup",
        ["address" | "port", ..] => "ports",
        _ => "house",
    }
}
