//! Account status. The fetching node stores a report in the realm, so that all nodes return the same status.

use crate::{
    Mail,
    source::{self, ACCOUNTS, ACCOUNTS_MAX, Followed, Source},
    writer::{self, Progress},
};
use althing_context::Failure;
use althing_context::Transaction;
use althing_context::lease;
use althing_context::records::{self, Folder, Record};
use althing_operations::edit;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, View, blocking, now_us};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub(crate) const REPORTS: Folder<Report> = Folder::new("/.althing/nodes/mail/");

/// The mail accounts of the realm.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MailAccountList")]
pub struct AccountList {
    /// The accounts, sorted by name.
    pub accounts: Vec<Account>,
}

/// A mailbox from which the realm gets mail.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MailAccount")]
pub struct Account {
    /// The name of the account.
    pub name: String,
    /// `connecting`, `connected`, `failing`, `reconnect` (the user must log in again), or `fetched` (a one-off fetch
    /// succeeded).
    pub state: State,
    /// Whether a node fetches the account continuously. Otherwise, only `action:mail.fetch.v1` fetches it.
    pub is_followed: bool,
    /// The server.
    pub address: String,
    /// The name of the credential.
    pub credential: String,
    /// The folders on the server.
    pub folders: Vec<String>,
    /// The folder in which the messages are stored.
    pub path: String,
    /// Identifies the settings of a followed account, for the `revision` of a change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Whether the server announces new mail (IDLE). Otherwise, the node polls.
    pub is_pushed: bool,
    /// The id of the member that connected most recently.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<u64>,
    /// When this state began, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_us: Option<u64>,
    /// When a node last stored a new message, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_mail_us: Option<u64>,
    /// The number of messages stored.
    pub mails: u64,
    /// Messages that were skipped because of their size.
    pub too_large: u64,
    /// Messages that failed to download, in the form `UID 7 of INBOX`. They are retried on each poll.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed: Vec<String>,
    /// If the state is `failing` or `reconnect`: the fault, a semicolon, and the remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<String>,
    /// The command that fixes the fault, if the remedy in `trouble` is a command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The text of `trouble` without that command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Whether the fault may be transient, such as a server restart.
    pub may_pass: bool,
}

/// The state of a mail account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "MailState")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum State {
    #[default]
    Connecting,
    Connected,
    Failing,
    Reconnect,
    Fetched,
}

/// An account's status, as stored under [`REPORTS`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    /// The reporting node's lease fence. A connected account's report is valid only while that lease is held.
    pub(crate) fence: u64,
    /// The account revision that this report applies to, or 0 for a one-off fetch.
    pub(crate) revision: u64,
    pub(crate) account: Account,
}

/// The reason for a connection failure.
pub(crate) struct Fault {
    pub(crate) failure: Failure,
    /// Whether the user must renew the credential.
    pub(crate) needs_login: bool,
}

impl<T: Into<Failure>> From<T> for Fault {
    fn from(failure: T) -> Self {
        Self { failure: failure.into(), needs_login: false }
    }
}

impl Account {
    /// Creates an account from its settings, with default status fields.
    pub(crate) fn of(name: &str, source: &Source) -> Self {
        let Source { address, credential, folders, path, .. } = source.clone();
        Self { name: name.into(), address, credential, folders, path, ..Self::default() }
    }

    pub(crate) fn failing(self, fault: &Fault) -> Self {
        let Failure { error, command } = &fault.failure;
        let needs_login = fault.needs_login;
        Self {
            state: if needs_login { State::Reconnect } else { State::Failing },
            trouble: Some(Error::from(fault.failure.clone()).message),
            reason: Some(error.message.clone()),
            command: command.clone(),
            may_pass: !needs_login && matches!(error.kind, Kind::Unavailable | Kind::Conflict),
            ..self
        }
    }
}

impl Record for Report {
    const NOUN: &str = "mail report";
    const VERSION: u32 = 1;
}

