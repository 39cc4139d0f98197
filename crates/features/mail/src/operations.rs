//! Fetches mail, connects and disconnects accounts, and shows their states.

use crate::{
    Fetched, Mail, api, imap,
    once::Once,
    parse, scope,
    source::{self, ACCOUNTS, Followed, Source},
    status::{self, REPORTS},
    writers,
};
use althing_capsules::{Change, Concluded, write_need};
use althing_context::records::encode;
use althing_operations::edit::{Edit, Patch};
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
    let source =
        json!({"address": "imaps://127.0.0.1", "credential": "home", "folders": ["Receipts"]});
    let example = json!({"account": "home", "source": source});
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
        ).paths(&["source.path"])
        .example(example.clone()),
        Operation::local_action(
            api::MAIL_CONNECT,
            "Has one node follow an IMAP mailbox from now on. For a connected one, changes the given fields.",
            Requirement::new(SYS, "put").at_name("/.althing/mail/", "ACCOUNT"),
            |input: &ConnectInput| Ok(write_need(&source::key(&input.account)?, input.sign)),
            with(mail, connect),
        ).paths(&["source.path"])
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

/// A mailbox to fetch continuously, or a change of a connected one. `role:node` needs `sys/get` and `sys/put` at the
/// path.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConnectInput {
    /// A name for the mailbox, 1 to 64 of `a-z 0-9 - _`.
    pub account: String,
    /// The mailbox, and the folder in which its messages are stored. A new account needs `address` and `folders`, and
    /// uses the credential with its own name by default.
    #[serde(default)]
    pub source: Patch<Source>,
    /// Seconds between two polls of all folders, which also test the connection: 1 to 1500. A new account has 60.
    pub poll_s: Option<u32>,
    /// If the connected node dies, another takes over after at most this many seconds: 3 to 3600. A new account has 300.
    pub lease_s: Option<u32>,
    /// Start afresh. Otherwise, omitted fields keep their values.
    #[serde(default)]
    pub replace: bool,
    /// Log in and open each folder first, and change nothing if that fails. Otherwise the nodes keep trying.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub verify: bool,
    /// Refuse the change unless the account still has this revision. Empty if it must not exist yet.
    pub revision: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

impl ConnectInput {
    /// Returns what the account `stored` becomes.
    fn apply(self, stored: Option<&Followed>) -> Result<Followed> {
        let Self { account, mut source, poll_s, lease_s, replace, revision, .. } = self;
        let subject = format!("account {account}");
        Edit { revision, ..Edit::default() }.check_revision(&subject, stored)?;
        let base = stored.filter(|_| !replace);
        if base.is_none() && !source.names("address") {
            return Err(Error::invalid(format!(
                "{subject}: needs the address of its server, like imaps://imap.example.org"
            )));
        }
        if base.is_none() && !source.names("credential") {
            source = source.with("credential", Some(&account));
        }
        let followed = Followed {
            source: source.over(&subject, base.map(|it| &it.source))?,
            poll_s: poll_s.or(base.map(|it| it.poll_s)).unwrap_or(POLL_S),
            lease_s: lease_s.or(base.map(|it| it.lease_s)).unwrap_or(LEASE_S),
        };
        let mut followed = followed.checked(&account)?;
        // The owner has agreed to show these folders in this place, and nothing else.
        let Source { folders, path, .. } = &followed.source;
        let is_same =
            base.is_some_and(|it| it.source.folders == *folders && it.source.path == *path);
        followed.source.shared &= is_same || source.names("shared");
        Ok(followed)
    }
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
    let (account, sign, verify) = (input.account.clone(), input.sign, input.verify);
    let name = account.clone();
    let read = mail.node.read(Freshness::Linearizable, move |view| {
        status::check_room(view, &name)?;
        ACCOUNTS.get(view, &name)
    });
    let entry = read.await?;
    // A condition needs the right to read the key, so there is one only if the change builds on it.
    let builds_on_entry = input.revision.is_some() || (entry.is_some() && !input.replace);
    let revision = builds_on_entry.then(|| entry.as_ref().map_or(0, |it| it.revision));
    // Damaged settings have nothing to keep.
    let stored = entry.and_then(|it| it.record.ok()?.checked(&account).ok());
    let followed = input.apply(stored.as_ref())?;
    let Source { credential, address, .. } = &followed.source;
    credentials::check_receiver(&mail.outbound, credential, address).await?;
    scope::check(&mail, &account, &followed.source, None).await?;
    if let Some(former) = &stored {
        scope::check_move(&mail, &context, &account, &former.source, &followed.source).await?;
    }
    if verify {
        let tried = Box::pin(try_out(&mail, &followed.source)).await;
        tried.map_err(|error| error.at(format!("account {account}")))?;
    }
    let key = source::key(&account)?;
    let change = Change::default().expect(&key, revision).put(&key, encode(&followed)?);
    let path = &followed.source.path;
    // The grant goes first, because fetching starts at once.
    let is_granted_anew = writers::admit(&mail.node, &context, path).await?;
    let concluded = mail.capsules.conclude(&context, change, sign).await;
    let unused = match &concluded {
        Ok(_) => stored.as_ref().map(|former| &former.source.path),
        Err(_) => is_granted_anew.then_some(path),
    };
    if let Some(path) = unused {
        writers::dismiss(&mail.node, &context, path).await?;
    }
    concluded
}

