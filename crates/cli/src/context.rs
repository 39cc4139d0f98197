//! State shared by all commands: the global flags, the output, and the node connection.

use crate::{
    answer::Answer,
    commands::outbox,
    exit::{Outcome, Stop},
    older_node,
    output::Output,
    service::{machine, share},
    values,
};
use althing_capsules::{
    Concluded, Unsigned,
    api::{CAPSULE_CONFIRM, ConfirmInput},
};
use althing_client::{
    Client, Endpoint, Keystore, Options, Token,
    outbox::{Destination, Outbox},
};
use althing_node::api::Changed;
use althing_operations::{
    Freshness, Op,
    api::{INSTRUCTION_SUBMIT, KV_TXN},
};
use althing_protocol::{Cause, Error, Kind, PublicKey, RealmId, Result, SecretKey};
use clap::Args;
use etcetera::BaseStrategy as _;
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::{
    path::{Path, PathBuf},
    sync::OnceLock,
    time::Duration,
};

const NODE: &str = "Which node";
const WITHOUT_TOKEN: &str = "to let this machine do everything, run `althing own` here with the 24 recovery words, \
    or `althing --key founder own` if you have that key. Or use a token: on a member where you have grants, run \
    `althing token new NAME --grant '*/*' --out FILE`, and name that file here with ALTHING_TOKEN_FILE or --token-file";
const WITH_TOKEN: &str = "this command used the token from ALTHING_TOKEN_FILE or --token-file. If you run this node \
    yourself, leave both out to use the machine's own rights";

/// Default response timeout, long enough for a flush to a slow disk.
pub(crate) const ANSWER_WAIT: Duration = Duration::from_secs(60);
/// Response timeout for requests that may compile a program or read the entire log.
const ANSWER_WAIT_LONG: Duration = Duration::from_secs(6 * 3_600);

/// The flags that every command takes.
#[derive(Debug, Clone, Args)]
pub(crate) struct Globals {
    /// Data directory of the node on this machine [default: althing in the user's data directory; without
    /// a node there, /var/lib/althing of the Debian package]
    #[arg(long, global = true, env = "ALTHING_DATA", value_name = "DIR", hide_env_values = true, help_heading = NODE)]
    pub data: Option<PathBuf>,
    /// Configuration file of the node, for `up` and `config` [default: config/host.toml in the data directory]
    #[arg(long, global = true, env = "ALTHING_CONFIG", value_name = "FILE")]
    #[arg(hide_env_values = true, help_heading = NODE)]
    pub config: Option<PathBuf>,
    /// URL of the node [default: this machine's node, or one listed in the token]
    #[arg(long, global = true, env = "ALTHING_URL", value_name = "URL", hide_env_values = true, help_heading = NODE)]
    pub url: Option<String>,
    /// File with your token for the node [default: read from the data directory]
    #[arg(long, global = true, env = "ALTHING_TOKEN_FILE", value_name = "FILE")]
    #[arg(hide_env_values = true, help_heading = NODE)]
    pub token_file: Option<PathBuf>,
    /// Sign with this keystore key, instead of the token's key on the node
    #[arg(
        id = "signing_key",
        long = "key",
        global = true,
        env = "ALTHING_KEY", value_name = "NAME", hide_env_values = true, help_heading = NODE)]
    pub key: Option<String>,
    /// Sign the command into the outbox of --key, without a connection; see `althing outbox`
    #[arg(long, global = true, help_heading = NODE)]
    pub later: bool,
    /// Read consistency: linearizable (the default), local, or at-least=INDEX
    #[arg(long, global = true, value_name = "FRESHNESS", default_value_t)]
    #[arg(hide_default_value = true, help_heading = NODE)]
    pub read: Freshness,
    /// Print JSON: one document, or a line per item of a stream
    #[arg(long, global = true)]
    pub json: bool,
    /// Print more; -vv prints much more
    #[arg(short, long, global = true, action = clap::ArgAction::Count)]
    pub verbose: u8,
}

/// Global flags and shared state passed to every command.
#[derive(Debug)]
pub(crate) struct Context {
    pub globals: Globals,
    pub out: Output,
    /// The data directory, recorded once the command requests it for file access.
    worked_in: OnceLock<PathBuf>,
}

impl Context {
    pub(crate) fn new(globals: Globals) -> Self {
        let out = Output::new(globals.json);
        Self { globals, out, worked_in: OnceLock::new() }
    }

    /// Finishes a command, making sure that the system-wide node's files remain owned by its user.
    pub(crate) fn conclude(&self, outcome: Outcome) -> Outcome {
        // Add a hint to permission errors, since the realm cannot tell how the caller authenticated.
        if let Err(Stop::Failed(error)) = &outcome
            && error.cause.is_some_and(Cause::is_lack_of_grant)
            // Being an owner would not give access to another person's private folder.
            && !error.is(Cause::PrivateFolder)
            && self.globals.key.is_none()
        {
            let has_token = self.globals.token_file.is_some();
            self.out.note(if has_token { WITH_TOKEN } else { WITHOUT_TOKEN });
        }
        match self.worked_in.get() {
            Some(data) => machine::conclude(data, outcome),
            None => outcome,
        }
    }

