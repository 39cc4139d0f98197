//! Collects the cluster status and shares it between all readers.

use super::survey::{self, Reporter, Survey};
use super::{
    Facts, House, MemberFacts, Outlook, WithoutInput, duties, private, report, stars,
    unknown::Unknown,
};
use crate::api;
use crate::doctor::Doctor;
use crate::features::NodeFeatures;
use crate::observer::Observer;
use crate::{labels, names, salvage};
use althing_context::{ProblemReport, Urgency};
use althing_operations::{Freshness, Nothing, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use althing_readings::{Silence, Silences};
use althing_realm::{MemberList, Realm, Status, blocking, now_us};
use althing_realm_api::job_troubles;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::{sync::Mutex, time::timeout};

/// TTL of the cached status shared by all streams.
const STATUS_CACHE_TTL: Duration = Duration::from_millis(900);
/// Tolerance for comparing start times, which jitter because of network latency and separate clock reads.
const START_TOLERANCE_US: u64 = 2_000_000;
/// A condition is assumed not to end and restart between two polls this close together.
const UNSEEN_US_MAX: u64 = 4_000_000;
/// Startup grace period, within which a node has attempted its connections and extensions.
const START: Duration = Duration::from_secs(30);

/// The timeout for catching up with the realm's latest entry.
const LATEST_WAIT: Duration = Duration::from_secs(2);

/// Returns the grant needed to read the cluster status, which is `sys/status`.
pub(crate) fn required_grant() -> RequiredGrant {
    RequiredGrant::new(SYS, names::METHOD)
}

pub(crate) fn operations(reader: &Arc<Reader>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::HOUSE_SHOW,
            "Summarises the problems that need attention, and the state of each machine.",
            required_grant(),
            with(reader, |reader: Arc<Reader>, _, _: Nothing| async move { reader.now().await }),
        ),
        Operation::needing(
            api::HOUSE_WITHOUT,
            "Says what would stop, and what would be lost, without some machines.",
            required_grant(),
            with(reader, |reader: Arc<Reader>, _, input: WithoutInput| async move {
                reader.without(&input).await
            }),
        )
        .example(serde_json::json!({"machines": ["1"]})),
    ]
}

/// Builds and caches the cluster status.
pub(crate) struct Reader {
    realm: Arc<Realm>,
    features: NodeFeatures,
    doctor: Arc<Doctor>,
    /// Set on an observer, which gets machine status only from the members' reports.
    observer: Option<Arc<Observer>>,
    last: Mutex<Last>,
    started: Instant,
    /// Keeps the reporter alive, because the realm holds only a weak reference.
    _reporter: Arc<Reporter>,
}

/// State cached from the previous status read.
#[derive(Default)]
struct Last {
    seen: Option<(Instant, HouseRevision)>,
    silences: StartTimes,
    faults: StartTimes,
    sensors: Silences,
    repairs: super::capsules::Repairs,
    survey: Survey,
    /// When each plugin started failing. Tracked here because every failed reading has a new timestamp.
    failures: BTreeMap<(String, String), u64>,
}

/// A status with a revision number for change detection.
#[derive(Clone)]
pub(crate) struct HouseRevision {
    pub(crate) house: Arc<House>,
    /// Changes on every user-visible change.
    pub(crate) revision: u64,
}

impl Reader {
    pub(crate) fn new(
        realm: Arc<Realm>,
        features: NodeFeatures,
        doctor: Arc<Doctor>,
        observer: Option<Arc<Observer>>,
    ) -> Arc<Self> {
        let last = Mutex::default();
        let started = Instant::now();
        let _reporter = Reporter::start(&realm, features.clone());
        Arc::new(Self { realm, features, doctor, observer, last, started, _reporter })
    }

    pub(crate) async fn now(&self) -> Result<House> {
        let mut last = self.last.lock().await;
        self.read(&mut last).await.map(|seen| (*seen.house).clone())
    }

