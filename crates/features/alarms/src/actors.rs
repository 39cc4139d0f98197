//! Reads the actors of all alarms, and sends them messages on behalf of the node.

use crate::access::missing_grants;
use crate::data::{Message, State};
use crate::shown::Blocker;
use althing_operations::{Authority, Caller, Context, Op, Operation, RequiredGrant};
use althing_protocol::{Error, Kind, Result, SecretKey, actor, json::canonical_value, v1};
use althing_realm::{Freshness, Realm, blocking_with};
use althing_realm_api::api::{ACTOR_LIST, ACTOR_STATE};
use althing_realm_api::{operations, outputs::actors::StateOutput};
use futures::future::BoxFuture;
use prost::Message as _;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::Mutex;
use v1::image_info::Kind::Actor;

/// The id of the shipped program.
pub const PROGRAM: &str = "alarm";
/// The manifest description, used to identify the program because its image hash varies between build machines.
pub const DESCRIPTION: &str = "Keeps the alarms that people set on readings";
/// The command that deploys the program.
pub const INSTALL: &str = "althing packages install alarm";
/// Prefix of alarm actor ids, followed by `/NAME`.
pub(crate) const ACTOR_PREFIX: &str = ".althing/alarms";
/// Maximum alarms per realm, including removed ones with a pending notice.
pub(crate) const ALARMS_MAX: usize = 256;

/// A snapshot of all alarms at one log index.
#[derive(Default)]
pub(crate) struct Roster {
    index: u64,
    /// Why the program cannot run alarms.
    pub(crate) program_blocker: Option<Blocker>,
    pub(crate) alarms: BTreeMap<String, AlarmActor>,
}

/// The actor of one alarm.
#[derive(Clone)]
pub(crate) struct AlarmActor {
    hash: String,
    /// False once the actor is being removed.
    pub(crate) is_running: bool,
    /// `None` if the actor is stopped or its state was written by another program.
    pub(crate) state: Option<Arc<State>>,
}

impl Roster {
    pub(crate) fn state(&self, name: &str) -> Option<&Arc<State>> {
        self.alarms.get(name)?.state.as_ref()
    }

    pub(crate) fn states(&self) -> impl Iterator<Item = (&String, &Arc<State>)> {
        self.alarms.iter().filter_map(|(name, alarm)| Some((name, alarm.state.as_ref()?)))
    }
}

pub(crate) struct Actors {
    realm: Arc<Realm>,
    secret: SecretKey,
    /// The realm's query operations, which are the only way to read actors.
    queries: Vec<Operation>,
    last: Mutex<Option<Arc<Roster>>>,
}

impl Actors {
    pub(crate) fn new(realm: Arc<Realm>, secret: SecretKey) -> Self {
        Self { queries: operations(&realm), realm, secret, last: Mutex::default() }
    }

    /// Returns the setup problem that blocks all series alarms, if any.
    pub(crate) fn blocker(&self, roster: &Roster) -> Option<Blocker> {
        let command = missing_grants(&self.realm, &self.secret.public()).pop();
        let reason = "the realm is missing the grant that lets its nodes manage alarms";
        command
            .map(|command| Blocker::new(reason, command))
            .or_else(|| roster.program_blocker.clone())
    }

    /// All alarms. Only the states that have changed since the last call are read.
    pub(crate) async fn roster(&self, read: Freshness) -> Result<Arc<Roster>> {
        let view = self.realm.view(read).await?;
        let index = view.applied().index;
        let mut last = self.last.lock().await;
        if let Some(roster) = last.as_ref().filter(|roster| roster.index >= index) {
            return Ok(Arc::clone(roster));
        }
        let program = blocking_with(&self.realm, move |it| it.program(&view, PROGRAM)).await?;
        let mut roster =
            Roster { index, program_blocker: check_program(program), alarms: BTreeMap::new() };
        // Concurrent creation on two nodes can exceed the alarm limit, so list more.
        let input = json!({"program": PROGRAM, "under": ACTOR_PREFIX, "limit": 2 * ALARMS_MAX});
        for info in self.query(ACTOR_LIST, input).await?.actors {
            let Some(name) = info.actor.strip_prefix(&id("")) else { continue };
            let hash = info.state_hash;
            let is_running = info.status == "running";
            let alarm = match last.as_ref().and_then(|last| last.alarms.get(name)) {
                _ if !is_running => AlarmActor { hash, is_running, state: None },
                Some(known) if known.is_running && known.hash == hash => known.clone(),
                _ => self.read(name).await?,
            };
            roster.alarms.insert(name.to_owned(), alarm);
        }
        if roster.alarms.values().any(|alarm| alarm.is_running && alarm.state.is_none()) {
            let reason = "the program alarm stores states that this version of althing cannot read";
            roster
                .program_blocker
                .get_or_insert(Blocker::new(reason, format!("{INSTALL} --replace")));
        }
        Ok(Arc::clone(last.insert(Arc::new(roster))))
    }