    /// Whether `-v` was given.
    pub(crate) fn verbose(&self) -> bool {
        self.globals.verbose > 0
    }

    /// Returns the local node's data directory, and records that the command may modify it.
    pub(crate) fn data(&self) -> Result<PathBuf> {
        let data = self.find_data()?;
        Ok(self.worked_in.get_or_init(|| data).clone())
    }

    /// Like [`Self::data`], but for commands that only need to locate the node.
    pub(crate) fn find_data(&self) -> Result<PathBuf> {
        if let Some(data) = &self.globals.data {
            // Make the path absolute, since printed paths may be used from another directory.
            return std::path::absolute(data).map_err(|e| values::file_error(data, &e));
        }
        let base = etcetera::choose_base_strategy().map_err(|e| {
            Error::invalid(format!(
                "data directory: this user has no home directory ({e}); name one with --data DIR"
            ))
        })?;
        Ok(machine::or_own(base.data_dir().join("althing")))
    }

    /// Opens the user's keystore.
    pub(crate) fn keystore() -> Result<Keystore> {
        Keystore::open_default()
    }

    /// Loads the signing key given with `--key`, if any.
    pub(crate) fn signer(&self) -> Result<Option<SecretKey>> {
        self.globals.key.as_deref().map(|name| Self::keystore()?.load(name)).transpose()
    }

