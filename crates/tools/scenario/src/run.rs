//! Runs a scenario on a temporary node.

use super::{
    Scenario, capsules,
    compare::{Extent, differences},
    file::{Action, Expected, OPERATOR, Step},
    outside::Outside,
    requests,
    time::{POLL_INTERVAL, Time},
};
use althing_client::{Client, Endpoint, Options, Token};
use althing_extensions::api::{EXTENSION_LOGS, InstanceInput, Logs};
use althing_node::{
    Config, InitOptions, Node, Overrides,
    api::realm::{Lines, PROGRAM_LOGS, PROGRAM_QUERY, ProgramLogsInput, QueryAnswer, QueryInput},
};
use althing_operations::{
    Freshness,
    api::{GRANT_ADD, PROGRAM_CALL, ROLE_ADD},
    sys::{AddInput, CallInput, CallOutput, Emitted, RoleInput},
};
use althing_outbound::credentials::api::CREDENTIALS_STORE;
use althing_protocol::{
    AccessToken, Error, Hash, ProgramId, Result, SecretKey, TokenRole, file_error,
};
use serde::Serialize;
use serde_json::{Value, json};
use std::{collections::BTreeMap, fs, path::Path, time::Duration};
use tokio::time::{Instant, sleep};

/// The number of log lines shown for a failed step.
const LOG_LINES: usize = 20;
/// Response timeout. Generous, because a request may have to wait for compilation.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a `sent` step waits, since an extension may handle its events at any moment.
const SENDING_MAX: Duration = Duration::from_secs(10);

/// What a scenario tests.
#[derive(Clone, Copy, Debug)]
pub enum Subject<'a> {
    /// A contract, on which every signer gets a grant.
    Contract(&'a ProgramId),
    /// An application, whose manifest says who may use it.
    Application {
        /// Its name.
        name: &'a ProgramId,
        /// The job types that its extension runs.
        jobs: &'a [String],
    },
}

/// Selects the package to deploy.
#[derive(Clone, Copy, Debug)]
pub enum Deployment<'a> {
    /// The package that was built.
    Built,
    /// An earlier version, in this file.
    Earlier(&'a Path),
    /// The newly built package, deployed as a new version even if it is already active.
    Upgrade,
}

/// The result of running a scenario.
#[derive(Debug, Serialize)]
pub struct Report {
    /// Path of the scenario file.
    pub scenario: String,
    /// Whether every step passed.
    pub passed: bool,
    /// The steps that ran, up to and including the first failure.
    pub steps: Vec<Done>,
    /// The total number of steps.
    pub steps_in_all: usize,
}

impl Report {
    pub(crate) fn new(scenario: &Path, steps_in_all: usize) -> Self {
        Self {
            scenario: scenario.display().to_string(),
            passed: true,
            steps: Vec::new(),
            steps_in_all,
        }
    }

    /// Returns whether the scenario should continue.
    pub(crate) fn add(&mut self, done: Done) -> bool {
        self.passed &= done.passed;
        self.steps.push(done);
        self.passed
    }
}

/// A step that was run.
#[derive(Debug, Default, Serialize)]
pub struct Done {
    /// The line on which the step starts.
    pub line: usize,
    /// A description of the step.
    pub does: String,
    /// Whether the step produced the expected result.
    pub passed: bool,
    /// The fuel that the program used.
    pub fuel: Option<u64>,
    /// One line per mismatch between the expected and actual result.
    pub differences: Vec<String>,
    /// The tail of the program's log, if the step failed.
    pub log: Vec<String>,
}

