//! Routes requests to the node that runs an instance.

use crate::{
    Audit, Called, Extension, Extensions, Lag, LogLine, Logs, Placement, VersionShown,
    code::Code,
    host_calls::Purpose,
    instance::Instance,
    placement::Duty,
    record::{Record, Version, decode, encode},
    shared_state::SharedState,
};
use althing_plugins::Level;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, PeerService, blocking_with};
use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

/// The topic of the peer service.
pub(crate) const TOPIC: &str = "extensions";
/// Request timeout. Allows a small node to compile a large component, even when queued behind others.
const ANSWER_WAIT: Duration = Duration::from_secs(3_600);
/// How long to wait for an election and the new leader's first poll.
const LEADER_WAIT: Duration = Duration::from_secs(5);
/// How long a listing waits for a member's lag figures.
const LAGS_WAIT: Duration = Duration::from_secs(1);
/// How long a test-started instance is kept while waiting for its record to commit.
const RECORD_WAIT: Duration = Duration::from_secs(60);

/// How long an app's log or journal waits for a member.
const HISTORY_WAIT: Duration = Duration::from_secs(2);
/// How long an upgrade of an app waits for the other members to compile it.
const COMPILE_WAIT: Duration = Duration::from_secs(120);

#[derive(Serialize, Deserialize)]
pub(crate) enum Question {
    Audit,
    Logs,
    /// Test-starts the active version of a record that is not yet committed.
    Trial(Box<Record>),
    /// Fills the cache with a version that is about to become active.
    Compile(Box<Version>),
}

#[derive(Serialize, Deserialize)]
enum Message {
    /// Requests the lag of every instance on a node, by name.
    Lags,
    About(String, Question),
}

/// The members' parts of a log or journal.
struct History<T> {
    parts: Vec<T>,
    silent_members: Vec<u64>,
}

/// Successfully test-started instances, by [`Record::run`]. Dropping a sender cancels its expiry timer.
#[derive(Default)]
pub(crate) struct Trials(Mutex<HashMap<u64, (Instance, oneshot::Sender<()>)>>);

impl Trials {
    pub(crate) fn take(&self, run: u64) -> Option<Instance> {
        self.0.lock().remove(&run).map(|(instance, _)| instance)
    }
}

impl Extensions {
    /// Sends a request about extension `name` to the `chosen` member, or else the first responsive one that runs it.
    pub(crate) async fn ask<T: DeserializeOwned>(
        &self,
        name: &str,
        chosen: Option<u64>,
        question: Question,
    ) -> Result<T> {
        let shown = self.show(name).await?;
        let me = self.realm().me();
        let mut members: Vec<_> = shown.instances.iter().map(|instance| instance.member).collect();
        if let Question::Trial(record) = &question
            && let Some(version) = record.running().filter(|_| record.is_app())
        {
            self.compile_everywhere(version).await?;
        }
        let is_trial = matches!(question, Question::Trial(_));
        let message = Bytes::from(encode(&Message::About(name.to_owned(), question)));
        if let Some(member) = chosen.filter(|member| !members.contains(member)) {
            return Err(Error::not_found(format!(
                "extension {name}: is not running on member {member}; `althing extension list {name}` shows its members"
            )));
        }
        let is_placed = |it: VersionShown| it.placement != Placement::Leader || it.single;
        if chosen.is_some() || !shown.active.is_some_and(is_placed) {
            return self.ask_at(chosen, &message).await;
        }
        members.sort_by_key(|member| *member != me);
        // If no instance responds, there is none to disrupt, so the leader accepts the new version.
        let last = if is_trial { None } else { members.pop() };
        for member in members {
            match self.ask_at(Some(member), &message).await {
                Err(error) if error.kind == Kind::Unavailable => {}
                answer => return answer,
            }
        }
        self.ask_at(last, &message).await
    }

    pub(crate) async fn logs(&self, name: &str, chosen: Option<u64>) -> Result<Logs> {
        let History { parts, silent_members } =
            self.history::<Logs>(name, chosen, Question::Logs).await?;
        let lines = parts.into_iter().map(|part| part.lines).collect();
        Ok(Logs { lines: merge(lines, |line: &LogLine| line.time_us), silent_members })
    }