    /// Rejects `--key` for actions that only the node can sign. `things` describes them in the error.
    pub(crate) fn refuse_key(&self, things: &str) -> Result<()> {
        if self.globals.key.is_none() {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "--key: cannot sign {things}, because the node signs them for the caller of your \
             token; leave out --key and ALTHING_KEY, and name another caller with --token-file"
        )))
    }

    /// Resolves a keystore name or a hexadecimal public key.
    pub(crate) fn public_key(&self, name: &str) -> Result<PublicKey> {
        if name.len() == 64 && name.bytes().all(|b| b.is_ascii_hexdigit()) {
            return name.parse();
        }
        let remedy = "or give a public key as 64 hexadecimal digits";
        let shown = Self::keystore()?.show(name);
        shown.map_err(|e| e.reworded(format!("{}; {remedy}", e.message)))
    }

    /// Opens the outbox of the key given with `--key`.
    pub(crate) fn outbox(&self) -> Result<Outbox> {
        let name = self.globals.key.as_deref().ok_or_else(|| {
            Error::invalid(
                "outbox: belongs to a key, and no key is named; add --key NAME (see `althing key \
                 list`)",
            )
        })?;
        Outbox::of(&Self::keystore()?, name)
    }

    /// With `--later`, signs a replicated action into the outbox and ends the command.
    pub(crate) fn defer<I: Serialize + JsonSchema, O>(&self, op: Op<I, O>, input: &I) -> Outcome {
        if !self.globals.later {
            return Ok(());
        }
        outbox::later::keep(self, op.name(), &op.encode(input)?)
    }

    /// Runs a command's single replicated action, or queues it via [`Self::defer`] if `--later` is set.
    pub(crate) async fn perform<I: Serialize + JsonSchema, O: DeserializeOwned>(
        &self,
        op: Op<I, O>,
        input: &I,
    ) -> Result<Answer<O>, Stop> {
        self.defer(op, input)?;
        Ok(self.remote().await?.answer(op, input).await?)
    }

    /// Rejects `--later` for an action that needs a response from the node. `thing` describes it in the error.
    pub(crate) fn refuse_later(&self, thing: &str) -> Result<()> {
        if !self.globals.later {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "--later: {thing} needs an answer from the node, so the command cannot wait in the \
             outbox; leave out --later"
        )))
    }

    /// Determines which realm [`Self::remote`] would connect to, without connecting.
    pub(crate) fn destination(&self) -> Result<Destination> {
        if let Some(token) = self.globals.token_file.as_deref().map(token).transpose()? {
            if let Some(realm) = token.read()?.realm() {
                return Ok(Destination::Realm(realm));
            }
            if let Some(url) = &self.globals.url {
                return Ok(Destination::Url(Endpoint::new(url, token).url));
            }
        }
        let data = self.find_data()?;
        if machine::owns(&data) && machine::is_closed(&data) && data.exists() {
            let realm = realm_in(Path::new(Endpoint::MACHINE_SHARE));
            return realm.map(Destination::Realm).ok_or_else(|| {
                Error::unavailable(
                    "this machine's node: shows its realm only to the group althing and only while it runs, and a \
                     signature needs the realm; name it with --token-file FILE",
                )
            });
        }
        realm_in(&data).map(Destination::Realm).ok_or_else(|| {
            Error::not_found(format!(
                "data directory {}: holds no realm, and a signature needs one; name the realm with --data DIR or \
                 --token-file FILE",
                data.display()
            ))
        })
    }

    /// Connects to the node. With `--key`, flushes the key's outbox.
    pub(crate) async fn remote(&self) -> Result<Remote> {
        self.connect(ANSWER_WAIT).await
    }

    /// Connects to the local node as `local`, ignoring `--url`, `--token-file` and `--key`.
    pub(crate) async fn own_remote(&self) -> Result<Remote> {
        let globals = Globals { url: None, token_file: None, key: None, ..self.globals.clone() };
        Self::new(globals).patient_remote().await
    }

    /// Connects to the node without flushing the outbox.
    pub(crate) async fn unflushed_remote(&self) -> Result<Remote> {
        self.dial(ANSWER_WAIT).await
    }

    async fn connect(&self, answer_timeout: Duration) -> Result<Remote> {
        let remote = self.dial(answer_timeout).await?;
        if remote.signs() {
            outbox::flush_first(self, &remote.client).await?;
        }
        Ok(remote)
    }

    async fn dial(&self, answer_timeout: Duration) -> Result<Remote> {
        self.refuse_later("this form of the command")?;
        let key = self.globals.key.as_deref();
        let session_file = key.map(|name| Self::keystore()?.session_file(name)).transpose()?;
        let options = Options { answer_timeout, session_file, ..Options::default() };
        self.dial_as(self.signer()?, options).await
    }

    /// Connects to the node, signing with `key` instead of `--key`.
    pub(crate) async fn remote_signing_with(&self, key: SecretKey) -> Result<Remote> {
        self.refuse_later("this command")?;
        self.dial_as(Some(key), Options { answer_timeout: ANSWER_WAIT, ..Options::default() }).await
    }

    async fn dial_as(&self, signer: Option<SecretKey>, options: Options) -> Result<Remote> {
        let options = Options { retries_actions: true, ..options };
        let client = Client::connect_to_any(&self.endpoints()?, signer, options).await?;
        Ok(Remote { client, out: self.out, read: self.globals.read })
    }

    /// Returns the endpoints to try in order: `--url` if given, else the local node or the nodes listed in the token.
    pub(crate) fn endpoints(&self) -> Result<Vec<Endpoint>> {
        let Globals { url, token_file, .. } = &self.globals;
        let token = token_file.as_deref().map(token).transpose()?;
        if let (None, Some(path), Some(token)) = (url, token_file, &token) {
            let named = Endpoint::of_token(token)?;
            if !named.is_empty() && !self.is_here(token)? {
                return Ok(named);
            }
            // On a machine without a node, following the default hint would create a second realm.
            let data = self.find_data()?;
            if matches!(data.try_exists(), Ok(false)) {
                return Err(Error::unavailable(format!(
                    "token in {}: names no address, and {} holds no node; name the node with \
                     --url or --data",
                    path.display(),
                    data.display()
                )));
            }
        }
        Ok(vec![match (url, token) {
            (Some(url), Some(token)) => Endpoint::new(url, token),
            (url, token) => {
                let found = Endpoint::discover(&self.find_data()?)?;
                let url = url.as_ref().unwrap_or(&found.url);
                Endpoint::new(url, token.unwrap_or(found.token))
            }
        }])
    }

    /// Whether a node of the token's realm runs on this machine.
    fn is_here(&self, token: &Token) -> Result<bool> {
        let data = self.find_data()?;
        let realm = token.read()?.realm();
        Ok(realm.is_some() && realm == realm_in(&data) && Endpoint::discover(&data).is_ok())
    }

    /// Connects to the node with a long timeout, for slow requests.
    pub(crate) async fn patient_remote(&self) -> Result<Remote> {
        self.connect(ANSWER_WAIT_LONG).await
    }
}

