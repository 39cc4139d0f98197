//! A member's loop for each connected account: wait for the lease, fetch, and release the lease.

use crate::{
    Account, Mail, State,
    fetch::Fetcher,
    mail::Turn,
    source::{ACCOUNTS, ACCOUNTS_MAX, Followed, lease_name},
    status::{Fault, Report},
};
use althing_context::lease::{Lease, LeaseTerms};
use althing_context::{Wake, Worker};
use althing_operations::task::confined;
use althing_outbound::credentials;
use althing_protocol::{Backoff, Result};
use althing_realm::{Freshness, View, kv};
use std::{collections::BTreeMap, convert::Infallible, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};

/// How often the accounts are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Bounds for the exponential backoff after a failure.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Delay after a failed login, since providers lock accounts after repeated failures. A new credential cancels it.
const LOGIN_PAUSE: Duration = Duration::from_secs(15 * 60);
/// Maximum messages per pass, so that a large mailbox shows as connected long before it is fully fetched.
const PASS_MESSAGES_MAX: usize = 250;

/// An account as stored in the realm. If any field changes, its task restarts.
#[derive(Clone, PartialEq)]
struct Order {
    name: String,
    followed: Followed,
    revision: u64,
    credential_revision: u64,
}

/// Keeps one background task running per account.
pub(crate) struct Accounts {
    mail: Arc<Mail>,
    running: BTreeMap<String, (Order, DropGuard)>,
}

impl Accounts {
    pub(crate) fn new(mail: Arc<Mail>) -> Self {
        Self { mail, running: BTreeMap::new() }
    }
}

impl Worker for Accounts {
    async fn round(&mut self) -> Result<Wake> {
        let Self { mail, running } = self;
        let orders = mail.node.read(Freshness::Local, orders).await?;
        running.retain(|_, (order, _)| orders.contains(order));
        for order in orders {
            running.entry(order.name.clone()).or_insert_with(|| {
                let ending = mail.node.stopping().child_token();
                let entry = (order.clone(), ending.clone().drop_guard());
                let name = format!("following {}", order.name);
                let task = move |mail| follow(mail, order.clone(), ending.clone());
                mail.node.spawn_graceful(name, mail, task);
                entry
            });
        }
        Ok(Wake::OnChange(POLL_INTERVAL))
    }
}

/// Loads the connected accounts, skipping those with corrupt settings (`status` reports them). Blocks.
fn orders(view: &View) -> Result<Vec<Order>> {
    let mut orders = Vec::new();
    for name in ACCOUNTS.names(view, ACCOUNTS_MAX)? {
        let Ok(Some((followed, revision))) = Followed::read(view, &name) else { continue };
        let credential = credentials::key(&followed.source.credential)?;
        let credential_revision = kv::revision(view, &credential)?;
        orders.push(Order { name, followed, revision, credential_revision });
    }
    Ok(orders)
}

async fn follow(mail: Arc<Mail>, order: Order, ending: CancellationToken) {
    let mail = &mail;
    let order = &order;
    let work = |lease: Arc<Lease>, turn: Turn| async move {
        let _turn = turn;
        match hold(mail, order, lease.fence).await {}
    };
    mail.node.while_leased(&ending, || terms(mail, order), work).await;
}

/// Takes the account's turn, and returns the terms of its lease.
async fn terms(mail: &Arc<Mail>, order: &Order) -> Result<Option<(LeaseTerms, Turn)>> {
    let turn = mail.turn(&order.name)?;
    let name = lease_name(&order.name);
    let ttl = Duration::from_secs(order.followed.lease_s.into());
    Ok(Some((LeaseTerms { name, note: "follows the mail account", ttl }, turn)))
}

/// Maintains the server connection, reconnecting with backoff.
async fn hold(mail: &Arc<Mail>, order: &Order, fence: u64) -> Infallible {
    let mut backoff = Backoff::new(PAUSE_MIN, PAUSE_MAX);
    loop {
        let begun = Instant::now();
        let talked = confined("the node", talk(mail, order, fence)).await;
        let Err(fault) = talked.unwrap_or_else(|defect| Err(defect.into()));
        althing_context::note_error(&fault.failure.clone().into());
        let pause = backoff.pause_after(begun.elapsed());
        let account = Account::of(&order.name, &order.followed.source).failing(&fault);
        let is_reported = write_report(mail, order, fence, account).await.is_ok();
        sleep(if fault.needs_login && is_reported { LOGIN_PAUSE } else { pause }).await;
    }
}

async fn talk(mail: &Arc<Mail>, order: &Order, fence: u64) -> Result<Infallible, Fault> {
    let Followed { source, poll_s, .. } = &order.followed;
    let context = mail.node.as_caller(Freshness::Linearizable);
    source.allow_nodes(&context).await?;
    let mut fetcher = Fetcher::open(mail, &context, &order.name, source, None).await?;
    loop {
        let more = fetcher.pass(PASS_MESSAGES_MAX).await?.more;
        let account = Account::of(&order.name, source);
        let is_pushed = fetcher.session.can_idle;
        write_report(mail, order, fence, Account { state: State::Connected, is_pushed, ..account })
            .await?;
        if !more {
            fetcher.wait(Duration::from_secs((*poll_s).into())).await?;
        }
    }
}

async fn write_report(mail: &Mail, order: &Order, fence: u64, account: Account) -> Result<()> {
    Report { fence, revision: order.revision, account }.write(mail).await
}
