//! The operations on mail, with their inputs and outputs.

pub use crate::{
    AccountList, Fetched,
    operations::{ConnectInput, DisconnectInput, FetchInput},
    source::Source,
};
pub use althing_capsules::Concluded;

use althing_operations::{Nothing, Op};

/// Stores the new messages of a mailbox.
pub const MAIL_FETCH: Op<FetchInput, Fetched> = Op::new("action:mail.fetch.v1");
/// Connects a mailbox, so that one node fetches it continuously.
pub const MAIL_CONNECT: Op<ConnectInput, Concluded> = Op::new("action:mail.connect.v1");
/// Removes an account.
pub const MAIL_DISCONNECT: Op<DisconnectInput, Concluded> = Op::new("action:mail.disconnect.v1");
/// Lists the accounts.
pub const MAIL_ACCOUNTS: Op<Nothing, AccountList> = Op::new("query:mail.accounts.v1");