/// Maps errors of the given `kinds` to `Ok(None)`.
pub(crate) fn none_if<T>(kinds: &[Kind], answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if kinds.contains(&error.kind) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Reads the realm id from a data directory, or from the directory of `up --share`.
pub(crate) fn realm_in(data: &Path) -> Option<RealmId> {
    let read = |name: &str| std::fs::read_to_string(data.join(name)).ok();
    read("realm/id").or_else(|| read(share::REALM_ID))?.lines().nth(1)?.parse().ok()
}

fn token(path: &Path) -> Result<Token> {
    let token = Token::new(&values::read_text(path)?);
    Ok(match etcetera::choose_base_strategy() {
        Ok(base) => token.remembering_in(&base.cache_dir().join("althing/members")),
        Err(_) => token,
    })
}

/// A node connection, together with the command's read freshness and output settings.
pub(crate) struct Remote {
    pub client: Client,
    pub out: Output,
    read: Freshness,
}

impl Remote {
    /// Connects to `endpoint`, ignoring the global flags.
    pub(crate) async fn connect(endpoint: &Endpoint, out: Output) -> Result<Self> {
        Self::dial(endpoint, out, ANSWER_WAIT).await
    }

    /// Like [`Self::connect`], but with a long timeout, because compiling can take minutes on a slow machine.
    pub(crate) async fn patient(endpoint: &Endpoint, out: Output) -> Result<Self> {
        Self::dial(endpoint, out, ANSWER_WAIT_LONG).await
    }

    async fn dial(endpoint: &Endpoint, out: Output, answer_timeout: Duration) -> Result<Self> {
        let options = Options { answer_timeout, ..Options::default() };
        let client = Client::connect_with(endpoint, None, options).await?;
        Ok(Self { client, out, read: Freshness::default() })
    }

    /// Calls a user-specified operation. Omits the outdated-node hint, since an unknown name is more likely a typo.
    pub(crate) async fn call_as_typed(&self, operation: &str, input: Value) -> Result<Value> {
        self.client.call(operation, input, self.read).await
    }

    /// Calls an operation by name.
    pub(crate) async fn call(&self, operation: &str, input: Value) -> Result<Value> {
        match self.client.call(operation, input, self.read).await {
            Err(error) => Err(Box::pin(older_node::explain(&self.client, operation, error)).await),
            answer => answer,
        }
    }

    /// Calls an operation and decodes its output.
    pub(crate) async fn send<I: Serialize + JsonSchema, O: DeserializeOwned>(
        &self,
        op: Op<I, O>,
        input: &I,
    ) -> Result<O> {
        op.decode(&self.send_undecoded(op, input).await?)
    }

    /// Like [`Self::send`], but also keeps the raw response for `--json`.
    pub(crate) async fn answer<I: Serialize + JsonSchema, O: DeserializeOwned>(
        &self,
        op: Op<I, O>,
        input: &I,
    ) -> Result<Answer<O>> {
        let json = self.send_undecoded(op, input).await?;
        Ok(Answer { output: op.decode(&json)?, json })
    }

    /// Like [`Self::send`], for a caller that must distinguish operation errors from decoding errors.
    pub(crate) async fn send_undecoded<I: Serialize + JsonSchema, O>(
        &self,
        op: Op<I, O>,
        input: &I,
    ) -> Result<Value> {
        self.call(op.name(), op.encode(input)?).await
    }

    /// Whether requests are signed with the user's key rather than by the node.
    pub(crate) fn signs(&self) -> bool {
        self.client.author().is_some()
    }

    /// Signs and submits what the node has planned for this client's key, if anything.
    pub(crate) async fn sign(&self, mut changed: Changed) -> Result<Changed> {
        for entry in std::mem::take(&mut changed.unsigned) {
            changed.index = Some(self.send(INSTRUCTION_SUBMIT, &entry).await?.index);
        }
        Ok(changed)
    }

    /// Runs an action that needs the realm keys, so the node prepares its transaction. With `--key`, this function sets
    /// the input's `sign`, and the user's key signs the transaction. Returns the entry's index, or `None` if nothing
    /// changed.
    ///
    /// # Errors
    /// Returns the operation's errors, or `conflict` if another write occurred between preparing and signing.
    pub(crate) async fn transact<I: Serialize + JsonSchema>(
        &self,
        op: Op<I, Concluded>,
        input: &I,
    ) -> Result<Option<u64>> {
        let mut input = op.encode(input)?;
        input["sign"] = self.signs().into();
        self.conclude(op.decode(&self.call(op.name(), input).await?)?).await
    }

    /// Signs and submits a prepared transaction like [`transact`](Self::transact), for actions with a custom output
    /// type.
    pub(crate) async fn conclude(
        &self,
        Concluded { index, unsigned }: Concluded,
    ) -> Result<Option<u64>> {
        let Some(Unsigned { txn, action, ticket }) = unsigned else { return Ok(index) };
        let action = action.as_deref().unwrap_or(KV_TXN.name());
        let done = match self.call(action, txn).await.and_then(|json| KV_TXN.decode(&json)) {
            // The entry may still be committed, so the node must keep the chunks.
            Err(error) if matches!(error.kind, Kind::Unavailable | Kind::Internal) => {
                return Err(error);
            }
            decided => decided,
        };
        let confirmed = self.send(CAPSULE_CONFIRM, &ConfirmInput { ticket }).await;
        let done = done?;
        if !done.succeeded {
            return Err(Error::conflict(
                "transaction: another writer changed one of its paths meanwhile; repeat the \
                 command",
            ));
        }
        confirmed.map(|_| Some(done.index))
    }
}
