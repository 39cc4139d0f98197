//! `althing mail`: imports messages from IMAP mailboxes as capsules.

use super::{poll, word};
use crate::{
    prelude::*,
    values::{self, Source, seconds},
};
use althing_mail::{
    Account, CERTIFICATES_BYTES_MAX, Fetched, State,
    api::{
        self, ConnectInput, DisconnectInput, FetchInput, MAIL_ACCOUNTS, MAIL_CONNECT,
        MAIL_DISCONNECT, MAIL_FETCH,
    },
    folder_of,
};
use althing_operations::edit::Patch;
use std::time::Duration;

/// How long `connect` waits for the server's first response.
const CONNECT_WAIT: Duration = Duration::from_secs(40);
const POLL: Duration = Duration::from_millis(200);

/// Import IMAP messages as files, without duplicates
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without a command, shows the accounts, their states, and when mail was last seen.

Examples:
  althing credentials store home --for imaps://imap.example.org --user anna@example.org
  althing mail connect home imaps://imap.example.org --folder Receipts
  althing mail connect home --mark-read
  althing mail fetch old imaps://imap.example.org --credential home --folder Archive --to /post")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Keep fetching new mail from a mailbox; for a connected one, change the given options
    Connect {
        #[command(flatten)]
        mailbox: Mailbox,
        /// Check all folders, and test the connection, this often: 1s to 25m [default: 60s]
        #[arg(long, value_name = "DURATION", value_parser = values::duration)]
        every: Option<Duration>,
        /// If the connected node dies, another takes over within this time: 3s to 1h [default: 5m]
        #[arg(long, value_name = "DURATION", value_parser = values::duration)]
        lease: Option<Duration>,
        /// Start afresh: the options that you omit get their defaults
        #[arg(long)]
        replace: bool,
    },
    /// Fetch the new messages of a mailbox now, then exit
    #[command(mut_arg("address", |address| address.required(true)))]
    Fetch {
        #[command(flatten)]
        mailbox: Mailbox,
        /// If no message is new, wait this long for one: up to 5m
        #[arg(long, value_name = "DURATION", value_parser = values::duration)]
        wait: Option<Duration>,
    },
    /// Remove an account; its messages and its credential are kept
    #[command(visible_alias = "rm")]
    Disconnect {
        /// The account, as `althing mail` shows it
        account: String,
    },
    /// Show the accounts
    #[command(alias = "status")]
    List,
}

#[derive(Debug, clap::Args)]
struct Mailbox {
    /// A name for the mailbox: 1 to 64 of a-z 0-9 - _
    account: String,
    /// imaps://HOST[:PORT] for TLS, or imap://HOST[:PORT] for STARTTLS
    address: Option<String>,
    /// The credential with user and password, or with the OAuth grant [default: ACCOUNT]
    #[arg(long, value_name = "NAME")]
    credential: Option<String>,
    /// A folder on the server; may be repeated. Without one, the server's folders are listed
    #[arg(long = "folder", value_name = "NAME")]
    folders: Vec<String>,
    /// The folder in which to store the messages [default: /receipts/mail/ACCOUNT]
    #[arg(long, value_name = "PATH")]
    to: Option<String>,
    /// Store INBOX, or mail that was private so far, although --to is not private
    #[arg(long)]
    shared: bool,
    /// Skip messages that arrived before this day
    #[arg(long, value_name = "YYYY-MM-DD")]
    since: Option<String>,
    /// Mark the fetched messages as read [default: nothing changes in the mailbox]
    #[arg(long)]
    mark_read: bool,
    /// Trust only the servers and issuers in this PEM file [default: those of each machine]
    #[arg(long, value_name = "FILE")]
    ca: Option<String>,
    /// Give up on a server that does not respond for this long: 1s to 5m [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    silence: Option<Duration>,
}

impl Mailbox {
    /// The fields of the source that the options name.
    fn patch(&self) -> Result<Patch<api::Source>> {
        let read = |file| Source::File(file).read_text(2 * CERTIFICATES_BYTES_MAX + 2);
        Ok(Patch::default()
            .with("address", self.address.as_ref())
            .with("credential", self.credential.as_ref())
            .with("folders", Some(&self.folders).filter(|folders| !folders.is_empty()))
            .with("path", self.to.as_ref())
            .with("shared", self.shared.then_some(true))
            .with("since", self.since.as_ref())
            .with("mark_read", self.mark_read.then_some(true))
            .with("ca", self.ca.clone().map(read).transpose()?)
            .with("timeout_s", self.silence.map(seconds)))
    }