    /// Returns a cached status less than a second old. It is refreshed on demand and shared, so many streams cost the
    /// same as one, and an idle node pays nothing.
    pub(crate) async fn cached(&self) -> Result<HouseRevision> {
        let mut last = self.last.lock().await;
        match &last.seen {
            Some((at, seen)) if at.elapsed() < STATUS_CACHE_TTL => Ok(seen.clone()),
            _ => self.read(&mut last).await,
        }
    }

    /// Predicts the effect of losing machines. Bypasses the report cache, because the user may be about to remove a
    /// member.
    async fn without(&self, input: &WithoutInput) -> Result<Outlook> {
        if self.realm.observes() {
            return Err(Error::conflict(
                "this node is an observer, and cannot query the members; try a member",
            ));
        }
        // Without a quorum, fall back to the local state.
        let _ = timeout(LATEST_WAIT, self.realm.view(Freshness::Linearizable)).await;
        let index = *self.realm.applied().borrow();
        // Bring the layouts up to date with `index`. On failure, this node's report fails too, which the outlook shows.
        let _ = self.features.capsules.holding(index).await;
        let members = self.realm.members_now().await?;
        let mut facts = self.facts(&mut *self.last.lock().await, members).await?;
        facts.reports = survey::now(&self.realm, &facts).await;
        Outlook::of(&facts, input)
    }

    async fn read(&self, last: &mut Last) -> Result<HouseRevision> {
        let observer = self.observer.as_ref().filter(|_| self.realm.stopped().is_none());
        let house = match observer.and_then(|it| it.house(*self.realm.applied().borrow())) {
            Some(house) => house,
            None => {
                let mut facts = self.facts(last, self.realm.members_now().await?).await?;
                let work = last.repairs.work(&self.features.capsules, &mut facts).await;
                facts.reports = last.survey.cached(&self.realm, &facts).await;
                let mut house = House::of(&facts);
                if facts.is_in_touch() {
                    let members = facts.members.iter().map(|member| member.shown.clone()).collect();
                    let warnings = self.doctor.warnings(&house, members, &facts.capsules).await;
                    house.warn(&facts, warnings);
                }
                work.add_to(house)
            }
        };
        let revision = match &last.seen {
            Some((_, seen)) if seen.house.noticeable() == house.noticeable() => seen.revision,
            Some((_, seen)) => seen.revision + 1,
            None => 1,
        };
        let seen = HouseRevision { house: Arc::new(house), revision };
        last.seen = Some((Instant::now(), seen.clone()));
        Ok(seen)
    }

