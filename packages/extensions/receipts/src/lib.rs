//! The extension `receipts`: reads the pictures, PDFs and mails below `/receipts`, and sums them.
//!
//! ```text
//!   worker       events: which file is next
//!   file         one file: OCR, sidecars, metadata
//!   mail         the receipts in a mail
//!   model        asks a model about values in doubt
//!   read/        from the output of OCR to a `Receipt`, pure
//!   correction   manual overrides of the extracted values
//!   summary      the short form of a receipt, in the file's metadata
//!   ledger       all summaries in memory: copies, duplicates, `totals`
//! ```
//!
//! All persistent data is in the realm. A new instance rebuilds its ledger from the summaries.

mod correction;
mod date;
mod file;
mod ledger;
mod mail;
mod model;
mod money;
mod read;
mod receipt;
mod settings;
mod summary;
mod totals;
mod worker;

pub use read::{Attachment, Scan, read};
pub use receipt::Receipt;
pub use settings::{Order, Settings};
pub use worker::Receipts;

althing_sdk::extension!(Receipts);