    /// The source of a single fetch, which has no stored settings.
    fn source(&self) -> Result<api::Source> {
        let usual = api::Source { credential: self.account.clone(), ..api::Source::default() };
        let source = self.patch()?.over(format_args!("account {}", self.account), Some(&usual))?;
        Ok(api::Source { path: folder_of(&self.account, self.to.as_deref())?, ..source })
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = match args.command {
        Some(Command::Fetch { .. }) => {
            context.refuse_key("fetched mails")?;
            context.patient_remote().await?
        }
        _ => context.remote().await?,
    };
    match args.command.unwrap_or(Command::List) {
        Command::List => {
            let list = remote.answer(MAIL_ACCOUNTS, &Nothing {}).await?;
            context.out.show(&list, || in_words(&list.accounts))
        }
        Command::Connect { mailbox, every, lease, replace } => {
            let input = ConnectInput {
                source: mailbox.patch()?,
                account: mailbox.account,
                poll_s: every.map(seconds),
                lease_s: lease.map(seconds),
                replace,
                ..ConnectInput::default()
            };
            connect(&remote, &input).await
        }
        Command::Fetch { mailbox, wait } => fetch(&remote, &mailbox, wait).await,
        Command::Disconnect { account } => {
            let input = DisconnectInput { account: account.clone(), sign: false };
            let index = remote.transact(MAIL_DISCONNECT, &input).await?;
            let done =
                format!("account {account}: disconnected; its messages and its credential stay");
            context.out.show(&json!({ "index": index }), || done)
        }
    }
}

async fn connect(remote: &Remote, input: &ConnectInput) -> Outcome {
    let name = &input.account;
    let index = remote.transact(MAIL_CONNECT, input).await?;
    let is_settled = |found: &Option<Account>| found.iter().all(|it| it.state != State::Connecting);
    let found = poll(POLL, CONNECT_WAIT, async || Ok(find(remote, name).await), is_settled).await?;
    let Some(account) = found else {
        return remote.out.show(&json!({ "index": index }), || format!("account {name}: set"));
    };
    let Some(trouble) = &account.trouble else {
        return remote.out.show(&json!(account), || in_words(&[account]));
    };
    remote.out.note(&format!("the account {name} is saved, and the nodes will keep trying"));
    let kind = if account.may_pass { Kind::Unavailable } else { Kind::Conflict };
    Err(Error::new(kind, format!("account {name}: {trouble}")).into())
}

async fn fetch(remote: &Remote, mailbox: &Mailbox, wait: Option<Duration>) -> Outcome {
    let account = mailbox.account.clone();
    let source = mailbox.source()?;
    let wait_s = wait.map_or(0, seconds);
    let mut input = FetchInput { account, source, limit: None, wait_s };
    let mut all = Fetched::default();
    loop {
        let Fetched { stored, known, too_large, more } = remote.send(MAIL_FETCH, &input).await?;
        all.stored.extend(stored);
        (all.known, all.too_large) = (all.known + known, all.too_large + too_large);
        if !more {
            break;
        }
        input.wait_s = 0;
    }
    remote.out.show(&json!(all), || {
        let [stored, known, too_large] =
            [all.stored.len() as u64, all.known, all.too_large].map(number);
        let path = printable(&input.source.path);
        format!("{path}: {stored} new, {known} known, {too_large} too large")
    })
}

/// Lists the accounts, or returns `None` if they are not available to the caller.
async fn accounts(remote: &Remote) -> Option<Vec<Account>> {
    remote.send(MAIL_ACCOUNTS, &Nothing {}).await.ok().map(|list| list.accounts)
}

async fn find(remote: &Remote, name: &str) -> Option<Account> {
    accounts(remote).await?.into_iter().find(|account| account.name == name)
}

fn in_words(accounts: &[Account]) -> String {
    let none = "no accounts; add one with `althing mail connect NAME imaps://HOST`";
    let head = ["ACCOUNT", "STATE", "SERVER", "TO", "MAILS", "LAST MAIL SEEN"];
    let mut lines = vec![table(&head, accounts.iter().map(row), none)];
    for Account { name, trouble, too_large, failed, .. } in accounts {
        lines.extend(trouble.iter().map(|it| printable(&format!("{name}: {it}")).into_owned()));
        if let count @ 1.. = failed.len() {
            let named = printable(&failed.join(", ")).into_owned();
            lines.push(format!("{name}: failed, and will be tried again: {count} ({named})"));
        }
        if *too_large > 0 {
            lines.push(format!(
                "{name}: messages that were too large, and stay in the mailbox: {too_large}"
            ));
        }
    }
    lines.join("\n")
}

fn row(account: &Account) -> Vec<String> {
    let Account { name, address, path, mails, last_mail_us, .. } = account.clone();
    vec![name, state(account), address, path, number(mails), last_seen(last_mail_us)]
}

fn state(account: &Account) -> String {
    let polls = account.state == State::Connected && !account.is_pushed;
    word(account.state) + if polls { ", polls" } else { "" }
}

fn last_seen(us: Option<u64>) -> String {
    us.map_or_else(|| "never".to_owned(), time)
}

/// Returns the mail lines for `althing status`, or nothing on error, since the node then has bigger problems to report.
pub(super) async fn status_lines(remote: &Remote) -> Vec<(&'static str, String)> {
    let line = |it: Account| {
        let seen = last_seen(it.last_mail_us);
        ("mail", format!("{}: {}; mail last seen: {seen}", it.name, state(&it)))
    };
    // Read locally, so that `status` does not block when quorum is lost.
    let list =
        remote.client.send(MAIL_ACCOUNTS, &Nothing {}, althing_operations::Freshness::Local).await;
    list.into_iter().flat_map(|list| list.accounts).map(line).collect()
}