    async fn facts(&self, last: &mut Last, members: MemberList) -> Result<Facts> {
        let realm = Arc::clone(&self.realm);
        // Reading the status may block on disk I/O.
        let read = blocking(move || Ok((realm.status()?, realm.newest_letter_us())));
        let (status, newest_letter_us) = read.await?;
        let mut unknown = Unknown::default();
        let local = Freshness::Local;
        let silences = last.sensors.now(&self.realm).await;
        let mut silences =
            unknown.unless("sensors", silences, &["silent-*", "failing-*", "spoke-away-*"]);
        last.date(&mut silences);
        let has_diverged = self.realm.has_diverged();
        let NodeFeatures { all, capsules, spokes, live, .. } = &self.features;
        let recorded = capsules.inspect(local, |_, view| duties::recorded(view)).await;
        let recorded_duties = unknown.unless("duties", recorded, &[]);
        let unsalvaged = capsules.inspect(local, |_, view| salvage::reminders(view)).await;
        let mut unsalvaged = unknown.unless("splits", unsalvaged, &["salvage-*"]);
        unsalvaged.retain(|id| members.members.iter().all(|member| member.id != *id));
        let of_capsules = async { Ok((capsules.report().await?, capsules.redundancy().await?)) };
        let (capsules, redundancy) =
            unknown.unless("capsules", of_capsules.await, &["capsules-*", "keys-*", "trash-*"]);
        let jobs = unknown.unless("jobs", job_troubles(&self.realm).await, &["jobs-*"]);
        let spokes = match silences.is_empty() {
            true => Ok(Vec::new()),
            false => spokes.standing(local).await.map(|list| list.spokes),
        };
        let spokes = unknown.unless("spokes", spokes, &["spoke-away-*"]);
        let stars = unknown.unless("prefixes", stars::problems(&self.realm).await, &[stars::ID]);
        let mut of_features = vec![(Urgency::Data, stars)];
        for feature in all.iter() {
            let kinds = feature.problem_kinds();
            let problems = feature.problems(now_us()).await;
            of_features.push((kinds.urgency, unknown.unless(feature.name(), problems, kinds.ids)));
        }
        // Ignore errors here. They also make the backup problems unknown, which is reported.
        let backups = live.schedule.status(local).await.unwrap_or_default();
        let histories = self.realm.other_histories();
        // A rejection after a recovery is reported as a separate problem. If this node has a leader, the rejecting node
        // is at fault.
        let refusal = self.realm.refusal().or_else(|| self.realm.refusal_as_copy());
        let refusal = refusal.filter(|_| histories.is_empty() && members.leader.is_none());
        let mut facts = Facts {
            newest_letter_us,
            has_diverged,
            refusal,
            elections: self.realm.elections(),
            silences,
            capsules,
            redundancy,
            jobs,
            histories,
            spokes,
            last_backup: backups.last,
            schedule: backups.schedule,
            has_recovery_key: backups.recovery_key.is_some(),
            of_features,
            recorded_duties,
            unsalvaged,
            cloned: self.realm.cloned_members(),
            passed_over: self.realm.members_passed_over(),
            with_replaced_writes: self.realm.members_with_replaced_writes(),
            unknown,
            ..last.facts(status, members)
        };
        for member in &mut facts.members {
            let local = member.shown.labels.get(labels::LOCAL).and_then(|key| key.parse().ok());
            member.is_owner = local.is_some_and(|key| {
                self.realm.allow(&key, &RequiredGrant::new(SYS, "grant")).is_ok()
            });
        }
        // The leader's report comes last, so it takes precedence.
        let forks = self
            .realm
            .forks()
            .into_iter()
            .chain(facts.members.iter().filter_map(MemberFacts::fork));
        facts.forks =
            BTreeMap::from_iter(forks.map(|it| (it.theirs.member, it))).into_values().collect();
        private::hide(&mut facts, &self.realm)?;
        Ok(facts)
    }

    /// Returns the problems visible to this node. Fails if it cannot currently assess the cluster.
    pub(crate) async fn report(&self) -> Result<ProblemReport> {
        let members = self.realm.members_now().await?;
        // Only the leader is in contact with all members.
        if members.leader.is_none() || members.seen_by != members.leader {
            return Err(Error::unavailable("the leader is not responding; try again"));
        }
        let mut facts = self.facts(&mut *self.last.lock().await, members).await?;
        // Other members report their own problems, so use only their storage reports here.
        facts.reports = self.last.lock().await.survey.cached(&self.realm, &facts).await;
        facts.reports.values_mut().for_each(|report| report.needs.clear());
        if self.started.elapsed() < START {
            let kinds = self.features.all.iter().map(|feature| feature.problem_kinds());
            let late = kinds.filter(|kinds| kinds.are_found_late).flat_map(|kinds| kinds.ids);
            facts.unknown.problem_ids.extend(late.chain(&report::FOUND_AFTER_START));
        }
        Ok(report::of(&facts))
    }
}

impl Last {
    /// Stamps each plugin failure with the time it was first seen.
    fn date(&mut self, silences: &mut [Silence]) {
        let mut failures = BTreeMap::new();
        for silence in silences.iter_mut().filter(|silence| silence.reason.is_some()) {
            let key = (silence.node.clone(), silence.plugin.clone());
            silence.since_us = self.failures.get(&key).copied().unwrap_or(silence.since_us);
            failures.insert(key, silence.since_us);
        }
        self.failures = failures;
    }