impl Report {
    /// Writes the report unless it is unchanged. A failure keeps its start time if its reason changes.
    pub(crate) async fn write(mut self, mail: &Mail) -> Result<()> {
        (self.account.member, self.account.since_us) = (Some(mail.node.realm.me()), Some(now_us()));
        let name = self.account.name.clone();
        let key = REPORTS.key(&name);
        let read = mail.node.read(Freshness::Local, move |view| {
            Ok((report(view, &name)?, source::revision(view, &name)?))
        });
        let (last, revision) = read.await?;
        // Do not resurrect an account that was disconnected in the meantime.
        if revision != self.revision {
            return Ok(());
        }
        if let Some(last) = last.filter(|last| last.account.state == self.account.state) {
            let since_us = last.account.since_us;
            let is_same = last.account == Account { since_us, ..self.account.clone() };
            if is_same && last.revision == revision && (revision == 0 || last.fence == self.fence) {
                return Ok(());
            }
            self.account.since_us = since_us;
        }
        if let Some(trouble) = &self.account.trouble {
            tracing::warn!("mail account {}: {trouble}", self.account.name);
        }
        mail.node.commit(Transaction::default().put(&key, records::encode(&self)?)).await
    }
}

/// Reads an account's report. A corrupt one is treated as missing, since the next report replaces it. Blocks.
fn report(view: &View, name: &str) -> Result<Option<Report>> {
    Ok(REPORTS.get(view, name)?.and_then(|entry| entry.record.ok()))
}

/// Returns the names of all connected or previously fetched accounts. Blocks.
pub(crate) fn names(view: &View) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::from_iter(ACCOUNTS.names(view, ACCOUNTS_MAX)?);
    names.extend(REPORTS.names(view, ACCOUNTS_MAX)?);
    Ok(names)
}

/// Fails if adding `name` would exceed the account limit. Blocks.
pub(crate) fn check_room(view: &View, name: &str) -> Result<()> {
    let names = names(view)?;
    if names.contains(name) || names.len() < ACCOUNTS_MAX {
        return Ok(());
    }
    Err(Error::exhausted(format!(
        "account {name}: the realm has its limit of {ACCOUNTS_MAX} accounts; remove one with `althing mail disconnect`"
    )))
}

/// Reads one account's status. Blocks.
fn account(view: &View, name: &str) -> Result<Option<Account>> {
    let report = report(view, name)?;
    let mut account = match Followed::read(view, name) {
        Ok(Some((followed, revision))) => {
            let fence = lease::find(view, &source::lease_name(name))?.map(|lease| lease.fence);
            let report = report.filter(|it| (Some(it.fence), it.revision) == (fence, revision));
            let account =
                report.map_or_else(|| Account::of(name, &followed.source), |it| it.account);
            Account { is_followed: true, revision: Some(edit::revision(&followed)), ..account }
        }
        Ok(None) => match report.filter(|report| report.revision == 0) {
            Some(report) => report.account,
            None => return Ok(None),
        },
        Err(error) => {
            let account = Account { name: name.into(), is_followed: true, ..Account::default() };
            return Ok(Some(account.failing(&error.into())));
        }
    };
    let (Progress { mails, too_large, last_mail_us, cursors, .. }, _) =
        writer::progress(view, &account.path, name)?;
    for (folder, cursor) in cursors {
        account.failed.extend(cursor.failed.iter().map(|uid| format!("UID {uid} of {folder}")));
    }
    account.failed.sort();
    Ok(Some(Account { mails, too_large, last_mail_us, ..account }))
}

/// Returns the status of every account, regardless of which node fetches it.
pub(crate) async fn read(mail: &Mail, read: Freshness) -> Result<AccountList> {
    let view = mail.node.realm.view(read).await?;
    let all =
        move || names(&view)?.iter().filter_map(|name| account(&view, name).transpose()).collect();
    Ok(AccountList { accounts: blocking(all).await? })
}