    pub(crate) async fn audit(&self, name: &str, chosen: Option<u64>) -> Result<Audit> {
        let History { parts, silent_members } =
            self.history::<Audit>(name, chosen, Question::Audit).await?;
        let calls = parts.into_iter().map(|part| part.calls).collect();
        Ok(Audit { calls: merge(calls, |call: &Called| call.time_us), silent_members })
    }

    /// Asks one member that runs the extension. Any member may have served an app, so for an app, asks all that respond.
    async fn history<T: DeserializeOwned>(
        &self,
        name: &str,
        chosen: Option<u64>,
        question: Question,
    ) -> Result<History<T>> {
        // Read locally, since an app's log must explain its failures when the realm has no quorum.
        let record = self.inspect(Freshness::Local, name, |_, view, name| Record::get(view, name));
        if !record.await?.is_some_and(|record| record.is_app()) {
            let parts = vec![self.ask(name, chosen, question).await?];
            return Ok(History { parts, silent_members: Vec::new() });
        }
        let mut members = self.member_ids().await?;
        members.retain(|member| chosen.is_none_or(|chosen| chosen == *member));
        let message = &Bytes::from(encode(&Message::About(name.to_owned(), question)));
        let ask = |member| self.ask_briefly::<T>(member, message, HISTORY_WAIT);
        let answers = join_all(members.clone().into_iter().map(ask)).await;
        let mut history = History { parts: Vec::new(), silent_members: Vec::new() };
        for (member, answer) in members.into_iter().zip(answers) {
            match answer {
                Some(part) => history.parts.push(part),
                None => history.silent_members.push(member),
            }
        }
        if history.parts.is_empty() {
            return Err(Error::unavailable(format!(
                "extension {name}: no member that was asked has responded; `althing status` shows the members"
            )));
        }
        Ok(history)
    }

    /// Has the members compile an app's next version while the old one still answers. A member that fails to do so
    /// compiles it after the switch.
    async fn compile_everywhere(&self, version: &Version) -> Result<()> {
        let question = Question::Compile(Box::new(version.clone()));
        let message =
            &Bytes::from(encode(&Message::About(version.manifest.name.clone(), question)));
        let compile = |member| async move {
            // A silent member must not cost the whole wait.
            self.lags_of(member).await?;
            self.ask_briefly::<()>(member, message, COMPILE_WAIT).await
        };
        join_all(self.member_ids().await?.into_iter().map(compile)).await;
        Ok(())
    }

    async fn member_ids(&self) -> Result<Vec<u64>> {
        let members = blocking_with(self.realm(), |realm| realm.members()).await?;
        Ok(members.iter().map(|member| member.id).collect())
    }

    /// Returns `None` unless `member` answers successfully within `wait`.
    async fn ask_briefly<T: DeserializeOwned>(
        &self,
        member: u64,
        message: &Bytes,
        wait: Duration,
    ) -> Option<T> {
        let answer = timeout(wait, self.realm().ask_member(member, TOPIC, message.clone(), wait));
        decode("answer of a member", &answer.await.ok()?.ok()?).ok()
    }

    async fn lags_of(&self, member: u64) -> Option<HashMap<String, Lag>> {
        self.ask_briefly(member, &encode(&Message::Lags).into(), LAGS_WAIT).await
    }

    /// Sends `message` to `member`, or to the leader if `None`.
    async fn ask_at<T: DeserializeOwned>(&self, member: Option<u64>, message: &Bytes) -> Result<T> {
        let realm = self.realm();
        let begun = Instant::now();
        loop {
            let answer = match member {
                Some(member) => realm.ask_member(member, TOPIC, message.clone(), ANSWER_WAIT).await,
                None => realm.ask_leader(TOPIC, message.clone(), ANSWER_WAIT).await,
            };
            match answer {
                Err(Error { retry_after_ms: Some(ms), .. }) if begun.elapsed() < LEADER_WAIT => {
                    sleep(Duration::from_millis(ms)).await
                }
                answer => return decode("answer of a member", &answer?),
            }
        }
    }

