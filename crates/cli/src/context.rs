//! State shared by all commands: the global flags, the output, and the node connection.

use crate::{
    answer::Answer,
    commands::outbox,
    exit::{Outcome, Stop},
    older_node,
    output::Output,
    service::machine,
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
use althing_operations::{Freshness, Nothing, Op, api::KV_TXN};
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

/// A response may need a compilation, or a flush to a slow disk.
pub(crate) const ANSWER_WAIT: Duration = Duration::from_secs(60);
/// A response may need a read of the whole log.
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
    /// URL of the node [default: that of this machine's node, or of a node that the token names]
    #[arg(long, global = true, env = "ALTHING_URL", value_name = "URL", hide_env_values = true, help_heading = NODE)]
    pub url: Option<String>,
    /// File with your token for the node [default: read from the data directory]
    #[arg(long, global = true, env = "ALTHING_TOKEN_FILE", value_name = "FILE")]
    #[arg(hide_env_values = true, help_heading = NODE)]
    pub token_file: Option<PathBuf>,
    /// Sign with this key of the keystore, instead of the key that the node keeps for the token
    #[arg(
        id = "signing_key",
        long = "key",
        global = true,
        env = "ALTHING_KEY", value_name = "NAME", hide_env_values = true, help_heading = NODE)]
    pub key: Option<String>,
    /// Sign the command into the outbox of --key, without a connection; see `althing outbox`
    #[arg(long, global = true, help_heading = NODE)]
    pub later: bool,
    /// How fresh a read is: linearizable (the default), local, or at-least=INDEX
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

/// The environment of a command.
#[derive(Debug)]
pub(crate) struct Context {
    pub globals: Globals,
    pub out: Output,
    /// The data directory, once the command has asked for it in order to work on its files.
    worked_in: OnceLock<PathBuf>,
}

impl Context {
    pub(crate) fn new(globals: Globals) -> Self {
        let out = Output::new(globals.json);
        Self { globals, out, worked_in: OnceLock::new() }
    }

