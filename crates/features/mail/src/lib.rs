//! Mail: fetches each message once from an IMAP server into a capsule, and parses messages.
//!
//! ```text
//!   operations ─> once ───┐                    ┌─> imap/     the connection and its commands
//!                         ├─> fetch ───────────┤
//!   follow (a lease) ─────┘   one pass         └─> writer    capsules, marks and cursors in one transaction
//!
//!   /.althing/mail/NAME                an account that a node follows (`source`)
//!   /.althing/nodes/mail/NAME          the state of the last connection (`status`)
//!   PATH/DATE-HASH.eml                 a message
//!   PATH/.vdfs/mail/seen/HASH          marks a message as already fetched
//!   PATH/.vdfs/mail/accounts/NAME      the account's cursors and counts
//! ```
//!
//! Start at [`Mail`].
//!
//! Out of scope: receipts, extension guests and tokens.

pub mod api;
mod fetch;
mod follow;
mod identity;
mod imap;
mod mail;
mod once;
mod operations;
mod parse;
mod problems;
mod scope;
mod source;
mod status;
mod writer;
mod writers;

pub use fetch::Fetched;
pub use imap::MESSAGE_BYTES_MAX;
pub use mail::Mail;
pub use source::{CERTIFICATES_BYTES_MAX, folder_of};
pub use status::{Account, AccountList, State};