/// Runs `scenario` with `subject` in a temporary realm under `out`, where compiled images are cached for the next run.
/// `deploy` deploys a package to the realm's node.
///
/// # Errors
/// If the realm cannot run or the package cannot be deployed. Failed steps go into the report instead.
pub async fn run(
    scenario: &Scenario,
    subject: Subject<'_>,
    out: &Path,
    deploy: impl AsyncFn(&Endpoint, Deployment<'_>) -> Result<()>,
) -> Result<Report> {
    let dir = tempfile::tempdir_in(out).map_err(|e| file_error(out, &e))?;
    let data = dir.path().join("data");
    // The founder's key is never used, because the operator has all the grants needed.
    let founder = althing_client::generate()?.public();
    let options =
        InitOptions { dir: data.clone(), name: "scenario".into(), founder, settings: Vec::new() };
    let operator = althing_node::init(&options)?.local.to_string();
    let caches = [("compiled", "realm/cache"), ("compiled-extensions", "extensions")];
    let caches = caches.map(|(kept, cache)| (out.join(kept), data.join(cache)));
    caches.iter().for_each(|(kept, cache)| move_cache(kept, cache));
    let outside = Outside::begin();
    // Ignore settings in the user's environment, which are meant for other nodes.
    let overrides = Overrides {
        flags: vec![
            ("http.listen".to_owned(), "127.0.0.1:0".to_owned()),
            // Compile at normal priority: the user is waiting, and the node has no other clients.
            ("node.background_niceness".to_owned(), "0".to_owned()),
        ],
        ..Overrides::default()
    };
    let node = Node::start(Config::load(&data, &overrides)?).await?;
    let endpoint = Endpoint::discover(&data)?;
    let ran = match Session::open(scenario, subject, (&node, &outside), endpoint, deploy, operator)
        .await
    {
        Ok(session) => session.run(scenario).await,
        Err(error) => Err(error),
    };
    let stopped = node.shutdown().await;
    drop(node);
    caches.iter().for_each(|(kept, cache)| move_cache(cache, kept));
    let report = ran?;
    stopped.map(|()| report)
}

/// Moves a directory of compiled images. Failure only costs time: the directory may be missing or in use by another
/// run.
fn move_cache(from: &Path, to: &Path) {
    if from.is_dir() {
        let _ = fs::remove_dir_all(to);
        let _ = fs::rename(from, to);
    }
}

async fn grant_all(operator: &Client, key: &str, program: &ProgramId) -> Result<()> {
    let (subject, program) = (format!("key:{key}"), program.to_string());
    let grant = AddInput { subject, program, method: "*".into(), ..AddInput::default() };
    operator.send(GRANT_ADD, &grant, Freshness::default()).await.map(drop)
}

/// Client connections and signer placeholders for one scenario run.
struct Session<'a, D> {
    program: &'a ProgramId,
    is_application: bool,
    node: &'a Node,
    outside: &'a Outside,
    time: Time<'a>,
    endpoint: Endpoint,
    deploy: D,
    /// Clients keyed by signer name.
    clients: BTreeMap<String, Client>,
    /// Maps each `{NAME}` placeholder to its public key.
    names: Vec<(String, String)>,
}

