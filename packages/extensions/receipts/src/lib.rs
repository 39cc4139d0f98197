//! The `receipts` extension, which reads the pictures, PDFs and emails under `/receipts` and totals their amounts.
//!
//! ```text
//!   worker       handles events and queues files
//!   file         one file: OCR, sidecars, metadata
//!   mail         finds the receipts in an email
//!   model        queries a model for uncertain values
//!   read/        pure functions that parse OCR output into a `Receipt`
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
