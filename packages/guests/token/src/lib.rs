//! A token contract with transfers, allowances and owner-only minting.
//!
//! The first caller of `init` becomes the owner, so call it right after deploying, or grant `token/init` to no one
//! else. An account is a key or a program. Only the account itself, or a spender that it approved, can move its tokens.
//! A call through another program cannot move the tokens of the instruction's author.

mod account;
mod amount;
mod event;
mod ledger;
mod page;

pub use account::Account;
pub use amount::Amount;

use althing_sdk::{Contract, Reply, Result, contract, ensure, methods, reply};
use event::Event;
use ledger::Token as Record;
use page::Page;
use serde::Serialize;

/// The maximum length of the token's name and of its symbol.
const NAME_BYTES_MAX: usize = 64;
/// The maximum number of decimal places. More would not fit in 128 bits.
const DECIMALS_MAX: u8 = 38;

methods! {
    /// Instructions. Each replies with `null`.
    pub enum Call {
        /// Creates the token. The caller becomes its owner.
        Init {
            /// The display name.
            name: String,
            /// The short symbol.
            symbol: String,
            /// The number of decimal places to display.
            #[serde(default)]
            decimals: u8,
            /// The owner's initial balance.
            #[serde(default)]
            supply: Amount,
        },
        /// Mints `amount` for `to`. Owner only.
        Mint {
            /// The recipient.
            to: Account,
            /// The amount to mint.
            amount: Amount,
        },
        /// Burns `amount` from the caller's balance.
        Burn {
            /// The amount to burn.
            amount: Amount,
        },
        /// Moves `amount` from the caller to `to`.
        Transfer {
            /// The recipient.
            to: Account,
            /// The amount to transfer.
            amount: Amount,
        },
        /// Lets `spender` transfer up to `amount` of the caller's tokens; `"0"` revokes that. This replaces the
        /// previous allowance. To change a nonzero allowance, set it to zero first.
        Approve {
            /// The account that may spend.
            spender: Account,
            /// The allowance.
            amount: Amount,
        },
        /// Transfers `amount` from `from` to `to`, using the caller's allowance.
        TransferFrom {
            /// The sender.
            from: Account,
            /// The recipient.
            to: Account,
            /// The amount to transfer.
            amount: Amount,
        },
        /// Freezes or unfreezes spending from an account. Owner only.
        Freeze {
            /// The account.
            account: Account,
            /// Whether it is frozen.
            frozen: bool,
        },
        /// Pauses or resumes all transfers. Owner only.
        Pause {
            /// Whether transfers are paused.
            paused: bool,
        },
        /// Transfers ownership. Owner only.
        SetOwner {
            /// The new owner.
            owner: Account,
        },
    }
}

methods! {
    /// Queries.
    pub enum Query {
        /// Name, symbol, decimals, owner, supply, and whether transfers are paused.
        Info,
        /// The balance of an account.
        Balance {
            /// The account.
            account: Account,
        },
        /// The allowance that `owner` gave `spender`.
        Allowance {
            /// The account that gave the allowance.
            owner: Account,
            /// The account that may spend.
            spender: Account,
        },
        /// Nonzero balances, sorted by account.
        Balances {
            /// Start after this account.
            #[serde(default)]
            after: Option<Account>,
            /// The page size, up to 500.
            #[serde(default = "page::limit_max")]
            limit: u32,
        },
        /// The allowances that `owner` gave, sorted by spender.
        Allowances {
            /// The account that gave the allowances.
            owner: Account,
            /// Start after this spender.
            #[serde(default)]
            after: Option<Account>,
            /// The page size, up to 500.
            #[serde(default = "page::limit_max")]
            limit: u32,
        },
    }
}

/// The contract.
pub struct Token;

impl Contract for Token {
    type Call = Call;
    type Query = Query;

    fn apply(call: Call) -> Result<Reply> {
        let caller = Account::of_caller();
        match call {
            Call::Init { name, symbol, decimals, supply } => {
                init(Record { name, symbol, decimals, owner: caller }, supply)
            }
            Call::Mint { to, amount } => {
                ledger::owned()?;
                ledger::mint(&to, amount)?;
                Event::Mint { to: &to, amount }.emit()
            }
            Call::Burn { amount } => {
                ledger::burn(&caller, amount)?;
                Event::Burn { from: &caller, amount }.emit()
            }
            Call::Transfer { to, amount } => {
                ledger::transfer(&caller, &to, amount)?;
                Event::Transfer { from: &caller, to: &to, amount, spender: None }.emit()
            }
            Call::Approve { spender, amount } => {
                ledger::approve(&caller, &spender, amount)?;
                Event::Approval { owner: &caller, spender: &spender, amount }.emit()
            }
            Call::TransferFrom { from, to, amount } => {
                ledger::spend(&from, &caller, amount)?;
                ledger::transfer(&from, &to, amount)?;
                Event::Transfer { from: &from, to: &to, amount, spender: Some(&caller) }.emit()
            }
            Call::Freeze { account, frozen } => {
                ledger::owned()?;
                ledger::freeze(&account, frozen)?;
                Event::Freeze { account: &account, frozen }.emit()
            }
            Call::Pause { paused } => {
                ledger::owned()?;
                ledger::pause(paused)?;
                Event::Pause { paused }.emit()
            }
            Call::SetOwner { owner } => {
                let token = Record { owner, ..ledger::owned()? };
                ledger::store(&token)?;
                Event::Owner { owner: &token.owner }.emit()
            }
        }
    }

    fn query(query: Query) -> Result<Reply> {
        match query {
            Query::Info => {
                let token = ledger::token()?;
                reply(Info { token, supply: ledger::supply()?, paused: ledger::is_paused()? })
            }
            Query::Balance { account } => reply(ledger::balance(&account)?),
            Query::Allowance { owner, spender } => reply(ledger::allowance(&owner, &spender)?),
            Query::Balances { after, limit } => {
                reply(Page::read(ledger::BALANCES, after.as_ref(), limit)?)
            }
            Query::Allowances { owner, after, limit } => {
                reply(Page::read(&ledger::allowances_of(&owner), after.as_ref(), limit)?)
            }
        }
    }
}

contract!(Token);

#[derive(Serialize)]
struct Info {
    #[serde(flatten)]
    token: Record,
    supply: Amount,
    paused: bool,
}

fn init(token: Record, supply: Amount) -> Result<Reply> {
    for (what, text) in [("name", &token.name), ("symbol", &token.symbol)] {
        let fits = !text.trim().is_empty() && text.len() <= NAME_BYTES_MAX;
        ensure!(fits, "{what}: {} bytes, wants 1 to {NAME_BYTES_MAX}", text.len());
    }
    let decimals = token.decimals;
    ensure!(decimals <= DECIMALS_MAX, "decimals: {decimals}, wants at most {DECIMALS_MAX}");
    ledger::create(&token)?;
    ledger::mint(&token.owner, supply)?;
    Event::Mint { to: &token.owner, amount: supply }.emit()
}