/// Fails with `conflict`, because a client would retry `unavailable`, and take `denied` for its own lack of rights.
async fn try_out(mail: &Mail, source: &Source) -> Result<()> {
    let opened = imap::open(&mail.outbound, source, None).await;
    let mut session = opened.map_err(|fault| Error::conflict(fault.failure.error.message))?;
    for folder in &source.folders {
        session.select(folder, false).await.map_err(|error| Error::conflict(error.message))?;
    }
    session.close().await;
    Ok(())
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
    let stored = mail.node.read(Freshness::Local, move |view| {
        Ok(ACCOUNTS.get(view, &account)?.and_then(|it| it.record.ok()?.checked(&account).ok()))
    });
    let stored = stored.await?;
    let concluded = mail.capsules.conclude(&context, change, sign).await?;
    if let Some(former) = stored {
        writers::dismiss(&mail.node, &context, &former.source.path).await?;
    }
    Ok(concluded)
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_operations::edit::revision;
    use althing_protocol::Kind;
    use serde_json::Value;

    fn apply(mut input: Value, stored: Option<&Followed>) -> Result<Followed> {
        input["account"] = "home".into();
        serde_json::from_value::<ConnectInput>(input).unwrap().apply(stored)
    }

    fn stored() -> Followed {
        let source = json!({
            "address": "imaps://mail.test", "credential": "anna", "folders": ["Letters"],
            "path": "/private/anna/mail", "since": "2025-01-01", "mark_read": true,
        });
        apply(json!({"source": source, "poll_s": 5, "lease_s": 9}), None).unwrap()
    }

    #[test]
    fn connecting_again_changes_only_the_given_fields() {
        let mut expected = stored();
        expected.source.folders = vec!["Bills".into()];
        expected.source.since = None;
        let change = json!({"source": {"folders": ["Bills"], "since": null}});
        assert_eq!(apply(change, Some(&stored())), Ok(expected));
        let slower = apply(json!({"poll_s": 90}), Some(&stored()));
        assert_eq!(slower, Ok(Followed { poll_s: 90, ..stored() }));
    }

    #[test]
    fn sharing_holds_only_for_the_folders_and_the_place_that_it_was_given_for() {
        let shared = apply(json!({"source": {"shared": true}}), Some(&stored())).unwrap();
        for (change, stays_shared) in [
            (json!({"mark_read": false, "path": "/private/anna/mail/"}), true),
            (json!({"path": "/family", "shared": true}), true),
            (json!({"path": "/family"}), false),
            (json!({"folders": ["INBOX"]}), false),
        ] {
            let changed = apply(json!({"source": change}), Some(&shared)).unwrap();
            assert_eq!(changed.source.shared, stays_shared, "{change}");
        }
    }

    #[test]
    fn a_replaced_account_starts_from_the_defaults() {
        let input = json!({"source": {"address": "imaps://mail.test"}, "replace": true});
        let Followed { source, poll_s, .. } = apply(input, Some(&stored())).unwrap();
        assert_eq!((&*source.credential, &*source.path), ("home", "/receipts/mail/home"));
        assert_eq!((source.mark_read, poll_s), (false, POLL_S));
        let incomplete = apply(json!({"replace": true}), Some(&stored())).unwrap_err();
        assert!(incomplete.message.contains("needs the address"), "{incomplete}");
    }

    #[test]
    fn a_change_based_on_another_revision_is_refused() {
        let change = json!({"poll_s": 90, "revision": revision(&stored())});
        let changed = apply(change.clone(), Some(&stored())).unwrap();
        assert_eq!(apply(change, Some(&changed)).unwrap_err().kind, Kind::Conflict);
    }
}