    fn facts(&mut self, status: Status, members: MemberList) -> Facts {
        let now_us = now_us();
        let ago = |ms: u64| now_us.saturating_sub(ms.saturating_mul(1_000));
        let names = names::of_machines(&members.members);
        let member = |shown: althing_realm::MemberShown| {
            let live = shown.live.as_ref();
            let silent_us = live.and_then(|live| live.silent_ms).map(ago);
            let was_heard = live.is_some_and(|live| live.heard_ms_ago.is_some());
            // A new leader has no liveness data yet, so keep a member marked offline until it responds.
            let silent_us =
                silent_us.or_else(|| self.silences.known(shown.id, now_us).filter(|_| !was_heard));
            let unfit_us = live.and_then(|live| live.unfit.as_ref()).map(|_| now_us);
            MemberFacts {
                name: names.get(&shown.id).cloned().unwrap_or_default(),
                silent_since_us: self.silences.settle(shown.id, silent_us, now_us),
                unfit_since_us: self.faults.settle(shown.id, unfit_us, now_us),
                is_owner: false,
                shown,
            }
        };
        Facts {
            members: members.members.into_iter().map(member).collect(),
            now_us,
            leader: members.leader,
            leaderless_since_us: self.silences.settle(0, members.leaderless_ms.map(ago), now_us),
            name: status.name,
            realm: status.realm,
            me: status.member,
            index: status.index,
            stopped: status.stopped,
            waits_for: status.waits_for,
            disk_free_bytes: status.disk_free_bytes,
            is_disk_low: status.is_disk_low,
            letters: status.actors.map_or(0, |actors| actors.letters),
            ..Facts::default()
        }
    }
}

/// When a condition began, keyed by member id. Id 0 is the realm as a whole.
#[derive(Default)]
struct StartTimes(BTreeMap<u64, StartTime>);

#[derive(Clone, Copy)]
struct StartTime {
    at_us: u64,
    polled_us: u64,
}

impl StartTimes {
    /// Returns the condition's start time, if the condition was observed recently.
    fn known(&self, id: u64, now_us: u64) -> Option<u64> {
        let known = self.0.get(&id)?;
        (now_us.saturating_sub(known.polled_us) <= UNSEEN_US_MAX).then_some(known.at_us)
    }

    /// Records and returns the condition's start time. It stays fixed while the condition lasts, even if a new leader
    /// reports a later one.
    fn settle(&mut self, id: u64, began_us: Option<u64>, now_us: u64) -> Option<u64> {
        let Some(began_us) = began_us else {
            self.0.remove(&id);
            return None;
        };
        let lasting = self.known(id, now_us).filter(|at_us| *at_us <= began_us);
        let same = self.0.get(&id).map(|known| known.at_us);
        let same = same.filter(|at_us| at_us.abs_diff(began_us) <= START_TOLERANCE_US);
        let at_us = lasting.or(same).unwrap_or(began_us);
        self.0.insert(id, StartTime { at_us, polled_us: now_us });
        Some(at_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offline_start_time_is_stable() {
        const S: u64 = 1_000_000;
        let mut silences = StartTimes::default();
        let mut settle = |began: Option<u64>, now: u64| silences.settle(3, began, now);
        assert_eq!(settle(Some(50 * S), 60 * S), Some(50 * S));
        assert_eq!(settle(Some(50 * S + 40_000), 61 * S), Some(50 * S));
        // A new leader has just started polling.
        assert_eq!(settle(Some(58 * S), 62 * S), Some(50 * S));
        // There was no poll for a while, so the member may have been online.
        assert_eq!(settle(Some(90 * S), 100 * S), Some(90 * S));
        assert_eq!(settle(Some(90 * S + 1), 200 * S), Some(90 * S));
        assert_eq!(settle(None, 201 * S), None);
        assert_eq!(settle(Some(198 * S), 202 * S), Some(198 * S));
        assert_eq!(silences.known(3, 203 * S), Some(198 * S));
        assert_eq!(silences.known(3, 300 * S), None);
    }
}