impl<'a, D: AsyncFn(&Endpoint, Deployment<'_>) -> Result<()>> Session<'a, D> {
    async fn open(
        scenario: &Scenario,
        subject: Subject<'a>,
        (node, outside): (&'a Node, &'a Outside),
        endpoint: Endpoint,
        deploy: D,
        operator: String,
    ) -> Result<Self> {
        let (program, jobs, is_application) = match subject {
            Subject::Contract(program) => (program, &[][..], false),
            Subject::Application { name, jobs } => (name, jobs, true),
        };
        let options = Options { answer_timeout: RESPONSE_TIMEOUT, ..Options::default() };
        let own = Client::connect_with(&endpoint, None, options.clone()).await?;
        let mut names = vec![(format!("{{{OPERATOR}}}"), operator)];
        let mut clients = BTreeMap::new();
        for (name, address) in &scenario.credentials {
            let input = json!({ "name": name, "secret": address });
            own.call(CREDENTIALS_STORE.name(), input, Freshness::default()).await?;
        }
        let dir = scenario.path.parent().unwrap_or(Path::new(""));
        let earlier = scenario.from.as_ref().map(|from| dir.join(from));
        deploy(&endpoint, earlier.as_deref().map_or(Deployment::Built, Deployment::Earlier))
            .await?;
        if scenario.steps.iter().any(|step| matches!(step.action, Action::Put { .. })) {
            capsules::grant(&own, program).await?;
        }
        // Deterministic, so that failure messages are the same in every run.
        let seed = |name: &str| Hash::of(name.as_bytes()).0;
        for name in &scenario.signers {
            let key = SecretKey::from_seed(&seed(name));
            let public = key.public().to_string();
            grant_all(&own, &public, program).await?;
            clients.insert(
                name.clone(),
                Client::connect_with(&endpoint, Some(key), options.clone()).await?,
            );
            names.push((format!("{{{name}}}"), public));
        }
        for (name, roles) in &scenario.people {
            let token = AccessToken::new(&seed(name), node.realm().id(), Vec::new());
            let public = AccessToken::key_of(token.secret()).public().to_string();
            for role in roles.iter().cloned().chain([TokenRole::Name(name).role()]) {
                own.send(ROLE_ADD, &RoleInput { role, key: public.clone() }, Freshness::default())
                    .await?;
            }
            if !is_application {
                grant_all(&own, &public, program).await?;
            }
            let endpoint = Endpoint::new(&endpoint.url, Token::new(token.secret()));
            clients.insert(
                name.clone(),
                Client::connect_with(&endpoint, None, options.clone()).await?,
            );
            names.push((format!("{{{name}}}"), public));
        }
        clients.insert(OPERATOR.to_owned(), own);
        let time = Time { realm: node.realm(), jobs };
        Ok(Self { program, is_application, node, outside, time, endpoint, deploy, clients, names })
    }

    async fn run(&self, scenario: &Scenario) -> Result<Report> {
        let mut report = Report::new(&scenario.path, scenario.steps.len());
        for step in &scenario.steps {
            if !report.add(self.step(step).await?) {
                break;
            }
        }
        Ok(report)
    }

    async fn step(&self, step: &Step) -> Result<Done> {
        let own = self.client(OPERATOR)?;
        let program = self.program.to_string();
        let fresh = Freshness::default();
        let no_answer = |()| Got::default();
        let by =
            |signer: &str| if signer == OPERATOR { String::new() } else { format!(" as {signer}") };
        let (does, result) = match &step.action {
            Action::Call { method, args, signer, capsules } => {
                let input = CallInput {
                    program,
                    method: method.clone(),
                    args: Some(self.named(args)),
                    args_base64: None,
                    capsules: capsules.clone(),
                };
                let output = self.client(signer)?.send(PROGRAM_CALL, &input, fresh).await;
                (format!("call {method}{}", by(signer)), output.map(Got::of_call))
            }
            Action::Query { method, args, signer } => {
                let args = Some(self.named(args));
                let args_base64 = None;
                let input = QueryInput { program, method: method.clone(), args, args_base64 };
                let output = self.client(signer)?.send(PROGRAM_QUERY, &input, fresh).await;
                (format!("query {method}{}", by(signer)), output.map(Got::of_query))
            }
            Action::Request { request, signer } => {
                let body =
                    requests::send(self.node.address(), self.client(signer)?, &program, request)
                        .await;
                (
                    format!("request {} {}{}", request.method, request.target, by(signer)),
                    body.map(Got::of),
                )
            }
            Action::Stub { request, stub } => {
                self.outside.set(request, stub.clone());
                (format!("stub {request}"), Ok(Got::default()))
            }
            Action::Sent { request } => {
                (format!("sent {request}"), self.sent(request, &step.expected).await)
            }
            Action::Advance(span) => {
                ("advance".to_owned(), self.time.advance(*span).await.map(no_answer))
            }
            Action::Upgrade => {
                let upgraded = (self.deploy)(&self.endpoint, Deployment::Upgrade).await;
                ("upgrade".to_owned(), upgraded.map(no_answer))
            }
            Action::Put { path, text } => {
                (format!("put {path}"), capsules::put(own, path, text).await.map(no_answer))
            }
            Action::Remove { path } => {
                (format!("remove {path}"), capsules::remove(own, path).await.map(no_answer))
            }
        };
        let result = self.time.settle().await.and(result);
        let fuel = result.as_ref().ok().and_then(|got| got.fuel);
        let differences = self.judge(&step.expected, &result);
        let passed = differences.is_empty();
        let log = if passed { Vec::new() } else { self.log().await? };
        Ok(Done { line: step.line, does, passed, fuel, differences, log })
    }

    async fn sent(&self, request: &str, expected: &Expected) -> Result<Got> {
        let end = Instant::now() + SENDING_MAX;
        loop {
            let sent = Ok(Got::of(self.outside.sent(request)));
            if self.judge(expected, &sent).is_empty() || Instant::now() > end {
                return sent;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn client(&self, signer: &str) -> Result<&Client> {
        self.clients
            .get(signer)
            .ok_or_else(|| Error::internal(format!("scenario: nobody connected as {signer}")))
    }

    /// Lists the differences between `result` and `expected`.
    fn judge(&self, expected: &Expected, result: &Result<Got>) -> Vec<String> {
        match (expected, result) {
            (Expected::Failure(words), Err(error)) => {
                let words = self.names_in(words);
                let error = error.to_string();
                match error.contains(&words) {
                    true => Vec::new(),
                    false => vec![format!("error: expected one with {words:?}, got {error:?}")],
                }
            }
            (Expected::Failure(words), Ok(got)) => {
                vec![format!("expected an error with {words:?}, got {}", got.output)]
            }
            (Expected::Success { .. }, Err(error)) => vec![format!("failed: {error}")],
            (Expected::Success { output, events }, Ok(got)) => {
                let mut lines = output.as_ref().map_or_else(Vec::new, |(value, extent)| {
                    differences(&self.named(value), &got.output, *extent)
                });
                if let Some(events) = events {
                    let found = differences(&self.named(events), &json!(got.events), Extent::Part);
                    lines.extend(found.into_iter().map(|line| format!("events{line}")));
                }
                lines
            }
        }
    }

    /// Replaces signer placeholders in `value` with their public keys.
    fn named(&self, value: &Value) -> Value {
        match value {
            Value::String(text) => self.names_in(text).into(),
            Value::Array(values) => values.iter().map(|value| self.named(value)).collect(),
            Value::Object(fields) => {
                fields.iter().map(|(name, value)| (name.clone(), self.named(value))).collect()
            }
            other => other.clone(),
        }
    }

    fn names_in(&self, text: &str) -> String {
        self.names.iter().fold(text.to_owned(), |text, (name, key)| text.replace(name, key))
    }

    async fn log(&self) -> Result<Vec<String>> {
        let input =
            ProgramLogsInput { program: self.program.to_string(), after: 0, limit: Some(1_000) };
        let own = self.client(OPERATOR)?;
        let Lines { lines } = own.send(PROGRAM_LOGS, &input, Freshness::default()).await?;
        let mut shown =
            last_lines(lines.iter().map(|line| format!("{}: {}", line.level, line.text)));
        if self.is_application {
            let input =
                InstanceInput { name: self.program.to_string(), ..InstanceInput::default() };
            let Logs { lines, .. } = own.send(EXTENSION_LOGS, &input, Freshness::default()).await?;
            shown.extend(last_lines(lines.iter().map(|line| format!("extension: {}", line.text))));
        }
        Ok(shown)
    }
}

fn last_lines(lines: impl ExactSizeIterator<Item = String>) -> Vec<String> {
    let earlier = lines.len().saturating_sub(LOG_LINES);
    lines.skip(earlier).collect()
}

/// The result of a step that succeeded.
#[derive(Default)]
struct Got {
    /// The program's output, as JSON or base64-encoded bytes.
    output: Value,
    fuel: Option<u64>,
    events: Vec<Emitted>,
}

impl Got {
    fn of(output: Value) -> Self {
        Self { output, ..Self::default() }
    }

    fn of_call(CallOutput { output, output_base64, fuel, events, .. }: CallOutput) -> Self {
        Self { output: output.unwrap_or(output_base64.into()), fuel: Some(fuel), events }
    }

    fn of_query(QueryAnswer { output, output_base64, fuel, .. }: QueryAnswer) -> Self {
        Self { output: output.unwrap_or(output_base64.into()), fuel: Some(fuel), events: vec![] }
    }
}