    /// Finishes a command. The files of the machine's node must remain owned by the node's user.
    pub(crate) fn conclude(&self, outcome: Outcome) -> Outcome {
        // The realm's denial names only a grant, because the realm does not know how the caller came in.
        if let Err(Stop::Failed(error)) = &outcome
            && error.cause.is_some_and(Cause::is_lack_of_grant)
            // Not even an owner gets into another person's private folder.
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

    /// The data directory of the node on this machine.
    pub(crate) fn data(&self) -> Result<PathBuf> {
        let data = self.find_data()?;
        Ok(self.worked_in.get_or_init(|| data).clone())
    }

    /// As [`Self::data`], for a command that only looks for the node.
    pub(crate) fn find_data(&self) -> Result<PathBuf> {
        if let Some(data) = &self.globals.data {
            // Paths that are printed are used in other directories.
            return std::path::absolute(data).map_err(|e| values::file_error(data, &e));
        }
        let base = etcetera::choose_base_strategy().map_err(|e| {
            Error::invalid(format!(
                "data directory: this user has no home directory ({e}); name one with --data DIR"
            ))
        })?;
        Ok(machine::or_own(base.data_dir().join("althing")))
    }

    /// The keys of this user.
    pub(crate) fn keystore() -> Result<Keystore> {
        Keystore::open(Keystore::default_dir()?)
    }

    /// The key to sign with, when one is named.
    pub(crate) fn signer(&self) -> Result<Option<SecretKey>> {
        self.globals.key.as_deref().map(|name| Self::keystore()?.load(name)).transpose()
    }

    /// Refuses `--key` for `things` that only the node can sign.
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

    /// The outbox of the key that signs.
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

    /// Runs the one replicated action of a command, unless [`Self::defer`] takes the action.
    pub(crate) async fn perform<I: Serialize + JsonSchema, O: DeserializeOwned>(
        &self,
        op: Op<I, O>,
        input: &I,
    ) -> Result<Answer<O>, Stop> {
        self.defer(op, input)?;
        Ok(self.remote().await?.answer(op, input).await?)
    }

    /// Refuses `--later` for a `thing` that needs an answer of the node.
    pub(crate) fn refuse_later(&self, thing: &str) -> Result<()> {
        if !self.globals.later {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "--later: {thing} needs an answer from the node, so the command cannot wait in the \
             outbox; leave out --later"
        )))
    }

    /// The realm that [`Self::remote`] would reach. Needs no connection.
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

    /// Connects to the node of the data directory as its caller `local`, whatever the other flags say.
    pub(crate) async fn own_remote(&self) -> Result<Remote> {
        let globals = Globals { url: None, token_file: None, key: None, ..self.globals.clone() };
        Self::new(globals).patient_remote().await
    }

    /// Connects to the node, for the command that flushes the outbox itself.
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

    /// Connects to the node. `key` signs, whatever `--key` says.
    pub(crate) async fn remote_signing_with(&self, key: SecretKey) -> Result<Remote> {
        self.refuse_later("this command")?;
        self.dial_as(Some(key), Options { answer_timeout: ANSWER_WAIT, ..Options::default() }).await
    }

    async fn dial_as(&self, signer: Option<SecretKey>, options: Options) -> Result<Remote> {
        let client = Client::connect_to_any(&self.endpoints()?, signer, options).await?;
        Ok(Remote { client, out: self.out, read: self.globals.read })
    }

    /// The nodes to ask, one after the other: the one that the user names, the one on this machine, or those that
    /// the token names.
    pub(crate) fn endpoints(&self) -> Result<Vec<Endpoint>> {
        let Globals { url, token_file, .. } = &self.globals;
        let token = token_file.as_deref().map(token).transpose()?;
        if let (None, Some(path), Some(token)) = (url, token_file, &token) {
            let named = Endpoint::of_token(token)?;
            if !named.is_empty() && !self.is_here(token)? {
                return Ok(named);
            }
            // On a machine without a node, the usual advice would found a second realm.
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

/// The `answer` of a node; none if the answer is an error of one of these `kinds`.
pub(crate) fn none_if<T>(kinds: &[Kind], answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if kinds.contains(&error.kind) => Ok(None),
        answer => answer.map(Some),
    }
}

/// The realm that a data directory holds.
fn realm_in(data: &Path) -> Option<RealmId> {
    std::fs::read_to_string(data.join("realm/id")).ok()?.lines().nth(1)?.parse().ok()
}

fn token(path: &Path) -> Result<Token> {
    let token = Token::new(&values::read_text(path)?);
    Ok(match etcetera::choose_base_strategy() {
        Ok(base) => token.remembering_in(&base.cache_dir().join("althing/members")),
        Err(_) => token,
    })
}

/// A command's connection to a node: how fresh its reads are, and where the command prints.
pub(crate) struct Remote {
    pub client: Client,
    pub out: Output,
    read: Freshness,
}

impl Remote {
    /// Connects to the node at `endpoint`, whatever the global flags say.
    pub(crate) async fn connect(endpoint: &Endpoint, out: Output) -> Result<Self> {
        let options = Options { answer_timeout: ANSWER_WAIT, ..Options::default() };
        let client = Client::connect_with(endpoint, None, options).await?;
        Ok(Self { client, out, read: Freshness::default() })
    }

    /// Runs an operation that the user has typed. If the node does not know it, the likely cause is a typing error.
    pub(crate) async fn call_as_typed(&self, operation: &str, input: Value) -> Result<Value> {
        self.client.call(operation, input, self.read).await
    }

    /// Runs an operation by its name.
    pub(crate) async fn call(&self, operation: &str, input: Value) -> Result<Value> {
        match self.client.call(operation, input, self.read).await {
            Err(error) => Err(Box::pin(older_node::explain(&self.client, operation, error)).await),
            answer => answer,
        }
    }

    /// Runs an operation, and reads its output.
    pub(crate) async fn send<I: Serialize + JsonSchema, O: DeserializeOwned>(
        &self,
        op: Op<I, O>,
        input: &I,
    ) -> Result<O> {
        op.decode(&self.send_undecoded(op, input).await?)
    }

    /// As [`Self::send`], for a command whose `--json` prints the answer.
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

    /// Runs an optional query that has no input. Returns `None` if it fails.
    pub(crate) async fn send_if_offered<O: DeserializeOwned>(
        &self,
        query: Op<Nothing, O>,
    ) -> Result<Option<O>> {
        let answer = self.send_undecoded(query, &Nothing {}).await;
        answer.ok().map(|json| query.decode(&json)).transpose()
    }

    /// Whether the user's own key signs.
    pub(crate) fn signs(&self) -> bool {
        self.client.author().is_some()
    }

    /// Runs an action that needs the realm keys, so the node prepares its transaction. With `--key`, this function sets
    /// the input's `sign`, and the user's key signs the transaction. Returns the entry's index, or `None` if nothing
    /// changed.
    ///
    /// # Errors
    /// The operation's errors, and `conflict` if another write came between preparing and signing.
    pub(crate) async fn transact<I: Serialize + JsonSchema>(
        &self,
        op: Op<I, Concluded>,
        input: &I,
    ) -> Result<Option<u64>> {
        let mut input = op.encode(input)?;
        input["sign"] = self.signs().into();
        self.conclude(op.decode(&self.call(op.name(), input).await?)?).await
    }

    /// The second half of [`transact`](Self::transact), for an action whose output has more fields.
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