    /// Fills in instance lags, with one request per member. Unresponsive members' lags stay unset.
    pub(crate) async fn add_lags(&self, extensions: &mut [Extension]) {
        let instances = extensions.iter().flat_map(|extension| &extension.instances);
        // Skip members without recorded progress, whose binary may lack this peer service.
        let started = instances.filter(|instance| instance.state != crate::State::Starting);
        let members: BTreeSet<_> = started.map(|instance| instance.member).collect();
        let ask = |member| async move { Some((member, self.lags_of(member).await?)) };
        let all: HashMap<_, _> =
            join_all(members.into_iter().map(ask)).await.into_iter().flatten().collect();
        for Extension { name, instances, .. } in extensions {
            for instance in instances {
                instance.lag = all.get(&instance.member).and_then(|lags| lags.get(name)).copied();
            }
        }
    }

    fn lags(&self) -> HashMap<String, Lag> {
        let applied = *self.realm().applied().borrow();
        let lag = |shared_state: &Arc<SharedState>| {
            Some((shared_state.name.clone(), shared_state.queue.lock().upgrade()?.lag(applied)))
        };
        self.shared_states.lock().values().filter_map(lag).collect()
    }

    /// Test-starts a second instance. The node must be eligible to run both versions.
    async fn try_out(
        self: &Arc<Self>,
        shared_state: Arc<SharedState>,
        record: &Record,
    ) -> Result<()> {
        let Some(version) = record.running() else { return Ok(()) };
        let old = shared_state.record();
        let new = &version.manifest;
        let has_moved = old.active.as_ref().is_some_and(|old| {
            (&old.manifest.placement, old.manifest.single) != (&new.placement, new.single)
        });
        let is_elsewhere =
            Duty::of(new) == Duty::Each && self.standing.borrow().duty(record).is_none();
        if new.single || has_moved || is_elsewhere {
            return Ok(());
        }
        // Catch up first, since the component and grants were only just written.
        self.realm().view(Freshness::Linearizable).await?;
        let started = Instance::start(
            self,
            &shared_state,
            Code::load(self, record, version).await?,
            Purpose::Events,
        )
        .await;
        let instance = started.inspect_err(|error| {
            shared_state.note(Level::Error, &format!("a reload failed: {}", error.message))
        })?;
        let (this, run, (waits, taken)) = (Arc::clone(self), record.run, oneshot::channel());
        self.trials.0.lock().insert(run, (instance, waits));
        self.node.tracker().spawn(async move {
            shared_state.ended.run_until_cancelled(timeout(RECORD_WAIT, taken)).await;
            if let Some(unused) = this.trials.take(run) {
                unused.clean_up(&shared_state).await;
            }
        });
        Ok(())
    }
}

/// Orders the items of several members by time. One member's keep their order, even if its clock was set back.
fn merge<T>(parts: Vec<Vec<T>>, time_us: fn(&T) -> u64) -> Vec<T> {
    let is_mixed = parts.len() > 1;
    let mut all: Vec<_> = parts.into_iter().flatten().collect();
    if is_mixed {
        all.sort_by_key(time_us);
    }
    all
}

impl PeerService for Extensions {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let (name, question) = match decode("question", &question)? {
                Message::Lags => return Ok(encode(&self.lags()).into()),
                Message::About(name, question) => (name, question),
            };
            let message = format!("extension {name}: the node has not loaded it yet; try again");
            let unseated = || Error::unavailable(&message).retry_after_ms(50);
            let shared_state = self.shared_state(&name).ok_or_else(unseated)?;
            Ok(Bytes::from(match question {
                Question::Audit => encode(&shared_state.journal.audit()),
                Question::Logs => {
                    let lines = shared_state.lines.last(usize::MAX).into_iter();
                    encode(&Logs {
                        lines: lines.map(Into::into).collect(),
                        silent_members: Vec::new(),
                    })
                }
                Question::Compile(version) => {
                    let compile = async {
                        self.realm().view(Freshness::Linearizable).await?;
                        let _loading = shared_state.loading.lock().await;
                        Code::load(&self, &Record::default(), &version).await.map(drop)
                    };
                    let compiled = shared_state.ended.run_until_cancelled(compile).await;
                    encode(&compiled.ok_or_else(unseated)??)
                }
                Question::Trial(record) => {
                    let trial = self.try_out(Arc::clone(&shared_state), &record);
                    let tried = shared_state.ended.run_until_cancelled(trial).await;
                    encode(&tried.ok_or_else(unseated)??)
                }
            }))
        })
    }
}
