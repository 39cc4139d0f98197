//! Fetches mail, connects and disconnects accounts, and shows their states.

use crate::{
    Fetched, Mail, api,
    once::Once,
    parse,
    source::{self, Followed, Source},
    status::{self, REPORTS},
};
use althing_capsules::{Change, Concluded, write_need};
use althing_context::records::encode;
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, Requirement, with};
use althing_outbound::{credentials, stored::delete_need};
use althing_protocol::{Error, Result, SYS, limits::within};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{sync::Arc, time::Duration};

/// Maximum messages per fetch, so that their paths fit in a reply to an extension.
const FETCH_MESSAGES_MAX: u32 = 1_000;
/// Maximum time that a fetch waits for a new message.
const WAIT_S_MAX: u32 = 300;
const POLL_S: u32 = 60;
/// Default lease duration. Three renewals per period add 864 log entries a day.
const LEASE_S: u32 = 300;

pub(crate) fn operations(mail: &Arc<Mail>) -> Vec<Operation> {
    let example = json!({"account": "home", "source": {"address": "imaps://127.0.0.1", "credential": "home"}});
    vec![
        Operation::local_action(
            api::MAIL_FETCH,
            "Stores the new messages of an IMAP mailbox as files, each only once.",
            GrantTemplate::new("node", "mail_fetch"),
            |input: &FetchInput| {
                source::key(&input.account)?;
                Ok(RequiredGrant::new("node", "mail_fetch").at(input.account.as_str()))
            },
            with(mail, fetch),
        )
        .example(example.clone()),
        Operation::local_action(
            api::MAIL_CONNECT,
            "Has one node follow an IMAP mailbox from now on. Replaces an account of that name.",
            Requirement::new(SYS, "put").at_name("/.althing/mail/", "ACCOUNT"),
            |input: &ConnectInput| Ok(write_need(&source::key(&input.account)?, input.sign)),
            with(mail, connect),
        )
        .example(example),
        Operation::local_action(
            api::MAIL_DISCONNECT,
            "Forgets a mail account. Its messages and its credential stay.",
            Requirement::new(SYS, "delete").at_name("/.althing/mail/", "ACCOUNT"),
            |input: &DisconnectInput| Ok(delete_need(&source::key(&input.account)?, input.sign)),
            with(mail, disconnect),
        )
        .example(json!({"account": "home"})),
        Operation::needing(
            api::MAIL_ACCOUNTS,
            "Lists the mail accounts, with their states and the time when mail was last seen.",
            RequiredGrant::new(SYS, "list").at("/.althing/mail"),
            with(mail, |mail, context, _| async move { status::read(&mail, context.read).await }),
        ),
        parse::operation(&mail.capsules),
    ]
}

/// A mailbox to read once. The caller also needs `node/credential_use`, and `sys/get` and `sys/put` at the path.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FetchInput {
    /// A name for the mailbox, 1 to 64 of `a-z 0-9 - _`. Each fetch resumes after the previous one with this name.
    pub account: String,
    /// The mailbox, and the folder in which its messages are stored.
    pub source: Source,
    /// The maximum number of new messages to process: 1 to 1000. Default: 1000.
    pub limit: Option<u32>,
    /// If no message is new, wait this many seconds for one: 0 to 300.
    #[serde(default)]
    pub wait_s: u32,
}

/// A mailbox to fetch continuously. `role:node` needs `sys/get` and `sys/put` at the path.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConnectInput {
    /// A name for the mailbox, 1 to 64 of `a-z 0-9 - _`.
    pub account: String,
    /// The mailbox, and the folder in which its messages are stored.
    pub source: Source,
    /// Seconds between two polls of all folders, which also test the connection: 1 to 1500. Default: 60.
    pub poll_s: Option<u32>,
    /// If the connected node dies, another takes over after at most this many seconds: 3 to 3600. Default: 300.
    pub lease_s: Option<u32>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// The account to remove.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DisconnectInput {
    /// The name of the account.
    pub account: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn fetch(mail: Arc<Mail>, context: Context, input: FetchInput) -> Result<Fetched> {
    let FetchInput { account, source, limit, wait_s } = input;
    let limit = limit.unwrap_or(FETCH_MESSAGES_MAX);
    let source = source.checked(&account)?;
    within("limit", limit, 1..=FETCH_MESSAGES_MAX)?;
    within("wait_s", wait_s, 0..=WAIT_S_MAX)?;
    let wait = Duration::from_secs(wait_s.into());
    Once { mail, context, account, source, limit: limit as usize, wait }.run().await
}

async fn connect(mail: Arc<Mail>, context: Context, input: ConnectInput) -> Result<Concluded> {
    let ConnectInput { account, source, poll_s, lease_s, sign } = input;
    let poll_s = poll_s.unwrap_or(POLL_S);
    let lease_s = lease_s.unwrap_or(LEASE_S);
    let followed = Followed { source, poll_s, lease_s }.checked(&account)?;
    let Source { credential, address, .. } = &followed.source;
    credentials::check_receiver(&mail.outbound, credential, address).await?;
    let change = Change::default().put(&source::key(&account)?, encode(&followed)?);
    mail.node.read(context.read, move |view| status::check_room(view, &account)).await?;
    mail.capsules.conclude(&context, change, sign).await
}

async fn disconnect(
    mail: Arc<Mail>,
    context: Context,
    input: DisconnectInput,
) -> Result<Concluded> {
    let DisconnectInput { account, sign } = input;
    let names = mail.node.read(Freshness::Linearizable, status::names).await?;
    if !names.contains(&account) {
        return Err(Error::not_found(format!(
            "account {account}: does not exist; `althing mail` lists the accounts"
        )));
    }
    let change = Change::default().delete(&source::key(&account)?).delete(&REPORTS.key(&account));
    mail.capsules.conclude(&context, change, sign).await
}