    async fn read(&self, name: &str) -> Result<AlarmActor> {
        match self.query(ACTOR_STATE, json!({"actor": id(name)})).await {
            Ok(StateOutput { hash, state, .. }) => {
                let state = state.and_then(|state| serde_json::from_value(state).ok());
                Ok(AlarmActor { hash, is_running: true, state: state.map(Arc::new) })
            }
            // The actor was removed after it was listed.
            Err(error) if matches!(error.kind, Kind::NotFound | Kind::Conflict) => {
                Ok(AlarmActor { hash: String::new(), is_running: false, state: None })
            }
            Err(error) => Err(error),
        }
    }

    async fn query<I, O: DeserializeOwned>(&self, op: Op<I, O>, input: Value) -> Result<O> {
        let query = self.queries.iter().find(|query| query.descriptor().name == op.name());
        let query =
            query.ok_or_else(|| Error::internal(format!("{op}: the realm has no such query")))?;
        let caller = Caller { key: self.secret.public(), name: "alarms".into() };
        let context = Context { caller, read: Freshness::Local, authority: Arc::new(OwnState) };
        op.decode(&query.run(context, input).await?)
    }

    /// Delivers `message`, and waits until the actor has handled it.
    pub(crate) async fn send(&self, name: &str, message: &Message) -> Result<()> {
        self.submit(vec![actor::request(id(name), encode(message)?)]).await.map(drop)
    }

    /// Creates the actor and delivers `message` in one entry, so no reader sees an alarm without a rule.
    pub(crate) async fn spawn(&self, name: &str, message: &Message) -> Result<()> {
        let request = actor::request(id(name), encode(message)?);
        self.submit(vec![actor::spawn(id(name), PROGRAM), request]).await.map(drop)
    }

    /// Schedules a `due` message for `due_ms`, replacing any earlier timer.
    pub(crate) async fn set_timer(&self, name: &str, due_ms: u64) -> Result<()> {
        let timer = v1::ActorSendAt {
            actor: id(name),
            timer: "due".into(),
            at_us: due_ms.saturating_mul(1_000),
            message: encode(&Message::Due { at_ms: due_ms })?,
        };
        self.submit(vec![actor::send_at(&timer)]).await.map(drop)
    }

    /// Deletes the actor with its history. A long history takes several entries.
    pub(crate) async fn delete(&self, name: &str, is_running: bool) -> Result<()> {
        let mut stop = is_running.then(|| actor::stop(id(name)));
        loop {
            let instructions = stop.take().into_iter().chain([actor::remove(id(name))]).collect();
            let output = match self.submit(instructions).await {
                Err(error) if error.kind == Kind::NotFound => return Ok(()),
                output => output?,
            };
            if !v1::ActorRemoved::decode(output.as_slice()).is_ok_and(|removed| removed.more) {
                return Ok(());
            }
        }
    }

    /// Returns the output of the last instruction, or the first failure.
    async fn submit(&self, instructions: Vec<v1::Instruction>) -> Result<Vec<u8>> {
        let mut last = Vec::new();
        for outcome in self.realm.submit_as(&self.secret, instructions).await? {
            last = outcome.into_output()?;
        }
        Ok(last)
    }
}

/// Why the deployed program cannot run alarms, if it cannot.
fn check_program(program: Option<v1::ProgramInfo>) -> Option<Blocker> {
    let Some(v1::ProgramInfo { active, staged, disabled, .. }) = program else {
        return Some(Blocker::new("the program alarm is not installed", INSTALL));
    };
    let image = active.as_ref().or(staged.as_ref());
    let manifest = image.filter(|it| it.kind() == Actor).and_then(|it| it.manifest.as_ref());
    let replace = format!("{INSTALL} --replace");
    if manifest.is_none_or(|it| it.description != DESCRIPTION) {
        let reason = "another program has the name alarm; first deploy that one under another name, with \
                      `althing deploy --as`, and remove it";
        Some(Blocker::new(reason, replace))
    } else if active.is_none() {
        Some(Blocker::new("the program alarm is staged, but not active", replace))
    } else {
        disabled.map(|_| Blocker::new("the program alarm is disabled", "althing enable alarm"))
    }
}

pub(crate) fn id(name: &str) -> String {
    format!("{ACTOR_PREFIX}/{name}")
}

fn encode(message: &Message) -> Result<Vec<u8>> {
    canonical_value("message to an alarm", &json!(message))
}

/// Bypasses grant checks for reads of local state. The alarm operations authorise callers themselves.
struct OwnState;

impl Authority for OwnState {
    fn exempts(&self, _: &Caller, _: &RequiredGrant) -> bool {
        true
    }

    fn allow(&self, _: &Caller, _: &RequiredGrant) -> Result<()> {
        Ok(())
    }

    fn submit<'a>(
        &'a self,
        _: &'a Caller,
        _: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(async { Err(Error::internal("alarms: a query tried to write")) })
    }
}
